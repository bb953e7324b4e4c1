/* SPDX-License-Identifier: MIT */
/* hosted_group.h -- one group of a groups_host: an ordinary host (host.h) without a loop, whose turns the crew runs.
 *
 *     claim   reserves the name            then either:  open, run ... close
 *                                          or:           remove, or work on the closed directory; and close
 *
 * A group whose journal waits for a full disk keeps its name after the close, until that journal is done.
 */
#ifndef DECREE_IO_HOSTED_GROUP_H
#define DECREE_IO_HOSTED_GROUP_H

#include "groups_host.h"
#include "host.h"
#include "host_carrier.h"

struct hosted_group;

/* Any thread may call the following functions, but not from a turn of the same group. After an error, `sentence`
 * (SENTENCE_BYTES) has its text. */

/* Reserves the group's name for the caller. Errors: INVALID, NOMEM; CONFLICT: the group is open; FULL; IO: the host has failed. */
int hosted_group_claim(struct hosted_group **ret_group, struct groups_host *host, const char *name,
                       bool for_removal, char *sentence);

const char *hosted_group_path(const struct hosted_group *group);

/* Declares that the group logs to the same place as its process, which may then write one line for
 * many groups. Call it before hosted_group_open(). */
void hosted_group_share_log(struct hosted_group *group);

/* Completes the options, and opens the host on the caller's thread. Errors: as host_open(). */
int hosted_group_open(struct hosted_group *group, struct host_options *options,
                      struct host **ret_host, char *sentence);

/* Lets the shared threads (crew.h) run the group's turns. */
void hosted_group_run(struct hosted_group *group, const struct host_owner_calls *calls,
                      void *context);

/* Deletes the files of a claimed group. Errors: as group_folder_remove(). */
int hosted_group_remove(struct hosted_group *group, char *sentence);

/* Waits until the host is closed, and its journal is synced or stuck. */
void hosted_group_close(struct hosted_group *group);

/* Closes all groups, stops the host, and frees them. */
void hosted_groups_close(struct groups_host *host);

#endif
