/* SPDX-License-Identifier: MIT */
/* journal_sender.c -- reads checkpoints for peers, on the journal's thread.
 *
 * A peer on a slow link may need longer for a checkpoint than the next one takes to come. So a checkpoint
 * that is being sent stays open, though its name is gone, until no piece was asked for in a while.
 * But a peer that begins anew gets the latest: it may have loaded the other one, and lack what came
 * after it.
 */
#include <assert.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "journal_thread_inside.h"
#include "thread_util.h"

#define HOLD_NS UINT64_C(10000000000)
#define HOLD_NS_PER_BYTE 50u /* the peer checks its copy before it asks for the slots that follow */

uint64_t journal_sending_ends_ns(const struct journal_thread *thread)
{
    return thread->sending.is_open
               ? thread->sent_at_ns + HOLD_NS + thread->sending.header.bytes * HOLD_NS_PER_BYTE
               : UINT64_MAX;
}

static bool is_held(const struct journal_thread *thread)
{
    return thread->sending.is_open && thread_now_ns() < journal_sending_ends_ns(thread);
}

static void close_file(struct journal_thread *thread)
{
    checkpoint_reader_close(&thread->sending);
    atomic_store(&thread->sending_number, 0);
}

void journal_close_sending(struct journal_thread *thread)
{
    if (!is_held(thread))
        close_file(thread);
}

uint64_t journal_sending_bytes(const struct journal_thread *thread)
{
    return is_held(thread) ? thread->sending.header.bytes : 0;
}

/* Opens the latest checkpoint, unless an earlier one is in use. When there is a later one, the maker of
 * checkpoints empties the file of the one before, unless sending_number names it. So the latest is looked
 * for again after it was named. */
static bool open_checkpoint(struct journal_thread *thread, const struct piece_order *order,
                            struct store_error *error)
{
    bool anew = order->digest == 0 && order->to == thread->sending_to;
    struct checkpoint_place place;
    uint64_t number = 0;

    if (is_held(thread) && !anew)
        return true;
    close_file(thread);
    thread->sending_to = order->to;
    disk_journal_checkpoint_place(thread->disk, &place);
    do {
        if (checkpoint_find(place.fs, place.directory, &number, error) != 0 || number == 0)
            return false;
    } while (atomic_exchange(&thread->sending_number, number) != number);
    return checkpoint_reader_open(&thread->sending, &place, number, error) == 0;
}

void journal_answer_piece(struct journal_thread *thread, const struct piece_order *order)
{
    const struct checkpoint_header *header = &thread->sending.header;
    struct store_error error = {.text = "there is no checkpoint"};
    struct piece_answer *answer;
    const uint8_t *data;
    uint64_t index;
    size_t size;

    if (!open_checkpoint(thread, order, &error)) {
        log_warn(thread->options.logger, "checkpoint_not_sent", "peer=%" PRIu32 " reason=\"%s\"",
                 order->to, error.text);
        if (error.code == DECREE_CORRUPT)
            atomic_store(&thread->damaged, true); /* the next start would fail, so another is due */
        return;
    }
    if (order->digest == header->digest)
        thread->sending_to = order->to;
    if (order->to == thread->sending_to)
        thread->sent_at_ns = thread_now_ns();
    index = order->digest == header->digest ? order->offset / CHECKPOINT_PIECE_BYTES : 0;
    if (checkpoint_reader_piece(&thread->sending, index, &data, &size, &error) != 0) {
        log_error(thread->options.logger, "checkpoint_not_sent", "peer=%" PRIu32 " reason=\"%s\"",
                  order->to, error.text);
        close_file(thread);
        atomic_store(&thread->damaged, true); /* likewise */
        return;
    }
    answer = size == 0 ? NULL : malloc(sizeof(*answer) + size);
    if (answer == NULL)
        return;
    *answer = (struct piece_answer){.to = order->to,
                                    .digest = header->digest,
                                    .bytes = header->bytes,
                                    .offset = index * CHECKPOINT_PIECE_BYTES,
                                    .size = (uint32_t)size};
    memcpy(answer->data, data, size);
    pthread_mutex_lock(&thread->mutex);
    *thread->piece_answers_end = answer;
    thread->piece_answers_end = &answer->next;
    pthread_mutex_unlock(&thread->mutex);
    thread->options.wake(thread->options.wake_context);
}
