/* SPDX-License-Identifier: MIT */
/* auth_workers.h -- runs threads that hash passwords or sign tokens, with a fair
 * queue for their jobs.
 *
 * The queue is served in rounds, and each round has one job from each client host. A full queue
 * drops the job that would run last, so a host that floods it loses only its own jobs. While the
 * queue is long, a host's newest job runs before its older ones. So a client that shares a proxy
 * with the flooding one need not wait for the whole flood.
 *
 * The threads keep the loop's priority, because a hardened unit of systemd kills a process that changes one.
 *
 * One thread starts at once, so that logins work at a limit of tasks. The others start when they
 * are first needed. All calls and callbacks, except a job's run(), are on the loop's thread.
 */
#ifndef DECREE_SERVER_AUTH_WORKERS_H
#define DECREE_SERVER_AUTH_WORKERS_H

#include "etcd_ports.h"
#include "loop_part.h"

#define AUTH_WORKERS_MAX 4u
#define AUTH_JOBS_MAX 512u

struct auth_workers {
    uv_async_t finished;
    struct list_link queue; /* sorted by round */
    /* The round that the queue is serving. It is the round of the job that started last. If a host
     * has no job waiting, its new job goes into the next round. */
    uint64_t round;
    uint32_t queued, thread_count;
    bool is_helper;
    struct auth_thread *threads[AUTH_WORKERS_MAX];
};

/* Starts the workers. They keep `owner` open until they are closed. */
void auth_workers_start(struct auth_workers *workers, uv_loop_t *loop, struct loop_part *owner,
                        uint32_t thread_count);

/* Starts one worker for work that the loop would otherwise do. Its thread begins only with its first job. */
void auth_workers_start_helper(struct auth_workers *workers, uv_loop_t *loop,
                               struct loop_part *owner);

void auth_workers_add(struct auth_workers *workers, struct auth_job *job);

/* Ends all jobs at once. No job may be added afterwards. */
void auth_workers_close(struct auth_workers *workers);

#endif
