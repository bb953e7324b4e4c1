/* SPDX-License-Identifier: MIT */
/* backup_retention.h -- deletes the files that are only needed for moments older than --keep, on
 * a thread of the follower.
 *
 * The age of a file is never taken from a date, because a clock or a file server may be wrong by
 * years. When the thread starts, a snapshot's age is the time that followers have spent
 * receiving changes since it was taken (FOLLOWED TIME in backup_moments.h). From then on, the
 * age grows with this process's monotonic clock.
 *
 * When a snapshot is older than --keep, the thread restores it with its changes as a test. Only
 * then does it delete the files before that snapshot.
 */
#ifndef DECREE_CMD_BACKUP_RETENTION_H
#define DECREE_CMD_BACKUP_RETENTION_H

#include <stdbool.h>
#include <stdint.h>

/* The thread runs until the process ends, and borrows the path. Returns false if it cannot start. */
bool backup_retention_start(const char *path, int64_t keep_ms);

#endif
