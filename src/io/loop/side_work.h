/* SPDX-License-Identifier: MIT */
/* side_work.h -- runs a blocking function on its own thread, and reports its end on the loop.
 *
 * Nothing may use libuv's pool for this. libuv aborts if it cannot start the pool's threads. It also joins them when the
 * process exits, so a forked child, which has none of them, would crash at its exit. The number of threads is not limited
 * here; each caller must limit its own.
 */
#ifndef DECREE_LOOP_SIDE_WORK_H
#define DECREE_LOOP_SIDE_WORK_H

#include <pthread.h>

#include <uv.h>

/* A thread that stays for further work, one at a time. It begins as all zero, and starts with its first work. */
struct side_thread {
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    struct side_work *next;
    bool has_started, must_stop;
};

struct side_work { /* the owner keeps this memory until done() is called */
    uv_async_t ended;
    pthread_t thread;
    bool has_thread;
    struct side_thread *lender; /* runs the work in place of `thread`; may be NULL */
    void (*run)(struct side_work *work);
    void (*done)(struct side_work *work);
    void *data; /* for the owner's use */
};

/* Calls run() on a new thread that blocks all signals. If no thread can be started, run() is called
 * at once on this thread. The loop stays alive until it has called done(). done() may free `work`,
 * or start it again. */
void side_work_start(struct side_work *work, uv_loop_t *loop, void (*run)(struct side_work *work),
                     void (*done)(struct side_work *work));

/* The same, on a thread that stays. That suits short work that comes often. The thread's last work must be done. */
void side_thread_run(struct side_thread *thread, struct side_work *work, uv_loop_t *loop,
                     void (*run)(struct side_work *work), void (*done)(struct side_work *work));

/* Ends the thread, if it has started, and waits for that. Its last work must be done. */
void side_thread_stop(struct side_thread *thread);

#endif
