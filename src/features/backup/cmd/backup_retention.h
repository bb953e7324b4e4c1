/* SPDX-License-Identifier: MIT */
/* backup_retention.h -- deletes the files that are only needed for moments older than --keep, on a thread of the follower.
 *
 * No date decides, because a clock or a file server may be wrong by years. A snapshot that is there at the start is as old as the
 * followed time behind it (backup_moments.h). From then on, each snapshot grows older by this process's steady clock.
 *
 * When a snapshot is old enough, the thread restores it with its changes as a test. Only then it deletes the files before it.
 */
#ifndef DECREE_CMD_BACKUP_RETENTION_H
#define DECREE_CMD_BACKUP_RETENTION_H

#include <stdbool.h>
#include <stdint.h>

/* The thread runs until the process ends, and borrows the path. Returns false if it cannot start. */
bool backup_retention_start(const char *path, int64_t keep_ms);

#endif
