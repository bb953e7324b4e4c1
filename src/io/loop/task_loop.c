/* SPDX-License-Identifier: MIT */
/* task_loop.c -- see task_loop.h. */
#include "task_loop.h"

#include <time.h>

/* A task's request for a pause makes the loop sleep this long. The kernel adds about 50 us. */
#define PAUSE_NS 20000

static uint64_t task_loop_now_ms(void *context)
{
    return uv_now(((const struct task_loop *)context)->loop);
}

static uint64_t task_loop_now_ns(void *)
{
    return uv_hrtime();
}

/* Keeps the loop awake if a task is due, and otherwise sets the timer for the next task. The timer
 * is set as late as the tasks allow, so that most tasks run in a turn that comes anyway. */
static void task_loop_schedule(void *context)
{
    struct task_loop *task_loop = context;
    uint64_t at_ms, now_ms;

    if (task_loop->tasks == NULL)
        return;
    at_ms = tasks_latest_ms(task_loop->tasks);
    if (task_loop->is_awake != (at_ms == 0)) {
        task_loop->is_awake = at_ms == 0;
        loop_part_stay_awake(&task_loop->part, task_loop->is_awake);
    }
    if (at_ms == 0 || at_ms == TASKS_NEVER || at_ms == task_loop->timer_ms)
        return;
    now_ms = uv_now(task_loop->loop);
    task_loop->timer_ms = at_ms;
    loop_part_set_timer(&task_loop->part, at_ms > now_ms ? at_ms - now_ms : 0, 0);
}

/* Runs a turn, after a short sleep if a task has asked for a pause. A yield would not do, because
 * the scheduler may ignore it, and libuv's timers are too coarse. */
static void task_loop_on_turn(void *context)
{
    struct task_loop *task_loop = context;

    if (tasks_take_pause(task_loop->tasks))
        (void)nanosleep(&(struct timespec){.tv_nsec = PAUSE_NS}, NULL);
    task_loop->turn(task_loop->context);
    task_loop_schedule(task_loop);
}

/* Only notes that the timer has run out. The due tasks run in task_loop_on_turn(), before the loop
 * waits again. */
static void task_loop_on_timer(void *context)
{
    ((struct task_loop *)context)->timer_ms = TASKS_NEVER;
}

struct task_clock task_loop_init(struct task_loop *task_loop, uv_loop_t *loop)
{
    *task_loop = (struct task_loop){.loop = loop, .timer_ms = TASKS_NEVER};
    return (struct task_clock){task_loop, task_loop_now_ms, task_loop_now_ns, task_loop_schedule};
}

void task_loop_start(struct task_loop *task_loop, struct tasks *tasks, void (*turn)(void *context),
                     void *context)
{
    static const struct loop_part_calls calls = {task_loop_on_turn, task_loop_on_timer};

    task_loop->tasks = tasks;
    task_loop->turn = turn;
    task_loop->context = context;
    loop_part_start(&task_loop->part, task_loop->loop, &calls, task_loop);
    task_loop_schedule(task_loop);
}
