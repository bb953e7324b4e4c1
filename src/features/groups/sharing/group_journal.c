/* SPDX-License-Identifier: MIT */
/* group_journal.c -- see group_journal.h. */
#include "group_journal.h"

#include "arithmetic.h"
#include "disk_journal_small.h"

#define CHECKPOINT_BYTES_MAX (3 * CHECKPOINT_DUE_BYTES)

static struct group_journal *journal_of(void *port_or_driver)
{
    return port_or_driver;
}

static void journal_wake_disk(struct group_journal *journal)
{
    journal->sharing->executor->wake_disk(journal->sharing, journal);
}

static void journal_wake_group(const struct group_journal *journal)
{
    if (journal->group != NULL)
        journal->sharing->executor->wake_group(journal->sharing, journal->group);
}

/* ---- the hooks of the shared log ---- */

void group_journal_sync(struct log_share *share, decree_lsn lsn)
{
    struct group_journal *journal = list_owner(share, struct group_journal, share);
    struct journal_schedule *schedule = &journal->driver.schedule;

    if (lsn <= schedule->sync_wanted)
        return;
    schedule->sync_wanted = lsn;
    journal_wake_disk(journal);
}

void group_journal_on_news(struct log_share *share)
{
    struct group_journal *journal = list_owner(share, struct group_journal, share);

    if (share->has_left)
        journal_wake_disk(journal);
    else
        journal_wake_group(journal);
}

/* ---- the driver's executor ---- */

static void executor_lock(struct journal_driver *driver)
{
    sharing_lock(journal_of(driver)->sharing);
}

static void executor_unlock(struct journal_driver *driver)
{
    sharing_unlock(journal_of(driver)->sharing);
}

static uint64_t executor_now_ns(struct journal_driver *driver)
{
    return journal_of(driver)->sharing->executor->now_ns(journal_of(driver)->sharing);
}

static void executor_wake(struct journal_driver *driver, enum worker worker)
{
    executor_lock(driver);
    if (worker == WORKER_OWNER)
        journal_wake_group(journal_of(driver));
    else
        journal_wake_disk(journal_of(driver));
    executor_unlock(driver);
}

/* ---- the port ---- */

/* Starts writing the queued records to the group's own journal, without a sync, if there are
 * many. The caller holds the lock. Writing early saves memory, and the records are still in the
 * CPU's cache. But the file must then stay open until its next sync, so this is skipped if too
 * many files are open. */
static void journal_write_if_due(struct group_journal *journal)
{
    struct journal_schedule *schedule = &journal->driver.schedule;

    if (schedule->queued.count < journal->sharing->limits.write_records ||
        schedule->write_wanted > schedule->written ||
        (schedule->synced == schedule->written && !parked_fs_has_room(journal->fs)))
        return;
    schedule_write(schedule);
    journal_wake_disk(journal);
}

static void port_append_twice(struct journal *port, const struct decree_record *records,
                              uint32_t count, decree_lsn sync_lsn)
{
    struct group_journal *journal = journal_of(port);
    struct sharing *sharing = journal->sharing;

    journal->inner.append(port, records, count, 0);
    sharing_lock(sharing);
    assert(journal->state == GROUP_JOURNAL_OPEN);
    if (journal->driver.schedule.failure.code == 0)
        shared_log_append(&sharing->log, &journal->share, records, count,
                          sync_lsn > journal->share.durable);
    journal_write_if_due(journal);
    sharing->executor->wake_centre(sharing);
    sharing_unlock(sharing);
}

/* Returns true if a checkpoint is due. Unless the user has set checkpoint_bytes, a checkpoint
 * waits until the journal is as large as the state. So checkpoints never write more than the
 * journal does. */
static bool port_wants_group_checkpoint(struct journal *port, bool is_smaller)
{
    struct group_journal *journal = journal_of(port);
    struct checkpoint_policy *policy = &journal->driver.schedule.policy;

    if (journal->has_default_bytes)
        policy->chosen_bytes = max_u64(
            journal->sharing->limits.own.checkpoint_bytes,
            min_u64(policy->checkpoint_bytes + policy->rewritten_bytes, CHECKPOINT_BYTES_MAX));
    return journal->inner.wants_checkpoint(port, is_smaller);
}

static void journal_finish_if_synced(struct group_journal *journal)
{
    if (!journal->finish.waits || journal->driver.delivered < journal->finish.after)
        return;
    journal->finish.waits = false;
    journal->inner.finish_checkpoint(&journal->driver.port, journal->finish.first_lsn,
                                     journal->finish.again_bytes);
}

/* Delays finishing the checkpoint until the group's own journal has synced all its records so
 * far. Otherwise the checkpoint might need records that only the shared journal has, and a start
 * would refuse it. */
static void port_finish_later(struct journal *port, decree_lsn first_lsn, uint64_t again_bytes)
{
    struct group_journal *journal = journal_of(port);

    assert(!journal->finish.waits);
    journal->finish.waits = true;
    journal->finish.after = journal->driver.schedule.appended;
    journal->finish.first_lsn = first_lsn;
    journal->finish.again_bytes = again_bytes;
    journal->inner.append(port, NULL, 0, journal->finish.after);
    journal_finish_if_synced(journal);
}

static void port_close_nothing(struct journal *) {}

static void ignore_persisted(void *context, decree_lsn lsn)
{
    (void)context, (void)lsn; /* struct log_share tracks what is durable. */
}

void group_journal_poll(struct group_journal *journal, decree_lsn durable)
{
    struct journal_driver *driver = &journal->driver;

    if (driver_poll(driver) && driver->held_count == 0) {
        free(driver->held);
        driver->held = NULL;
        driver->held_capacity = 0;
    }
    journal_finish_if_synced(journal);
    if (durable <= journal->reported)
        return;
    journal->reported = durable;
    journal->persisted(driver->jobs.options.sink.context, durable);
}

void group_journal_start(struct group_journal *journal, struct sharing *sharing,
                         struct group *group, struct parked_fs *fs, struct disk_journal *disk,
                         const struct journal_thread_options *options)
{
    static const struct journal_executor executor = {executor_lock, executor_unlock,
                                                     executor_now_ns, executor_wake};
    struct journal_thread_options own = {.sink = options->sink,
                                         .logger = options->logger,
                                         .watch = options->watch,
                                         .other_file = options->other_file};
    struct schedule_limits limits = sharing->limits.own;
    struct journal_ops *ops = &journal->driver.ops;

    own.sink.persisted = ignore_persisted;
    if (options->checkpoint_bytes != 0) {
        limits.checkpoint_bytes = options->checkpoint_bytes;
        limits.tail_bytes = min_u64(options->checkpoint_bytes, CHECKPOINT_DUE_BYTES);
    }
    disk_journal_grow_slowly(disk, sharing->limits.segment_bytes);
    driver_init(&journal->driver, &executor, disk, &own, &limits);
    journal->inner = *ops;
    ops->append = port_append_twice;
    ops->flush = NULL;
    ops->wants_checkpoint = port_wants_group_checkpoint;
    ops->finish_checkpoint = port_finish_later;
    ops->close = port_close_nothing;
    journal->sharing = sharing;
    journal->fs = fs;
    journal->persisted = options->sink.persisted;
    journal->reported = journal->driver.delivered;
    journal->has_default_bytes = options->checkpoint_bytes == 0;
    journal->finish.waits = journal->gives_up = false;
    journal->group = group;
    journal->state = GROUP_JOURNAL_OPEN;
    log_share_init(&journal->share, disk_journal_folder_id(disk), journal->reported);
}

/* ---- the work on the disk ---- */

/* Runs the worker's next job on the disk, if it has one. New segments are not filled with zeros
 * in advance. That would only speed up syncs, and requests wait for the shared journal's syncs,
 * not for those of the group's own. */
static bool journal_run_job(struct group_journal *journal, enum worker worker)
{
    struct journal_schedule *schedule = &journal->driver.schedule;
    struct sharing *sharing = journal->sharing;
    struct job *job = schedule_next(schedule, worker, sharing->executor->now_ns(sharing));
    decree_lsn written = schedule->written;
    bool is_early = schedule->write_wanted > written;
    uint32_t cut_waits;

    if (job == NULL)
        return false;
    if (job->type == JOB_FILL)
        job->u.fill.hurries = true;
    (void)driver_work(&journal->driver, worker);
    disk_journal_grow_slowly(journal->driver.jobs.disk, sharing->limits.segment_bytes);
    if (schedule->written > written && !is_early)
        schedule->sync_wanted = max_u64(schedule->sync_wanted, schedule->written);
    cut_waits = sharing->log.cut_waits;
    shared_log_on_own(&sharing->log, &journal->share,
                      min_u64(schedule->synced, journal->share.appended));
    if (sharing->log.cut_waits == 0 && cut_waits > 0)
        sharing->executor->wake_centre(sharing);
    if (schedule->failure.code != 0)
        sharing_fail(sharing, &schedule->failure);
    return true;
}

static uint64_t journal_run_jobs(struct group_journal *journal, unsigned jobs_max)
{
    const struct journal_schedule *schedule = &journal->driver.schedule;
    uint64_t due_ns = UINT64_MAX;
    unsigned jobs = 0, before;

    do {
        before = jobs;
        for (enum worker worker = WORKER_WRITER; worker < WORKERS_END; worker++)
            jobs += journal_run_job(journal, worker);
    } while (jobs > before && jobs < jobs_max);
    for (enum worker worker = WORKER_WRITER; worker < WORKERS_END; worker++)
        due_ns = min_u64(due_ns, schedule->workers[worker].asleep_until_ns);
    return jobs > before ? 0 : due_ns;
}

/* Frees an idle journal's buffers, and closes its files. A process with a thousand groups could not
 * afford to keep them for all journals. */
static void journal_rest(struct group_journal *journal)
{
    struct journal_schedule *schedule = &journal->driver.schedule;
    bool is_synced = schedule->synced == schedule->written;

    if (schedule->queued.count == 0 && schedule->batch.count == 0) {
        free(schedule->queued.records);
        free(schedule->batch.records);
        schedule->queued = schedule->batch = (struct record_list){.count = 0};
    }
    sharing_unlock(journal->sharing);
    disk_journal_rest(journal->driver.jobs.disk);
    parked_fs_park(journal->fs, is_synced);
    sharing_lock(journal->sharing);
}

void group_journal_close(struct group_journal *journal)
{
    assert(journal->state == GROUP_JOURNAL_OPEN);
    journal->group = NULL;
    journal->state = GROUP_JOURNAL_DRAINING;
    journal->driver.schedule.sync_wanted = journal->driver.schedule.appended;
    journal_wake_disk(journal);
}

void group_journal_forget(struct group_journal *journal)
{
    assert(journal->state == GROUP_JOURNAL_ABANDONED);
    shared_log_on_own(&journal->sharing->log, &journal->share, journal->share.appended);
    journal->state = GROUP_JOURNAL_LEAVING;
    journal_wake_disk(journal);
}

static void journal_close_files(struct group_journal *journal)
{
    const struct journal_schedule *schedule = &journal->driver.schedule;
    bool is_whole = schedule->failure.code == 0 && journal->share.own == journal->share.appended;

    sharing_unlock(journal->sharing);
    driver_release(&journal->driver);
    disk_journal_close(journal->driver.jobs.disk);
    sharing_lock(journal->sharing);
    journal->state = is_whole ? GROUP_JOURNAL_LEAVING : GROUP_JOURNAL_ABANDONED;
}

/* Ends the group's use of the journal that all groups share. For that, an entry in the shared
 * journal must cancel the copies of the group's records there. If the shared journal cannot be
 * written, the group's journal becomes ABANDONED. */
static uint64_t journal_leave(struct group_journal *journal)
{
    struct sharing *sharing = journal->sharing;

    assert(journal->state == GROUP_JOURNAL_LEAVING && journal->group == NULL);
    if (!journal->share.is_leaving && shared_log_leave(&sharing->log, &journal->share))
        sharing->executor->wake_centre(sharing);
    if (journal->share.has_left)
        journal->state = GROUP_JOURNAL_GONE;
    else if (sharing->failure.code != 0 || (sharing->is_closing && sharing->is_stuck))
        journal->state = GROUP_JOURNAL_ABANDONED;
    else if (!journal->share.is_leaving)
        return sharing->executor->now_ns(sharing) + sharing->limits.own.second_ns;
    return UINT64_MAX;
}

uint64_t group_journal_work(struct group_journal *journal, unsigned jobs_max)
{
    struct journal_schedule *schedule = &journal->driver.schedule;
    uint64_t due_ns;

    if (journal->state >= GROUP_JOURNAL_LEAVING)
        return journal->state == GROUP_JOURNAL_LEAVING ? journal_leave(journal) : UINT64_MAX;
    due_ns = journal_run_jobs(journal, jobs_max);
    if (journal->state == GROUP_JOURNAL_DRAINING &&
        (schedule->synced == schedule->appended || schedule->failure.code != 0 ||
         journal->sharing->is_closing || journal->gives_up)) {
        schedule_stop(schedule);
        journal->state = GROUP_JOURNAL_STOPPING;
        return 0;
    }
    if (journal->state == GROUP_JOURNAL_STOPPING && due_ns != 0 &&
        schedule_has_ended(schedule, WORKER_WRITER)) {
        journal_close_files(journal);
        return 0;
    }
    journal_rest(journal);
    return due_ns;
}
