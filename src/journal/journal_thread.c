/* SPDX-License-Identifier: MIT */
/* journal_thread.c -- runs the workers of journal_driver.h on a real disk. It supplies their
 * threads, a mutex and the clock. */
#include "journal_thread.h"

#include <assert.h>
#include <stdlib.h>

#include "file_watch.h"
#include "journal_driver.h"
#include "thread_util.h"
#include "time_units.h"

/* This many bytes of segments are kept for reuse. A sustained load writes less than that between
 * two checkpoints. */
#define SPARE_BYTES (4 * CHECKPOINT_DUE_BYTES)
/* With has_no_threads, one call of journal_thread_work() does at most this many jobs of the writer.
 * It does only one job of each other worker, because their jobs take longer. */
#define WRITER_JOBS_MAX 8u

struct worker_thread {
    struct journal_thread *journal;
    pthread_t thread;
    pthread_cond_t woken;
    bool runs;
};

struct journal_thread {
    struct journal_driver driver; /* This must be the first field. */
    pthread_mutex_t mutex;
    struct worker_thread workers[WORKERS_END];
    struct file_watch *own_watch;
};

static void thread_lock(struct journal_driver *driver)
{
    pthread_mutex_lock(&((struct journal_thread *)driver)->mutex);
}

static void thread_unlock(struct journal_driver *driver)
{
    pthread_mutex_unlock(&((struct journal_thread *)driver)->mutex);
}

static uint64_t thread_clock(struct journal_driver *)
{
    return thread_now_ns();
}

static void thread_wake(struct journal_driver *driver, enum worker worker)
{
    if (worker == WORKER_OWNER)
        driver->jobs.options.wake(driver->jobs.options.wake_context);
    else
        pthread_cond_signal(&((struct journal_thread *)driver)->workers[worker].woken);
}

static void *thread_run(void *argument)
{
    struct worker_thread *own = argument;
    struct journal_thread *thread = own->journal;
    struct journal_schedule *schedule = &thread->driver.schedule;
    enum worker worker = (enum worker)(own - thread->workers);
    uint64_t now_ns = thread_now_ns();

    pthread_mutex_lock(&thread->mutex);
    for (;;) {
        while (schedule_next(schedule, worker, now_ns) != NULL)
            now_ns = driver_work(&thread->driver, worker);
        if (schedule_has_ended(schedule, worker))
            break;
        thread_wait(&own->woken, &thread->mutex, schedule->workers[worker].asleep_until_ns);
        now_ns = thread_now_ns();
    }
    pthread_mutex_unlock(&thread->mutex);
    return NULL;
}

uint64_t journal_thread_work(struct journal_thread *thread)
{
    struct journal_schedule *schedule = &thread->driver.schedule;
    uint64_t now_ns = thread_now_ns(), due_ns = SCHEDULE_NEVER;

    assert(thread->driver.jobs.options.has_no_threads);
    pthread_mutex_lock(&thread->mutex);
    for (enum worker worker = WORKER_WRITER; worker < WORKERS_END; worker++)
        for (unsigned left = worker == WORKER_WRITER ? WRITER_JOBS_MAX : 1;
             left > 0 && schedule->workers[worker].asleep_until_ns <= now_ns &&
             schedule_next(schedule, worker, now_ns) != NULL;
             left--)
            now_ns = driver_work(&thread->driver, worker);
    for (enum worker worker = WORKER_WRITER; worker < WORKERS_END; worker++)
        if (schedule->workers[worker].asleep_until_ns < due_ns)
            due_ns = schedule->workers[worker].asleep_until_ns;
    pthread_mutex_unlock(&thread->mutex);
    return due_ns;
}

/* Stops the workers, and frees all but the disk, which stays open. */
static void thread_free(struct journal_thread *thread)
{
    driver_stop(&thread->driver);
    while (thread->driver.jobs.options.has_no_threads && journal_thread_work(thread) == 0)
        continue; /* 0 means that more work is due at once */
    for (enum worker worker = WORKER_WRITER; worker < WORKERS_END; worker++)
        if (thread->workers[worker].runs)
            (void)pthread_join(thread->workers[worker].thread, NULL);
    for (enum worker worker = WORKER_WRITER; worker < WORKERS_END; worker++)
        pthread_cond_destroy(&thread->workers[worker].woken);
    pthread_mutex_destroy(&thread->mutex);
    driver_release(&thread->driver);
    file_watch_free(thread->own_watch);
    free(thread);
}

static void thread_close(struct journal *journal)
{
    struct journal_thread *thread = (struct journal_thread *)journal;
    struct disk_journal *disk = thread->driver.jobs.disk;

    thread_free(thread);
    disk_journal_close(disk);
}

static bool thread_init_driver(struct journal_thread *thread, struct disk_journal *disk,
                               struct journal_thread_options options, struct schedule_limits limits)
{
    static const struct journal_executor executor = {thread_lock, thread_unlock, thread_clock,
                                                     thread_wake};
    struct checkpoint_place place;

    disk_journal_checkpoint_place(disk, &place);
    if (options.watch == NULL && place.fs->ops->stamp != NULL &&
        (options.watch = thread->own_watch = file_watch_new(place.fs)) == NULL)
        return false;
    limits.check_ns = options.watch != NULL ? SECOND_NS : 0;
    driver_init(&thread->driver, &executor, disk, &options, &limits);
    return true;
}

int journal_thread_start(struct journal_thread **ret_thread, struct disk_journal *disk,
                         const struct journal_thread_options *options)
{
    static const char *const names[] = {[WORKER_WRITER] = "decree-journal",
                                        [WORKER_SEGMENTS] = "decree-segment",
                                        [WORKER_CHECKPOINTS] = "decree-checkpt"};
    uint64_t chosen = options->checkpoint_bytes;
    struct schedule_limits limits = {
        /* Records that need no sync wait this long for the next write, so that they need no write
         * of their own. At 100 writes a second, the next write nearly always comes within this
         * time. */
        .idle_ns = SECOND_NS / 20,
        .second_ns = SECOND_NS,
        .hold_ns = 10 * SECOND_NS,
        .checkpoint_bytes = chosen,
        .weight = 1,
        .tail_bytes = chosen != 0 && chosen < CHECKPOINT_DUE_BYTES ? chosen : CHECKPOINT_DUE_BYTES,
        .spare_bytes = chosen != 0 && chosen < SPARE_BYTES / 2 ? 2 * chosen : SPARE_BYTES,
        .fill_bytes = SEGMENT_STEP_BYTES,
        /* The journal counts as busy (pace.is_hasty) from 75,000 records a second, which are 3750
         * within the 50 ms of idle_ns. */
        .hasty_records = 3750,
        /* With this size, writes of about 20 MB a second also count as 75,000 records a second. */
        .record_bytes = 256,
        .fetch_slots = 4096};
    struct journal_thread *thread = calloc(1, sizeof(*thread));

    assert(options->wake != NULL);
    if (thread == NULL || !thread_init_driver(thread, disk, *options, limits)) {
        free(thread);
        return DECREE_NOMEM;
    }
    thread->driver.ops.close = thread_close;
    pthread_mutex_init(&thread->mutex, NULL);
    for (enum worker worker = WORKER_WRITER; worker < WORKERS_END; worker++)
        thread_condition_init(&thread->workers[worker].woken);
    /* The writer's thread starts last, so the disk is unchanged if any thread fails to start. */
    for (enum worker worker = WORKER_CHECKPOINTS; worker >= WORKER_WRITER; worker--) {
        struct worker_thread *own = &thread->workers[worker];

        if (options->has_no_threads)
            break;
        own->journal = thread;
        own->runs = thread_start(&own->thread, names[worker], thread_run, own) == 0;
        if (!own->runs) {
            thread_free(thread);
            return DECREE_IO;
        }
    }
    *ret_thread = thread;
    return 0;
}

struct journal *journal_thread_port(struct journal_thread *thread)
{
    return &thread->driver.port;
}

bool journal_thread_poll(struct journal_thread *thread)
{
    return driver_poll(&thread->driver);
}

const struct store_error *journal_thread_failure(const struct journal_thread *thread)
{
    return thread->driver.failure.code != 0 ? &thread->driver.failure : NULL;
}

void journal_thread_sizes(const struct journal_thread *thread, uint64_t *ret_journal,
                          uint64_t *ret_checkpoint)
{
    *ret_journal = thread->driver.schedule.policy.state.sizes.bytes;
    *ret_checkpoint = thread->driver.schedule.policy.checkpoint_bytes;
}

struct journal_growth journal_thread_growth(const struct journal_thread *thread)
{
    const struct journal_state *state = &thread->driver.schedule.policy.state;

    return (struct journal_growth){state->is_cutting ? 0 : state->sizes.grown_bytes,
                                   thread->driver.held_bytes};
}

void journal_thread_trim(struct journal_thread *thread)
{
    driver_trim(&thread->driver);
}

void journal_thread_metrics(struct journal_thread *thread, struct journal_metrics *ret_metrics)
{
    pthread_mutex_lock(&thread->mutex);
    *ret_metrics = thread->driver.metrics;
    ret_metrics->written_bytes = thread->driver.schedule.written_bytes;
    pthread_mutex_unlock(&thread->mutex);
    ret_metrics->replay_bytes = thread->driver.schedule.policy.state.sizes.replay_bytes;
    journal_thread_sizes(thread, &ret_metrics->journal_bytes, &ret_metrics->checkpoint_bytes);
}
