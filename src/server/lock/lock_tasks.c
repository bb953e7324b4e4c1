/* SPDX-License-Identifier: MIT */
/* lock_tasks.c -- see lock_tasks.h. */
#include "lock_tasks.h"

#include <assert.h>

#define TASKS_NS_PER_TURN UINT64_C(5000000)

void lock_task_init(struct lock_task *task, void (*run)(struct lock_task *task),
                    void (*drop)(struct lock_task *task))
{
    assert(run != NULL);
    assert(drop != NULL);
    list_init(&task->link);
    task->run = run;
    task->drop = drop;
}

void lock_tasks_add(struct lock_tasks *tasks, struct lock_task *task)
{
    list_remove(&task->link);
    if (lock_tasks_are_closing(tasks)) {
        task->drop(task);
        return;
    }
    list_append(&tasks->due, &task->link);
    loop_part_stay_awake(&tasks->part, true);
}

void lock_tasks_add_later(struct lock_tasks *tasks, struct lock_task *task)
{
    assert(!lock_tasks_are_closing(tasks));
    list_remove(&task->link);
    list_append(&tasks->later, &task->link);
}

/* Runs the tasks of this turn, as far as there is time: a task may read all keys of its lock. Tasks
 * that are added meanwhile are for the next turn. */
static void run_due_tasks(struct lock_tasks *tasks)
{
    uint64_t until_ns = uv_hrtime() + TASKS_NS_PER_TURN;
    struct list_link taken;

    list_init(&taken);
    list_move_all(&taken, &tasks->later);
    list_move_all(&taken, &tasks->due);
    while (!list_alone(&taken) && uv_hrtime() < until_ns) {
        struct lock_task *task = list_owner(taken.next, struct lock_task, link);

        list_remove(&task->link);
        task->run(task);
    }
    list_move_all(&taken, &tasks->due);
    list_move_all(&tasks->due, &taken);
}

static void turn_lock_tasks(void *context)
{
    struct lock_tasks *tasks = context;

    if (list_alone(&tasks->due) && list_alone(&tasks->later))
        return;
    run_due_tasks(tasks);
    loop_part_stay_awake(&tasks->part, !list_alone(&tasks->due));
}

void lock_tasks_start(struct lock_tasks *tasks, uv_loop_t *loop, struct backend *backend,
                      struct watch_hub *watch_hub)
{
    static const struct loop_part_calls part_calls = {.turn = turn_lock_tasks};

    assert(backend != NULL);
    *tasks = (struct lock_tasks){.backend = backend, .watch_hub = watch_hub};
    list_init(&tasks->due);
    list_init(&tasks->later);
    list_init(&tasks->contenders);
    loop_part_start(&tasks->part, loop, &part_calls, tasks);
}

bool lock_tasks_are_closing(const struct lock_tasks *tasks)
{
    return tasks->part.is_closing;
}

static void drop_all(struct list_link *list)
{
    while (!list_alone(list)) {
        struct lock_task *task = list_owner(list->next, struct lock_task, link);

        list_remove(&task->link);
        task->drop(task);
    }
}

void lock_tasks_close(struct lock_tasks *tasks, void (*closed)(void *context), void *context)
{
    loop_part_close(&tasks->part, closed, context);
    drop_all(&tasks->due);
    drop_all(&tasks->later);
}
