/* SPDX-License-Identifier: MIT */
/* tasks.c -- the queue of deferred work; see tasks.h. */
#include "tasks.h"

#include "arithmetic.h"
#include "time_units.h"

/* A turn ends after this time or this many steps, so that the loop soon reads its sockets again. */
#define TURN_NS UINT64_C(1000000)
#define TURN_STEPS 4096u
/* The loop pauses after this much time of bulk work, such as making a large answer. Sending the
 * results takes about as long again, so the CPU core is busy for twice this time. */
#define BULK_NS UINT64_C(300000)
#define WRITES_MS 200u /* Bulk work gets no pauses when no client has written for this long. */
/* While clients write, bulk work that is not urgent may use only 1 / TIME_PER_WORK of the loop's
 * time. */
#define TIME_PER_WORK 3u
/* The longest rest that tasks_rest_ms() asks for. A rest is proportional to the work before it,
 * so without this limit a slice that has waited for the disk would cause a very long one. */
#define REST_NS_MAX (10 * MS_NS)
#define SLICE_NS UINT64_C(100000) /* the unit of tasks_bulk_slices() */
/* A timed task may be late by 1 / LATE_PARTS of its delay, up to LATE_MS_MAX, so that it often
 * needs no wake-up of its own. At 100 client calls a second, a call wakes the loop within that time
 * in nine cases of ten. */
#define LATE_PARTS 4u
#define LATE_MS_MAX 25u

static struct task *task_at(const struct list_link *link)
{
    return list_owner(link, struct task, link);
}

void tasks_init(struct tasks *tasks, const struct task_clock *clock, uint32_t steps_max)
{
    *tasks = (struct tasks){.clock = *clock, .steps_max = steps_max > 0 ? steps_max : TURN_STEPS};
    list_init(&tasks->round);
    list_init(&tasks->due);
    list_init(&tasks->retries);
    list_init(&tasks->later);
    list_init(&tasks->polling);
    list_init(&tasks->timed);
    list_init(&tasks->timers);
}

void task_init(struct task *task, void (*run)(struct task *task), void (*drop)(struct task *task))
{
    assert(run != NULL);
    *task = (struct task){.run = run, .drop = drop};
    list_init(&task->link);
}

/* ---- adding ---- */

/* Prepares a task for queueing, and removes it from its present list. Returns false if it was
 * dropped because the queue has stopped; it may be freed then. */
static bool tasks_accept(const struct tasks *tasks, struct task *task)
{
    task_cancel(task);
    if (!tasks->is_stopped || task->outlasts_stop)
        return true;
    if (task->drop != NULL)
        task->drop(task);
    return false;
}

/* Inserts a task into a list, and wakes the queue's owner if the next turn may now be due earlier.
 * That is so if the task is first in its list, or is a timed task whose latest_ms is before that of
 * the first. */
static void tasks_insert(struct tasks *tasks, const struct list_link *list,
                         struct list_link *before, struct task *task)
{
    list_append(before, &task->link);
    if ((list->next == &task->link ||
         (list == &tasks->timed && task->latest_ms < task_at(list->next)->latest_ms)) &&
        !tasks->is_turning && tasks->clock.wake != NULL)
        tasks->clock.wake(tasks->clock.context);
}

void tasks_add(struct tasks *tasks, struct task *task)
{
    if (task->is_due || !tasks_accept(tasks, task))
        return;
    task->is_due = true;
    tasks_insert(tasks, &tasks->due, &tasks->due, task);
}

void tasks_add_first(struct tasks *tasks, struct task *task)
{
    if (!tasks_accept(tasks, task))
        return;
    task->at_ms = task->latest_ms = 0;
    tasks_insert(tasks, &tasks->timed, tasks->timed.next, task);
}

void tasks_add_later(struct tasks *tasks, struct task *task)
{
    if (tasks_accept(tasks, task))
        list_append(&tasks->later, &task->link);
}

void tasks_poll(struct tasks *tasks, struct task *task)
{
    if (!tasks_accept(tasks, task))
        return;
    if (list_alone(&tasks->polling))
        tasks->poll_ms = tasks_now_ms(tasks) + TASKS_POLL_MS;
    tasks_insert(tasks, &tasks->polling, &tasks->polling, task);
}

/* The linear search in `timed` is cheap, because that list is short: each part of a program has
 * at most one timed task. */
void tasks_add_in(struct tasks *tasks, struct task *task, uint64_t delay_ms)
{
    struct list_link *before;

    if (!tasks_accept(tasks, task))
        return;
    task->at_ms = tasks_now_ms(tasks) + delay_ms;
    task->latest_ms = task->at_ms + min_u64(delay_ms / LATE_PARTS, LATE_MS_MAX);
    before = tasks->timed.next;
    while (before != &tasks->timed && task_at(before)->at_ms <= task->at_ms)
        before = before->next;
    tasks_insert(tasks, &tasks->timed, before, task);
}

/* ---- turns ---- */

static void tasks_take_timers(struct tasks *tasks, uint64_t now_ms)
{
    while (!list_alone(&tasks->timed) && task_at(tasks->timed.next)->at_ms <= now_ms) {
        struct list_link *first = tasks->timed.next;

        list_remove(first);
        list_append(&tasks->timers, first);
    }
}

static void tasks_begin_rounds(struct tasks *tasks, uint64_t now_ms)
{
    if (list_alone(&tasks->retries)) {
        if (tasks->poll_ms <= now_ms)
            list_move_all(&tasks->retries, &tasks->polling);
        list_move_all(&tasks->retries, &tasks->later);
    }
    if (list_alone(&tasks->round))
        list_move_all(&tasks->round, &tasks->due);
}

bool tasks_spend(struct tasks *tasks)
{
    assert(tasks->is_turning);
    if (tasks->steps_left == 0 || tasks_now_ns(tasks) >= tasks->until_ns) {
        tasks->steps_left = 0;
        return false;
    }
    tasks->steps_left--;
    return true;
}

static void run_first(struct list_link *list)
{
    struct task *task = task_at(list->next);

    task_cancel(task);
    task->run(task);
}

/* Runs due tasks until the turn's budget is used up. At least one task runs, even if the timed
 * tasks have already used up the budget. */
static void tasks_run_rounds(struct tasks *tasks)
{
    struct list_link *first = tasks->round_is_first ? &tasks->round : &tasks->retries;
    struct list_link *second = tasks->round_is_first ? &tasks->retries : &tasks->round;
    bool has_run = false;

    while (!list_alone(first) || !list_alone(second)) {
        struct list_link *list = list_alone(first) ? second : first;

        if (has_run && !tasks_spend(tasks))
            return;
        has_run = true;
        tasks->round_is_first = list == &tasks->retries;
        run_first(list);
    }
    tasks->round_is_first = false;
}

void tasks_turn(struct tasks *tasks)
{
    uint64_t now_ms = tasks_now_ms(tasks);

    assert(!tasks->is_turning);
    tasks_take_timers(tasks, now_ms);
    tasks_begin_rounds(tasks, now_ms);
    if (list_alone(&tasks->timers) && list_alone(&tasks->retries) && list_alone(&tasks->round))
        return;
    tasks->is_turning = true;
    tasks->began_ns = tasks_now_ns(tasks);
    tasks->until_ns = tasks->began_ns + TURN_NS;
    tasks->steps_left = tasks->steps_max - 1;
    while (!list_alone(&tasks->timers))
        run_first(&tasks->timers);
    tasks_run_rounds(tasks);
    tasks->is_turning = false;
    if (tasks->has_bulk) {
        tasks->bulk_ended_ns = tasks_now_ns(tasks);
        tasks->bulk_ns += tasks->bulk_ended_ns - tasks->began_ns;
    }
    tasks->has_bulk = false;
}

bool tasks_note_writes(struct tasks *tasks, uint64_t writes)
{
    if (writes != tasks->writes)
        tasks->writes_end_ms = tasks_now_ms(tasks) + WRITES_MS;
    tasks->writes = writes;
    return tasks_now_ms(tasks) < tasks->writes_end_ms;
}

void tasks_note_bulk(struct tasks *tasks, uint64_t writes)
{
    assert(tasks->is_turning);
    tasks->has_bulk = tasks_note_writes(tasks, writes);
}

uint32_t tasks_bulk_slices(const struct tasks *tasks, uint32_t most)
{
    uint64_t earned = (tasks_now_ns(tasks) - tasks->bulk_ended_ns) / BULK_NS;

    return tasks->has_bulk && earned < most ? (uint32_t)earned + 1 : most;
}

void tasks_shorten_turn(struct tasks *tasks)
{
    uint64_t turn_ns = SLICE_NS * tasks_bulk_slices(tasks, TURN_NS / SLICE_NS);

    tasks->until_ns = min_u64(tasks->until_ns, tasks->began_ns + turn_ns);
}

uint64_t tasks_rest_ms(struct tasks *tasks, uint64_t began_ns)
{
    uint64_t now_ns = tasks_now_ns(tasks);

    if (!tasks->has_bulk)
        return 0;
    tasks->rested_ns = min_u64(max_u64(tasks->rested_ns, began_ns) +
                                   TIME_PER_WORK * (now_ns - began_ns),
                               now_ns + REST_NS_MAX);
    return (tasks->rested_ns - now_ns) / MS_NS;
}

bool tasks_take_pause(struct tasks *tasks)
{
    if (tasks->bulk_ns < BULK_NS)
        return false;
    tasks->bulk_ns = 0;
    return true;
}

/* Returns when the next turn is due: 0 if a task can run at once, and otherwise the earlier of the
 * next poll and at_ms. at_ms is when the timed tasks need a turn. */
static uint64_t tasks_turn_ms(const struct tasks *tasks, uint64_t at_ms)
{
    if (!list_alone(&tasks->round) || !list_alone(&tasks->due) || !list_alone(&tasks->retries))
        return 0;
    return !list_alone(&tasks->polling) && tasks->poll_ms < at_ms ? tasks->poll_ms : at_ms;
}

uint64_t tasks_next_ms(const struct tasks *tasks)
{
    return tasks_turn_ms(tasks, list_alone(&tasks->timed) ? TASKS_NEVER
                                                          : task_at(tasks->timed.next)->at_ms);
}

uint64_t tasks_latest_ms(const struct tasks *tasks)
{
    uint64_t latest_ms = TASKS_NEVER;

    for (const struct list_link *link = tasks->timed.next;
         link != &tasks->timed && task_at(link)->at_ms < latest_ms; link = link->next)
        latest_ms = min_u64(latest_ms, task_at(link)->latest_ms);
    return tasks_turn_ms(tasks, latest_ms);
}

/* Drops all tasks except those with outlasts_stop. A task with that flag becomes due at once, and
 * may then queue itself again as usual. */
void tasks_stop(struct tasks *tasks)
{
    struct list_link all;

    list_init(&all);
    list_move_all(&all, &tasks->timers);
    list_move_all(&all, &tasks->retries);
    list_move_all(&all, &tasks->round);
    list_move_all(&all, &tasks->due);
    list_move_all(&all, &tasks->later);
    list_move_all(&all, &tasks->polling);
    list_move_all(&all, &tasks->timed);
    tasks->is_stopped = true;
    while (!list_alone(&all)) {
        struct task *task = task_at(all.next);

        task_cancel(task);
        tasks_add(tasks, task);
    }
}
