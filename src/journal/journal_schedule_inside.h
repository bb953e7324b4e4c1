/* SPDX-License-Identifier: MIT */
/* journal_schedule_inside.h -- what the two files of the schedule share. */
#ifndef DECREE_JOURNAL_JOURNAL_SCHEDULE_INSIDE_H
#define DECREE_JOURNAL_JOURNAL_SCHEDULE_INSIDE_H

#include "arithmetic.h"
#include "journal_schedule.h"
#include "time_units.h"

#define NEVER SCHEDULE_NEVER

/* A worker that makes segments or checkpoints pauses for at most this long after a step. */
#define REST_MAX_NS (20 * MS_NS)

static inline uint64_t due_if(bool condition, uint64_t at_ns)
{
    return condition ? at_ns : NEVER;
}

/* Makes sure that the worker is awake by at_ns. Waking a worker is expensive. So nothing is done
 * if the worker is awake already, or will wake by itself in time. */
static inline void wake_by(struct journal_schedule *schedule, enum worker worker, uint64_t at_ns)
{
    if (schedule->workers[worker].asleep_until_ns <= at_ns)
        return;
    schedule->workers[worker].asleep_until_ns = 0;
    schedule->wakes |= 1u << worker;
}

static inline void wake(struct journal_schedule *schedule, enum worker worker)
{
    wake_by(schedule, worker, 0);
}

static inline void wake_owner(struct journal_schedule *schedule)
{
    schedule->wakes |= 1u << WORKER_OWNER;
}

static inline void set_stuck(struct journal_schedule *schedule, bool is_stuck)
{
    if (schedule->trouble.is_stuck == is_stuck)
        return;
    schedule->trouble.is_stuck = is_stuck;
    schedule->trouble.is_news = true;
    wake_owner(schedule);
}

/* ---- journal_schedule_cuts.c ----
 *
 * A function with "give" fills in a job that is due, and one with "done" takes in its outcome. */

uint64_t schedule_sending_ends_ns(const struct journal_schedule *schedule);
void schedule_give_send(struct journal_schedule *schedule, struct job *job);
void schedule_done_send(struct journal_schedule *schedule, const struct job *job, uint64_t now_ns);
void schedule_done_fetch(struct journal_schedule *schedule, const struct job *job, uint64_t now_ns);
void schedule_done_permit(struct journal_schedule *schedule, const struct job *job,
                          uint64_t now_ns);
void schedule_give_checkpoint(struct journal_schedule *schedule, struct job *job);
void schedule_done_checkpoint(struct journal_schedule *schedule, const struct job *job,
                              uint64_t now_ns);
void schedule_take_report(struct journal_schedule *schedule, struct schedule_news *news);
void schedule_give_tail(const struct journal_schedule *schedule, struct job *job);
uint64_t schedule_spares_end_ns(const struct journal_schedule *schedule);
void schedule_give_cut(struct journal_schedule *schedule, struct job *job);
void schedule_done_cut(struct journal_schedule *schedule, const struct job *job, uint64_t now_ns);

#endif
