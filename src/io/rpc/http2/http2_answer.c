/* SPDX-License-Identifier: MIT */
/* http2_answer.c -- queues the answers of handlers, either whole or in pieces.
 *
 *     http2_answer()         HEADERS, DATA x N, trailers
 *     http2_answer_begin()   HEADERS
 *     http2_answer_more()    DATA x N
 *     http2_answer_end()     trailers
 *
 * A body stays in stream->out until http2_send.c takes it. For an answer in pieces, the bytes that were
 * sent are removed from that buffer once they make up at least half of it.
 */
#include "http2_connection.h"

#include <assert.h>

#include <decree/error.h>

static void write_headers(struct http2_stream *stream, const struct http2_field *headers,
                          size_t count)
{
    stream->connection->pings.has_sent_answer = true;
    if (!stream->is_reset)
        http2_write_fields(&stream->connection->writer, stream->id, headers, count,
                           stream->has_no_body);
}

static void go_on(struct http2_stream *stream)
{
    http2_send_note(stream);
    stream->connection->control_frames = 0;
    http2_server_note_dirty(stream->connection->server, stream->connection);
}

void http2_answer(struct http2_stream *stream, const struct http2_field *headers, size_t count,
                  const struct http2_field *trailers, size_t trailer_count)
{
    struct http2_connection *connection = stream->connection;

    assert(connection != NULL);
    assert(!stream->answered);
    assert(!stream->begun);
    stream->answered = true;
    connection->server->releases++;
    stream->trailers = trailers;
    stream->trailer_count = trailer_count;
    list_remove(&stream->ready_link);
    http2_forget_request(stream);
    connection->answer_bytes += stream->out.size;
    connection->server->counters.answer_bytes += stream->out.size;
    stream->has_no_body = stream->out.size == 0 && trailer_count == 0;
    write_headers(stream, headers, count);
    go_on(stream);
}

/* ---- in pieces ---- */

void http2_answer_begin(struct http2_stream *stream, const struct http2_field *headers,
                        size_t count)
{
    struct http2_connection *connection = stream->connection;

    assert(!stream->answered);
    assert(!stream->begun);
    assert(stream->out.size == 0);
    stream->begun = true;
    write_headers(stream, headers, count);
    http2_server_note_dirty(connection->server, connection);
}

static void drop_sent(struct http2_stream *stream)
{
    size_t left = stream->out.size - stream->out_sent;

    if (stream->out_sent < left || stream->out_sent == 0)
        return;
    memmove(stream->out.data, stream->out.data + stream->out_sent, left);
    stream->out.size = left;
    stream->out_sent = 0;
}

/* Returns true if the stream already waits to be sent, and its claim has room for `size` more. */
static bool is_counted(const struct http2_stream *stream, size_t size)
{
    return budget_claim_covers(&stream->unsent, stream->out.size - stream->out_sent, size);
}

size_t http2_event_room(const struct http2_stream *stream)
{
    if (stream->out.size > stream->out_sent)
        return SIZE_MAX;
    return budget_account_event_room(&stream->connection->account, http2_send_window(stream));
}

void http2_await_event_room(struct http2_stream *stream)
{
    stream->wants_room = true;
    http2_send_note(stream);
}

int http2_answer_room(struct http2_stream *stream, size_t size, size_t unsent_bytes_max,
                      uint8_t **ret_room)
{
    size_t unsent = stream->out.size - stream->out_sent;

    if (unsent > 0 && (unsent + size > unsent_bytes_max ||
                       (!is_counted(stream, size) &&
                        !budget_claim_may_add(&stream->unsent, size, http2_send_window(stream),
                                              http2_is_lasting(stream))))) {
        stream->wants_room = true;
        return DECREE_FULL;
    }
    drop_sent(stream);
    *ret_room = byte_buffer_reserve(&stream->out, size);
    stream->out.failed = false;
    return *ret_room != NULL ? 0 : DECREE_NOMEM;
}

void http2_answer_more(struct http2_stream *stream, size_t size)
{
    bool was_counted = is_counted(stream, size);

    assert(stream->begun);
    assert(!stream->answered);
    byte_buffer_grew(&stream->out, size);
    stream->connection->answer_bytes += size;
    stream->connection->server->counters.answer_bytes += size;
    stream->connection->control_frames = 0;
    if (!was_counted)
        go_on(stream);
}

void http2_answer_end(struct http2_stream *stream, const struct http2_field *trailers,
                      size_t trailer_count)
{
    assert(stream->begun);
    assert(!stream->answered);
    stream->answered = true;
    stream->trailers = trailers;
    stream->trailer_count = trailer_count;
    list_remove(&stream->ready_link);
    http2_forget_request(stream);
    go_on(stream);
}
