/* SPDX-License-Identifier: MIT */
/* journal_driver.c -- connects the journal's schedule, its jobs and its owner; see
 * journal_driver.h. */
#include "journal_driver.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "member_event.h"
#include "time_units.h"
#include "value.h"

static uint64_t driver_now_ns(struct journal_driver *driver)
{
    return driver->executor.now_ns(driver);
}

static struct journal_schedule *driver_lock(struct journal_driver *driver)
{
    driver->executor.lock(driver);
    return &driver->schedule;
}

static void driver_unlock(struct journal_driver *driver)
{
    unsigned wakes = driver->schedule.wakes;

    driver->schedule.wakes = 0;
    if ((wakes & 1u << WORKER_OWNER) != 0)
        atomic_store_explicit(&driver->has_news, true, memory_order_relaxed);
    driver->executor.unlock(driver);
    for (enum worker worker = WORKER_OWNER; wakes >> worker != 0; worker++)
        if ((wakes >> worker & 1) != 0)
            driver->executor.wake(driver, worker);
}

/* ---- the workers ---- */

static void count_batch(struct journal_metrics *metrics, uint64_t sync_ns, uint64_t batch_ns,
                        uint64_t records)
{
    histogram_add(&metrics->sync_ns, sync_ns);
    histogram_add(&metrics->batch_ns, batch_ns);
    histogram_add(&metrics->batch_records, records);
}

/* Collects the metrics and the answer of the writer's last job, for the owner. With direct
 * writes, the time of the write counts as the time of the sync. */
static void collect_from_writer(struct journal_driver *driver, const struct job *job,
                                uint64_t now_ns)
{
    if (job->type == JOB_SYNC && job->outcome.result == 0)
        count_batch(&driver->metrics,
                    now_ns - (driver->jobs.is_direct ? job->u.sync.batch_ns : job->began_ns),
                    now_ns - job->u.sync.batch_ns, job->u.sync.count);
    if (driver->jobs.answer == NULL)
        return;
    assert(job->type == JOB_FETCH || job->type == JOB_SEND);
    assert(*driver->answers_end == NULL);
    *driver->answers_end = driver->jobs.answer;
    driver->answers_end = &driver->jobs.answer->next;
    driver->jobs.answer = NULL;
}

#define FULL_DISK_HINT \
    " hint=\"free space on the disk or enlarge it, or stop the member and move its folder to a larger one\""

/* Logs that writes to the journal fail, or that they succeed again. It reads schedule.trouble
 * without the lock. That is safe, because this runs on the writer's thread, and only the
 * writer's jobs change that state. */
static void log_trouble(const struct journal_driver *driver)
{
    const struct store_error *error = &driver->schedule.trouble.error;
    const struct logger *logger = driver->jobs.options.logger;

    if (driver->schedule.trouble.is_stuck)
        log_error(logger, "journal_stuck", "errno=%d reason=\"%s\"%s", error->system_errno,
                  error->text, store_errno_is_full(error->system_errno) ? FULL_DISK_HINT : "");
    else
        log_warn(logger, "journal_unstuck", "lsn=%" PRIu64,
                 disk_journal_written_lsn(driver->jobs.disk));
    member_event_tell(logger, &(struct member_event){driver->schedule.trouble.is_stuck
                                                         ? MEMBER_JOURNAL_STUCK
                                                         : MEMBER_JOURNAL_UNSTUCK,
                                                     .text = error->text});
}

uint64_t driver_work(struct journal_driver *driver, enum worker worker)
{
    struct journal_schedule *schedule = &driver->schedule;
    struct job *job = &schedule->workers[worker].job;
    bool was_stuck = schedule->trouble.is_stuck;
    uint64_t now_ns;

    assert(worker != WORKER_OWNER);
    driver->executor.unlock(driver);
    jobs_run(&driver->jobs, job);
    now_ns = driver_now_ns(driver);
    driver_lock(driver);
    if (worker == WORKER_WRITER)
        collect_from_writer(driver, job, now_ns);
    schedule_done(schedule, worker, now_ns);
    if (schedule->wakes == 0)
        return now_ns;
    driver_unlock(driver);
    if (worker == WORKER_WRITER && schedule->trouble.is_stuck != was_stuck)
        log_trouble(driver);
    driver_lock(driver);
    return now_ns;
}

/* ---- the port ---- */

static struct journal_driver *driver_of(struct journal *journal)
{
    return (struct journal_driver *)journal;
}

static void lack_memory(struct journal_driver *driver)
{
    schedule_lack_memory(driver_lock(driver));
    driver_unlock(driver);
}

static void held_release(struct journal_driver *driver, decree_lsn up_to)
{
    size_t count = 0;

    while (count < driver->held_count && driver->held[count].lsn <= up_to) {
        driver->held_bytes -= driver->held[count].value->size;
        value_unref(driver->held[count++].value);
    }
    driver->held_count -= count;
    assert(driver->held_count > 0 || driver->held_bytes == 0);
    if (count > 0 && driver->held_count > 0)
        memmove(driver->held, driver->held + count, driver->held_count * sizeof(*driver->held));
}

static void port_append(struct journal *journal, const struct decree_record *records,
                        uint32_t count, decree_lsn sync_lsn)
{
    struct journal_driver *driver = driver_of(journal);
    /* This read needs no lock, because only the calling thread changes `appended`. */
    decree_lsn lsn = driver->schedule.appended;
    uint64_t now_ns;
    bool is_queued;

    if (count == 0 && sync_lsn <= driver->delivered)
        return;
    if (!ARRAY_RESERVE(driver->held, driver->held_capacity, driver->held_count + count, 2)) {
        lack_memory(driver);
        return;
    }
    now_ns = driver_now_ns(driver);
    is_queued = schedule_append(driver_lock(driver), records, count, sync_lsn, now_ns);
    driver_unlock(driver);
    for (uint32_t i = 0; is_queued && i < count; i++) {
        struct decree_value *value = records[i].pvalue.command.value;

        if (value == NULL)
            continue;
        driver->held[driver->held_count++] = (struct held_value){lsn + 1 + i, value_ref(value)};
        driver->held_bytes += value->size;
    }
    assert(driver->held_count <= driver->held_capacity);
}

/* Notes how long a direct write has blocked the owner's thread, and warns if that was too long.
 * Returns the present time. */
static uint64_t note_wait(struct journal_driver *driver, uint64_t began_ns)
{
    uint64_t now_ns = driver_now_ns(driver);

    if (!schedule_note_wait(&driver->schedule, began_ns, now_ns))
        return now_ns;
    log_warn(driver->jobs.options.logger, "journal_held_up",
             "ms=%" PRIu64
             " reason=\"a write has delayed the node; the journal's thread writes for 10 s\"",
             (now_ns - began_ns) / MS_NS);
    member_event_tell(
        driver->jobs.options.logger,
        &(struct member_event){MEMBER_JOURNAL_HELD_UP, .number = (now_ns - began_ns) / MS_NS});
    return now_ns;
}

static void port_flush(struct journal *journal)
{
    struct journal_driver *driver = driver_of(journal);
    struct job *job;
    uint64_t now_ns;
    bool has_ended;

    if (!driver->schedule.flush_is_due ||
        driver->schedule.workers[WORKER_OWNER].job.type != JOB_NONE)
        return;
    now_ns = driver_now_ns(driver);
    job = schedule_flush(driver_lock(driver), now_ns);
    driver_unlock(driver);
    if (job == NULL)
        return;
    has_ended = jobs_begin_direct(&driver->jobs, job);
    now_ns = note_wait(driver, now_ns);
    if (has_ended) {
        schedule_done(driver_lock(driver), WORKER_OWNER, now_ns);
        driver_unlock(driver);
    }
}

static void port_fetch(struct journal *journal, const struct decree_fetch *fetch)
{
    schedule_fetch(driver_lock(driver_of(journal)), fetch);
    driver_unlock(driver_of(journal));
}

static void port_permit_checkpoints(struct journal *journal)
{
    if (driver_of(journal)->schedule.policy.state.is_permitted)
        return;
    schedule_permit(driver_lock(driver_of(journal)));
    driver_unlock(driver_of(journal));
}

static void port_note_state_size(struct journal *journal, uint64_t bytes)
{
    driver_of(journal)->schedule.policy.state_bytes = bytes;
}

static bool port_wants_checkpoint(struct journal *journal, bool is_smaller)
{
    struct journal_driver *driver = driver_of(journal);
    struct checkpoint_policy *policy = &driver->schedule.policy;

    if (!checkpoint_policy_is_ripe(policy, is_smaller) ||
        !checkpoint_policy_is_due(policy, is_smaller, driver_now_ns(driver)))
        return false;
    if (!policy->state.is_permitted && checkpoint_policy_warns(policy, driver_now_ns(driver)))
        log_warn(
            driver->jobs.options.logger, "checkpoint_waits",
            "reason=\"the journal grows until the members are known to load checkpoints; one is silent, "
            "or has a machine without load functions\"");
    return policy->state.is_permitted;
}

static void port_write_checkpoint(struct journal *journal, struct decree_value *piece, bool first)
{
    struct journal_driver *driver = driver_of(journal);
    struct checkpoint_order order = {.piece = piece, .first = first};

    assert(driver->piece == NULL);
    driver->piece = decree_value_ref(piece);
    schedule_checkpoint(driver_lock(driver), &order);
    driver_unlock(driver);
}

static void port_finish_checkpoint(struct journal *journal, decree_lsn first_lsn,
                                   uint64_t again_bytes)
{
    struct checkpoint_order order = {.cut = {.first_lsn = first_lsn, .again_bytes = again_bytes}};

    schedule_checkpoint(driver_lock(driver_of(journal)), &order);
    driver_unlock(driver_of(journal));
}

static void port_read_checkpoint(struct journal *journal, decree_node_id to, uint64_t digest,
                                 uint64_t offset)
{
    struct send_order order = {.to = to, .digest = digest, .offset = offset};

    schedule_send(driver_lock(driver_of(journal)), &order);
    driver_unlock(driver_of(journal));
}

static void port_keep_tail(struct journal *journal, uint64_t bytes)
{
    schedule_keep_tail(driver_lock(driver_of(journal)), bytes);
    driver_unlock(driver_of(journal));
}

void driver_trim(struct journal_driver *driver)
{
    schedule_trim(driver_lock(driver));
    driver_unlock(driver);
}

/* The schedule gets its own copy of the contents. Reference counts are not atomic, so two
 * threads must not share a value. */
static void port_keep_members(struct journal *journal, const struct journal_members *members)
{
    struct journal_driver *driver = driver_of(journal);
    struct journal_members copy = *members;

    copy.contents = decree_value_copy(members->contents->data, members->contents->size);
    if (copy.contents == NULL) {
        lack_memory(driver);
        return;
    }
    schedule_members(driver_lock(driver), &copy);
    driver_unlock(driver);
}

static bool port_has_kept_members(struct journal *journal)
{
    struct journal_driver *driver = driver_of(journal);
    bool is_kept = schedule_has_kept_members(driver_lock(driver));

    driver_unlock(driver);
    return is_kept;
}

/* ---- delivering results to the owner ---- */

/* Checks whether the direct write that the owner has begun is over. If so, it returns true with the
 * lock held. */
static bool end_direct(struct journal_driver *driver, bool wait)
{
    struct job *job = &driver->schedule.workers[WORKER_OWNER].job;
    uint64_t now_ns;

    if (job->type == JOB_NONE)
        return false;
    now_ns = driver_now_ns(driver);
    if (!jobs_end_direct(&driver->jobs, job, wait))
        return false;
    now_ns = wait ? driver_now_ns(driver) : note_wait(driver, now_ns);
    schedule_done(driver_lock(driver), WORKER_OWNER, now_ns);
    if (job->outcome.result == 0) {
        count_batch(&driver->metrics, now_ns - job->began_ns, now_ns - job->began_ns,
                    job->outcome.count);
        driver->metrics.direct_batches++;
    }
    return true;
}

static void deliver_answers(const struct journal_sink *sink, struct journal_answer *answers)
{
    while (answers != NULL) {
        struct journal_answer *answer = answers;

        answers = answer->next;
        if (answer->piece.value == NULL && sink->fetched != NULL)
            sink->fetched(sink->context, answer->to, answer->pvalues, answer->count);
        else if (answer->piece.value != NULL && sink->checkpoint_read != NULL)
            sink->checkpoint_read(sink->context, answer->to, &answer->piece);
        journal_answer_free(answer);
    }
}

bool driver_poll(struct journal_driver *driver)
{
    const struct journal_sink *sink = &driver->jobs.options.sink;
    struct journal_answer *answers;
    bool has_answers;
    struct schedule_news news;
    decree_lsn before = driver->delivered;

    if (!end_direct(driver, false)) {
        if (!atomic_load_explicit(&driver->has_news, memory_order_relaxed))
            return false;
        driver_lock(driver);
    }
    atomic_store_explicit(&driver->has_news, false, memory_order_relaxed);
    schedule_take_news(&driver->schedule, &news);
    assert(news.synced >= driver->delivered);
    assert(news.synced <= driver->schedule.appended);
    answers = driver->answers;
    has_answers = answers != NULL;
    driver->answers = NULL;
    driver->answers_end = &driver->answers;
    driver_unlock(driver);

    if (news.has_trouble && news.trouble.fatal)
        driver->failure = news.trouble;
    held_release(driver, news.released);
    if (news.synced > driver->delivered) {
        driver->delivered = news.synced;
        sink->persisted(sink->context, news.synced);
    }
    deliver_answers(sink, answers);
    if (news.has_trouble && sink->trouble != NULL)
        sink->trouble(sink->context, news.trouble.system_errno, news.trouble.text);
    if (!news.has_report)
        return news.synced > before || has_answers;
    decree_value_unref(driver->piece);
    driver->piece = NULL;
    if (sink->checkpointed != NULL)
        sink->checkpointed(sink->context, news.checkpoint_bytes, news.report.code,
                           news.report.text);
    return true;
}

/* ---- beginning and end ---- */

void driver_init(struct journal_driver *driver, const struct journal_executor *executor,
                 struct disk_journal *disk, const struct journal_thread_options *options,
                 const struct schedule_limits *limits)
{
    struct schedule_start start;

    assert(options->sink.persisted != NULL);
    memset(driver, 0, sizeof(*driver));
    driver->port.ops = &driver->ops;
    driver->ops = (struct journal_ops){.append = port_append,
                                       .flush = port_flush,
                                       .fetch = port_fetch,
                                       .permit_checkpoints = port_permit_checkpoints,
                                       .note_state_size = port_note_state_size,
                                       .wants_checkpoint = port_wants_checkpoint,
                                       .write_checkpoint = port_write_checkpoint,
                                       .finish_checkpoint = port_finish_checkpoint,
                                       .read_checkpoint = port_read_checkpoint,
                                       .keep_tail = port_keep_tail,
                                       .keep_members = port_keep_members,
                                       .has_kept_members = port_has_kept_members};
    driver->executor = *executor;
    jobs_init(&driver->jobs, disk, options, limits->check_ns != 0, &start);
    schedule_init(&driver->schedule, limits, &start);
    driver->answers_end = &driver->answers;
    driver->delivered = start.lsn;
    /* The histograms of times have the buckets that etcd has for its disk. The buckets for counts
     * are powers of two. */
    histogram_init(&driver->metrics.sync_ns, MS_NS, 2, 14);
    histogram_init(&driver->metrics.batch_ns, MS_NS, 2, 14);
    histogram_init(&driver->metrics.batch_records, 1, 2, 14);
}

void driver_stop(struct journal_driver *driver)
{
    if (!end_direct(driver, true))
        driver_lock(driver);
    schedule_stop(&driver->schedule);
    driver_unlock(driver);
}

void driver_release(struct journal_driver *driver)
{
    deliver_answers(&(struct journal_sink){.context = NULL}, driver->answers);
    jobs_release(&driver->jobs);
    schedule_release(&driver->schedule);
    held_release(driver, UINT64_MAX);
    free(driver->held);
    decree_value_unref(driver->piece);
}
