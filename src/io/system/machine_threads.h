/* SPDX-License-Identifier: MIT */
/* machine_threads.h -- threads that run the jobs of state machines that keep their state on disk (machine_runner.h).
 *
 *     engine -- lane --+
 *     engine -- lane --+--> one queue --> threads --> the lane's wake()
 *
 * Any number of engines may share the threads. Jobs run in the order in which they were started. Each engine has only one
 * job at a time, so a slow state machine occupies at most one thread.
 */
#ifndef DECREE_SYSTEM_MACHINE_THREADS_H
#define DECREE_SYSTEM_MACHINE_THREADS_H

#include <stdatomic.h>
#include <stdint.h>

#include "linked_list.h"
#include "machine_runner.h"

struct machine_threads;

/* A lane connects one engine to the shared threads, which run the jobs of its state machine. */
struct machine_lane {
    struct list_link link;
    struct machine_threads *threads;
    struct runner_job *job;
    atomic_bool is_done;
    void (*wake)(void *context);
    void *context;
};

/* Creates a pool of at most count_max threads, and starts one. Another thread starts whenever a job
 * finds no idle thread. Errors: NOMEM; IO if no thread can be started. */
[[nodiscard]] int machine_threads_open(struct machine_threads **ret_threads, uint32_t count_max);

/* Stops and frees the threads. Call this after the engines of all lanes are closed. NULL is
 * allowed. */
void machine_threads_close(struct machine_threads *threads);

/* Returns the runner for an engine. wake is called on one of the threads when a job is done, and not after the engine has
 * closed. It must be quick. */
struct machine_runner machine_lane_init(struct machine_lane *lane, struct machine_threads *threads,
                                        void (*wake)(void *context), void *context);

#endif
