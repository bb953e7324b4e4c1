/* SPDX-License-Identifier: MIT */
/* thread_pool.h -- the threads that serve all groups of a process.
 *
 *     the lead    polls the network and the shared journal, runs the turns that are due, and flushes
 *     a watcher   becomes the lead if a turn takes long; the former lead finishes that turn
 *     helpers     run the turns of groups that are often slow
 *     writers     do the work on the groups' own files; more start if the disk is slow, so that their syncs overlap
 *
 * Because the lead both polls and runs turns, a command passes through no more threads than in a
 * single node. Because of the watcher, an apply() that blocks stops only its own group. Lead, watcher
 * and helpers are the same threads in changing roles. More of them start when a group needs them.
 */
#ifndef DECREE_GROUPS_THREAD_POOL_H
#define DECREE_GROUPS_THREAD_POOL_H

#include <pthread.h>

#include <uv.h>

#include "linked_list.h"
#include "timer_heap.h"

#define POOL_WRITERS_FIRST 4u
#define POOL_WRITERS_MAX 16u
#define POOL_TURNERS_MAX 32u

/* Work that the threads run again and again. Only one thread at a time runs a task. */
struct pool_task {
    struct timer_node timer; /* must be first */
    /* Runs the task. Returns the time of its next run, or 0 to run again at once. A wake can
     * start that run earlier. The writer threads call their tasks with the lock held. */
    uint64_t (*run)(struct pool_task *task, uint64_t now_ns);
    struct pool_queue *queue;
    struct list_link link;
    uint64_t row; /* thread_pool.row when the turn became ready */
    bool is_running, is_woken;
    /* If this is set, the condition variable pool.changed is signalled after each run of the
     * task. */
    bool is_watched;
    unsigned slowness;
};

struct pool_queue {
    struct list_link ready;
    struct timer_heap timers;
    uint32_t tasks;
};

/* The functions that poll and flush the network and the shared journal. The lead thread calls them
 * without holding the lock. */
struct pool_centre {
    void *context;
    /* Returns the time at which it must be called again. */
    uint64_t (*flush)(void *context, uint64_t now_ns);
    void (*poll)(void *context, uint64_t until_ns); /* If until_ns is 0, the poll does not wait. */
    /* This ends a poll early. Any thread may call it. */
    void (*interrupt)(void *context, bool is_lead);
    void (*close)(void *context);
};

struct thread_pool {
    pthread_mutex_t lock;
    /* Threads that wait for a task, such as one that closes a group, wait on this in pool_wait().
     * It is signalled after each run of a task with is_watched, and groups_host.c signals it for
     * its own events. */
    pthread_cond_t changed;
    pthread_cond_t for_watcher, for_helpers, for_writers;
    struct pool_centre centre;
    /* Timers that are far away are rounded to multiples of this, so that they fire together. */
    uint64_t grid_ns;

    struct pool_queue turns, disks;
    /* the turns of slow groups that are ready, and wait for a helper thread */
    struct list_link slow;
    /* Identifies the "lead": the thread that now polls for I/O and runs the groups' turns. It has
     * nothing to do with a Paxos leader. NULL means that no thread has this role. */
    const void *lead;
    /* When the polling thread (`lead`) began the group's turn that it is running, or 0 if it runs
     * none. */
    uint64_t lead_turn_ns;
    uint64_t lead_turns;
    uint64_t row; /* counts the series of turns; a poll lies between two of them */
    bool is_polling, is_centre_due, owes_interrupt, is_stopping;
    bool has_watcher, watcher_sleeps;
    uint32_t owed_writers; /* This many writers are woken when the lock is released. */
    uint32_t idle, helping, turner_count, writer_count;
    uv_thread_t turners[POOL_TURNERS_MAX], writers[POOL_WRITERS_MAX];
};

/* The struct must be all zero. Tasks may be added before the start. */
void pool_init(struct thread_pool *pool, const struct pool_centre *centre, uint64_t grid_ns);

/* Starts the threads. After the error IO, the owner calls pool_stop() and then calls the close() of
 * struct pool_centre itself. */
[[nodiscard]] int pool_start(struct thread_pool *pool);

/* Stops the threads, and waits for them. The tasks of all groups must have ended. Before this
 * returns, the thread that polls for I/O calls the close() of struct pool_centre. */
void pool_stop(struct thread_pool *pool);
void pool_release(struct thread_pool *pool);

/* Calls `work` on this thread and on up to POOL_WRITERS_MAX others, and waits for them. */
void pool_run_together(void (*work)(void *context), void *context);

void pool_lock(struct thread_pool *pool);
void pool_unlock(struct thread_pool *pool);

/* ---- with the lock ---- */

/* Adds a task. No thread runs it until pool_let_run(), because until then it counts as running
 * on the caller's thread. Returns false when out of memory. */
bool pool_add(struct pool_queue *queue, struct pool_task *task,
              uint64_t (*run)(struct pool_task *task, uint64_t now_ns));
void pool_let_run(struct thread_pool *pool, struct pool_task *task);

/* Waits until the task is not running, and removes it. The task must not be woken afterwards.
 * Pass is_held if pool_let_run() was never called for it. */
void pool_end(struct thread_pool *pool, struct pool_task *task, bool is_held);

void pool_wake(struct thread_pool *pool, struct pool_task *task);
void pool_wake_centre(struct thread_pool *pool);

/* Waits for the condition `changed`. Returns false if until_ns comes first. */
bool pool_wait(struct thread_pool *pool, uint64_t until_ns);

#endif
