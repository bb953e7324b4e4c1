/* SPDX-License-Identifier: MIT */
/* grpc_local_stream.c -- streams from inside the process: one message goes in, many come out.
 *
 *     open -> message -> half_close          as soon as the handler takes the message
 *     grpc_stream_send() -> stream.out -> next turn -> events.message() -> grpc_local_writable()
 *
 * Messages of the handler wait in stream.out, each behind its prefix. The caller has taken the first
 * stream.out_sent bytes.
 */
#include "grpc_inside.h"

#include <assert.h>

#include <decree/error.h>

#include "grpc_parse.h"

static size_t local_unsent(const struct grpc_local *local)
{
    return local->call.stream.out.size - local->call.stream.out_sent;
}

/* Gives the handler the request, then the end of the client's side, when it has room. */
static void local_send_request(struct grpc_local *local)
{
    struct grpc_call *call = &local->call;
    const struct grpc_stream_handler *handler = call->method->stream;

    if (call->opened && !local->said && !local->waiting && !call->stream.answered) {
        local->waiting = handler->message(call, call->stream.in.data, call->stream.in.size) ==
                         DECREE_FULL;
        local->said = !local->waiting;
        if (local->said)
            grpc_count_received(call, call->stream.in.size);
    }
    if (local->said && !call->half_closed && !call->stream.answered) {
        call->half_closed = true;
        handler->half_close(call);
    }
    arena_reset(&call->server->arena);
}

static void local_report_messages(struct grpc_local *local)
{
    struct http2_stream *stream = &local->call.stream;

    while (!local->blocked && local_unsent(local) > 0) {
        const uint8_t *message = stream->out.data + stream->out_sent;
        uint32_t size = grpc_prefix_length(message);

        local->blocked = local->events->message(local->context, message + GRPC_PREFIX_BYTES,
                                                size) == DECREE_FULL;
        if (!local->blocked)
            stream->out_sent += GRPC_PREFIX_BYTES + size;
    }
    if (local_unsent(local) == 0) {
        byte_buffer_reset(&stream->out, local->call.server->options.stream_unsent_bytes_max);
        stream->out_sent = 0;
    }
}

static void local_report_room(struct grpc_local *local)
{
    struct grpc_call *call = &local->call;

    if (!call->wants_writable || call->stream.answered ||
        (local->blocked && local_unsent(local) == 0) ||
        local_unsent(local) > call->server->options.stream_unsent_bytes_max / 2)
        return;
    call->wants_writable = false;
    if (call->method->stream->writable != NULL)
        call->method->stream->writable(call);
}

/* Tells the handler that the stream is over. */
static void local_release(struct grpc_local *local)
{
    struct grpc_call *call = &local->call;

    assert(call->stream.answered);
    list_remove(&local->link);
    list_remove(&call->stream_link);
    if (call->opened)
        call->method->stream->gone(call);
    call->opened = false;
}

void grpc_local_stream_report(struct grpc_local *local)
{
    list_remove(&local->link);
    list_append(&local->call.server->locals_open, &local->link);
    local_send_request(local);
    local_report_messages(local);
    local_report_room(local);
    if (!local->call.stream.answered || local_unsent(local) > 0)
        return;
    local_release(local);
    local->events->ended(local->context, local->status, local->text);
    grpc_local_drop(local);
}

/* ---- for grpc_stream.c ---- */

int grpc_local_room(struct grpc_call *call, size_t size, uint8_t **ret_room)
{
    struct byte_buffer *out = &call->stream.out;
    size_t taken = call->stream.out_sent;

    if (local_unsent(call->local) > 0 &&
        local_unsent(call->local) + size > call->server->options.stream_unsent_bytes_max)
        return DECREE_FULL;
    if (taken > 0 && taken >= out->size - taken) {
        memmove(out->data, out->data + taken, out->size - taken);
        out->size -= taken;
        call->stream.out_sent = 0;
    }
    *ret_room = byte_buffer_reserve(out, size);
    out->failed = false;
    return *ret_room != NULL ? 0 : DECREE_NOMEM;
}

void grpc_local_more(struct grpc_call *call, size_t size)
{
    byte_buffer_grew(&call->stream.out, size);
    grpc_local_wake(call->local);
}

void grpc_local_offer_again(struct grpc_call *call)
{
    call->local->waiting = false;
    grpc_local_wake(call->local);
}

/* ---- calls ---- */

int grpc_local_stream(struct grpc_local **ret_local, struct grpc_server *server,
                      const struct grpc_local_request *request,
                      const struct grpc_local_events *events)
{
    const struct grpc_method *method = grpc_methods_find(
        &server->methods, (const uint8_t *)request->path, strlen(request->path));
    struct grpc_local *local;

    if (method == NULL || method->stream == NULL)
        return DECREE_INVALID;
    local = grpc_local_new(server, request);
    if (local == NULL)
        return DECREE_NOMEM;
    *ret_local = local;
    local->events = events;
    local->call.method = method;
    grpc_count_started(&local->call);
    if (grpc_stream_admit(&local->call))
        grpc_local_wake(local);
    return 0;
}

void grpc_local_writable(struct grpc_local *local)
{
    local->blocked = false;
    grpc_local_wake(local);
}

void grpc_local_cancel(struct grpc_local *local)
{
    local->call.stream.answered = true;
    grpc_count_handled(&local->call, GRPC_CANCELLED);
    deadline_disarm(&local->call.server->wheel, &local->call.deadline);
    local_release(local);
    grpc_local_drop(local);
}
