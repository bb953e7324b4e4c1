/* SPDX-License-Identifier: MIT */
/* auth_workers.h -- threads of low priority that hash passwords or sign tokens, and their queue.
 *
 * The queue is served in rounds, and a round has one job of each lane: a client's host is a lane. A full queue
 * drops the job that would run last, so a host that floods it loses only its own jobs. While the queue is
 * long, a lane's newest job takes its turn, so a client behind the same proxy need not wait for the whole flood.
 *
 * Threads start when they are first needed. All calls and callbacks except run are on the loop's thread.
 */
#ifndef DECREE_SERVER_AUTH_WORKERS_H
#define DECREE_SERVER_AUTH_WORKERS_H

#include "linked_list.h"
#include "loop_part.h"

#define AUTH_WORKERS_MAX 4u
#define AUTH_JOBS_MAX 512u
#define AUTH_JOB_DATA_BYTES 320u

enum auth_job_outcome {
    AUTH_JOB_DONE = 1,
    AUTH_JOB_SKIPPED, /* is_wanted() has returned false */
    AUTH_JOB_NO_ROOM,
    AUTH_JOB_STOPPED
};

struct auth_job {
    struct list_link link; /* the queue sets this and the round */
    uint64_t round;
    uint64_t lane;
    void *data; /* run() gets a copy, which is copied back */
    size_t size;
    void (*run)(void *data);
    /* run() touches nothing but the copy, and may go on while the process ends: closing does not wait. */
    bool may_be_abandoned;
    bool (*is_wanted)(struct auth_job *job); /* asked right before the job runs */
    /* Called once, maybe from auth_workers_add(). It must not add a job. */
    void (*done)(struct auth_job *job, enum auth_job_outcome outcome);
};

struct auth_workers {
    uv_async_t finished;
    struct list_link queue; /* sorted by round */
    uint64_t round;         /* of the job that began last */
    uint32_t queued, thread_count;
    struct auth_thread *threads[AUTH_WORKERS_MAX];
};

/* The workers hold the owner until they are closed. */
void auth_workers_start(struct auth_workers *workers, uv_loop_t *loop, struct loop_part *owner,
                        uint32_t thread_count);
void auth_workers_add(struct auth_workers *workers, struct auth_job *job);

/* Ends all jobs at once. No job may be added afterwards. */
void auth_workers_close(struct auth_workers *workers);

#endif
