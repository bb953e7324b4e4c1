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

struct side_work { /* the owner keeps this memory until done() is called */
    uv_async_t ended;
    pthread_t thread;
    bool has_thread;
    void (*run)(struct side_work *work);
    void (*done)(struct side_work *work);
    void *data; /* for the owner's use */
};

/* Calls run() on a new thread that blocks all signals. If no thread can be started, run() is called
 * at once on this thread. The loop stays alive until it has called done(). done() may free `work`,
 * or start it again. */
void side_work_start(struct side_work *work, uv_loop_t *loop, void (*run)(struct side_work *work),
                     void (*done)(struct side_work *work));

#endif
