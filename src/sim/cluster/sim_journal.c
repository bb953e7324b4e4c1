/* SPDX-License-Identifier: MIT */
/* sim_journal.c -- gives each job of the journal a duration, and runs the job when that time has
 * passed; see sim_journal.h. */
#include "sim_journal.h"

#include <assert.h>
#include <stdlib.h>

#include "file_watch.h"
#include "fs_direct.h"
#include "journal_driver.h"
#include "members_file.h"
#include "random_range.h"

#define STALL_CHECK_NS (3 * SIM_MILLISECOND)
/* The longest job makes about this many operations on the disk. */
#define JOB_OPERATIONS 8u

struct sim_executor {
    struct journal_driver driver; /* must be first */
    struct sim_journal *journal;
    /* These are the driver's own functions. This file wraps some of them. */
    struct journal_ops shipped;
    struct file_watch watch;
    uint64_t timer_ns[WORKERS_END]; /* the earliest scheduled wake-up of each sleeping worker */
    uint64_t members_ns;            /* how long the next write of the file "members" takes */
    bool runs;
};

static struct sim_journal *journal_of(void *driver)
{
    return ((struct sim_executor *)driver)->journal;
}

static struct job *job_of(const struct sim_journal *journal, enum worker worker)
{
    return &journal->executor->driver.schedule.workers[worker].job;
}

/* ---- time ---- */

/* Schedules an event, which is ignored if the journal has restarted by then. */
static void later(struct sim_journal *journal, uint64_t at_ns, world_action *action,
                  enum worker worker)
{
    world_at(journal->world, at_ns, action, journal, journal->life * WORKERS_END + worker, NULL);
}

/* Returns the time at which a thread continues: it may have to wait for a CPU. */
static uint64_t draw_delayed_ns(struct sim_journal *journal)
{
    uint64_t most_ns = journal->options->thread_delay;
    bool waits = most_ns != 0 && prng_below(&journal->luck, 4) == 0;

    return journal->world->now_ns + (waits ? random_magnitude(&journal->luck, 1, most_ns) : 0);
}

/* Draws how long a job takes. Without the option thread_delay, only the jobs that would wait long
 * for a real disk take time. */
static uint64_t draw_duration_ns(struct sim_journal *journal, enum job_type type)
{
    uint64_t sync_ns = journal->options->sync_time;
    bool is_direct = disk_journal_is_direct(journal->journal);

    if (type == JOB_DIRECT || type == (is_direct ? JOB_WRITE : JOB_SYNC))
        return random_between(&journal->prng, sync_ns / 2, sync_ns * 3 / 2) + (sync_ns < 2);
    if (type == JOB_MEMBERS)
        return journal->options->thread_delay != 0 ? journal->executor->members_ns : 0;
    if (type == JOB_FETCH)
        return random_between(&journal->prng, 0, SIM_MILLISECOND);
    if (type == JOB_SEND || type == JOB_FILL || type == JOB_PIECE)
        return random_between(&journal->luck, 0, 2 * sync_ns);
    /* This job is one of the steps that finish a checkpoint. A step may sync the whole file, or
     * read it back. */
    if (type == JOB_FINISH)
        return random_between(&journal->luck, 0, 5 * sync_ns);
    return 0;
}

/* ---- the workers ---- */

static void carry_out(struct sim_journal *journal, enum worker worker)
{
    const struct job *job = job_of(journal, worker);
    struct decree_value *members = NULL;

    if (worker == WORKER_OWNER) {
        disk_end_write(journal->disk);
        return;
    }
    if (job->type == JOB_MEMBERS)
        members = decree_value_ref(job->u.members.members.contents);
    (void)driver_work(&journal->executor->driver, worker);
    if (members == NULL)
        return;
    journal->members_are_unknown = job->outcome.result != 0;
    if (job->outcome.result == 0)
        journal->owner.kept(journal->owner.context, members);
    decree_value_unref(members);
}

static void owner_poll(struct sim_journal *journal)
{
    struct journal_driver *driver = &journal->executor->driver;
    decree_lsn before = driver->delivered;
    bool has_news;

    if (journal->frozen)
        return;
    has_news = driver_poll(driver);
    assert(driver->delivered <= disk_journal_synced_lsn(journal->journal));
    if (driver->delivered > before)
        journal->owner.synced(journal->owner.context);
    journal_port_flush(journal->port);
    if (has_news)
        journal->owner.notify(journal->owner.context);
}

static void on_job_end(void *context, uint64_t number, void *memory);

static void on_wake(void *context, uint64_t number, void *)
{
    struct sim_journal *journal = context;
    struct sim_executor *executor = journal->executor;
    struct journal_schedule *schedule = &executor->driver.schedule;
    enum worker worker = (enum worker)(number % WORKERS_END);
    uint64_t now_ns = journal->world->now_ns, at_ns;
    const struct job *job;

    if (number / WORKERS_END != journal->life)
        return;
    if (executor->timer_ns[worker] <= now_ns)
        executor->timer_ns[worker] = SCHEDULE_NEVER;
    if (worker == WORKER_OWNER)
        owner_poll(journal);
    if (worker == WORKER_OWNER || job_of(journal, worker)->type != JOB_NONE)
        return;
    while ((job = schedule_next(schedule, worker, now_ns)) != NULL) {
        at_ns = draw_delayed_ns(journal);
        at_ns += draw_duration_ns(journal, job->type);
        if (at_ns > now_ns || (job->type == JOB_MEMBERS && journal->stalled_until_ns > now_ns)) {
            later(journal, at_ns, on_job_end, worker);
            return;
        }
        carry_out(journal, worker);
    }
    if (schedule->workers[worker].asleep_until_ns < executor->timer_ns[worker]) {
        executor->timer_ns[worker] = schedule->workers[worker].asleep_until_ns;
        later(journal, executor->timer_ns[worker], on_wake, worker);
    }
}

static void on_job_end(void *context, uint64_t number, void *memory)
{
    struct sim_journal *journal = context;
    enum worker worker = (enum worker)(number % WORKERS_END);
    uint64_t now_ns = journal->world->now_ns, until_ns = journal->stalled_until_ns;

    if (number / WORKERS_END != journal->life)
        return;
    if (until_ns > now_ns) {
        later(journal, until_ns == UINT64_MAX ? now_ns + STALL_CHECK_NS : until_ns, on_job_end,
              worker);
        return;
    }
    /* A thread may also wake without a reason. */
    if (job_of(journal, worker)->type == JOB_SYNC &&
        journal->executor->driver.schedule.queued.count == 0 && prng_below(&journal->prng, 4) == 0)
        later(journal, now_ns + journal->options->sync_time, on_wake, worker);
    carry_out(journal, worker);
    on_wake(context, number, memory);
}

static void executor_wake(struct journal_driver *driver, enum worker worker)
{
    later(journal_of(driver), draw_delayed_ns(journal_of(driver)), on_wake, worker);
}

static void executor_lock(struct journal_driver *driver)
{
    (void)driver; /* the world has one thread */
}

static uint64_t executor_now_ns(struct journal_driver *driver)
{
    return journal_of(driver)->world->now_ns;
}

/* ---- the functions of the port that the simulator watches or disturbs ---- */

static void port_append(struct journal *port, const struct decree_record *records, uint32_t count,
                        decree_lsn sync_lsn)
{
    struct sim_journal *journal = journal_of(port);

    journal->executor->shipped.append(port, records, count, sync_lsn);
    for (uint32_t i = 0; i < count; i++) {
        struct decree_record record = records[i];

        record.lsn = ++journal->appended_lsn;
        if (journal->owner.appended != NULL)
            journal->owner.appended(journal->owner.context, &record);
    }
}

static void port_flush(struct journal *port)
{
    struct sim_journal *journal = journal_of(port);
    enum job_type before = job_of(journal, WORKER_OWNER)->type;

    journal->executor->shipped.flush(port);
    if (job_of(journal, WORKER_OWNER)->type != before)
        later(journal, journal->world->now_ns + draw_duration_ns(journal, JOB_DIRECT), on_job_end,
              WORKER_OWNER);
}

static void port_fetch(struct journal *port, const struct decree_fetch *fetch)
{
    /* One fetch in twenty is dropped, as the journal's interface allows. */
    if (prng_below(&journal_of(port)->prng, 20) != 0)
        journal_of(port)->executor->shipped.fetch(port, fetch);
}

static bool port_wants_checkpoint(struct journal *port, bool is_smaller)
{
    const struct sim_journal *journal = journal_of(port);

    return journal->checkpoint_bytes != 0 &&
           journal->executor->shipped.wants_checkpoint(port, is_smaller);
}

static void port_keep_members(struct journal *port, const struct journal_members *members)
{
    struct sim_journal *journal = journal_of(port);

    journal->executor->members_ns = journal->options->sync_time *
                                    random_between(&journal->prng, 1, 6);
    journal->executor->shipped.keep_members(port, members);
}

/* ---- starts and stops ---- */

void sim_journal_init(struct sim_journal *journal, struct world *world, struct disk *disk,
                      uint64_t seed, const struct sim_options *options,
                      const struct sim_journal_owner *owner)
{
    struct sim_executor *executor = calloc(1, sizeof(*executor));

    assert(executor != NULL);
    assert(disk != NULL);
    executor->journal = journal;
    *journal = (struct sim_journal){.port = &executor->driver.port,
                                    .executor = executor,
                                    .world = world,
                                    .disk = disk,
                                    .owner = *owner,
                                    .options = options};
    prng_init(&journal->prng, seed);
    prng_init(&journal->luck, ~seed);
}

void sim_journal_release(struct sim_journal *journal)
{
    sim_journal_kill(journal);
    free(journal->executor);
}

void sim_journal_begin(struct sim_journal *journal)
{
    assert(journal->journal == NULL);
    journal->life++;
}

/* Draws the limits of the journal's schedule. In half of the starts, checkpoint_bytes fixes when
 * a checkpoint is due, as an operator's setting would. In the other starts, the journal chooses
 * by itself, and checkpoint_bytes only scales its thresholds. */
static struct schedule_limits draw_limits(struct sim_journal *journal)
{
    uint64_t bytes = journal->checkpoint_bytes;
    bool scales = bytes != 0 && bytes <= CHECKPOINT_DUE_BYTES;

    return (struct schedule_limits){
        .idle_ns = journal->options->idle_time,
        .second_ns = 20 * SIM_MILLISECOND,
        .check_ns = journal->options->files != 0 ? journal->options->heartbeat : 0,
        .hold_ns = SIM_SECOND,
        .checkpoint_bytes = scales && prng_below(&journal->luck, 2) == 0 ? 0 : bytes,
        .weight = scales ? CHECKPOINT_DUE_BYTES / bytes : 1,
        .tail_bytes = journal->tail_bytes,
        .spare_bytes = journal->options->spare_bytes,
        .fill_bytes = journal->options->segment_bytes / 4 / FS_BLOCK_BYTES * FS_BLOCK_BYTES,
        .hasty_records = (uint32_t)journal->options->hasty_records,
        .record_bytes = 256,
        .fetch_slots = 64};
}

/* Reads the file "members", and reports its contents to the owner. This is needed after a write
 * of that file has failed or was cut off, because the write may still have replaced the file. */
static void read_members(struct sim_journal *journal, const char *directory)
{
    struct decree_value *contents = NULL;
    struct store_error ignored;

    if (members_file_read(disk_fs(journal->disk), directory, &contents, &ignored) == 0 &&
        contents != NULL)
        journal->owner.kept(journal->owner.context, contents);
    decree_value_unref(contents);
    journal->members_are_unknown = false;
}

void sim_journal_start(struct sim_journal *journal, const struct journal_sink *sink)
{
    static const struct journal_executor calls = {executor_lock, executor_lock, executor_now_ns,
                                                  executor_wake};
    struct journal_thread_options options = {.sink = *sink,
                                             .is_flushed = true,
                                             .fatal = journal->owner.fatal,
                                             .fatal_context = journal->owner.context};
    struct schedule_limits limits = draw_limits(journal);
    struct sim_executor *executor = journal->executor;
    struct journal_ops *ops = &executor->driver.ops;

    if (journal->options->spare_bytes != 0)
        disk_take_sectors(journal->disk);
    if (journal->options->medium_fails != 0 ||
        prng_chance(&journal->luck, (uint32_t)journal->options->direct_writes))
        disk_journal_write_directly(journal->journal);
    file_watch_init(&executor->watch, disk_fs(journal->disk));
    executor->watch.waits = true;
    options.watch = journal->options->files != 0 ? &executor->watch : NULL;
    driver_init(&executor->driver, &calls, journal->journal, &options, &limits);
    executor->shipped = *ops;
    ops->append = port_append;
    ops->flush = port_flush;
    ops->fetch = port_fetch;
    ops->wants_checkpoint = port_wants_checkpoint;
    ops->keep_members = port_keep_members;
    for (enum worker worker = WORKER_OWNER; worker < WORKERS_END; worker++)
        executor->timer_ns[worker] = SCHEDULE_NEVER;
    executor->runs = true;
    journal->appended_lsn = disk_journal_written_lsn(journal->journal);
    if (journal->members_are_unknown)
        read_members(journal, executor->driver.jobs.place.directory);
    executor_wake(&executor->driver, WORKER_WRITER);
    if (options.watch != NULL)
        executor_wake(&executor->driver, WORKER_SEGMENTS);
}

static void journal_end(struct sim_journal *journal)
{
    if (journal->executor->runs) {
        driver_release(&journal->executor->driver);
        file_watch_release(&journal->executor->watch);
    }
    disk_journal_close(journal->journal);
    disk_stop(journal->disk);
    journal->journal = NULL;
    journal->executor->runs = journal->frozen = false;
    journal->life++;
}

/* With the option thread_delay, each job that is under way has a chance of one in three to run
 * partly, up to a random disk operation. The other jobs leave no trace on the disk. That is the
 * hardest case for a node that has not waited for a sync. */
void sim_journal_kill(struct sim_journal *journal)
{
    bool cuts_off = journal->executor->runs && journal->options->thread_delay != 0;

    if (journal->life % 2 == 0)
        return;
    for (enum worker worker = WORKER_OWNER; cuts_off && worker < WORKERS_END; worker++) {
        if (job_of(journal, worker)->type == JOB_NONE ||
            job_of(journal, worker)->type == JOB_FAIL || prng_below(&journal->luck, 3) != 0)
            continue;
        disk_allow(journal->disk, (unsigned)random_magnitude(&journal->luck, 0, JOB_OPERATIONS));
        carry_out(journal, worker);
    }
    disk_stop(journal->disk);
    if (journal->executor->runs)
        driver_stop(&journal->executor->driver);
    journal_end(journal);
}

void sim_journal_close(struct sim_journal *journal)
{
    struct disk_faults *faults = disk_faults(journal->disk), before = *faults;
    struct journal_driver *driver = &journal->executor->driver;

    assert(journal->executor->runs);
    *faults = (struct disk_faults){.full = false};
    driver_stop(driver);
    for (enum worker worker = WORKER_CHECKPOINTS; worker >= WORKER_WRITER; worker--)
        while (job_of(journal, worker)->type != JOB_NONE ||
               schedule_next(&driver->schedule, worker, journal->world->now_ns) != NULL)
            carry_out(journal, worker);
    assert(schedule_has_ended(&driver->schedule, WORKER_WRITER));
    journal_end(journal);
    *faults = before;
}

/* ---- for faults and for the lab ---- */

bool sim_journal_is_durable(const struct sim_journal *journal)
{
    const struct journal_schedule *schedule = &journal->executor->driver.schedule;

    return schedule->synced == schedule->appended;
}

bool sim_journal_has_lost_file(const struct sim_journal *journal)
{
    return file_watch_has_loss(&journal->executor->watch);
}

bool sim_journal_is_syncing(const struct sim_journal *journal)
{
    enum job_type type = job_of(journal, WORKER_WRITER)->type;

    return journal->executor->runs && (type == JOB_WRITE || type == JOB_SYNC ||
                                       job_of(journal, WORKER_OWNER)->type == JOB_DIRECT);
}

bool sim_journal_owes_members(const struct sim_journal *journal)
{
    return journal->executor->runs &&
           (job_of(journal, WORKER_WRITER)->type == JOB_MEMBERS ||
            journal->executor->driver.schedule.members.members.contents != NULL);
}

void sim_journal_stall(struct sim_journal *journal, uint64_t until_ns)
{
    if (until_ns > journal->stalled_until_ns || until_ns == 0)
        journal->stalled_until_ns = until_ns;
}

void sim_journal_freeze(struct sim_journal *journal)
{
    journal->frozen = true;
}

void sim_journal_thaw(struct sim_journal *journal)
{
    journal->frozen = false;
    owner_poll(journal);
}
