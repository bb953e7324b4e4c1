/* SPDX-License-Identifier: MIT */
/* backup_full.h -- takes a full snapshot on a separate thread, so that `decree backup --follow`
 * keeps receiving changes meanwhile. */
#ifndef DECREE_CMD_BACKUP_FULL_H
#define DECREE_CMD_BACKUP_FULL_H

#include <pthread.h>
#include <stdatomic.h>

#include "backup_folder.h"
#include "client_options.h"

struct full_job {
    /* Set `path`, cluster_id and revision_min before full_job_start(). The snapshot must come from
     * that cluster, and have revision_min or a later revision. */
    struct backup_path path;
    uint64_t cluster_id;
    int64_t revision_min;

    bool is_running; /* It stays true until full_job_end(). */
    pthread_t thread;
    struct client *client;
    /* This is the client_connection_number() of the connection that has delivered the snapshot. */
    uint64_t connection;
    atomic_bool is_cancelled, is_done;
    bool is_saved;
    struct backup_full full;
};

/* Starts a thread that saves a snapshot from the server `endpoint` as job->path. Any failure, now
 * or later, is explained on standard error. */
bool full_job_start(struct full_job *job, const struct client_settings *settings,
                    const char *endpoint);

/*
 * Waits for the thread. Returns true if the snapshot is saved, and its server has the same history
 * as the backup up to `end`, which is a frame at or after the snapshot's revision. Otherwise, or if
 * `end` is NULL, the file is deleted.
 */
bool full_job_end(struct full_job *job, const struct backup_place *end);

/* Stops the job if it runs, and deletes its file. */
void full_job_cancel(struct full_job *job);

#endif
