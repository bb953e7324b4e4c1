/* SPDX-License-Identifier: MIT */
/* mover_thread.h -- runs a mover (mover.h) on a thread of its own. It hands what concerns the member to the member's loop, and
 * waits for the result. */
#ifndef DECREE_SERVER_MOVER_THREAD_H
#define DECREE_SERVER_MOVER_THREAD_H

#include "backend.h"
#include "loop_part.h"
#include "mover.h"

struct mover_thread;

struct mover_thread_options { /* borrowed until the thread has ended */
    uv_loop_t *loop;
    struct loop_part *owner; /* the thread holds it */
    struct backend *backend;
    const char *folder;
    const struct logger *logger;
    struct relay_users *users;
    bool (*step)(struct mover *mover);
};

/* Returns NULL if the system has no room for it. */
struct mover_thread *mover_thread_start(const struct mover_thread_options *options);

void mover_thread_bring_news(struct mover_thread *thread);

/* The thread frees itself when its mover has ended, and the backend has completed all that it has of it. */
void mover_thread_stop(struct mover_thread *thread);

#endif
