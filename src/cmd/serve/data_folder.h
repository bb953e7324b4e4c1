/* SPDX-License-Identifier: MIT */
/* data_folder.h -- looks at a data folder before a member starts with it. */
#ifndef DECREE_CMD_DATA_FOLDER_H
#define DECREE_CMD_DATA_FOLDER_H

#include "sentence.h"
#include "serve_options.h"

/* Returns IDENTITY, with a text of SENTENCE_BYTES, if the folder holds the data of an etcd: its user changed the
 * program alone, and must not meet an empty store. Likewise after a restore that was cut off. Otherwise 0. */
int data_folder_check(const char *folder, char *error_text);

/* Returns true for the folder of a member, or of a restore. */
bool data_folder_has_data(const char *folder);

/* Returns true after a restore without a list of members, until the first start. */
bool data_folder_awaits_members(const char *folder);

struct folder_members {
    struct cluster_spec cluster;
    decree_node_id self; /* the place of the folder's member in it */
    bool have_identity;  /* so the other members recognise the folder */
    bool have_changed;   /* the settings of the founders are outdated */
};

/* Returns false if the folder does not know its members. The start reports a folder that cannot be read. */
bool data_folder_read_members(const char *folder, struct folder_members *members);

/* If the member's folder is new, and another one holds data that this same member could serve, logs where that is: it
 * may have been started from another working directory. Folders beside it are searched, and those of the same name in
 * the directories above and in $HOME. */
void data_folder_log_other(const struct serve_options *options);

/* Returns true if the data belong to a cluster that was founded with this token. */
bool data_folder_has_token(const char *folder, const char *token);

#endif
