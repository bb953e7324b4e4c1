/* SPDX-License-Identifier: MIT */
/* http2_send.c -- decides which frames of a connection are sent next.
 *
 * The frames in the writer's queue (http2_writer.h) go first, so a stream's HEADERS precede its DATA. A stream that has
 * something to send is in one of these lists:
 *
 *     ENDING    its body is sent, and only its end remains, which needs no window
 *     SMALL     it has body bytes to send; such streams take turns, frame by frame
 *     BULK      like SMALL, for large answers. They are served only while SMALL is empty. Otherwise a page of keys, or a
 *               snapshot, would hold up the answers to all later writes on its connection.
 *     BLOCKED   its flow-control window is used up
 *     WAITING   its next events are made only when those of other streams have left
 *
 * A stream is closed only in this file, or when a frame arrives. So it never closes within a call of its handler.
 */
#include "http2_connection.h"

#include "arithmetic.h"

/* An answer with this many unsent bytes counts as BULK. */
#define BULK_ANSWER_BYTES ((size_t)256 << 10)

static size_t unsent_bytes(const struct http2_stream *stream)
{
    return stream->out.size - stream->out_sent;
}

/* The size of a web answer is not known before it is made. So it counts as within its window, and
 * web requests wait for each other, but not for blocked answers of gRPC. */
static void count_unsent(struct http2_stream *stream)
{
    if (http2_is_lasting(stream))
        budget_claim_set_events(&stream->unsent, unsent_bytes(stream), http2_send_window(stream));
    else
        budget_claim_set_unsent(&stream->unsent, unsent_bytes(stream),
                                stream->web_call != NULL ? INT64_MAX : http2_send_window(stream),
                                false);
}

/* The budget counts only unsent bytes. This returns how much a stream's buffer may keep besides. */
static size_t kept_bytes(const struct http2_stream *stream)
{
    const struct http2_server *server = stream->connection->server;
    uint64_t share = server->limits.answer_bytes_max / max_u64(server->counters.streams, 1024);

    return (size_t)max_u64(share, BUDGET_FREE_BYTES);
}

/* Moves the last bytes of a large message out of its buffer, because they may never be read. */
static void shrink_blocked(struct http2_stream *stream)
{
    struct byte_buffer rest = {0};

    if (!stream->begun || stream->out.capacity <= 4 * unsent_bytes(stream) + kept_bytes(stream))
        return;
    byte_buffer_append(&rest, stream->out.data + stream->out_sent, unsent_bytes(stream));
    if (rest.failed)
        return;
    byte_buffer_release(&stream->out);
    stream->out = rest;
    stream->out_sent = 0;
}

void http2_send_note(struct http2_stream *stream)
{
    enum http2_send_list list;

    list_remove(&stream->send_link);
    if (!stream->answered && !stream->begun && !stream->is_reset)
        return;
    if (unsent_bytes(stream) > BUDGET_FREE_BYTES || stream->unsent.bytes > 0)
        count_unsent(stream);
    stream->is_bulk |= unsent_bytes(stream) >= BULK_ANSWER_BYTES;
    if (stream->is_reset || (stream->answered && unsent_bytes(stream) == 0))
        list = HTTP2_SEND_ENDING;
    else if (unsent_bytes(stream) == 0 && stream->wants_room)
        list = HTTP2_SEND_WAITING;
    else if (unsent_bytes(stream) == 0)
        return;
    else if (http2_send_window(stream) <= 0)
        list = HTTP2_SEND_BLOCKED;
    else
        list = stream->is_bulk ? HTTP2_SEND_BULK : HTTP2_SEND_SMALL;
    if (list == HTTP2_SEND_BLOCKED)
        shrink_blocked(stream);
    list_append(&stream->connection->sending[list], &stream->send_link);
}

void http2_send_unblock(struct http2_connection *connection)
{
    struct list_link blocked;

    list_init(&blocked);
    list_move_all(&blocked, &connection->sending[HTTP2_SEND_BLOCKED]);
    while (!list_alone(&blocked))
        http2_send_note(list_owner(blocked.next, struct http2_stream, send_link));
}

static struct http2_stream *next_stream(const struct http2_connection *connection)
{
    for (unsigned list = 0; list < HTTP2_SEND_BLOCKED && !connection->broken; list++) {
        if (!list_alone(&connection->sending[list]))
            return list_owner(connection->sending[list].next, struct http2_stream, send_link);
        if (connection->send_window <= 0)
            break;
    }
    return NULL;
}

bool http2_send_has_frames(const struct http2_connection *connection)
{
    return !http2_writer_is_empty(&connection->writer) || next_stream(connection) != NULL;
}

bool http2_send_can_wait(const struct http2_connection *connection)
{
    const struct http2_stream *stream = next_stream(connection);

    return http2_writer_is_empty(&connection->writer) && stream != NULL && stream->is_bulk &&
           stream->answered;
}

/* Writes the end of an answer, and closes the stream if possible. If the client is still sending
 * its request, the server must also stop it with an RST_STREAM. If the answer ends with a HEADERS
 * frame, that reset follows at once. If it ends with DATA, http2_web_call.c sends the reset after a
 * delay. */
static void end_stream(struct http2_stream *stream)
{
    struct http2_writer *writer = &stream->connection->writer;
    bool ends_with_headers = stream->trailer_count > 0 || stream->has_no_body;

    if (!stream->is_reset && !stream->is_sent) {
        if (stream->trailer_count > 0)
            http2_write_fields(writer, stream->id, stream->trailers, stream->trailer_count, true);
        else if (!stream->has_no_body)
            http2_write_frame(writer, NGHTTP2_DATA, NGHTTP2_FLAG_END_STREAM, stream->id, NULL, 0);
    }
    stream->is_sent = true;
    list_remove(&stream->send_link);
    if (!stream->is_reset && !stream->complete && ends_with_headers) {
        http2_write_number(writer, NGHTTP2_RST_STREAM, stream->id, NGHTTP2_NO_ERROR);
        stream->is_reset = true;
    }
    if (stream->is_reset || stream->complete)
        http2_stream_detach(stream);
    else
        budget_claim_release(&stream->unsent);
}

/* Tells a waiting handler that its answer has room again, once at least half of the buffer has been
 * sent. */
static void note_drained(struct http2_stream *stream)
{
    size_t left = unsent_bytes(stream);

    if (left == 0) {
        byte_buffer_reset(&stream->out, kept_bytes(stream));
        stream->out_sent = 0;
    }
    if (stream->wants_room && left <= stream->out_sent) {
        stream->wants_room = false;
        http2_offer(stream);
    }
}

static void count_sent(struct http2_stream *stream, size_t size)
{
    struct http2_connection *connection = stream->connection;

    http2_limit_earn_frames(connection, size);
    connection->pings.has_sent_answer = true;
    if (stream->claim.bytes > 0 || !list_alone(&connection->large) ||
        !list_alone(&connection->sending[HTTP2_SEND_WAITING]))
        connection->account.moved_bytes += size;
    stream->out_sent += size;
    stream->send_credit -= (int64_t)size;
    connection->send_window -= (int64_t)size;
    connection->answer_bytes -= size;
    connection->server->counters.answer_bytes -= size;
}

/* Writes the stream's next DATA frame to `frame`. Returns its size, or 0 if the stream can send
 * none now. */
static size_t send_stream(struct http2_stream *stream, uint8_t *frame)
{
    int64_t window = http2_send_window(stream) < stream->connection->send_window
                         ? http2_send_window(stream)
                         : stream->connection->send_window;
    size_t size = unsent_bytes(stream);
    bool is_last;

    if (stream->is_reset || size == 0) {
        end_stream(stream);
        return 0;
    }
    if (window <= 0) { /* The client's SETTINGS have reduced the window to zero or less. */
        http2_send_note(stream);
        return 0;
    }
    if (window > HTTP2_PAYLOAD_BYTES_MAX)
        window = HTTP2_PAYLOAD_BYTES_MAX;
    is_last = stream->answered && size <= (size_t)window;
    if (size > (size_t)window)
        size = (size_t)window;
    stream->is_sent = is_last && stream->trailer_count == 0;
    http2_write_head(frame, size, NGHTTP2_DATA, stream->is_sent ? NGHTTP2_FLAG_END_STREAM : 0,
                     stream->id);
    memcpy(frame + HTTP2_HEAD_BYTES, stream->out.data + stream->out_sent, size);
    count_sent(stream, size);
    if (is_last) {
        end_stream(stream);
        return HTTP2_HEAD_BYTES + size;
    }
    if (!stream->answered)
        note_drained(stream);
    http2_send_note(stream);
    return HTTP2_HEAD_BYTES + size;
}

size_t http2_send_collect(struct http2_connection *connection, uint8_t *target, size_t room)
{
    size_t size = 0;

    for (;;) {
        struct http2_stream *stream;

        size += http2_writer_take(&connection->writer, target + size, room - size);
        if (connection->writer.bytes.failed) {
            connection->failed = true;
            return 0;
        }
        stream = next_stream(connection);
        if (stream == NULL || room - size < HTTP2_HEAD_BYTES + HTTP2_PAYLOAD_BYTES_MAX)
            return size;
        size += send_stream(stream, target + size);
    }
}
