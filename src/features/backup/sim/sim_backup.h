/* SPDX-License-Identifier: MIT */
/* sim_backup.h -- the folder of the simulated follower, with the shipped retention and its checker.
 *
 * The files have the shipped format, and stay in memory. As in `decree backup`, a new stream begins
 * a new file if the present one has its snapshot. Some snapshots cannot be loaded, and some reads
 * fail. The retention is restarted, also in the midst of a deletion or with a date years ahead.
 *
 * The checker "retention" judges by the true time. After each deletion, the moments of the last
 * keep_ms must still be restored. After each scan, no file may be left before a sound snapshot that
 * the retention has known for keep_ms.
 *
 * The folder only listens to the follower and has its own random numbers, so it changes no run.
 */
#ifndef DECREE_BACKUP_SIM_BACKUP_H
#define DECREE_BACKUP_SIM_BACKUP_H

#include "backup.pb-c.h"
#include "retention.h"
#include "sim_cluster.h"

struct saved_snapshot {
    struct kv_bytes bytes;
    bool is_native;
    int64_t revision; /* 0 if there is no snapshot */
};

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

/* Appends a message of the stream. The snapshot becomes that of the newest file if it fits there.
 * Its bytes must last as long as the folder. */
void sim_backup_add(struct sim_backup *backup, const Decree__V1__BackupChanges *changes,
                    struct saved_snapshot snapshot);

/* Lets the retention scan the folder, and judges what it does. */
void sim_backup_scan(struct sim_backup *backup);

#endif
