/* SPDX-License-Identifier: MIT */
/* lock_tasks.h -- the next steps of all calls that wait for a lock, campaign for leadership or
 * observe an election.
 *
 * A completion of the backend, or a sink of the watch hub, must not ask either of them for anything
 * new. So it adds a task, and the tasks run once in each turn of the loop, outside of both. A task
 * that finds the backend full is added for later: it waits for a turn that has another reason, and
 * does not keep the loop awake.
 *
 * All calls and callbacks are on the loop's thread.
 */
#ifndef DECREE_SERVER_LOCK_TASKS_H
#define DECREE_SERVER_LOCK_TASKS_H

#include "backend.h"
#include "linked_list.h"
#include "loop_part.h"

struct watch_hub;

struct lock_task { /* embedded in its owner */
    struct list_link link;
    void (*run)(struct lock_task *task);
    /* Called instead of run when the tasks close: no call needs the owner, which frees itself. */
    void (*drop)(struct lock_task *task);
};

struct lock_tasks {
    struct loop_part part; /* awake while a task is due */
    struct backend *backend;
    struct watch_hub *watch_hub;
    struct list_link due, later;
    struct list_link contenders; /* see lock_contender.h */
    uint32_t joined_count;       /* contenders that share the key of another one */
};

/* backend and watch_hub are borrowed until it is closed, and the backend has nothing of it any
 * more. */
void lock_tasks_start(struct lock_tasks *tasks, uv_loop_t *loop, struct backend *backend,
                      struct watch_hub *watch_hub);

void lock_task_init(struct lock_task *task, void (*run)(struct lock_task *task),
                    void (*drop)(struct lock_task *task));

/* Runs the task in the next turn, once, even if it was added before. */
void lock_tasks_add(struct lock_tasks *tasks, struct lock_task *task);

/* Runs the task in the next turn that the loop makes for another reason. */
void lock_tasks_add_later(struct lock_tasks *tasks, struct lock_task *task);

/* Whether lock_tasks_close() was called. */
bool lock_tasks_are_closing(const struct lock_tasks *tasks);

/* Called when there are no calls any more: drops all tasks. What the backend still has completes
 * later; its owner then finds the tasks closing, and frees itself. */
void lock_tasks_close(struct lock_tasks *tasks, void (*closed)(void *context), void *context);

#endif
