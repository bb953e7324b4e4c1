/* SPDX-License-Identifier: MIT */
/* journal_writer.c -- the journal thread: writes, syncs, fetches, retries.
 *
 * The thread sleeps until one of these is due, and then does all that are, in this order:
 *
 *     write    all queued records         if the owner waits for them, or a fetch needs them
 *     sync     all written records        if the owner waits for them
 *     members  the file "members"         if the owner has new contents
 *     fetch    one range of slots         if the owner has asked for one
 *     send     a piece of a checkpoint    if a peer needs one
 *     cut      the oldest segments        if a checkpoint replaces them
 *     seal     the end of the journal     if 20 ms have passed since the last sync
 *
 * Records that nobody waits for are written and synced after 20 ms. A failed write is reported and
 * repeated, at growing intervals, until it succeeds. A failed sync ends the journal.
 *
 * On a full disk, files that the journal can do without give way first: segments that are kept only
 * for other members, and an unfinished checkpoint.
 */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "journal_thread_inside.h"
#include "thread_util.h"

#define RETRY_FIRST_NS UINT64_C(10000000)
#define RETRY_MAX_NS UINT64_C(1000000000)
#define ORDER_AGAIN_NS UINT64_C(1000000000)
#define PERMIT_AGAIN_NS (UINT64_C(60) * 1000000000)
#define CUT_AGAIN_NS UINT64_C(20000000)
#define NEVER UINT64_MAX
/* Of segments that a checkpoint has replaced: for members that are a little behind. While a member gets
 * a checkpoint, segments of the same size stay: it needs what is written meanwhile, and if its link is
 * faster than the journal grows, that is less. So it does not need another checkpoint afterwards. */
#define TAIL_BYTES (UINT64_C(64) << 20)

/* What is due now. */
struct turn {
    bool write, sync, fetch, seal, stop, permit, send, end_sending, members;
    bool die; /* with death_wanted */
    struct fetch_order order;
    struct piece_order piece;
    bool cut;
    decree_lsn cut_lsn; /* 0: as before */
    uint64_t cut_again_bytes;
};

static void wake_owner(struct journal_thread *thread)
{
    thread->options.wake(thread->options.wake_context);
}

/* ---- errors ---- */

static void publish_trouble(struct journal_thread *thread, const struct store_error *error)
{
    pthread_mutex_lock(&thread->mutex);
    thread->trouble = *error;
    thread->trouble_changed = true;
    pthread_mutex_unlock(&thread->mutex);
    wake_owner(thread);
}

static void trouble_begins(struct journal_thread *thread, const struct store_error *error)
{
    if (thread->in_trouble)
        return;
    thread->in_trouble = true;
    log_error(thread->options.logger, "journal_stuck", "errno=%d reason=\"%s\"",
              error->system_errno, error->text);
    publish_trouble(thread, error);
}

static void trouble_ends(struct journal_thread *thread)
{
    struct store_error none = {.text = "the journal writes again"};

    if (!thread->in_trouble)
        return;
    thread->in_trouble = false;
    log_warn(thread->options.logger, "journal_unstuck", "lsn=%" PRIu64,
             disk_journal_written_lsn(thread->disk));
    publish_trouble(thread, &none);
}

/* A sync failed. Written pages may be lost although they look clean, so nothing may follow. */
static void die(struct journal_thread *thread, const struct store_error *error)
{
    assert(error->fatal);
    if (thread->dead)
        return;
    thread->dead = true;
    disk_journal_abandon(thread->disk, error);
    log_error(thread->options.logger,
              error->code == DECREE_NOMEM ? "journal_failed" : "journal_sync_failed",
              "errno=%d reason=\"%s\"", error->system_errno, error->text);
    if (thread->options.fatal != NULL)
        thread->options.fatal(thread->options.fatal_context, error->text);
    thread->in_trouble = true;
    publish_trouble(thread, error);
}

/* Waits before the next attempt. Returns false if the journal is closing. */
static bool pause_before_retry(struct journal_thread *thread, uint64_t *delay_ns)
{
    uint64_t deadline = thread_now_ns() + *delay_ns;
    bool stopping;

    *delay_ns = *delay_ns * 2 < RETRY_MAX_NS ? *delay_ns * 2 : RETRY_MAX_NS;
    pthread_mutex_lock(&thread->mutex);
    while (!thread->stopping && thread_wait(&thread->work, &thread->mutex, deadline))
        continue;
    stopping = thread->stopping;
    pthread_mutex_unlock(&thread->mutex);
    return !stopping;
}

/* Returns true if this made room at once. */
static bool make_room(struct journal_thread *thread, const struct store_error *error)
{
    uint64_t freed = 0, bytes;

    if (!store_errno_is_full(error->system_errno))
        return false;
    while ((bytes = disk_journal_cut(thread->disk, 0, 0)) > 0)
        freed += bytes;
    if (freed > 0)
        log_warn(thread->options.logger, "journal_tail_deleted",
                 "bytes=%" PRIu64 " reason=\"the disk is full\"", freed);
    pthread_mutex_lock(&thread->mutex);
    if (thread->makes_checkpoints)
        checkpoint_maker_cancel(&thread->checkpoints);
    pthread_mutex_unlock(&thread->mutex);
    return freed > 0;
}

/* ---- the next segment ---- */

static void collect_segment(struct journal_thread *thread, bool wait)
{
    struct store_error error;
    int result;

    if (!thread->ordered || !segment_maker_collect(&thread->maker, wait, &result, &error))
        return;
    thread->ordered = false;
    disk_journal_order_done(thread->disk, result == 0);
    if (result == 0)
        return;
    if (error.fatal) {
        die(thread, &error);
        return;
    }
    thread->order_again_ns = make_room(thread, &error) ? 0 : thread_now_ns() + ORDER_AGAIN_NS;
    log_warn(thread->options.logger, "segment_not_made", "errno=%d reason=\"%s\"",
             error.system_errno, error.text);
}

static void order_segment(struct journal_thread *thread)
{
    struct segment_order order;

    collect_segment(thread, false);
    if (thread->ordered || thread->dead)
        return;
    if (thread->order_again_ns != 0 && thread_now_ns() < thread->order_again_ns)
        return;
    if (disk_journal_order_segment(thread->disk, &order)) {
        segment_maker_give(&thread->maker, &order);
        thread->ordered = true;
    }
}

/* ---- writes and syncs ---- */

/* Writes one frame. Errors: IO. */
static int write_some(struct journal_thread *thread, struct store_error *error)
{
    const struct decree_record *records = thread->writing.records + thread->writing_done;
    uint32_t count = thread->writing.count - thread->writing_done, written;
    int result;

    assert(count > 0);
    if (thread->ordered && disk_journal_needs_segment(thread->disk, records, count))
        collect_segment(thread, true);
    result = disk_journal_write(thread->disk, records, count, &written, error);
    if (result != 0)
        return result;
    thread->writing_done += written;
    if (thread->ordered)
        segment_maker_count(&thread->maker, disk_journal_frame_bytes(thread->disk));
    return 0;
}

/* Writes all of thread->writing, however long that takes; when the journal closes, it tries once
 * more and gives up. Returns false if nothing can be written from now on. */
static bool write_all(struct journal_thread *thread)
{
    uint64_t delay_ns = RETRY_FIRST_NS;
    struct store_error error;
    bool last_try = false;

    while (thread->writing_done < thread->writing.count) {
        if (write_some(thread, &error) == 0) {
            trouble_ends(thread);
            if (thread->is_direct != disk_journal_is_direct(thread->disk))
                journal_log_writes(thread);
            delay_ns = RETRY_FIRST_NS;
            continue;
        }
        if (error.fatal) {
            die(thread, &error);
            return false;
        }
        if (make_room(thread, &error))
            continue;
        trouble_begins(thread, &error);
        if (last_try) {
            thread->dead = true;
            return false;
        }
        last_try = !pause_before_retry(thread, &delay_ns);
    }
    thread->writing.count = 0;
    thread->writing_done = 0;
    return true;
}

/* Under the mutex. */
void journal_count_batch(struct journal_thread *thread, uint64_t sync_began_ns,
                         uint64_t batch_began_ns, uint64_t records)
{
    struct journal_metrics *metrics = &thread->metrics;
    uint64_t now_ns = thread->synced_at_ns;

    assert(now_ns >= sync_began_ns);
    histogram_add(&metrics->sync_ns, now_ns - sync_began_ns);
    histogram_add(&metrics->batch_ns,
                  now_ns - (batch_began_ns != 0 ? batch_began_ns : sync_began_ns));
    histogram_add(&metrics->batch_records, records);
}

void journal_note_size(struct journal_thread *thread)
{
    atomic_store(&thread->replays_damage, disk_journal_replays_damage(thread->disk));
    atomic_store_explicit(&thread->replay_bytes, disk_journal_replay_bytes(thread->disk),
                          memory_order_relaxed);
    atomic_store_explicit(&thread->journal_bytes, disk_journal_bytes(thread->disk),
                          memory_order_relaxed);
    atomic_store_explicit(&thread->grown_bytes, disk_journal_grown_bytes(thread->disk),
                          memory_order_relaxed);
}

void journal_log_writes(struct journal_thread *thread)
{
    const char *file_system = disk_journal_file_system(thread->disk);

    thread->is_direct = disk_journal_is_direct(thread->disk);
    if (thread->is_direct)
        log_info(thread->options.logger, "journal_writes", "way=direct file_system=%s",
                 file_system);
    else if (file_system[0] == '\0')
        log_info(thread->options.logger, "journal_writes", "way=cached");
    else
        log_info(
            thread->options.logger, "journal_writes",
            "way=cached file_system=%s reason=\"direct writes are not known to be durable here, "
            "so a sync follows each batch\"",
            file_system);
}

static void sync_all(struct journal_thread *thread)
{
    decree_lsn before = disk_journal_synced_lsn(thread->disk);
    uint64_t began_ns = thread_now_ns(), batch_began_ns = thread->batch_began_ns;
    struct store_error error;
    decree_lsn synced;

    thread->batch_began_ns = 0;
    if (batch_began_ns != 0 && disk_journal_is_direct(thread->disk))
        began_ns = batch_began_ns; /* the write was the sync */
    if (disk_journal_sync(thread->disk, &error) != 0) {
        die(thread, &error);
        return;
    }
    synced = disk_journal_synced_lsn(thread->disk);
    journal_note_size(thread);
    thread->synced_at_ns = thread_now_ns();
    thread->unsealed = true;
    pthread_mutex_lock(&thread->mutex);
    assert(synced >= thread->persisted);
    thread->persisted = synced;
    if (synced > before)
        journal_count_batch(thread, began_ns, batch_began_ns, synced - before);
    pthread_mutex_unlock(&thread->mutex);
    wake_owner(thread);
}

static void store_members(struct journal_thread *thread)
{
    struct store_error error;

    while (journal_write_members(thread, &error) != 0) {
        if (error.fatal)
            die(thread, &error);
        if (!make_room(thread, &error))
            return;
    }
}

/* ---- fetches ---- */

/* Fills the fetch buffer. Damaged slots count as gone: the peer gets them from another member or with a
 * checkpoint. Returns false if the peer gets no answer. */
static bool read_slots(struct journal_thread *thread, const struct decree_fetch *fetch,
                       uint32_t *ret_count)
{
    uint64_t known_damage = disk_journal_damaged_segment(thread->disk);
    struct store_error error;
    int result = disk_journal_fetch(thread->disk, fetch->first, fetch->last, thread->fetch_buffer,
                                    FETCH_SLOTS_MAX, ret_count, &error);

    if (result == 0)
        return *ret_count > 0 || disk_journal_has_checkpoint(thread->disk);
    if (result != DECREE_CORRUPT) {
        log_error(thread->options.logger, "journal_fetch_failed", "slot=%" PRIu64 " reason=\"%s\"",
                  fetch->first, error.text);
        return false;
    }
    if (disk_journal_damaged_segment(thread->disk) != known_damage)
        log_error(thread->options.logger, "journal_fetch_failed",
                  "slot=%" PRIu64 " reason=\"%s; a checkpoint replaces the file\"", fetch->first,
                  error.text);
    journal_note_size(thread);
    *ret_count = 0;
    return true;
}

static void answer_fetch(struct journal_thread *thread, const struct decree_fetch *fetch)
{
    struct fetch_answer *answer;
    uint32_t count;

    if (!read_slots(thread, fetch, &count))
        return;
    if (count > 0 && fetch->to == thread->sending_to)
        thread->sent_at_ns =
            thread_now_ns(); /* it has the checkpoint, and now gets what followed */
    answer = malloc(sizeof(*answer) + count * sizeof(*answer->pvalues));
    if (answer == NULL) {
        while (count > 0)
            decree_value_unref(thread->fetch_buffer[--count].command.value);
        return;
    }
    answer->next = NULL;
    answer->to = fetch->to;
    answer->count = count;
    memcpy(answer->pvalues, thread->fetch_buffer, count * sizeof(*answer->pvalues));
    pthread_mutex_lock(&thread->mutex);
    *thread->answers_end = answer;
    thread->answers_end = &answer->next;
    pthread_mutex_unlock(&thread->mutex);
    wake_owner(thread);
}

/* ---- checkpoints ---- */

/* The owner asks again in each turn until it is permitted. */
static void permit_checkpoints(struct journal_thread *thread)
{
    struct store_error error;

    if (thread_now_ns() < thread->permit_again_ns)
        return;
    if (disk_journal_permit_checkpoints(thread->disk, &error) == 0) {
        atomic_store(&thread->permitted, true);
        return;
    }
    if (error.fatal) {
        die(thread, &error);
        return;
    }
    thread->permit_again_ns = thread_now_ns() + PERMIT_AGAIN_NS;
    log_warn(thread->options.logger, "checkpoints_not_permitted", "reason=\"%s\"", error.text);
}

/* Deletes some segments. Later turns go on until none is left to delete. */
static void cut_some(struct journal_thread *thread, decree_lsn needed_lsn)
{
    uint64_t sending = journal_sending_bytes(thread);
    uint64_t wanted = thread->options.checkpoint_bytes;
    uint64_t tail = wanted != 0 && wanted < TAIL_BYTES ? wanted : TAIL_BYTES;
    uint64_t bytes = disk_journal_cut(thread->disk, needed_lsn, sending > tail ? sending : tail);

    thread->cut_bytes += bytes;
    thread->cutting_on = bytes > 0;
    thread->cut_again_ns = thread_now_ns() + CUT_AGAIN_NS;
    journal_note_size(thread);
    atomic_store(&thread->cutting, false);
    if (thread->cutting_on)
        return;
    if (thread->cut_bytes > 0)
        log_info(thread->options.logger, "journal_cut",
                 "lsn=%" PRIu64 " deleted_bytes=%" PRIu64 " left_bytes=%" PRIu64,
                 disk_journal_needed_lsn(thread->disk), thread->cut_bytes,
                 disk_journal_bytes(thread->disk));
    thread->cut_bytes = 0;
}

/* ---- the thread ---- */

/* When to sync if the owner waits for nothing; NEVER if all records are synced. */
static uint64_t lazy_sync_at(const struct journal_thread *thread)
{
    if (thread->queued.count > 0)
        return thread->queued_since_ns + IDLE_NS;
    if (disk_journal_written_lsn(thread->disk) > disk_journal_synced_lsn(thread->disk))
        return thread->synced_at_ns + IDLE_NS;
    return NEVER;
}

/* When to seal the journal; NEVER if records have to be synced first, or nothing is new. */
static uint64_t seal_at(const struct journal_thread *thread)
{
    return thread->unsealed && lazy_sync_at(thread) == NEVER ? thread->synced_at_ns + IDLE_NS
                                                             : NEVER;
}

static uint64_t cut_at(const struct journal_thread *thread)
{
    return thread->cutting_on ? thread->cut_again_ns : NEVER;
}

/* Under the mutex. */
static bool sync_is_due(const struct journal_thread *thread, uint64_t now_ns)
{
    uint64_t lazy_at_ns = lazy_sync_at(thread);

    if (thread->sync_wanted > disk_journal_synced_lsn(thread->disk))
        return true;
    return lazy_at_ns != NEVER && (thread->stopping || now_ns >= lazy_at_ns);
}

/* Under the mutex. */
static struct turn plan_turn(const struct journal_thread *thread, uint64_t now_ns)
{
    struct turn turn = {.stop = thread->stopping};

    turn.die = !thread->dead && thread->death_wanted.code != 0;
    if (thread->dead || turn.die)
        return turn;
    turn.sync = sync_is_due(thread, now_ns);
    turn.write = turn.sync && thread->queued.count > 0;
    turn.seal = now_ns >= seal_at(thread);
    turn.end_sending = now_ns >= journal_sending_ends_ns(thread);
    turn.members = now_ns >= journal_members_due_ns(thread);
    turn.permit = thread->permit_wanted;
    turn.send = thread->piece_count > 0;
    turn.piece = thread->pieces[0];
    turn.cut_lsn = thread->cut_wanted;
    turn.cut_again_bytes = thread->cut_again_bytes;
    turn.cut = now_ns >= cut_at(thread) || turn.cut_lsn != 0;
    if (thread->fetch_count > 0) {
        turn.fetch = true;
        turn.order = thread->fetches[0];
        if (turn.order.after > disk_journal_written_lsn(thread->disk))
            turn.write = true;
    }
    return turn;
}

static uint64_t earlier(uint64_t a_ns, uint64_t b_ns)
{
    return a_ns < b_ns ? a_ns : b_ns;
}

/* Under the mutex: sleeps until the owner signals, or until something is due. */
static void sleep_until_due(struct journal_thread *thread)
{
    uint64_t until_ns = earlier(earlier(lazy_sync_at(thread), seal_at(thread)),
                                earlier(journal_sending_ends_ns(thread), cut_at(thread)));

    until_ns = earlier(until_ns, journal_members_due_ns(thread));
    thread->asleep_until_ns = thread->dead ? NEVER : until_ns;
    thread_wait(&thread->work, &thread->mutex, thread->asleep_until_ns);
    thread->asleep_until_ns = 0;
    while (thread->is_lent)
        thread_wait(&thread->work, &thread->mutex, NEVER);
}

/* Under the mutex: moves the queued records to thread->writing. */
static void take_queued(struct journal_thread *thread)
{
    struct record_list empty = thread->writing;

    assert(empty.count == 0);
    thread->writing = thread->queued;
    thread->queued = empty;
}

/* Under the mutex: waits until something is due, and takes it from what is shared. */
static struct turn next_turn(struct journal_thread *thread)
{
    struct turn turn = plan_turn(thread, thread_now_ns());

    while (!turn.write && !turn.sync && !turn.fetch && !turn.seal && !turn.permit && !turn.send &&
           !turn.end_sending && !turn.cut && !turn.members && !turn.die && !turn.stop) {
        sleep_until_due(thread);
        turn = plan_turn(thread, thread_now_ns());
    }
    if (turn.write)
        take_queued(thread);
    if (turn.members)
        journal_take_members(thread);
    if (turn.fetch)
        memmove(thread->fetches, thread->fetches + 1,
                --thread->fetch_count * sizeof(thread->fetches[0]));
    if (turn.send)
        memmove(thread->pieces, thread->pieces + 1,
                --thread->piece_count * sizeof(thread->pieces[0]));
    thread->permit_wanted = false;
    thread->cut_wanted = 0;
    return turn;
}

static void do_turn(struct journal_thread *thread, const struct turn *turn)
{
    if (turn->die)
        die(thread, &thread->death_wanted); /* the owner writes it only once */
    if (turn->write && thread->batch_began_ns == 0)
        thread->batch_began_ns = thread_now_ns();
    if (turn->write && !write_all(thread))
        return;
    if (turn->sync)
        sync_all(thread);
    if (turn->members && !thread->dead)
        store_members(thread);
    if (thread->dead)
        return;
    if (turn->fetch)
        answer_fetch(thread, &turn->order.fetch);
    if (turn->send)
        journal_answer_piece(thread, &turn->piece);
    if (turn->end_sending)
        journal_close_sending(thread);
    if (turn->permit)
        permit_checkpoints(thread);
    if (turn->cut_lsn != 0)
        disk_journal_appended_again(thread->disk, turn->cut_again_bytes);
    if (turn->cut && !thread->dead)
        cut_some(thread, turn->cut_lsn);
    if (turn->seal) {
        disk_journal_seal(thread->disk);
        thread->unsealed = false;
    }
    order_segment(thread);
}

void *journal_writer_run(void *argument)
{
    struct journal_thread *thread = argument;
    struct turn turn;

    thread->synced_at_ns = thread_now_ns();
    order_segment(thread);
    do {
        pthread_mutex_lock(&thread->mutex);
        turn = next_turn(thread);
        pthread_mutex_unlock(&thread->mutex);
        do_turn(thread, &turn);
    } while (!turn.stop);
    segment_maker_stop(&thread->maker);
    return NULL;
}
