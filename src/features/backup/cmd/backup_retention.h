/* SPDX-License-Identifier: MIT */
/* backup_retention.h -- deletes the files that are only needed for moments older than --keep, on
 * a thread of the follower. retention.h decides which files these are.
 */
#ifndef DECREE_CMD_BACKUP_RETENTION_H
#define DECREE_CMD_BACKUP_RETENTION_H

#include <stdint.h>

/* The thread runs until the process ends, and borrows the path. Returns false if it cannot start. */
bool backup_retention_start(const char *path, int64_t keep_ms);

/* Lets the backup's files grow older by this time. */
void backup_retention_add_time(int64_t ms);

#endif
