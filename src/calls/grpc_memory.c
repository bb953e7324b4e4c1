/* SPDX-License-Identifier: MIT */
/* grpc_memory.c -- keeps the open calls of every method within the budget (client_budget.h).
 *
 *     what a stream's handler keeps    counts in the pool WATCHES; a call without room is refused
 *     a message or answer              counts as unsent bytes; one without room waits in a spool,
 *                                      the call's backlog, and leaves in pieces
 */
#include "grpc_wire.h"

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

static void backlog_free(struct spool *backlog)
{
    if (backlog != NULL)
        spool_release(backlog);
    free(backlog);
}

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
    backlog_free(backlog);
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
        backlog_free(backlog);
    if (result != 0 && result != DECREE_FULL)
        grpc_stream_end(call, GRPC_UNAVAILABLE, "decree: no memory for a message of this size");
    return result;
}

static bool can_spool(const struct grpc_call *call)
{
    return call->server->options.spool_heap != NULL && call->server->budget != NULL &&
           grpc_takes_pieces(call);
}

bool grpc_needs_spool(const struct grpc_call *call, size_t size)
{
    return size > BUDGET_FREE_BYTES && !call->is_over && call->backlog == NULL && can_spool(call) &&
           size > grpc_stream_room(call);
}

/* Without any room, the stream waits in its connection's line, and needs no copy meanwhile. The
 * handler of a method with one answer does not expect FULL. */
int grpc_send_spooled(struct grpc_call *call, const uint8_t *message, size_t size)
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

void grpc_memory_release(struct grpc_call *call)
{
    backlog_free(call->backlog);
    call->backlog = NULL;
    call->ends_after_backlog = false;
    if (call->held.bytes > 0)
        budget_watches_remove(&call->held, call->held.bytes);
}
