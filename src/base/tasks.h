/* SPDX-License-Identifier: MIT */
/* tasks.h -- one queue for all work that is done later or in slices, with one budget for a turn.
 *
 *     tasks_add()         in the next round, which comes at once
 *     tasks_add_later()   in the next turn that comes for another reason
 *     tasks_poll()        after 10 ms at most, together with all others that poll
 *     tasks_add_in()      after a given time
 *
 * A round runs each of its tasks once, oldest first. A task that has more to do adds itself again, and so
 * goes into the next round. A turn ends when its budget is used, and the next turn continues the round. So
 * the owner reads its sockets every few milliseconds however many tasks there are, and no task starves.
 *
 * A round of hundreds of slices takes as many turns, so the other tasks do not wait for it. Timers run at the start of
 * the first turn after their time. Tasks that try again, later or by polling, may be thousands too. They have a round
 * of their own, and while both rounds have work, each comes first in every other turn.
 *
 * A loop that never sleeps keeps its core from other threads for a whole tick of the scheduler, and a write needs several of
 * them. So while clients write, bulk work earns short pauses, which the owner takes between two turns.
 *
 * The queue has no clock of its own and never waits: its owner gives it turns.
 */
#ifndef DECREE_BASE_TASKS_H
#define DECREE_BASE_TASKS_H

#include <stdint.h>

#include "linked_list.h"

#define TASKS_POLL_MS 10u
#define TASKS_NEVER UINT64_MAX

/* One clock that never goes back, read in two ways. Its start is arbitrary, but not 0. */
struct task_clock {
    void *context;
    uint64_t (*now_ms)(void *context); /* cheap; may stand still during a turn */
    uint64_t (*now_ns)(void *context); /* exact */
    /* Called outside of turns, when tasks_next_ms() may have become earlier. NULL: the owner asks that
     * after all that it has done. */
    void (*wake)(void *context);
};

struct task { /* embedded in its owner */
    struct list_link link;
    void (*run)(struct task *task);
    void (*drop)(struct task *task); /* called in place of run after tasks_stop(); may be NULL */
    uint64_t at_ms;
    bool is_due;
    bool outlasts_stop; /* the owner may set it */
};

struct tasks {
    struct task_clock clock;
    struct list_link round, due;
    struct list_link retries, later, polling; /* the first is the round of the other two */
    struct list_link timed, timers;           /* the earliest first; those of this turn */
    uint64_t poll_ms;
    uint64_t until_ns; /* with steps_left: the budget of this turn */
    uint32_t steps_left, steps_max;
    uint64_t bulk_ns;               /* of work since the last pause */
    uint64_t bulk_ended_ns;         /* the last turn with such work */
    uint64_t rested_ns;             /* see tasks_rest_ms() */
    uint64_t writes, writes_end_ms; /* see tasks_note_bulk() */
    bool is_turning, is_stopped, has_bulk;
    bool round_is_first; /* the retries have used up the last turn */
};

/* steps_max bounds a turn also where the clock stands still; 0: the default. */
void tasks_init(struct tasks *tasks, const struct task_clock *clock, uint32_t steps_max);
void task_init(struct task *task, void (*run)(struct task *task), void (*drop)(struct task *task));

/* A task is in the queue once: each of these replaces an earlier one. A task that is due already keeps
 * its place in tasks_add(). */
void tasks_add(struct tasks *tasks, struct task *task);
void tasks_add_later(struct tasks *tasks, struct task *task);
void tasks_poll(struct tasks *tasks, struct task *task);
void tasks_add_in(struct tasks *tasks, struct task *task, uint64_t delay_ms);

static inline void task_cancel(struct task *task)
{
    list_remove(&task->link);
    task->is_due = false;
}

/* False while it runs. */
static inline bool task_is_queued(const struct task *task)
{
    return !list_alone(&task->link);
}

void tasks_turn(struct tasks *tasks);

/* For a task that takes several small steps at a time: counts one, and says if this turn has room for it. */
bool tasks_spend(struct tasks *tasks);

/* For a running task that has much to send. writes is any number that changes when a client writes. */
void tasks_note_bulk(struct tasks *tasks, uint64_t writes);

/* After that: how many slices of 0.1 ms the task may take. A write passes the loop several times, and waits for them at each.
 * So while clients write it is one, unless other work has taken so long that the task would fall behind. */
uint32_t tasks_bulk_slices(const struct tasks *tasks, uint32_t most);

/* For bulk work that is in no hurry, when it has worked since began_ns: how long it should wait, so that it has a third of the time
 * while clients write. The time of other work counts as rest. */
uint64_t tasks_rest_ms(struct tasks *tasks, uint64_t began_ns);

/* Returns true once for each pause that is due. */
bool tasks_take_pause(struct tasks *tasks);

/* When the next turn has to come; 0: at once. */
uint64_t tasks_next_ms(const struct tasks *tasks);

/* Drops all tasks, and from now on each task at once when it is added. */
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
