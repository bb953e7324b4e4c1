/* SPDX-License-Identifier: MIT */
/* schedule_bed.h -- a test fixture: the journal's schedule, with the test as its owner and its workers. */
#ifndef DECREE_TESTS_SCHEDULE_BED_H
#define DECREE_TESTS_SCHEDULE_BED_H

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "journal_schedule.h"
#include "value.h"

#define MS UINT64_C(1000000)
#define IDLE_NS (20 * MS)
#define TAIL_BYTES 5000u

static struct journal_schedule schedule;
static struct schedule_news news;
static uint64_t now_ns;

static inline struct job *take(enum worker worker, enum job_type type)
{
    struct job *job = schedule_next(&schedule, worker, now_ns);

    assert_non_null(job);
    assert_int_equal(job->type, type);
    job->outcome = (struct job_outcome){.is_direct = true};
    if (type == JOB_WRITE)
        job->outcome.count = job->u.write.count;
    return job;
}

static inline void done(enum worker worker)
{
    schedule_done(&schedule, worker, now_ns);
}

static inline void succeed(enum job_type type)
{
    (void)take(WORKER_WRITER, type);
    done(WORKER_WRITER);
}

static inline void fail_job(enum worker worker, enum job_type type, int system_errno, bool is_fatal)
{
    struct job *job = take(worker, type);

    job->outcome.result = store_error_set(&job->error, DECREE_IO, system_errno, "it fails");
    job->error.fatal = is_fatal;
    done(worker);
}

/* Asserts that the worker has no job, and returns the time until which it sleeps. */
static inline uint64_t sleeps(enum worker worker)
{
    assert_null(schedule_next(&schedule, worker, now_ns));
    schedule.wakes = 0;
    return schedule.workers[worker].asleep_until_ns;
}

static inline void append(bool is_awaited)
{
    struct decree_record record = {.type = DECREE_RECORD_BOOT};

    assert_true(
        schedule_append(&schedule, &record, 1, is_awaited ? schedule.appended + 1 : 0, now_ns));
}

static inline decree_lsn reported(void)
{
    schedule_take_news(&schedule, &news);
    return news.synced;
}

/* Sets up a schedule in which one record is durable, and the writer sleeps until it has to seal
 * the journal. */
static inline int begin(void **)
{
    const struct schedule_limits limits = {.idle_ns = IDLE_NS,
                                           .second_ns = 1000 * MS,
                                           .hold_ns = 10000 * MS,
                                           .weight = 1,
                                           .tail_bytes = TAIL_BYTES,
                                           .fill_bytes = 4096,
                                           .fetch_slots = 64};

    now_ns = 1000 * MS;
    schedule_init(&schedule, &limits,
                  &(struct schedule_start){.needed_lsn = 1, .is_direct = true, .is_flushed = true});
    succeed(JOB_ORDER_SEGMENT);
    append(true);
    assert_null(schedule_flush(&schedule, now_ns));
    succeed(JOB_WRITE);
    assert_int_equal(reported(), 0);
    succeed(JOB_SYNC);
    assert_int_equal(reported(), 1);
    assert_int_equal(sleeps(WORKER_WRITER), now_ns + IDLE_NS);
    return 0;
}

static inline int end(void **)
{
    schedule_release(&schedule);
    return 0;
}

/* Advances a checkpoint until its file has its name. Returns the job for its last step. */
static inline struct job *name_checkpoint(void)
{
    schedule_checkpoint(&schedule, &(struct checkpoint_order){.cut.first_lsn = 1});
    take(WORKER_CHECKPOINTS, JOB_FINISH)->outcome.is_named = true;
    done(WORKER_CHECKPOINTS);
    (void)reported();
    assert_false(news.has_report);
    return take(WORKER_CHECKPOINTS, JOB_FINISH);
}

#define STORY(name) cmocka_unit_test_setup_teardown(name, begin, end)

/* Lets the writer seal the journal, after which it has nothing to do. */
static inline void become_idle(void)
{
    now_ns += IDLE_NS;
    succeed(JOB_SEAL);
    assert_int_equal(sleeps(WORKER_WRITER), SCHEDULE_NEVER);
}

#endif
