/* SPDX-License-Identifier: MIT */
/* mover_thread.h -- runs a mover (mover.h) on a thread of its own. The thread passes each access to the member to the
 * member's loop, and waits for the result.
 */
#ifndef DECREE_MIGRATION_MOVER_THREAD_H
#define DECREE_MIGRATION_MOVER_THREAD_H

#include "backend.h"
#include "loop_part.h"
#include "mover.h"

struct mover_thread;

/* Everything in the options is borrowed until the thread has ended. */
struct mover_thread_options {
    uv_loop_t *loop;
    /* This component of the member's event loop cannot finish closing until the thread has
     * ended. */
    struct loop_part *owner;
    struct backend *backend;
    const char *folder;
    const struct logger *logger;
    struct relay_users *users;
    bool (*step)(struct mover *mover);
};

/* Starts the thread. Returns NULL if the system lacks the resources. */
struct mover_thread *mover_thread_start(const struct mover_thread_options *options);

void mover_thread_bring_news(struct mover_thread *thread);

/* Asks the thread to stop. It frees itself when its mover has ended, and the backend has completed its last request. */
void mover_thread_stop(struct mover_thread *thread);

#endif
