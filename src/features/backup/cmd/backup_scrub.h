/* SPDX-License-Identifier: MIT */
/* backup_scrub.h -- reads all files of a backup again and again, on a thread of the follower, to
 * find damage on the disk.
 *
 * A round checks every checksum, the newest files first. It reports each newly found faulty file
 * on standard error. The first round begins at once. The pause after a round is a hundred times
 * as long as the round, but at least ten seconds and at most a day.
 */
#ifndef DECREE_CMD_BACKUP_SCRUB_H
#define DECREE_CMD_BACKUP_SCRUB_H

#include <stdint.h>

/* Starts the thread that checks the files in the folder `path` for damage. The thread runs until
 * the process ends, and borrows the path. Returns false if it cannot start. */
bool backup_scrub_start(const char *path);

/* Returns the highest file number among the faulty files that were found since the last call, or
 * 0. A file that stays faulty is found again in each round. */
uint64_t backup_scrub_take_fault(void);

#endif
