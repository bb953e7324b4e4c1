/* SPDX-License-Identifier: MIT */
/* grpc_pieces.c -- a message that is sent in pieces, so that all of it is never in memory. On the wire it is
 * a message like any other. A caller inside the process gets the pieces as they are. */
#include "grpc_inside.h"

#include <assert.h>

#include <decree/error.h>

#include "grpc_parse.h"

#define LOCAL_BYTES_PER_TURN ((size_t)512 << 10)

bool grpc_takes_pieces(const struct grpc_call *call)
{
    return call->local == NULL || call->local->piece != NULL;
}

size_t grpc_unsent_bytes(const struct grpc_call *call)
{
    struct http2_counters counters;

    grpc_counters(call->server, &counters);
    return counters.answer_bytes;
}

/* The messages before it come first. A caller may always have room, so a stream also rests in each turn. */
static int piece_to_local(struct grpc_call *call, const struct grpc_piece *piece)
{
    struct grpc_local *local = call->local;
    int error;

    if (local->blocked || call->stream.out.size > call->stream.out_sent)
        return DECREE_FULL;
    if (call->opened && local->piece_bytes >= LOCAL_BYTES_PER_TURN) {
        local->piece_bytes = 0;
        grpc_local_wake(local);
        return DECREE_FULL;
    }
    local->piece_bytes += piece->size;
    error = local->piece(local->context, call, piece);
    local->blocked = error == DECREE_FULL;
    return error;
}

static int piece_to_client(struct grpc_call *call, const struct grpc_piece *piece)
{
    struct http2_stream *stream = &call->stream;
    size_t prefix_bytes = piece->at == 0 ? GRPC_PREFIX_BYTES : 0;
    uint8_t *room;
    int error = http2_answer_room(stream, prefix_bytes + piece->size,
                                  call->server->options.stream_unsent_bytes_max, &room);

    if (error != 0)
        return error;
    if (!call->opened && piece->at == 0) /* a client that does not read keeps none of the budget */
        http2_forget_request(stream);
    if (!stream->begun)
        http2_answer_begin(stream, grpc_reply_headers, 2);
    if (prefix_bytes > 0)
        grpc_prefix_write(room, (uint32_t)piece->message_bytes);
    memcpy(room + prefix_bytes, piece->data, piece->size);
    http2_answer_more(stream, prefix_bytes + piece->size);
    return 0;
}

int grpc_send_piece(struct grpc_call *call, const struct grpc_piece *piece)
{
    int error;

    assert(piece->size > 0 && piece->at + piece->size <= piece->message_bytes);
    assert(call->opened || call->answer != NULL);
    if (!grpc_is_awaited(call))
        return DECREE_CLOSED;
    if (piece->message_bytes > UINT32_MAX)
        return DECREE_TOO_LARGE;
    error = call->local != NULL ? piece_to_local(call, piece) : piece_to_client(call, piece);
    if (error == DECREE_FULL && call->opened)
        call->wants_writable = true;
    if (error == 0 && piece->at == 0)
        grpc_count_sent(call, piece->message_bytes);
    return error;
}

void grpc_reply_pieces_end(struct grpc_call *call)
{
    assert(!call->opened);
    call->answer = NULL;
    if (call->local != NULL && grpc_reply_begin(call)->failed)
        grpc_fail(call, GRPC_RESOURCE_EXHAUSTED, "decree: no memory for the end of a reply");
    else
        grpc_stream_end(call, GRPC_OK, "");
}

void grpc_local_piece_writable(struct grpc_call *call)
{
    assert(call->local != NULL && !call->opened);
    call->local->blocked = false;
    if (!call->stream.answered)
        call->answer(call);
}
