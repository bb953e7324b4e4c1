/* SPDX-License-Identifier: MIT */
/* grpc_memory.c -- keeps the open calls of every method within the budget (client_budget.h).
 *
 *     what a stream's handler keeps    counts in the pool WATCHES; a call without room is refused
 *     a message or answer              counts as unsent bytes; one without room waits in a spool,
 *                                      the call's backlog, and leaves in pieces
 */
#include "grpc_wire.h"

#include <stdlib.h>
#include <string.h>

#include <decree/error.h>

#include "spool.h"

/* ---- what handlers keep ---- */

bool grpc_hold(struct grpc_call *call, size_t bytes)
{
    const struct grpc_server *server = call->server;
    size_t held = call->held.bytes;

    if (bytes <= BUDGET_FREE_BYTES || server->budget == NULL || server->options.client_key == NULL)
        bytes = 0;
    if (bytes < held)
        budget_watches_remove(&call->held, held - bytes);
    if (bytes <= held)
        return true;
    return budget_watches_add(&call->held, server->budget,
                              call->opened ? server->options.client_key(call) : call->client_key,
                              bytes - held);
}

bool grpc_hold_or_fail(struct grpc_call *call, size_t bytes)
{
    if (grpc_hold(call, bytes))
        return true;
    grpc_log_refused(call, "too many large calls are open for this member's memory");
    grpc_fail(
        call, GRPC_RESOURCE_EXHAUSTED,
        "decree: too many large calls are open for this member's memory; end some, or raise its memory limit");
    return false;
}

int grpc_stream_take(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const struct grpc_stream_handler *handler = call->method->stream;

    if (!handler->counts_memory && size > call->held.bytes && !grpc_hold_or_fail(call, size))
        return 0;
    return handler->message(call, message, size);
}

/* ---- the backlog ---- */

/* Returns NULL if neither memory nor disk has room. */
static struct spool *backlog_new(const struct grpc_call *call, const uint8_t *data, size_t size)
{
    struct spool *backlog = calloc(1, sizeof(*backlog));

    if (backlog == NULL)
        return NULL;
    backlog->heap = call->server->options.spool_heap;
    spool_append(backlog, data, size);
    if (!backlog->failed)
        return backlog;
    spool_free(backlog);
    return NULL;
}

/* Sends as much of a stream's backlog as there is room for. Returns 0 once all of it is sent. */
static int backlog_send(struct grpc_call *call)
{
    struct spool *backlog = call->backlog;
    int result;

    call->backlog = NULL; /* A stream with a backlog takes no other pieces. */
    do
        result = spool_send(backlog, call, backlog->size);
    while (result > 0);
    if (result == DECREE_FULL)
        call->backlog = backlog;
    else
        spool_free(backlog);
    if (result != 0 && result != DECREE_FULL)
        grpc_stream_end(call, GRPC_UNAVAILABLE, "decree: no memory for a message of this size");
    return result;
}

static bool can_spool(const struct grpc_call *call)
{
    return call->server->options.spool_heap != NULL && call->server->budget != NULL &&
           grpc_takes_pieces(call);
}

static bool grpc_needs_spool(const struct grpc_call *call, size_t size)
{
    return size > BUDGET_FREE_BYTES && !call->is_over && call->backlog == NULL && can_spool(call) &&
           size > grpc_stream_room(call);
}

/* Without any room, the stream waits in its connection's line, and needs no copy meanwhile. The
 * handler of a method with one answer does not expect FULL. */
static int grpc_send_spooled(struct grpc_call *call, const uint8_t *message, size_t size)
{
    int error;

    if (grpc_stream_room(call) == 0 && grpc_is_stream(call)) {
        grpc_stream_await_room(call);
        return DECREE_FULL;
    }
    call->backlog = backlog_new(call, message, size);
    if (call->backlog == NULL)
        return DECREE_NOMEM;
    error = backlog_send(call);
    return error == 0 || error == DECREE_FULL ? 0 : DECREE_CLOSED;
}

/* ---- a stream's messages ---- */

/* Reserves room for a message of a stream, and writes its prefix. */
static int begin_message(struct grpc_call *call, size_t size, uint8_t **ret_dest)
{
    int error;

    if (!grpc_may_send(call))
        return DECREE_CLOSED;
    if (size > UINT32_MAX)
        return DECREE_TOO_LARGE;
    if (call->backlog != NULL)
        return DECREE_FULL;
    error = call->wire->reserve(call, GRPC_PREFIX_BYTES + size, ret_dest);
    if (error != 0) {
        call->wants_writable = error == DECREE_FULL;
        return error;
    }
    grpc_prefix_write(*ret_dest, (uint32_t)size);
    *ret_dest += GRPC_PREFIX_BYTES;
    return 0;
}

static void end_message(struct grpc_call *call, size_t size)
{
    grpc_count_sent(call, size);
    call->wire->more(call, GRPC_PREFIX_BYTES + size);
}

int grpc_stream_send(struct grpc_call *call, const uint8_t *message, size_t size)
{
    uint8_t *dest;
    int error;

    if (grpc_needs_spool(call, size))
        return grpc_send_spooled(call, message, size);
    error = begin_message(call, size, &dest);
    if (error != 0)
        return error;
    if (size > 0)
        memcpy(dest, message, size);
    end_message(call, size);
    return 0;
}

static int send_message_spooled(struct grpc_call *call, const ProtobufCMessage *message,
                                size_t size)
{
    uint8_t *bytes = malloc(size);
    int error = bytes == NULL
                    ? DECREE_NOMEM
                    : grpc_send_spooled(call, bytes, protobuf_c_message_pack(message, bytes));

    free(bytes);
    return error;
}

int grpc_stream_send_message(struct grpc_call *call, const ProtobufCMessage *message)
{
    size_t size = protobuf_c_message_get_packed_size(message);
    uint8_t *dest;
    int error;

    if (grpc_needs_spool(call, size))
        return send_message_spooled(call, message, size);
    error = begin_message(call, size, &dest);
    if (error != 0)
        return error;
    protobuf_c_message_pack(message, dest);
    end_message(call, size);
    return 0;
}

int grpc_stream_send_whole(struct grpc_call *call, struct byte_buffer *buffer)
{
    size_t size = buffer->size - GRPC_ROOM_BYTES;

    _Static_assert(GRPC_ROOM_BYTES == GRPC_PREFIX_BYTES, "the prefix fits");
    grpc_prefix_write(buffer->data, (uint32_t)size);
    if (!grpc_may_send(call) || size > UINT32_MAX || call->wire->take == NULL ||
        call->backlog != NULL || grpc_needs_spool(call, size) || !call->wire->take(call, buffer))
        return grpc_stream_send(call, buffer->data + GRPC_ROOM_BYTES, size);
    grpc_count_sent(call, size);
    return 0;
}

void grpc_stream_writable(struct grpc_call *call)
{
    call->wants_writable = false;
    if (call->backlog != NULL && backlog_send(call) != 0)
        return;
    if (call->ends_after_backlog)
        grpc_stream_end(call, GRPC_OK, "");
    else if (call->method->stream->writable != NULL)
        call->method->stream->writable(call);
}

/* If the spool has no room either, the answer stays in memory, because its write may be done. */
void grpc_spool_answer(struct grpc_call *call)
{
    size_t size = call->out->size;

    if (size <= GRPC_SMALL_ANSWER_BYTES || !can_spool(call) ||
        (size <= grpc_answer_room(call) &&
         (size < SPOOL_WORTH_BYTES || size <= client_budget_plenty(call->server->budget))))
        return;
    call->backlog = backlog_new(call, call->out->data, size);
    if (call->backlog != NULL)
        byte_buffer_release(call->out);
}
