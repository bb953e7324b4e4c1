/* SPDX-License-Identifier: MIT */
/* data_folder.h -- looks at a data folder before a member starts with it.
 *
 * A restore writes the cluster token and the members to the file DIR/founders. So a restored member can start
 * without these flags, as in etcd. The file is text:
 *
 *     NAME\n                   of the folder's member
 *     NAME=HOST:PORT,...\n     as for --cluster
 *     TOKEN                    up to the end of the file
 *
 * It needs no checksum: the start compares names and token with the folder's identity.
 */
#ifndef DECREE_CMD_DATA_FOLDER_H
#define DECREE_CMD_DATA_FOLDER_H

#include "owner_plan.h"
#include "serve_options.h"
#include "snapshot_file.h"

#define FOUNDERS_NAME "founders"

/* Returns true if the folder has a member's data, or a restored store. */
bool data_folder_has_data(const char *folder);

bool data_folder_has_file(const char *folder, const char *name);

/* Returns true after a restore without a list of members, until the first start. */
bool data_folder_awaits_members(const char *folder);

/* Reads the members that the folder records. Returns false if it has none, or cannot be read; the
 * start reports the latter. */
bool data_folder_read_members(const char *folder, struct folder_members *members);

/* Helps a user who has started the member from the wrong working directory. If the member's data
 * folder is empty, this looks for another folder with data of the same member, and logs its
 * path. It checks the data folder's siblings. It also checks for a folder of the same name in
 * the directories above, and in $HOME.
 *
 * It returns INVALID if the new folder is not made yet, and a relative path has the data above it, or
 * a single member has them anywhere. `is_one_store` says that the user has named the member, or has
 * not named the folder. Otherwise such a find proves nothing, because independent stores with
 * default names look alike. Members with peers are refused by these. */
[[nodiscard]] int data_folder_check_other(const struct serve_options *options, bool is_one_store,
                                          char *error_text);

/* Returns IO if the folder has no data, and /etc/fstab has a file system for it that is not mounted. */
[[nodiscard]] int data_folder_check_mount(const char *folder, char *error_text);

/* Returns true if the data belong to a cluster that was founded with this token. */
bool data_folder_has_token(const char *folder, const char *token);

/* Writes the file DIR/founders. Returns 0 or IO. An error's text goes to `error_text`, a buffer of
 * SENTENCE_BYTES. */
[[nodiscard]] int founders_file_write(const struct serve_options *options, char *error_text);

/* Reads the file DIR/founders. Returns false if it is missing or damaged. */
bool founders_file_read(const char *folder, struct folder_members *members,
                        char ret_token[static SNAPSHOT_TOKEN_BYTES]);

#endif
