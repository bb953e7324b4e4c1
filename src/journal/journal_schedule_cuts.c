/* SPDX-License-Identifier: MIT */
/* journal_schedule_cuts.c -- schedules checkpoints, the deletion of the segments that they replace
 * (a cut), and the reads for peers, which a cut must respect. Comments name the numbered rules of
 * journal_schedule.h. */
#include "journal_schedule_inside.h"

#include <assert.h>
#include <string.h>

/* A failed JOB_PERMIT is tried again after PERMIT_AGAIN_SECONDS, and a failed urgent checkpoint
 * after CHECKPOINT_AGAIN_SECONDS. */
#define PERMIT_AGAIN_SECONDS 60u
#define CHECKPOINT_AGAIN_SECONDS 30u
/* Spare segments are deleted when the journal has not synced for this long. */
#define SPARE_SECONDS 10u
/* The deletion of old segments pauses for this long between its steps. */
#define CUT_AGAIN_NS (20 * MS_NS)
/* A checkpoint that is being sent stays open for this much extra time per byte of its size. That
 * gives the peer time to check its copy before it asks for the slots that follow. */
#define HOLD_NS_PER_BYTE 50u
/* The worker that writes checkpoints makes no pauses if the journal has not synced for this
 * long. */
#define QUIET_NS (100 * MS_NS)

/* ---- reading for peers ----
 *
 * A peer on a slow link may need longer for a checkpoint than the next one takes to come. So a checkpoint that is being
 * sent stays open, though its name is gone, until no piece was asked for in a while. But a peer that begins anew gets
 * the latest: it may have loaded the other one, and lack what came after it. */

void schedule_fetch(struct journal_schedule *schedule, const struct decree_fetch *fetch)
{
    assert(fetch->first > 0);
    if (schedule->fetch_count < SCHEDULE_FETCHES_MAX)
        schedule->fetches[schedule->fetch_count++] = (struct fetch_order){*fetch,
                                                                          schedule->appended};
    wake(schedule, WORKER_WRITER);
}

void schedule_send(struct journal_schedule *schedule, const struct send_order *order)
{
    if (schedule->send_count < SCHEDULE_SENDS_MAX)
        schedule->sends[schedule->send_count++] = *order;
    wake(schedule, WORKER_WRITER);
}

uint64_t schedule_sending_ends_ns(const struct journal_schedule *schedule)
{
    return schedule->sending.asked_ns + schedule->limits.hold_ns +
           schedule->sending.bytes * HOLD_NS_PER_BYTE;
}

static bool is_sending(const struct journal_schedule *schedule, uint64_t now_ns)
{
    return schedule->sending.number != 0 && now_ns < schedule_sending_ends_ns(schedule);
}

void schedule_give_send(struct journal_schedule *schedule, struct job *job)
{
    struct send_order *order = &job->u.send;

    assert(schedule->send_count > 0);
    *order = schedule->sends[0];
    memmove(schedule->sends, schedule->sends + 1, --schedule->send_count * sizeof(*order));
    order->reopens = !is_sending(schedule, job->began_ns) ||
                     (order->digest == 0 && order->to == schedule->sending.to);
}

void schedule_done_send(struct journal_schedule *schedule, const struct job *job, uint64_t now_ns)
{
    const struct send_order *order = &job->u.send;

    schedule->sending.number = job->outcome.number;
    schedule->sending.bytes = job->outcome.bytes;
    if (order->reopens || order->digest == job->outcome.digest)
        schedule->sending.to = order->to;
    if (order->to == schedule->sending.to)
        schedule->sending.asked_ns = now_ns;
    /* A restart would fail on the damaged checkpoint, so a new checkpoint is due. */
    if (job->outcome.is_damaged)
        schedule->state.is_damaged = true;
    wake_owner(schedule);
}

void schedule_done_fetch(struct journal_schedule *schedule, const struct job *job, uint64_t now_ns)
{
    if (job->outcome.count > 0 && job->u.fetch.fetch.to == schedule->sending.to)
        schedule->sending.asked_ns = now_ns; /* the peer now fetches what followed the checkpoint */
    schedule->state.sizes = job->outcome.sizes;
    wake_owner(schedule);
}

/* ---- checkpoints and cuts ---- */

/* The owner calls this in each turn until checkpoints are permitted. */
void schedule_permit(struct journal_schedule *schedule)
{
    if (schedule->wants_permit || schedule->state.is_permitted)
        return;
    schedule->wants_permit = true;
    wake(schedule, WORKER_WRITER);
}

void schedule_done_permit(struct journal_schedule *schedule, const struct job *job, uint64_t now_ns)
{
    assert(schedule->wants_permit && !schedule->state.is_permitted);
    schedule->wants_permit = false;
    schedule->state.is_permitted = job->outcome.result == 0;
    schedule->permit_ns = now_ns + PERMIT_AGAIN_SECONDS * schedule->limits.second_ns;
    wake_owner(schedule);
}

/* If the checkpoint holds a state that came from a peer, its order has no first_lsn, because it
 * replaces no records of this node. The previous first_lsn then stays in force. */
void schedule_checkpoint(struct journal_schedule *schedule, const struct checkpoint_order *order)
{
    assert(schedule->checkpoint.type == JOB_NONE && !schedule->checkpoint.is_news);
    assert(order->cut.first_lsn <= schedule->synced); /* rule 5 in journal_schedule.h */
    schedule->checkpoint.order = *order;
    schedule->checkpoint.type = order->piece != NULL ? JOB_PIECE : JOB_FINISH;
    if (order->first) {
        assert(order->piece != NULL);
        schedule->checkpoint.is_cancelled = false;
    }
    if (order->cut.first_lsn != 0)
        schedule->policy.rewritten_bytes = order->cut.again_bytes;
    else
        schedule->checkpoint.order.cut.first_lsn = schedule->needed_lsn;
    wake_by(schedule, WORKER_CHECKPOINTS, schedule->checkpoint.due_ns);
}

/* Fills in a checkpoint job. This includes the number of the older checkpoint that is open for a
 * peer, and so must not be shrunk (rule 8 in journal_schedule.h). If a JOB_SEND is just opening
 * a checkpoint, it may get the old file or the new one, so no older checkpoint may be shrunk
 * then. */
void schedule_give_checkpoint(struct journal_schedule *schedule, struct job *job)
{
    const struct job *writers = &schedule->workers[WORKER_WRITER].job;
    bool may_open = writers->type == JOB_SEND && writers->u.send.reopens;

    assert(schedule->failure.code == 0 && !schedule->is_stopping);
    assert(!schedule->checkpoint.is_news);
    job->u.checkpoint = schedule->checkpoint.order;
    job->u.checkpoint.read_number = may_open || schedule->checkpoint.is_cancelled
                                        ? UINT64_MAX
                                        : schedule->sending.number;
}

void schedule_done_checkpoint(struct journal_schedule *schedule, const struct job *job,
                              uint64_t now_ns)
{
    const struct job_outcome *outcome = &job->outcome;
    bool rests = outcome->has_flushed && now_ns < schedule->synced_ns + QUIET_NS;

    assert(job->type == schedule->checkpoint.type);
    assert(!schedule->checkpoint.is_news);
    schedule->checkpoint.due_ns = now_ns +
                                  (rests ? min_u64(now_ns - job->began_ns, REST_MAX_NS) : 0);
    schedule->checkpoint.is_named = outcome->is_named;
    if (job->type == JOB_FINISH && outcome->result == 0 && !outcome->is_complete)
        return;
    schedule->checkpoint.type = JOB_NONE;
    schedule->checkpoint.bytes = outcome->is_complete ? outcome->bytes : 0;
    schedule->checkpoint.error = outcome->result != 0 ? job->error
                                                      : (struct store_error){.code = 0};
    schedule->checkpoint.is_news = true;
    wake_owner(schedule);
}

/* Reports the result of a checkpoint job to the owner. Only now may the segments that a finished
 * checkpoint replaces be deleted (rule 6 in journal_schedule.h). So the owner knows of the
 * checkpoint before any fetch finds slots missing. */
void schedule_take_report(struct journal_schedule *schedule, struct schedule_news *news)
{
    assert(schedule->checkpoint.type == JOB_NONE);
    schedule->checkpoint.is_news = false;
    news->report = schedule->checkpoint.error;
    news->checkpoint_bytes = schedule->checkpoint.bytes;
    if (news->report.code != 0) {
        checkpoint_policy_on_failure(&schedule->policy,
                                     schedule->checkpoint.due_ns +
                                         CHECKPOINT_AGAIN_SECONDS * schedule->limits.second_ns);
    } else if (schedule->checkpoint.order.piece == NULL) {
        checkpoint_policy_on_complete(&schedule->policy, news->checkpoint_bytes);
        schedule->cut = schedule->checkpoint.order.cut;
        schedule->needed_lsn = schedule->cut.first_lsn;
        schedule->state.is_cutting = true;
        schedule->state.is_damaged = false;
        schedule->policy.state = schedule->state;
        wake(schedule, WORKER_WRITER);
    }
}

void schedule_keep_tail(struct journal_schedule *schedule, uint64_t bytes)
{
    if (bytes < schedule->kept_bytes && schedule->kept_bytes > schedule->limits.tail_bytes) {
        schedule->cut_ns = 0;
        wake(schedule, WORKER_WRITER);
    }
    schedule->kept_bytes = bytes;
}

/* Sets how many bytes of replaced segments a cut keeps. While a peer receives a checkpoint, the
 * cut keeps at least as many bytes as that checkpoint has.
 *
 * The peer will need the records that are written during the transfer. If the peer's link is faster
 * than the journal grows, those records are smaller than the checkpoint. So the cut keeps them, and
 * the peer needs no second checkpoint.
 */
void schedule_give_tail(const struct journal_schedule *schedule, struct job *job)
{
    job->u.cut.spare_bytes = schedule->limits.spare_bytes;
    job->u.cut.tail_bytes = schedule->limits.tail_bytes;
    if (is_sending(schedule, job->began_ns) && schedule->sending.bytes > job->u.cut.tail_bytes)
        job->u.cut.tail_bytes = schedule->sending.bytes;
    if (schedule->kept_bytes > job->u.cut.tail_bytes)
        job->u.cut.tail_bytes = schedule->kept_bytes;
}

/* Returns the time at which the spare segments are deleted. They are deleted when the journal is
 * idle, because it then needs no files for reuse. */
uint64_t schedule_spares_end_ns(const struct journal_schedule *schedule)
{
    return schedule->synced_ns + SPARE_SECONDS * schedule->limits.second_ns;
}

void schedule_give_cut(struct journal_schedule *schedule, struct job *job)
{
    assert(schedule->failure.code == 0);
    job->u.cut = schedule->cut;
    schedule_give_tail(schedule, job);
    if (job->type == JOB_MAKE_ROOM || job->began_ns >= schedule_spares_end_ns(schedule))
        job->u.cut.spare_bytes = 0;
    schedule->may_have_spares = job->u.cut.spare_bytes > 0;
    if (job->type == JOB_MAKE_ROOM) {
        job->u.cut.tail_bytes = 0;
        schedule->trouble.needs_room = false;
    }
    schedule->cut.first_lsn = 0;
}

void schedule_done_cut(struct journal_schedule *schedule, const struct job *job, uint64_t now_ns)
{
    schedule->state.sizes = job->outcome.sizes;
    schedule->state.is_cutting = schedule->cut.first_lsn != 0;
    if (job->type == JOB_CUT)
        schedule->cut_ns = due_if(job->outcome.bytes > 0, now_ns + CUT_AGAIN_NS);
    if (job->outcome.bytes > 0) {
        schedule->trouble.again_ns = schedule->members_ns = 0;
        if (schedule->segment.state != SEGMENT_FILLING)
            schedule->segment.due_ns = 0;
    } else if (job->type == JOB_MAKE_ROOM && schedule->trouble.error.code != 0) {
        set_stuck(schedule, true);
    }
    if (job->outcome.bytes > 0 || job->u.cut.first_lsn != 0)
        wake_owner(schedule);
}
