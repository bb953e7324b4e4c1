/* SPDX-License-Identifier: MIT */
/* sim_backup.h -- keeps the files of the simulated follower, and checks the "retention": the
 * shipped code that scans those files again and again, and deletes the old ones (retention.h).
 *
 * The files have the shipped format, and stay in memory. As in `decree backup`, a new stream begins
 * a new file if the present one has its snapshot. Some snapshots cannot be loaded, and some reads
 * fail. The process that runs the retention is restarted at random, sometimes in the midst of a
 * deletion. The follower's wall clock may jump ahead by a year between two streams.
 *
 * The checker "retention" uses the simulator's time, and not that wall clock. It has two rules:
 *
 *  1. After a deletion, it must still be possible to restore each moment of the last keep_ms.
 *  2. If the running process first read a snapshot at least keep_ms ago, and that snapshot can be
 *     loaded, a scan must delete the files before it.
 *
 * This module only receives the follower's messages and has its own random numbers, so the rest of
 * a run is the same with it as without it.
 */
#ifndef DECREE_BACKUP_SIM_BACKUP_H
#define DECREE_BACKUP_SIM_BACKUP_H

#include "backup.pb-c.h"
#include "client_archivist.h"
#include "retention.h"
#include "sim_cluster.h"

struct sim_backup_owner {
    struct sim_cluster *cluster;
    void *context;
    /* Returns the store of a snapshot. After an error it fails the run and returns NULL. */
    struct kv *(*load)(void *context, struct saved_snapshot saved);
    /* Fails the run unless the store is the one that the cluster had at this revision. */
    void (*judge)(void *context, const struct kv *kv, int64_t revision);
};

struct sim_backup;

struct sim_backup *sim_backup_new(const struct sim_backup_owner *owner);
void sim_backup_free(struct sim_backup *backup); /* NULL is fine */

/* Call this before each stream. is_new_chain says that the stream does not continue the backup. */
void sim_backup_begin_stream(struct sim_backup *backup, bool is_new_chain);

/* Appends a message of the stream to the newest file of changes. If that file has no snapshot yet,
 * and its changes include the revision of `snapshot`, then `snapshot` is stored under the file's
 * number. The snapshot's bytes are borrowed until sim_backup_free(). */
void sim_backup_add(struct sim_backup *backup, const Decree__V1__BackupChanges *changes,
                    struct saved_snapshot snapshot);

/* Lets the retention code scan the simulated folder for old files, and checks that it deletes
 * neither too much nor too little. */
void sim_backup_scan(struct sim_backup *backup);

#endif
