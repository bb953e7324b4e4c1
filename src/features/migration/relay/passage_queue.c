/* SPDX-License-Identifier: MIT */
/* passage_queue.c -- keeps the messages of etcd until the client of a passage takes them; see passage_inside.h. */
#include <stdio.h>

#include "grpc_parse.h"
#include "passage_inside.h"

/* The limit for the bytes that one stream queues for its client. All streams together may queue
 * four times as many. */
#define QUEUED_BYTES_MAX ((size_t)8 << 20)

void passage_on_end(void *owner, const struct relay_end *end)
{
    struct passage *passage = owner;

    passage->upstream = NULL;
    passage->has_end = true;
    passage->is_untouched = end->is_untouched;
    passage->ended_ms = tasks_now_ms(passage_tasks(passage));
    passage->status = end->status;
    (void)snprintf(passage->text, sizeof(passage->text), "%s", end->text);
    passage_wake(passage);
}

void passage_forbid_repeat(struct passage *passage)
{
    passage->is_under_way = true;
    byte_buffer_release(&passage->unanswered);
}

/* Ends a call because there is no room for etcd's answer. The client is told to retry a stream or a
 * repeatable call. Any other call ends with an unknown outcome: etcd has performed it, so it must
 * not be repeated, but only the answer would show whether its change has survived a cut-over. */
static void passage_overflow(struct passage *passage)
{
    static const struct relay_end repeatable = {
        GRPC_UNAVAILABLE, .text = "decree: there is no room for more answers of etcd; try again"};
    static const struct relay_end unknown = {
        GRPC_UNKNOWN,
        .text = "decree: there is no room for etcd's answer; " GRPC_OUTCOME_UNKNOWN_TEXT};
    bool is_harmless = passage->is_stream || call_method(passage->call)->is_repeatable;

    passage_leave_etcd(passage);
    passage_forbid_repeat(passage);
    passage_on_end(passage, is_harmless ? &repeatable : &unknown);
}

/* Returns true if too many bytes wait for a stream's client. etcd cannot be made to wait, so such a stream ends, and the
 * client resumes it later. */
static bool passage_is_full(const struct passage *passage)
{
    size_t waiting = passage->is_stream
                         ? passage->queue.size - passage->taken + passage->spools.bytes
                         : 0;

    return waiting > 0 &&
           (waiting > QUEUED_BYTES_MAX || passage->relay->queued_bytes > 4 * QUEUED_BYTES_MAX);
}

/* Queues a message of etcd for the client. If the client can take only one message, several are
 * concatenated. In protobuf, that gives one message with the same meaning. */
static void passage_enqueue(struct passage *passage, const uint8_t *message, size_t size,
                            bool is_spooled)
{
    struct byte_buffer *queue = &passage->queue;
    size_t before = queue->size, prefix_at = passage->is_stream ? before : 0;

    if (byte_buffer_reserve(queue, GRPC_ROOM_BYTES + size) == NULL) {
        passage_overflow(passage);
        return;
    }
    byte_buffer_grew(queue, prefix_at == before ? GRPC_ROOM_BYTES : 0);
    byte_buffer_append(queue, message, size);
    grpc_prefix_write(queue->data + prefix_at,
                      (uint32_t)(queue->size - prefix_at - GRPC_ROOM_BYTES));
    queue->data[prefix_at] = is_spooled;
    passage->relay->queued_bytes += queue->size - before;
    if (passage->is_stream)
        passage_wake(passage);
}

void passage_on_piece(void *owner, const uint8_t *data, size_t size, bool is_last)
{
    struct passage *passage = owner;
    struct byte_buffer *queue = &passage->queue;
    bool has_room = passage->spools.is_open || !passage_is_full(passage);

    if (passage->is_stream)
        passage_forbid_repeat(passage);
    if (passage->is_unary && queue->size > 0) {
        has_room = relay_spools_add(&passage->spools, queue->data + GRPC_ROOM_BYTES,
                                    queue->size - GRPC_ROOM_BYTES);
        passage->spools.is_open = false;
        passage->relay->queued_bytes -= queue->size;
        byte_buffer_release(queue);
    }
    if (!has_room || !relay_spools_add(&passage->spools, data, size)) {
        passage_overflow(passage);
    } else if (is_last) {
        passage->spools.is_open = false;
        if (passage->is_stream)
            passage_enqueue(passage, data, 0, true);
    }
}

void passage_on_message(void *owner, const uint8_t *message, size_t size)
{
    struct passage *passage = owner;

    if (passage->is_stream)
        passage_forbid_repeat(passage);
    if (passage->is_unary && passage->takes_pieces &&
        (passage->spools.first != NULL || passage->queue.size > 0 || size > SPOOL_WORTH_BYTES))
        passage_on_piece(passage, message, size, true);
    else if (passage_is_full(passage))
        passage_overflow(passage);
    else
        passage_enqueue(passage, message, size, false);
}

void passage_forget_taken(struct passage *passage)
{
    size_t taken = passage->taken;

    if (taken == 0 || taken < passage->queue.size - taken)
        return;
    memmove(passage->queue.data, passage->queue.data + taken, passage->queue.size - taken);
    passage->queue.size -= taken;
    passage->relay->queued_bytes -= taken;
    passage->cleared -= taken;
    passage->clearing = passage->clearing > taken ? passage->clearing - taken : 0;
    passage->taken = 0;
    if (passage->queue.size == 0)
        byte_buffer_reset(&passage->queue, BYTE_BUFFER_FIRST_BYTES);
}
