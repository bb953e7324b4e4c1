/* SPDX-License-Identifier: MIT */
/* task_loop.h -- runs a queue of tasks (tasks.h) on a libuv loop, and gives it the loop's clock. */
#ifndef DECREE_LOOP_TASK_LOOP_H
#define DECREE_LOOP_TASK_LOOP_H

#include "loop_part.h"
#include "tasks.h"

struct task_loop {
    struct loop_part part; /* the owner closes it, if the task loop was started */
    uv_loop_t *loop;
    struct tasks *tasks; /* the queue that is run; NULL before task_loop_start() */
    void (*turn)(void *context);
    void *context;
    uint64_t timer_ms; /* when the timer runs out */
    bool is_awake;
};

/* Initializes the task loop, and returns the clock for tasks_init(). */
struct task_clock task_loop_init(struct task_loop *task_loop, uv_loop_t *loop);

/* Starts running the tasks. `turn` is called before the loop waits for events, and has to call
 * tasks_turn(). If a loop has several parts (loop_part.h), the one that started last gets its turn
 * first. */
void task_loop_start(struct task_loop *task_loop, struct tasks *tasks, void (*turn)(void *context),
                     void *context);

#endif
