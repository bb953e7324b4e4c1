/* SPDX-License-Identifier: MIT */
/* hosted_group.h -- one group of a groups_host. It is an ordinary host (host.h), except that it has
 * no event loop of its own. The shared threads of thread_pool.h run its turns.
 *
 * A caller first claims the group, which reserves its name. It then does one of these:
 *
 *     open, run, and later close the group
 *     remove the group or work on its directory, and then close it to release the name
 *
 * If the group's journal still waits for a full disk at the close, the name stays reserved until the
 * journal is done.
 */
#ifndef DECREE_GROUPS_HOSTED_GROUP_H
#define DECREE_GROUPS_HOSTED_GROUP_H

#include "groups_host.h"
#include "host.h"
#include "host_carrier.h"

struct hosted_group;

/* Any thread may call the following functions, but not from a turn of the same group. After an error,
 * `error_text` (SENTENCE_BYTES) has its text. */

/* Reserves the group's name for the caller. Errors: INVALID, NOMEM; CONFLICT: the group is open;
 * FULL: the host's start or the group's last close still waits for the disk; IO: the host has
 * failed. */
[[nodiscard]] int hosted_group_claim(struct hosted_group **ret_group, struct groups_host *host,
                                     const char *name, bool for_removal, char *error_text);

const char *hosted_group_path(const struct hosted_group *group);

/* Declares that the group logs to the same place as its process, which may then write one line for
 * many groups. Call it before hosted_group_open(). */
void hosted_group_share_log(struct hosted_group *group);

/* Completes the options, and opens the host on the caller's thread. Errors: as host_open(). */
[[nodiscard]] int hosted_group_open(struct hosted_group *group, struct host_options *options,
                                    struct host **ret_host, char *error_text);

/* Lets the shared threads (thread_pool.h) run the group's turns. */
void hosted_group_run(struct hosted_group *group, const struct host_owner_calls *calls,
                      void *context);

/* Deletes the files of a group whose name the caller has reserved with hosted_group_claim().
 * Errors: as group_folder_remove(). */
[[nodiscard]] int hosted_group_remove(struct hosted_group *group, char *error_text);

/* Closes the group. Waits until its struct host is closed, and its journal is either synced or
 * unable to write. */
void hosted_group_close(struct hosted_group *group);

/* Closes all groups, stops the threads of `host`, and then frees the groups. */
void hosted_groups_close(struct groups_host *host);

#endif
