/* SPDX-License-Identifier: MIT */
/* journal_checkpoint.c -- checkpoints, on the owner's side of the journal thread.
 *
 *     owner: a piece    -->  checkpoint maker: writes, syncs, rests  -->  poll: checkpointed()
 *     owner: finish     -->  checkpoint maker: checks, renames       -->  poll: checkpointed(), and
 *                                                          the journal thread cuts the journal
 *
 * A checkpoint is due when a restart would have to read too much of the journal. A larger state waits
 * for more: writing it costs more, and a restart takes longer anyway. Records that were appended again
 * for a cut count as state, or many registers would make the next checkpoint due at once.
 */
#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "journal_thread_inside.h"
#include "thread_util.h"

#define DUE_BYTES_MIN (UINT64_C(64) << 20)
#define DUE_BYTES_MAX (UINT64_C(192) << 20)
#define DUE_PART 8u /* of the last checkpoint's size */
#define AFTER_FAILURE_BYTES (UINT64_C(16) << 20)
#define AFTER_FAILURE_NS (UINT64_C(30) * 1000000000)
#define PERMISSION_NS (UINT64_C(60) * 1000000000) /* members take a while to start */

static struct journal_thread *thread_of(struct journal *journal)
{
    return (struct journal_thread *)journal;
}

void journal_permit_checkpoints(struct journal *journal)
{
    struct journal_thread *thread = thread_of(journal);

    if (atomic_load_explicit(&thread->permitted, memory_order_relaxed))
        return;
    pthread_mutex_lock(&thread->mutex);
    thread->permit_wanted = true;
    pthread_mutex_unlock(&thread->mutex);
    pthread_cond_signal(&thread->work);
}

void journal_note_state_size(struct journal *journal, uint64_t bytes)
{
    thread_of(journal)->state_bytes = bytes;
}

/* A size that the operator has chosen holds in a burst too. */
static bool journal_has_grown_enough(struct journal_thread *thread)
{
    uint64_t last = thread->checkpoint_bytes + thread->rewritten_bytes, due = last / DUE_PART;
    struct burst_sizes sizes = {
        .checkpoint = last,
        .grown = atomic_load_explicit(&thread->grown_bytes, memory_order_relaxed),
        .state = thread->state_bytes,
        .due = due < DUE_BYTES_MIN   ? DUE_BYTES_MIN
               : due > DUE_BYTES_MAX ? DUE_BYTES_MAX
                                     : due};

    if (thread->options.checkpoint_bytes != 0)
        return sizes.grown > thread->options.checkpoint_bytes;
    return sizes.grown > sizes.due &&
           !burst_holds_checkpoint(&thread->burst, &sizes, thread_now_ns());
}

static bool is_due(struct journal_thread *thread, bool is_smaller)
{
    bool is_urgent;

    if (atomic_load(&thread->cutting))
        return false;
    is_urgent = is_smaller || atomic_load(&thread->damaged) || atomic_load(&thread->replays_damage);
    if (atomic_load(&thread->replay_bytes) <= thread->checkpoint_after)
        return is_urgent && thread_now_ns() >= thread->checkpoint_after_ns;
    return is_urgent || journal_has_grown_enough(thread);
}

/* The operator sees a journal that grows, and should know why. */
static void warn_of_missing_permission(struct journal_thread *thread)
{
    uint64_t now_ns = thread_now_ns();

    if (thread->unpermitted_is_known)
        return;
    if (thread->unpermitted_ns == 0)
        thread->unpermitted_ns = now_ns;
    if (now_ns - thread->unpermitted_ns < PERMISSION_NS)
        return;
    thread->unpermitted_is_known = true;
    log_warn(
        thread->options.logger, "checkpoint_waits",
        "reason=\"the journal grows until the members are known to load checkpoints; one is silent, "
        "runs release 0.1.0, or has a machine without load functions\"");
}

bool journal_wants_checkpoint(struct journal *journal, bool is_smaller)
{
    struct journal_thread *thread = thread_of(journal);

    if (!is_due(thread, is_smaller))
        return false;
    if (atomic_load_explicit(&thread->permitted, memory_order_relaxed))
        return true;
    warn_of_missing_permission(thread);
    return false;
}

static void maker_done(void *context)
{
    struct journal_thread *thread = context;

    thread->options.wake(thread->options.wake_context);
}

/* The maker's thread starts with the first checkpoint. */
static bool maker_runs(struct journal_thread *thread)
{
    struct checkpoint_place place;

    if (thread->makes_checkpoints)
        return true;
    disk_journal_checkpoint_place(thread->disk, &place);
    place.read = &thread->sending_number;
    if (checkpoint_maker_start(&thread->checkpoints, &place, &thread->replay_bytes, maker_done,
                               thread) != 0)
        return false;
    pthread_mutex_lock(&thread->mutex);
    thread->makes_checkpoints = true;
    pthread_mutex_unlock(&thread->mutex);
    return true;
}

void journal_write_checkpoint(struct journal *journal, struct decree_value *piece, bool first)
{
    struct journal_thread *thread = thread_of(journal);
    struct checkpoint_order order = {.data = piece->data, .size = piece->size, .first = first};

    assert(thread->piece == NULL);
    thread->piece = decree_value_ref(piece);
    if (maker_runs(thread))
        checkpoint_maker_give(&thread->checkpoints, &order);
    else
        maker_done(thread); /* the next poll reports the failure */
}

void journal_finish_checkpoint(struct journal *journal, decree_lsn first_lsn, uint64_t again_bytes)
{
    struct journal_thread *thread = thread_of(journal);
    struct checkpoint_order order = {.first_lsn = first_lsn != 0 ? first_lsn : thread->needed_lsn};

    assert(thread->makes_checkpoints);
    assert(first_lsn <= thread->delivered);
    thread->again_bytes = again_bytes;
    if (first_lsn != 0)
        thread->rewritten_bytes = again_bytes;
    checkpoint_maker_give(&thread->checkpoints, &order);
}

static void order_cut(struct journal_thread *thread, const struct checkpoint_header *header)
{
    thread->checkpoint_bytes = header->bytes;
    thread->checkpoint_after = 0;
    thread->burst = (struct burst){.goes_on = false};
    thread->needed_lsn = header->first_lsn;
    atomic_store(&thread->cutting, true);
    atomic_store(&thread->damaged, false);
    pthread_mutex_lock(&thread->mutex);
    thread->cut_wanted = header->first_lsn;
    thread->cut_again_bytes = thread->again_bytes;
    pthread_mutex_unlock(&thread->mutex);
    pthread_cond_signal(&thread->work);
}

void journal_poll_checkpoint(struct journal_thread *thread)
{
    const struct journal_sink *sink = &thread->options.sink;
    struct checkpoint_report report = {.result = 0};
    uint64_t bytes = 0;

    if (!thread->makes_checkpoints) {
        if (thread->piece == NULL)
            return;
        report.result = store_error_set(&report.error, DECREE_IO, 0, "cannot start a thread");
    } else if (!checkpoint_maker_collect(&thread->checkpoints, &report)) {
        return;
    }
    decree_value_unref(thread->piece);
    thread->piece = NULL;
    if (report.result != 0 && report.error.fatal)
        journal_give_up(thread, &report.error);
    if (report.result != 0) {
        thread->checkpoint_after = atomic_load(&thread->replay_bytes) + AFTER_FAILURE_BYTES;
        thread->checkpoint_after_ns = thread_now_ns() + AFTER_FAILURE_NS;
        log_warn(thread->options.logger, "checkpoint_failed", "errno=%d reason=\"%s\"",
                 report.error.system_errno, report.error.text);
    } else if (report.order.data == NULL) {
        bytes = report.header.bytes;
        order_cut(thread, &report.header);
    }
    if (sink->checkpointed != NULL)
        sink->checkpointed(sink->context, bytes, report.result, report.error.text);
}

void journal_thread_sizes(const struct journal_thread *thread, uint64_t *ret_journal,
                          uint64_t *ret_checkpoint)
{
    *ret_journal = atomic_load_explicit(&thread->journal_bytes, memory_order_relaxed);
    *ret_checkpoint = thread->checkpoint_bytes;
}

/* ---- for peers ---- */

void journal_read_checkpoint(struct journal *journal, decree_node_id to, uint64_t digest,
                             uint64_t offset)
{
    struct journal_thread *thread = thread_of(journal);

    pthread_mutex_lock(&thread->mutex);
    if (thread->piece_count < PIECES_MAX)
        thread->pieces[thread->piece_count++] = (struct piece_order){to, digest, offset};
    pthread_mutex_unlock(&thread->mutex);
    pthread_cond_signal(&thread->work);
}

void journal_poll_pieces(struct journal_thread *thread)
{
    const struct journal_sink *sink = &thread->options.sink;
    struct piece_answer *answers;

    pthread_mutex_lock(&thread->mutex);
    answers = thread->piece_answers;
    thread->piece_answers = NULL;
    thread->piece_answers_end = &thread->piece_answers;
    pthread_mutex_unlock(&thread->mutex);
    while (answers != NULL) {
        struct piece_answer *answer = answers;
        struct journal_piece piece = {.digest = answer->digest,
                                      .bytes = answer->bytes,
                                      .offset = answer->offset,
                                      .value = decree_value_copy(answer->data, answer->size)};

        if (piece.value != NULL && sink->checkpoint_read != NULL)
            sink->checkpoint_read(sink->context, answer->to, &piece);
        decree_value_unref(piece.value);
        answers = answer->next;
        free(answer);
    }
}

void journal_stop_checkpoints(struct journal_thread *thread)
{
    bool runs;

    pthread_mutex_lock(&thread->mutex);
    runs = thread->makes_checkpoints;
    thread->makes_checkpoints = false;
    pthread_mutex_unlock(&thread->mutex);
    if (runs)
        checkpoint_maker_stop(&thread->checkpoints);
    decree_value_unref(thread->piece);
    thread->piece = NULL;
}
