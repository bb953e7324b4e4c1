/* SPDX-License-Identifier: MIT */
/* late_syncs.h -- postpones the syncs of a folder's new files. This suits a command, such as a restore, whose files need
 * not be durable until it ends.
 *
 *     late_syncs_init() -> late_syncs_add() ... -> late_syncs_begin() -> late_syncs_finish() -> late_syncs_release()
 *
 * The first phase of a restore is limited by the disk, and the second by the processor. Postponing the syncs moves a part
 * of the writing into the second phase, where the disk has time for it.
 *
 * Each file stays open until its sync, because a descriptor that is opened later may miss the error of a failed write.
 *
 * Any thread may call late_syncs_add() and late_syncs_are_open(). Only the owner calls the other functions.
 */
#ifndef DECREE_IO_LATE_SYNCS_H
#define DECREE_IO_LATE_SYNCS_H

#include <pthread.h>

#include "fs_util.h"

/* At most this many files wait for their sync. That many slab files of the largest size hold 16
 * GiB, which is more than Linux usually leaves unwritten. */
#define LATE_SYNCS_MAX 256u

struct late_syncs {
    struct fs *fs;
    const char *directory;
    pthread_t thread;
    bool has_thread;
    size_t capacity;
    pthread_mutex_t mutex; /* It protects the fields below until late_syncs_begin(). */
    bool is_open;
    int error; /* the errno of the first sync that has failed */
    /* `added` and `synced` count the files that were added and synced so far. They are also the two
     * ends of the waiting files in the ring buffer `files`. */
    size_t added, synced;
    int files[LATE_SYNCS_MAX];
};

/* The arguments are borrowed until late_syncs_release(). */
void late_syncs_init(struct late_syncs *late, struct fs *fs, const char *directory);

/* Returns true while syncs are still being postponed, which is until late_syncs_begin(). Until
 * then, the caller need not sync the directory. */
bool late_syncs_are_open(struct late_syncs *late);

/* Promises to sync the file, whose descriptor the caller may then close. If too many files wait, it
 * first syncs the oldest. Returns false if the caller must sync the file itself. */
bool late_syncs_add(struct late_syncs *late, int file);

/* Begins to sync the waiting files and the directory on another thread. Later calls do nothing. */
void late_syncs_begin(struct late_syncs *late);

/* Waits until the directory and all files that late_syncs_add() has accepted are durable.
 * Returns 0, or the errno of the first sync that has failed. It may be called again. */
[[nodiscard]] int late_syncs_finish(struct late_syncs *late);

/* Closes the waiting files without a sync, unless the syncs have begun. */
void late_syncs_release(struct late_syncs *late);

#endif
