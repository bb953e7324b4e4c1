/* SPDX-License-Identifier: MIT */
/* journal_direct.c -- small batches that the owner gives to the kernel itself, which saves two wake-ups.
 *
 *     flush    borrows the disk from the sleeping thread, and begins the write of all queued records
 *     poll     finds the write ended, takes its records from the queue, and returns the disk
 *
 * The owner does not wait for the disk. Anything else is left to the thread: a large batch, a new
 * segment, a write that failed or would have had to wait. A thread that wakes while the disk is lent
 * waits for it, and the owner borrows only from a sleeping thread, so other work is not starved.
 *
 * A file system may still make the owner wait, for example to update the times of a file. So the disk
 * must have finished a write in the last IDLE_NS, and after one long wait the thread writes for a while.
 */
#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "journal_thread_inside.h"
#include "thread_util.h"

#define REFUSALS_MAX 16u /* in a row; then the file system is taken to refuse always */
#define HELD_UP_NS UINT64_C(100000000)
#define PAUSE_NS (UINT64_C(10) * 1000000000)

/* Under the mutex. An unsealed journal has a thread that wakes soon, and so seals the owner's writes. */
static bool direct_may_borrow(const struct journal_thread *thread, uint64_t now_ns)
{
    return thread->asleep_until_ns != 0 && !thread->dead && thread->unsealed &&
           thread->queued.count > 0 && now_ns < thread->synced_at_ns + IDLE_NS &&
           now_ns >= thread->direct_again_ns;
}

static void direct_note_time(struct journal_thread *thread, uint64_t began_ns, uint64_t now_ns)
{
    if (now_ns - began_ns < HELD_UP_NS)
        return;
    thread->direct_again_ns = now_ns + PAUSE_NS;
    log_warn(thread->options.logger, "journal_held_up",
             "ms=%" PRIu64
             " reason=\"a write has delayed the node; the journal's thread writes for "
             "10 s\"",
             (now_ns - began_ns) / 1000000);
}

/* Returns the disk, and leaves the queued records to the thread. */
static void direct_give_up(struct journal_thread *thread, bool is_refused)
{
    if (is_refused && ++thread->direct_refusals >= REFUSALS_MAX)
        thread->direct_again_ns = thread_now_ns() + PAUSE_NS;
    pthread_mutex_lock(&thread->mutex);
    thread->is_lent = false;
    pthread_mutex_unlock(&thread->mutex);
    pthread_cond_signal(&thread->work);
}

void journal_flush(struct journal *journal)
{
    struct journal_thread *thread = (struct journal_thread *)journal;
    bool is_needed, is_asleep;
    uint64_t now_ns;
    int result;

    if (!thread->flush_is_due || thread->is_lent)
        return;
    thread->flush_is_due = false;
    now_ns = thread_now_ns();
    pthread_mutex_lock(&thread->mutex);
    is_needed = thread->sync_wanted > thread->persisted;
    is_asleep = thread->asleep_until_ns != 0;
    thread->is_lent = is_needed && direct_may_borrow(thread, now_ns);
    pthread_mutex_unlock(&thread->mutex);
    if (!thread->is_lent) {
        if (is_needed && is_asleep)
            pthread_cond_signal(&thread->work);
        return;
    }
    thread->direct_began_ns = now_ns;
    result = disk_journal_begin(thread->disk, thread->queued.records, thread->queued.count,
                                thread->options.wake_descriptor);
    direct_note_time(thread, now_ns, thread_now_ns());
    if (result != 0)
        direct_give_up(thread, result == DECREE_IO);
}

/* So many of the queued records are durable. */
static void direct_finish(struct journal_thread *thread, uint32_t count)
{
    struct record_list *queued = &thread->queued;
    bool is_awaited;

    assert(count <= queued->count);
    thread->direct_refusals = 0;
    journal_note_size(thread);
    pthread_mutex_lock(&thread->mutex);
    queued->count -= count;
    memmove(queued->records, queued->records + count, queued->count * sizeof(*queued->records));
    thread->queued_since_ns = thread->synced_at_ns;
    thread->persisted = disk_journal_synced_lsn(thread->disk);
    journal_count_batch(thread, thread->direct_began_ns, thread->direct_began_ns, count);
    thread->metrics.direct_batches++;
    thread->is_lent = false;
    is_awaited = thread->asleep_until_ns == 0;
    pthread_mutex_unlock(&thread->mutex);
    if (is_awaited)
        pthread_cond_signal(&thread->work);
}

void journal_poll_direct(struct journal_thread *thread, bool wait)
{
    uint64_t began_ns;
    uint32_t count;
    int result;

    if (!thread->is_lent)
        return;
    began_ns = thread_now_ns();
    result = disk_journal_end(thread->disk, thread->queued.records, wait, &count);
    if (result != 0) {
        direct_give_up(thread, true);
    } else if (count > 0) {
        thread->synced_at_ns = thread_now_ns();
        if (!wait)
            direct_note_time(thread, began_ns, thread->synced_at_ns);
        direct_finish(thread, count);
    }
}
