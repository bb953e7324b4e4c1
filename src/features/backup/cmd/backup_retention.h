/* SPDX-License-Identifier: MIT */
/* backup_retention.h -- deletes the files that are only needed for moments older than --keep, on a thread of the follower.
 *
 * The age of a file is never taken from a date, because a clock or a file server may be wrong by
 * years. At the start, the age of a snapshot is the time for which the cluster has been followed
 * since it was taken (backup_moments.h). From then on, each snapshot grows older by this process's
 * steady clock.
 *
 * When a snapshot is old enough, the thread restores it with its changes as a test. Only then does
 * it delete the files before it.
 */
#ifndef DECREE_CMD_BACKUP_RETENTION_H
#define DECREE_CMD_BACKUP_RETENTION_H

#include <stdbool.h>
#include <stdint.h>

/* The thread runs until the process ends, and borrows the path. Returns false if it cannot start. */
bool backup_retention_start(const char *path, int64_t keep_ms);

#endif
