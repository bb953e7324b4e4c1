/* SPDX-License-Identifier: MIT */
/* tasks.h -- one queue for all work that is done later or in slices, with one budget for a turn.
 *
 *     tasks_add()         in the next round, which comes at once
 *     tasks_add_first()   at the start of the next turn, which comes at once
 *     tasks_add_later()   in the next turn that comes for another reason
 *     tasks_poll()        after 10 ms at most, together with all others that poll
 *     tasks_add_in()      after a given time
 *
 * A round runs each of its tasks once, oldest first. A task that has more to do adds itself again, and so
 * goes into the next round. A turn ends when its budget is used, and the next turn continues the round. So
 * the owner reads its sockets every few milliseconds however many tasks there are, and no task starves.
 *
 * A round can take hundreds of turns, so only the tasks of tasks_add() wait for it. Timed tasks run at the
 * start of the first turn after their time. The tasks of tasks_add_later() and tasks_poll() may be thousands,
 * so they form a second round. While both rounds have work, they alternate in going first.
 *
 * Bulk work, such as sending a large answer, can keep the loop from ever sleeping. Other threads then get its
 * core only after a whole tick of the scheduler, which slows down writes. So while clients write, the owner
 * sleeps briefly between turns of bulk work; see tasks_take_pause().
 *
 * The queue has no clock of its own and never waits: its owner gives it turns.
 */
#ifndef DECREE_BASE_TASKS_H
#define DECREE_BASE_TASKS_H

#include <stdint.h>

#include "linked_list.h"

#define TASKS_POLL_MS 10u
#define TASKS_NEVER UINT64_MAX

/* A monotonic clock, with a cheap and an exact way to read it. It may start at any value but 0. */
struct task_clock {
    void *context;
    /* Reads the clock cheaply. The result may stay the same during a turn. */
    uint64_t (*now_ms)(void *context);
    uint64_t (*now_ns)(void *context); /* Reads the exact time. */
    /* Tells the owner that the next turn may now be due earlier. The queue calls this only outside
     * of turns. It may be NULL if the owner calls tasks_next_ms() after everything that it does. */
    void (*wake)(void *context);
};

/* A piece of deferred work. It is embedded in the struct that it works for. */
struct task {
    struct list_link link;
    void (*run)(struct task *task);
    void (*drop)(struct task *task); /* called in place of run after tasks_stop(); may be NULL */
    uint64_t at_ms, latest_ms;       /* A timed task should run between these two times. */
    bool is_due;
    bool outlasts_stop; /* The owner may set this to keep the task running after tasks_stop(). */
};

struct tasks {
    struct task_clock clock;
    struct list_link round, due;
    /* `later` and `polling` have the tasks of tasks_add_later() and tasks_poll(). They move to
     * `retries` when they are due. */
    struct list_link retries, later, polling;
    /* `timed` is sorted, earliest first. `timers` has the timed tasks that run in this turn. */
    struct list_link timed, timers;
    uint64_t poll_ms;
    uint64_t began_ns; /* when the present turn began */
    uint64_t until_ns; /* The present turn ends at this time, or when steps_left is used up. */
    uint32_t steps_left, steps_max;
    uint64_t bulk_ns;       /* the time spent on bulk work since the last pause */
    uint64_t bulk_ended_ns; /* when the last turn with bulk work ended */
    /* Bulk work that is not urgent rests until this time; see tasks_rest_ms(). */
    uint64_t rested_ns;
    /* `writes` is the counter that tasks_note_writes() was last given. Clients count as writing
     * until writes_end_ms. */
    uint64_t writes, writes_end_ms;
    bool is_turning, is_stopped, has_bulk;
    /* If set, the next turn runs the tasks in `round` before those in `retries`. It is set when a
     * turn has used up its budget on `retries`. */
    bool round_is_first;
};

/* Initializes the queue. steps_max limits the steps of a turn, even if the clock does not advance;
 * 0 selects the default. */
void tasks_init(struct tasks *tasks, const struct task_clock *clock, uint32_t steps_max);
void task_init(struct task *task, void (*run)(struct task *task), void (*drop)(struct task *task));

/* These queue a task; the top of this file says when it runs. A task is queued at most once, so
 * each call replaces an earlier one. But tasks_add() leaves a task that is already due in its
 * place. */
void tasks_add(struct tasks *tasks, struct task *task);
void tasks_add_first(struct tasks *tasks, struct task *task);
void tasks_add_later(struct tasks *tasks, struct task *task);
void tasks_poll(struct tasks *tasks, struct task *task);
void tasks_add_in(struct tasks *tasks, struct task *task, uint64_t delay_ms);

static inline void task_cancel(struct task *task)
{
    list_remove(&task->link);
    task->is_due = false;
}

/* Returns true while the task waits in the queue, and false while it runs. */
static inline bool task_is_queued(const struct task *task)
{
    return !list_alone(&task->link);
}

void tasks_turn(struct tasks *tasks);

/* A task that takes several small steps calls this before each. It counts the step, and returns
 * false if the turn's budget is used up. */
bool tasks_spend(struct tasks *tasks);

/* Returns true if clients have written lately. `writes` is a counter that changes with each write. */
bool tasks_note_writes(struct tasks *tasks, uint64_t writes);

/* Marks the running task as bulk work, that is, work with much to send. Such work is slowed down
 * while clients write. `writes` is the counter of tasks_note_writes(). */
void tasks_note_bulk(struct tasks *tasks, uint64_t writes);

/* Returns how many slices of 0.1 ms a bulk task may use in this turn, at most `most`. Call it
 * after tasks_note_bulk().
 *
 * While clients write, the result is normally 1, because a write needs several turns and waits
 * for the slices in each. The result grows with the time since the last bulk work, so that a
 * busy loop does not starve the task.
 */
uint32_t tasks_bulk_slices(const struct tasks *tasks, uint32_t most);

/* Shortens this turn while clients write, so that many bulk tasks together delay a write no longer
 * than a single bulk task would. Call it after tasks_note_bulk(). */
void tasks_shorten_turn(struct tasks *tasks);

/* Returns how long a bulk task that is not urgent should now rest. began_ns is the time at which
 * the task began to work. While clients write, such work gets a third of the time. Time spent on
 * other work counts as rest. */
uint64_t tasks_rest_ms(struct tasks *tasks, uint64_t began_ns);

/* Returns true if the owner should sleep briefly now, because enough bulk work was done since
 * the last pause. It then resets that count. */
bool tasks_take_pause(struct tasks *tasks);

/* Returns when the next turn is due, or 0 if it is due at once. */
uint64_t tasks_next_ms(const struct tasks *tasks);

/* Returns until when the owner may sleep, or 0 if a turn is due at once. That is a little after
 * tasks_next_ms(), because a timed task may be late by a quarter of its delay, and by 25 ms at most. */
uint64_t tasks_latest_ms(const struct tasks *tasks);

/* Drops all tasks. From now on, a task that is added is dropped at once. */
void tasks_stop(struct tasks *tasks);

static inline uint64_t tasks_now_ms(const struct tasks *tasks)
{
    return tasks->clock.now_ms(tasks->clock.context);
}

static inline uint64_t tasks_now_ns(const struct tasks *tasks)
{
    return tasks->clock.now_ns(tasks->clock.context);
}

#endif
