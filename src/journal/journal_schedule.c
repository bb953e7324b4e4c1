/* SPDX-License-Identifier: MIT */
/* journal_schedule.c -- gives each worker its next job, and schedules the jobs that write records,
 * segments and the file "members". journal_schedule_cuts.c has the rest. Comments name the numbered
 * rules of journal_schedule.h. */
#include "journal_schedule_inside.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* A failed write is retried after this time. The pause then doubles, up to a second. */
#define RETRY_FIRST_NS (10 * MS_NS)
/* A failed write of the file "members" is retried at most this many times in a second. */
#define MEMBERS_PER_SECOND 4u

/* After this many refused direct writes in a row, the file system is assumed to refuse them all. */
#define REFUSALS_MAX 16u
/* If a direct write blocks the owner's thread for this long, the writer's thread does all writes
 * for the next DIRECT_AGAIN_SECONDS. */
#define HELD_UP_NS (100 * MS_NS)
#define DIRECT_AGAIN_SECONDS 10u

/* The worker that makes segments pauses for at least this long between two steps. */
#define REST_MIN_NS MS_NS
/* segment_hurries() compares a new segment's progress with the journal's writes only after this
 * many steps of filling it. Any earlier, a single large batch could make the journal look busy. */
#define COMPARED_STEPS_MIN 2u
/* While a new segment is being filled, the journal counts as busy if its own writes exceed
 * 1/BUSY_PART of the bytes filled so far. */
#define BUSY_PART 4u

static bool is_lent(const struct journal_schedule *schedule)
{
    return schedule->workers[WORKER_OWNER].job.type != JOB_NONE;
}

static bool is_ending(const struct journal_schedule *schedule)
{
    return schedule->is_stopping || schedule->failure.code != 0;
}

void schedule_init(struct journal_schedule *schedule, const struct schedule_limits *limits,
                   const struct schedule_start *start)
{
    assert(limits->weight > 0);
    assert(limits->fill_bytes > 0);
    memset(schedule, 0, sizeof(*schedule));
    schedule->limits = *limits;
    schedule->workers[WORKER_SEGMENTS].asleep_until_ns = due_if(limits->check_ns != 0, 0);
    schedule->workers[WORKER_CHECKPOINTS].asleep_until_ns = NEVER;
    schedule->state = start->state;
    schedule->is_direct = start->is_direct;
    schedule->is_flushed = start->is_flushed;
    schedule->appended = schedule->written = schedule->synced = start->lsn;
    schedule->pace.lsn = start->lsn;
    schedule->needed_lsn = start->needed_lsn;
    schedule->segment.state = SEGMENT_WANTED;
    schedule->segment.is_missed = true;
    schedule->cut_ns = NEVER;
    schedule->policy = (struct checkpoint_policy){.chosen_bytes = limits->checkpoint_bytes,
                                                  .weight = limits->weight,
                                                  .state = start->state,
                                                  .checkpoint_bytes = start->checkpoint_bytes};
}

void schedule_release(struct journal_schedule *schedule)
{
    const struct job *job = &schedule->workers[WORKER_WRITER].job;

    if (job->type == JOB_MEMBERS)
        decree_value_unref(job->u.members.members.contents);
    decree_value_unref(schedule->members.members.contents);
    free(schedule->queued.records);
    free(schedule->batch.records);
}

/* ---- ends and errors ---- */

static void cancel_checkpoint(struct journal_schedule *schedule)
{
    schedule->checkpoint.is_cancelled = true;
    wake(schedule, WORKER_CHECKPOINTS);
}

static void begin_end(struct journal_schedule *schedule)
{
    cancel_checkpoint(schedule);
    wake(schedule, WORKER_SEGMENTS);
    wake(schedule, WORKER_WRITER);
}

/* Ends all writes and syncs after a fatal error (rule 3 in journal_schedule.h). */
static void fail(struct journal_schedule *schedule, const struct store_error *error)
{
    assert(error->fatal);
    if (schedule->failure.code == 0)
        schedule->failure = *error;
    begin_end(schedule);
}

void schedule_lack_memory(struct journal_schedule *schedule)
{
    static const struct store_error error = {DECREE_NOMEM, ENOMEM, true,
                                             "the journal is out of memory"};

    fail(schedule, &error);
}

/* Any write that has failed and waits for a retry gets one last attempt, at once. */
void schedule_stop(struct journal_schedule *schedule)
{
    assert(!schedule->is_stopping);
    assert(!is_lent(schedule));
    schedule->is_stopping = true;
    schedule->sync_wanted = schedule->appended;
    schedule->trouble.again_ns = schedule->members_ns = 0;
    schedule->fetch_count = schedule->send_count = 0;
    begin_end(schedule);
}

bool schedule_has_ended(const struct journal_schedule *schedule, enum worker worker)
{
    return schedule->is_stopping &&
           (worker != WORKER_WRITER || !schedule->segment.is_awaited || schedule->is_dead);
}

/* If the error means a full disk, this drops an unfinished checkpoint, asks for old segments to be
 * deleted, and returns true (rule 7). */
static bool seek_room(struct journal_schedule *schedule, const struct store_error *error)
{
    if (!store_errno_is_full(error->system_errno))
        return false;
    schedule->trouble.needs_room = true;
    cancel_checkpoint(schedule);
    return true;
}

void schedule_trim(struct journal_schedule *schedule)
{
    schedule->trouble.needs_room = true;
    wake(schedule, WORKER_WRITER);
}

/* ---- records ---- */

/* Appends copies of the records, numbered from first_lsn on. Returns false without memory. */
static bool record_list_add(struct record_list *list, const struct decree_record *records,
                            uint32_t count, decree_lsn first_lsn)
{
    uint32_t needed = list->count + count;

    assert(needed >= count);
    if (needed > list->capacity) {
        uint32_t capacity = needed > 2 * list->capacity ? needed : 2 * list->capacity;
        struct decree_record *larger = realloc(list->records, capacity * sizeof(*larger));

        if (larger == NULL)
            return false;
        list->records = larger;
        list->capacity = capacity;
    }
    for (uint32_t i = 0; i < count; i++) {
        list->records[list->count] = records[i];
        list->records[list->count++].lsn = first_lsn + i;
    }
    return true;
}

bool schedule_append(struct journal_schedule *schedule, const struct decree_record *records,
                     uint32_t count, decree_lsn sync_lsn, uint64_t now_ns)
{
    if (schedule->queued.count == 0)
        schedule->queued_ns = now_ns;
    if (schedule->failure.code == 0 &&
        !record_list_add(&schedule->queued, records, count, schedule->appended + 1))
        schedule_lack_memory(schedule);
    if (schedule->failure.code != 0)
        return false;
    schedule->appended += count;
    assert(sync_lsn <= schedule->appended);
    if (sync_lsn > schedule->sync_wanted && sync_lsn > schedule->synced) {
        schedule->sync_wanted = sync_lsn;
        schedule->flush_is_due = schedule->is_flushed;
        if (!schedule->is_flushed)
            wake(schedule, WORKER_WRITER);
    } else if (count > 0 && !is_lent(schedule)) {
        wake_by(schedule, WORKER_WRITER, schedule->queued_ns + schedule->limits.idle_ns);
    }
    return true;
}

void schedule_write(struct journal_schedule *schedule)
{
    schedule->write_wanted = schedule->appended;
}

static uint64_t write_due_ns(const struct journal_schedule *schedule)
{
    /* A failed write is repeated before any later one (rule 1 in journal_schedule.h). */
    if (schedule->batch.count > 0)
        return due_if(!schedule->segment.is_awaited, schedule->trouble.again_ns);
    if (schedule->queued.count == 0)
        return NEVER;
    if (schedule->write_wanted > schedule->written)
        return 0;
    if (schedule->sync_wanted > schedule->written ||
        (schedule->fetch_count > 0 && schedule->fetches[0].after > schedule->written))
        return 0;
    return schedule->queued_ns + schedule->limits.idle_ns;
}

static uint64_t sync_due_ns(const struct journal_schedule *schedule)
{
    if (schedule->batch.count > 0 || schedule->synced == schedule->written)
        return NEVER;
    return schedule->sync_wanted > schedule->synced
               ? 0
               : schedule->unsynced_ns + schedule->limits.idle_ns;
}

static void swap_lists(struct journal_schedule *schedule)
{
    struct record_list batch = schedule->batch;

    assert(schedule->batch_written == 0);
    assert(schedule->batch.count == 0 || schedule->queued.count == 0);
    schedule->batch = schedule->queued;
    schedule->queued = batch;
}

/* Fills the job with the next records to write. There are two lists of records, `batch` and
 * `queued`. The writer reads `batch` without the lock, so the owner appends only to `queued`. */
static void give_records(struct journal_schedule *schedule, struct job *job)
{
    assert(schedule->failure.code == 0);
    if (schedule->batch.count == 0) {
        swap_lists(schedule);
        if (schedule->synced == schedule->written) {
            schedule->unsynced_ns = schedule->queued_ns;
            schedule->batch_ns = job->began_ns;
        }
    }
    assert(schedule->batch_written < schedule->batch.count);
    job->u.write.records = schedule->batch.records + schedule->batch_written;
    job->u.write.count = schedule->batch.count - schedule->batch_written;
    job->u.write.has_order = schedule->segment.state >= SEGMENT_FILLING;
    assert(job->u.write.records[0].lsn == schedule->written + 1);
    assert(schedule->written + job->u.write.count + schedule->queued.count == schedule->appended);
}

/* Notes a successful write, and asks for the next segment if the journal wants it. If making a
 * segment has failed, it is tried again only here, so an idle journal does not keep trying. */
static void note_written(struct journal_schedule *schedule, const struct job_outcome *outcome,
                         uint64_t now_ns)
{
    assert(outcome->count > 0);
    schedule->written += outcome->count;
    schedule->written_bytes += outcome->bytes;
    schedule->batch_written += outcome->count;
    assert(schedule->batch_written <= schedule->batch.count);
    if (schedule->batch_written == schedule->batch.count)
        schedule->batch.count = schedule->batch_written = 0;
    if (outcome->wants_segment && schedule->segment.state == SEGMENT_NONE &&
        now_ns >= schedule->segment.due_ns) {
        schedule->segment.state = SEGMENT_WANTED;
        wake(schedule, WORKER_WRITER);
    }
}

static void note_pace(struct journal_schedule *schedule, uint64_t now_ns)
{
    const struct schedule_limits *limits = &schedule->limits;
    uint64_t passed_ns = now_ns - schedule->pace.ns,
             records = schedule->synced - schedule->pace.lsn;

    if (limits->record_bytes != 0)
        records += (schedule->written_bytes - schedule->pace.bytes) / limits->record_bytes;
    if (limits->hasty_records == 0 ||
        (passed_ns < limits->idle_ns && records < limits->hasty_records))
        return;
    schedule->pace.is_hasty = records / limits->hasty_records >=
                              (passed_ns + limits->idle_ns / 2) / limits->idle_ns;
    schedule->pace.lsn = schedule->synced;
    schedule->pace.bytes = schedule->written_bytes;
    schedule->pace.ns = now_ns;
}

/* Notes that all written records are durable now (rule 2 in journal_schedule.h). */
static void note_synced(struct journal_schedule *schedule, const struct job_outcome *outcome,
                        uint64_t now_ns)
{
    assert(schedule->batch.count == 0);
    assert(schedule->synced < schedule->written);
    schedule->synced = schedule->written;
    schedule->synced_ns = now_ns;
    schedule->is_unsealed = true;
    schedule->state.sizes = outcome->sizes;
    note_pace(schedule, now_ns);
}

static void done_write(struct journal_schedule *schedule, const struct job *job, uint64_t now_ns)
{
    const struct job_outcome *outcome = &job->outcome;

    assert(!is_lent(schedule));
    assert(schedule->batch_written + job->u.write.count == schedule->batch.count);
    if (outcome->lacks_segment) {
        assert(schedule->segment.state >= SEGMENT_FILLING);
        schedule->segment.is_awaited = true;
        wake(schedule, WORKER_SEGMENTS);
    } else if (outcome->result == 0) {
        if (schedule->write_wanted > schedule->written)
            wake_owner(schedule);
        note_written(schedule, outcome, now_ns);
        schedule->is_direct = outcome->is_direct;
        schedule->segment.journal_bytes += outcome->bytes;
        schedule->trouble.error.code = 0;
        schedule->trouble.again_ns = schedule->trouble.pause_ns = 0;
        set_stuck(schedule, false);
        if (schedule->batch.count > 0)
            schedule->workers[WORKER_WRITER].turn = JOB_WRITE;
    } else if (!job->error.fatal) {
        uint64_t pause_ns = schedule->trouble.pause_ns == 0 ? RETRY_FIRST_NS
                                                            : 2 * schedule->trouble.pause_ns;

        schedule->trouble.error = job->error;
        schedule->trouble.pause_ns = min_u64(pause_ns, schedule->limits.second_ns);
        schedule->trouble.again_ns = due_if(!schedule->is_stopping,
                                            now_ns + schedule->trouble.pause_ns);
        if (!seek_room(schedule, &job->error))
            set_stuck(schedule, true);
    }
}

/* ---- direct writes ----
 *
 * The owner gives a small batch to the kernel itself, which saves two wake-ups. Anything else is left to the writer: a
 * large batch, a new segment, a write that failed or would have had to wait. The owner borrows the segments only from a
 * writer that sleeps, and returns them before it borrows again, so other jobs do not starve.
 *
 * A file system may still make the owner wait, for example to update the times of a file. So the disk must have
 * finished a write in the last idle_ns, and after one long wait the writer takes over for a while. */

/* Returns true if the owner's thread may write directly now. One condition is that the seal
 * (format.h) for the last sync has not been written yet. The writer is then due to wake soon to
 * write that seal, and the seal will cover the owner's writes too. */
static bool may_borrow(const struct journal_schedule *schedule, uint64_t now_ns)
{
    if (schedule->loss.code != 0)
        return false;
    return schedule->is_direct && schedule->workers[WORKER_WRITER].asleep_until_ns != 0 &&
           schedule->failure.code == 0 && schedule->batch.count == 0 &&
           schedule->synced == schedule->written && schedule->is_unsealed &&
           now_ns < schedule->synced_ns + schedule->limits.idle_ns && now_ns >= schedule->direct_ns;
}

struct job *schedule_flush(struct journal_schedule *schedule, uint64_t now_ns)
{
    struct job *job = &schedule->workers[WORKER_OWNER].job;

    assert(!is_lent(schedule));
    schedule->flush_is_due = false;
    if (schedule->sync_wanted <= schedule->synced)
        return NULL;
    if (!may_borrow(schedule, now_ns)) {
        wake(schedule, WORKER_WRITER);
        return NULL;
    }
    assert(schedule->workers[WORKER_WRITER].job.type == JOB_NONE);
    job->type = JOB_DIRECT;
    job->began_ns = now_ns;
    give_records(schedule, job);
    return job;
}

bool schedule_note_wait(struct journal_schedule *schedule, uint64_t began_ns, uint64_t now_ns)
{
    if (now_ns - began_ns < HELD_UP_NS)
        return false;
    schedule->direct_ns = now_ns + DIRECT_AGAIN_SECONDS * schedule->limits.second_ns;
    return true;
}

/* Handles the outcome of the owner's direct write. If the write has failed, the writer's thread
 * repeats it, and so finds out whether the error is fatal. */
static void done_direct(struct journal_schedule *schedule, const struct job *job, uint64_t now_ns)
{
    assert(schedule->synced == schedule->written);
    assert(job->u.write.count == schedule->batch.count);
    if (job->outcome.result == 0) {
        schedule->direct_refusals = 0;
        note_written(schedule, &job->outcome, now_ns);
        note_synced(schedule, &job->outcome, now_ns);
        /* The writer may be waiting for this write to end. */
        wake_by(schedule, WORKER_WRITER, NEVER - 1);
        return;
    }
    if (job->outcome.result == DECREE_IO && ++schedule->direct_refusals >= REFUSALS_MAX)
        schedule->direct_ns = now_ns + DIRECT_AGAIN_SECONDS * schedule->limits.second_ns;
    /* Put the records back into the queue. Further records that arrive before the writer wakes
     * then join the same batch. */
    if (schedule->queued.count == 0)
        swap_lists(schedule);
    wake(schedule, WORKER_WRITER);
}

/* ---- the next segment ----
 *
 * The worker that makes a segment pauses after each step for as long as that took, so that the
 * batches do not queue behind it.
 *
 * The zeros make later syncs quicker, but they double the journal's writes. So the rest of the segment is only reserved
 * if the journal waits for it, or if it writes at a quarter of that worker's speed: then clients
 * wait for the disk's bandwidth, and not for single syncs. A reused segment needs no zeros. It is
 * read for its edges instead (format.h), which ends early for the same reasons. When records come
 * very quickly, there is no first step to compare with either: it would delay thousands of them.
 * And a start writes no zeros, because the disk is busy with the member's state then. */

static bool segment_hurries(const struct journal_schedule *schedule)
{
    return schedule->segment.is_awaited || schedule->segment.is_missed || schedule->pace.is_hasty ||
           (schedule->segment.filled >= COMPARED_STEPS_MIN * schedule->limits.fill_bytes &&
            schedule->segment.journal_bytes > schedule->segment.filled / BUSY_PART);
}

/* Handles the outcome of JOB_ORDER_SEGMENT. If the journal has begun to end meanwhile, the worker
 * that makes segments may be gone, so the order counts as failed. */
static void done_order(struct journal_schedule *schedule, const struct job *job)
{
    assert(schedule->segment.state == SEGMENT_WANTED);
    assert(!schedule->segment.is_awaited);
    schedule->segment.state = SEGMENT_NONE;
    schedule->segment.is_missed = schedule->segment.is_missed && job->outcome.is_complete;
    if (!job->outcome.is_complete)
        return;
    schedule->segment.state = is_ending(schedule) ? SEGMENT_FAILED : SEGMENT_FILLING;
    schedule->segment.filled = schedule->segment.journal_bytes = 0;
    wake(schedule, WORKER_SEGMENTS);
}

static void done_fill(struct journal_schedule *schedule, const struct job *job, uint64_t now_ns)
{
    uint64_t rest_ns = min_u64(now_ns - job->began_ns, REST_MAX_NS);

    assert(schedule->segment.state == SEGMENT_FILLING);
    schedule->segment.filled = job->outcome.bytes;
    schedule->segment.due_ns = now_ns + (rest_ns > REST_MIN_NS ? rest_ns : REST_MIN_NS);
    if (job->type == JOB_FILL && job->outcome.result == 0 && !job->outcome.is_complete)
        return;
    schedule->segment.state = job->outcome.is_complete ? SEGMENT_MADE : SEGMENT_FAILED;
    schedule->segment.due_ns = job->outcome.is_complete ? 0 : now_ns + schedule->limits.second_ns;
    if (job->outcome.result != 0)
        (void)seek_room(schedule, &job->error);
    wake(schedule, WORKER_WRITER);
}

/* ---- the file "members" ---- */

/* Replaces `earlier` with `later`. Both are contents for the file "members", and `earlier` was not
 * written yet. The flags of `earlier` are added to `later`. */
static void members_supersede(struct journal_members *later, const struct journal_members *earlier)
{
    decree_value_unref(earlier->contents);
    later->binding = later->binding || earlier->binding;
    later->repaired = later->repaired || earlier->repaired;
    later->recovered = later->recovered || earlier->recovered;
}

void schedule_members(struct journal_schedule *schedule, const struct journal_members *members)
{
    struct members_order order = {.members = *members, .after = schedule->appended};

    members_supersede(&order.members, &schedule->members.members);
    schedule->members = order;
    if (members->goes_first)
        schedule->workers[WORKER_WRITER].turn = JOB_MEMBERS;
    schedule->sync_wanted = schedule->appended;
    wake(schedule, WORKER_WRITER);
}

bool schedule_has_kept_members(const struct journal_schedule *schedule)
{
    return schedule->members.members.contents == NULL &&
           schedule->workers[WORKER_WRITER].job.type != JOB_MEMBERS && schedule->failure.code == 0;
}

static void done_members(struct journal_schedule *schedule, const struct job *job, uint64_t now_ns)
{
    assert(job->u.members.after <= schedule->synced);
    if (job->outcome.result == 0) {
        decree_value_unref(job->u.members.members.contents);
        return;
    }
    if (schedule->members.members.contents == NULL)
        schedule->members = job->u.members;
    else
        members_supersede(&schedule->members.members, &job->u.members.members);
    schedule->members_ns = due_if(!schedule->is_stopping,
                                  now_ns + schedule->limits.second_ns / MEMBERS_PER_SECOND);
    (void)seek_room(schedule, &job->error);
}

/* ---- jobs ---- */

static void done_check(struct journal_schedule *schedule, const struct job *job, uint64_t now_ns)
{
    schedule->check_ns = now_ns + schedule->limits.check_ns;
    schedule->wants_renewal = job->outcome.wants_renewal;
    if (schedule->wants_renewal)
        wake(schedule, WORKER_WRITER);
    if (job->outcome.result != 0 || schedule->loss.code != 0) {
        schedule->loss = job->error;
        schedule->loss.code = job->outcome.result;
        schedule->loss.fatal = false; /* JOB_FAIL reports a fatal one. */
        schedule->trouble.is_news = true;
        wake_owner(schedule);
        wake(schedule, WORKER_WRITER);
        wake(schedule, WORKER_CHECKPOINTS);
    }
    if (!job->outcome.is_damaged)
        return;
    schedule->state.is_damaged = true;
    wake_owner(schedule);
}

/* See rule 9 in journal_schedule.h. */
static bool job_runs_during_loss(enum job_type type)
{
    return type == JOB_FAIL || type == JOB_CHECK || type == JOB_RENEW || type == JOB_DROP_SEGMENT ||
           type == JOB_TAKE_SEGMENT;
}

static uint64_t job_due_ns(const struct journal_schedule *schedule, enum job_type type)
{
    bool is_filling = schedule->segment.state == SEGMENT_FILLING;
    bool is_cancelled = schedule->checkpoint.is_cancelled;

    if (schedule->loss.code != 0 && !job_runs_during_loss(type))
        return NEVER;
    switch (type) {
    case JOB_RENEW:
        return due_if(schedule->wants_renewal, 0);
    case JOB_FAIL:
        return due_if(schedule->failure.code != 0 && !schedule->is_dead, 0);
    case JOB_MAKE_ROOM:
        return due_if(schedule->trouble.needs_room, 0);
    case JOB_TAKE_SEGMENT:
        return due_if(schedule->segment.state >= SEGMENT_MADE, 0);
    case JOB_WRITE:
        return write_due_ns(schedule);
    case JOB_SYNC:
        return sync_due_ns(schedule);
    case JOB_MEMBERS: /* rule 4 in journal_schedule.h */
        return due_if(schedule->members.members.contents != NULL &&
                          schedule->members.after <= schedule->synced,
                      schedule->members_ns);
    case JOB_FETCH: /* rule 4 in journal_schedule.h */
        return due_if(schedule->fetch_count > 0 && schedule->fetches[0].after <= schedule->written,
                      0);
    case JOB_SEND:
        return due_if(schedule->send_count > 0, 0);
    case JOB_END_SENDING:
        return schedule->sending.number != 0 ? schedule_sending_ends_ns(schedule) : NEVER;
    case JOB_PERMIT:
        return due_if(schedule->wants_permit, schedule->permit_ns);
    case JOB_CUT:
        if (schedule->cut.first_lsn != 0)
            return 0;
        return min_u64(schedule->cut_ns,
                       due_if(schedule->may_have_spares, schedule_spares_end_ns(schedule)));
    case JOB_SEAL:
        return due_if(schedule->is_unsealed && schedule->synced == schedule->appended,
                      schedule->synced_ns + schedule->limits.idle_ns);
    case JOB_ORDER_SEGMENT:
        return due_if(schedule->segment.state == SEGMENT_WANTED && !schedule->is_stopping, 0);
    case JOB_DROP_SEGMENT:
        return due_if(is_filling && is_ending(schedule), 0);
    case JOB_FILL:
        return due_if(is_filling && !is_ending(schedule),
                      schedule->segment.is_awaited ? 0 : schedule->segment.due_ns);
    case JOB_CHECK:
        return due_if(schedule->limits.check_ns != 0 && !is_ending(schedule), schedule->check_ns);
    case JOB_DROP_CHECKPOINT:
        return due_if(is_cancelled && !schedule->checkpoint.is_named, 0);
    case JOB_PIECE:
    /* A cancelled checkpoint that already has its final name is not dropped. It is finished
     * without pauses instead. */
    case JOB_FINISH:
        return due_if(schedule->checkpoint.type == type && !is_ending(schedule) &&
                          (!is_cancelled || schedule->checkpoint.is_named),
                      is_cancelled ? 0 : schedule->checkpoint.due_ns);
    case JOB_DIRECT:
    case JOB_NONE:
        assert(false);
    }
    return NEVER;
}

static void job_give(struct journal_schedule *schedule, struct job *job)
{
    switch (job->type) {
    case JOB_FAIL:
        job->u.failure = &schedule->failure;
        break;
    case JOB_MAKE_ROOM:
    case JOB_CUT:
        schedule_give_cut(schedule, job);
        break;
    case JOB_TAKE_SEGMENT:
        assert(schedule->workers[WORKER_SEGMENTS].job.type != JOB_FILL);
        job->u.is_made = schedule->segment.state == SEGMENT_MADE;
        schedule->segment.state = SEGMENT_NONE;
        schedule->segment.is_awaited = schedule->segment.is_missed = false;
        break;
    case JOB_WRITE:
        give_records(schedule, job);
        break;
    case JOB_SYNC:
        assert(schedule->failure.code == 0);
        job->u.sync.batch_ns = schedule->batch_ns;
        job->u.sync.count = schedule->written - schedule->synced;
        break;
    case JOB_MEMBERS:
        job->u.members = schedule->members;
        schedule->members = (struct members_order){.after = 0};
        break;
    case JOB_FETCH:
        assert(schedule->fetch_count > 0);
        job->u.fetch = schedule->fetches[0];
        memmove(schedule->fetches, schedule->fetches + 1,
                --schedule->fetch_count * sizeof(job->u.fetch));
        job->u.fetch.fetch.last = min_u64(
            job->u.fetch.fetch.last, job->u.fetch.fetch.first + schedule->limits.fetch_slots - 1);
        break;
    case JOB_SEND:
        schedule_give_send(schedule, job);
        break;
    case JOB_END_SENDING:
        schedule->sending.number = 0;
        break;
    case JOB_SEAL:
        schedule->is_unsealed = false;
        break;
    case JOB_FILL:
        job->u.fill.bytes = schedule->limits.fill_bytes;
        job->u.fill.hurries = segment_hurries(schedule);
        break;
    case JOB_DROP_CHECKPOINT:
        schedule->checkpoint.is_cancelled = false;
        break;
    case JOB_PIECE:
    case JOB_FINISH:
        schedule_give_checkpoint(schedule, job);
        break;
    case JOB_ORDER_SEGMENT:
        schedule_give_tail(schedule, job);
        break;
    case JOB_RENEW:
        schedule->wants_renewal = false;
        break;
    case JOB_CHECK:
    case JOB_PERMIT:
    case JOB_DROP_SEGMENT:
        break;
    case JOB_DIRECT:
    case JOB_NONE:
        assert(false);
    }
}

/* Returns until when the writer sleeps while a direct write of the owner is under way. If the
 * writer has work, this returns NEVER, and the end of the owner's write wakes the writer.
 * Otherwise the writer is left to wake later by itself. Waking it without need would block the
 * owner's next direct write, which requires a sleeping writer. */
static uint64_t lender_sleeps_until(const struct journal_schedule *schedule, uint64_t now_ns)
{
    uint64_t until_ns = now_ns + schedule->limits.idle_ns;

    if (schedule->fetch_count > 0 || schedule->members.members.contents != NULL)
        return NEVER;
    for (enum job_type type = JOB_FAIL; type <= JOB_ORDER_SEGMENT; type++)
        if (type != JOB_WRITE)
            until_ns = min_u64(until_ns, job_due_ns(schedule, type));
    return until_ns > now_ns ? until_ns : NEVER;
}

struct job *schedule_next(struct journal_schedule *schedule, enum worker worker, uint64_t now_ns)
{
    static const enum job_type firsts[] = {[WORKER_WRITER] = JOB_FAIL,
                                           [WORKER_SEGMENTS] = JOB_DROP_SEGMENT,
                                           [WORKER_CHECKPOINTS] = JOB_DROP_CHECKPOINT,
                                           [WORKERS_END] = JOB_FINISH + 1};
    enum job_type first = firsts[worker], end = firsts[worker + 1],
                  type = schedule->workers[worker].turn;
    struct job *job = &schedule->workers[worker].job;
    uint64_t until_ns = NEVER;

    assert(worker != WORKER_OWNER && job->type == JOB_NONE);
    assert(schedule->synced <= schedule->written);
    assert(schedule->written <= schedule->appended);
    /* After a failure, only JOB_FAIL runs (rule 3 in journal_schedule.h). */
    if (worker == WORKER_WRITER && schedule->failure.code != 0)
        end = JOB_FAIL + 1;
    /* The writer's thread and the owner's thread never use the segment files at the same time (rule
     * 2 in journal_schedule.h). */
    if (worker == WORKER_WRITER && is_lent(schedule)) {
        until_ns = lender_sleeps_until(schedule, now_ns);
        end = first;
    }
    for (enum job_type left = first; left < end; left++, type++) {
        if (type < first || type >= end)
            type = first;
        until_ns = min_u64(until_ns, job_due_ns(schedule, type));
        if (until_ns > now_ns)
            continue;
        schedule->workers[worker].turn = type + 1;
        schedule->workers[worker].asleep_until_ns = 0;
        job->type = type;
        job->began_ns = now_ns;
        job_give(schedule, job);
        return job;
    }
    schedule->workers[worker].asleep_until_ns = until_ns;
    return NULL;
}

void schedule_done(struct journal_schedule *schedule, enum worker worker, uint64_t now_ns)
{
    struct job *job = &schedule->workers[worker].job;

    assert((worker == WORKER_OWNER) == (job->type == JOB_DIRECT));
    if (job->outcome.result != 0 && job->type != JOB_DIRECT && job->error.fatal)
        fail(schedule, &job->error);
    switch (job->type) {
    case JOB_DIRECT:
        done_direct(schedule, job, now_ns);
        break;
    case JOB_FAIL:
        assert(schedule->failure.code != 0 && !schedule->is_dead);
        schedule->failure = job->outcome.result != 0 ? job->error : schedule->failure;
        schedule->is_dead = schedule->trouble.is_news = true;
        wake_owner(schedule);
        break;
    case JOB_MAKE_ROOM:
    case JOB_CUT:
        schedule_done_cut(schedule, job, now_ns);
        break;
    case JOB_WRITE:
        done_write(schedule, job, now_ns);
        break;
    case JOB_SYNC:
        if (job->outcome.result == 0)
            note_synced(schedule, &job->outcome, now_ns);
        wake_owner(schedule);
        break;
    case JOB_MEMBERS:
        done_members(schedule, job, now_ns);
        break;
    case JOB_FETCH:
        schedule_done_fetch(schedule, job, now_ns);
        break;
    case JOB_SEND:
        schedule_done_send(schedule, job, now_ns);
        break;
    case JOB_PERMIT:
        schedule_done_permit(schedule, job, now_ns);
        break;
    case JOB_ORDER_SEGMENT:
        done_order(schedule, job);
        break;
    case JOB_DROP_SEGMENT:
    case JOB_FILL:
        done_fill(schedule, job, now_ns);
        break;
    case JOB_CHECK:
        done_check(schedule, job, now_ns);
        break;
    case JOB_PIECE:
    case JOB_FINISH:
        schedule_done_checkpoint(schedule, job, now_ns);
        break;
    case JOB_RENEW:
    case JOB_TAKE_SEGMENT:
    case JOB_END_SENDING:
    case JOB_SEAL:
    case JOB_DROP_CHECKPOINT:
        break;
    case JOB_NONE:
        assert(false);
    }
    job->type = JOB_NONE;
}

void schedule_take_news(struct journal_schedule *schedule, struct schedule_news *ret_news)
{
    static const struct store_error none = {.text = "the journal writes again"};

    schedule->policy.state = schedule->state;
    ret_news->synced = schedule->synced;
    ret_news->released = schedule->write_wanted != 0 ? schedule->written : schedule->synced;
    ret_news->has_trouble = schedule->trouble.is_news;
    ret_news->has_report = schedule->checkpoint.is_news;
    if (ret_news->has_trouble)
        ret_news->trouble = schedule->is_dead            ? schedule->failure
                            : schedule->loss.code != 0   ? schedule->loss
                            : schedule->trouble.is_stuck ? schedule->trouble.error
                                                         : none;
    schedule->trouble.is_news = false;
    if (ret_news->has_report)
        schedule_take_report(schedule, ret_news);
}
