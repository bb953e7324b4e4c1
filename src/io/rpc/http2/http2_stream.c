/* SPDX-License-Identifier: MIT */
/* http2_stream.c -- nghttp2's callbacks, frame by frame.
 *
 * The life of a stream:
 *
 *     HEADERS         begin, header x N, head      in: empty
 *     DATA            body                         in grows
 *     END_STREAM      whole, to the ready list
 *     its turn        request                      the handler fills out, then http2_answer
 *     out is sent     trailers, END_STREAM
 *     closed          closed; the object goes back to the pool with its last reference
 *
 * A peer may reset a stream at any of these points. The memory that it can occupy is bounded: streams
 * and header bytes have limits, and bodies have a budget (http2_flow.c).
 */
#include "http2_connection.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include <decree/error.h>

static struct http2_stream *find_stream(struct http2_connection *connection, int32_t id)
{
    assert(connection->session != NULL);
    if (connection->latest == NULL || connection->latest->id != id)
        connection->latest = nghttp2_session_get_stream_user_data(connection->session, id);
    return connection->latest;
}

static void reset(struct http2_connection *connection, int32_t id, uint32_t code)
{
    assert(id > 0);
    if (nghttp2_submit_rst_stream(connection->session, NGHTTP2_FLAG_NONE, id, code) != 0)
        connection->failed = true;
}

void http2_stream_reset(struct http2_stream *stream, uint32_t code)
{
    reset(stream->connection, stream->id, code);
    http2_server_note_dirty(stream->connection->server, stream->connection);
}

static int on_begin_frame(nghttp2_session *session, const nghttp2_frame_hd *frame, void *user_data)
{
    struct http2_connection *connection = user_data;
    struct http2_stream *stream;

    assert(session == connection->session);
    if (frame->type == NGHTTP2_HEADERS || (frame->type == NGHTTP2_DATA && frame->length > 0))
        return 0;
    stream = frame->type == NGHTTP2_RST_STREAM ? find_stream(connection, frame->stream_id) : NULL;
    if (stream != NULL)
        http2_limit_reset(stream);
    else
        http2_limit_control_frame(connection);
    return 0;
}

static int on_begin_headers(nghttp2_session *session, const nghttp2_frame *frame, void *user_data)
{
    struct http2_connection *connection = user_data;
    struct http2_server *server = connection->server;
    struct http2_stream *stream;

    assert(session == connection->session);
    if (frame->hd.type != NGHTTP2_HEADERS || frame->headers.cat != NGHTTP2_HCAT_REQUEST)
        return 0;
    stream = server->closing ? NULL : http2_server_take_stream(server);
    if (stream == NULL) {
        reset(connection, frame->hd.stream_id, NGHTTP2_REFUSED_STREAM);
        return 0;
    }
    stream->connection = connection;
    stream->id = frame->hd.stream_id;
    budget_claim_init(&stream->claim, &connection->account);
    http2_limit_earn_frames(connection, 0);
    list_append(&connection->streams, &stream->link);
    stream->began_ms = uv_now(server->loop);
    list_append(&server->arriving, &stream->arriving_link);
    connection->stream_count++;
    connection->latest = stream;
    nghttp2_session_set_stream_user_data(session, stream->id, stream);
    server->handler->begin(stream);
    return 0;
}

static int on_header(nghttp2_session *session, const nghttp2_frame *frame,
                     nghttp2_rcbuf *name_buffer, nghttp2_rcbuf *value_buffer, uint8_t flags,
                     void *user_data)
{
    struct http2_connection *connection = user_data;
    struct http2_stream *stream = find_stream(connection, frame->hd.stream_id);
    nghttp2_vec name = nghttp2_rcbuf_get_buf(name_buffer);
    nghttp2_vec value = nghttp2_rcbuf_get_buf(value_buffer);

    (void)flags;
    (void)session;
    if (stream == NULL)
        return 0;
    http2_limit_header(stream, name.len + value.len);
    if (frame->headers.cat != NGHTTP2_HCAT_REQUEST || connection->broken)
        return 0;
    stream->handler->header(stream, name.base, name.len, value.base, value.len);
    if (!stream->claimed)
        http2_web_head_add(&connection->web_head, name, value_buffer);
    return 0;
}

static void note_head(struct http2_stream *stream)
{
    if (!stream->claimed) {
        stream->handler->closed(stream);
        stream->handler = &http2_web_handler;
    }
    stream->handler->head(stream);
    http2_web_head_release(&stream->connection->web_head);
}

static void note_complete(struct http2_stream *stream)
{
    if (stream->complete)
        return;
    stream->complete = true;
    list_remove(&stream->arriving_link);
    if (stream->answered)
        return;
    if (!budget_claim_is_empty(&stream->claim))
        budget_claim_end_body(&stream->claim, &stream->in);
    if (list_alone(&stream->ready_link))
        list_append(&stream->connection->ready, &stream->ready_link);
    stream->handler->whole(stream);
}

static void on_headers_frame(struct http2_connection *connection, const nghttp2_frame *frame)
{
    struct http2_stream *stream = find_stream(connection, frame->hd.stream_id);

    if (stream == NULL)
        return;
    stream->has_head = true;
    if (frame->headers.cat == NGHTTP2_HCAT_REQUEST)
        note_head(stream);
    if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0)
        note_complete(stream);
}

static void on_data_frame(struct http2_connection *connection, const nghttp2_frame *frame)
{
    struct http2_stream *stream = find_stream(connection, frame->hd.stream_id);

    if (stream == NULL)
        return;
    stream->unconsumed += (int64_t)frame->data.padlen;
    if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0)
        note_complete(stream);
    else
        http2_flow_pace(stream);
}

static void on_settings_frame(struct http2_connection *connection, const nghttp2_frame *frame)
{
    struct http2_server *server = connection->server;

    if ((frame->hd.flags & NGHTTP2_FLAG_ACK) != 0)
        http2_flow_on_settings_ack(connection);
    if (!connection->greeted) {
        connection->greeted = true;
        list_remove(&connection->link);
        list_append(&server->connections, &connection->link);
    }
}

static int on_frame_recv(nghttp2_session *session, const nghttp2_frame *frame, void *user_data)
{
    struct http2_connection *connection = user_data;

    assert(session == connection->session);
    if (connection->broken) /* a request may lack some of its headers */
        return 0;
    switch (frame->hd.type) {
    case NGHTTP2_HEADERS:
        on_headers_frame(connection, frame);
        break;
    case NGHTTP2_DATA:
        on_data_frame(connection, frame);
        break;
    case NGHTTP2_SETTINGS:
        on_settings_frame(connection, frame);
        break;
    default:
        break;
    }
    return 0;
}

/* Ends a request whose body is not kept. Clients repeat a call after REFUSED_STREAM, so a stream whose first parts
 * were handed on gets another code. */
void http2_stream_refuse(struct http2_stream *stream, const char *reason)
{
    http2_log_refused(stream->connection->server, &stream->connection->peer, reason);
    stream->answered = true;
    if (stream->handler->refused != NULL)
        stream->handler->refused(stream);
    list_remove(&stream->ready_link);
    http2_forget_request(stream);
    http2_stream_reset(stream,
                       stream->in_parts ? NGHTTP2_ENHANCE_YOUR_CALM : NGHTTP2_REFUSED_STREAM);
}

static int on_data_chunk(nghttp2_session *session, uint8_t flags, int32_t id, const uint8_t *data,
                         size_t size, void *user_data)
{
    struct http2_connection *connection = user_data;
    struct http2_stream *stream = find_stream(connection, id);

    (void)flags;
    (void)session;
    connection->unconsumed += size;
    if (stream == NULL || stream->answered || connection->broken)
        return 0;
    stream->unconsumed += (int64_t)size;
    if (http2_flow_keep(stream, data, size))
        stream->handler->body(stream);
    else
        http2_stream_refuse(stream, "out of memory");
    return 0;
}

void http2_take_parts(struct http2_stream *stream)
{
    assert(!stream->in_parts);
    stream->in_parts = true;
    http2_offer(stream);
}

void http2_offer(struct http2_stream *stream)
{
    assert(stream->connection != NULL);
    if (list_alone(&stream->ready_link))
        list_append(&stream->connection->ready, &stream->ready_link);
    http2_server_note_dirty(stream->connection->server, stream->connection);
}

void http2_pause(struct http2_stream *stream, bool paused)
{
    stream->paused = paused;
    if (stream->connection != NULL)
        http2_flow_pace(stream);
}

/* Separates the stream from its connection. */
void http2_stream_detach(struct http2_stream *stream)
{
    struct http2_connection *connection = stream->connection;
    struct http2_server *server = connection->server;
    size_t unsent = stream->out.size - stream->out_sent;

    assert(connection->stream_count > 0);
    if (!stream->answered && stream->handler->abandoned != NULL)
        stream->handler->abandoned(stream);
    http2_forget_request(stream);
    if (stream->answered || stream->begun) {
        connection->answer_bytes -= unsent;
        server->counters.answer_bytes -= unsent;
    }
    list_remove(&stream->ready_link);
    list_remove(&stream->arriving_link);
    list_remove(&stream->link);
    if (!stream->has_head)
        http2_web_head_release(&connection->web_head);
    connection->stream_count--;
    if (connection->latest == stream)
        connection->latest = NULL;
    stream->connection = NULL;
    stream->handler->closed(stream);
    http2_stream_unref(stream, server);
}

static int on_stream_close(nghttp2_session *session, int32_t id, uint32_t code, void *user_data)
{
    struct http2_connection *connection = user_data;
    struct http2_stream *stream = find_stream(connection, id);

    (void)code;
    if (stream == NULL)
        return 0;
    nghttp2_session_set_stream_user_data(session, id, NULL);
    http2_stream_detach(stream);
    return 0;
}

/* The text of the frame is nghttp2's own, and has no bytes of the client. */
static void note_goaway(struct http2_connection *connection, const nghttp2_goaway *goaway)
{
    char reason[HTTP2_REASON_BYTES];

    if (goaway->opaque_data_len > 0)
        (void)snprintf(reason, sizeof(reason), "%.*s", (int)goaway->opaque_data_len,
                       (const char *)goaway->opaque_data);
    else
        (void)snprintf(reason, sizeof(reason), "%s", nghttp2_http2_strerror(goaway->error_code));
    /* grpc-go names a stream of its own when it leaves, so each run of etcdctl would cause a warning. */
    if (strcmp(reason, "GOAWAY: invalid last_stream_id") != 0)
        http2_connection_note_broken(connection, reason);
}

/* nghttp2 itself reports broken protocol to the client. A client that still sends after its answer gets a
 * reset; not before the answer is sent, because nghttp2 would drop it. */
static int on_frame_send(nghttp2_session *session, const nghttp2_frame *frame, void *user_data)
{
    struct http2_connection *connection = user_data;
    struct http2_stream *stream;

    assert(session == connection->session);
    if (frame->hd.type == NGHTTP2_GOAWAY && frame->goaway.error_code != NGHTTP2_NO_ERROR)
        note_goaway(connection, &frame->goaway);
    if (frame->hd.type != NGHTTP2_HEADERS || (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0)
        return 0;
    stream = find_stream(connection, frame->hd.stream_id);
    if (stream != NULL && !stream->complete)
        reset(connection, stream->id, NGHTTP2_NO_ERROR);
    return 0;
}

void http2_stream_set_callbacks(nghttp2_session_callbacks *callbacks)
{
    assert(callbacks != NULL);
    nghttp2_session_callbacks_set_on_begin_frame_callback(callbacks, on_begin_frame);
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin_headers);
    nghttp2_session_callbacks_set_on_header_callback2(callbacks, on_header);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame_recv);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data_chunk);
    nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, on_frame_send);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_close);
}

const struct channel_peer *http2_stream_peer(const struct http2_stream *stream)
{
    static const struct channel_peer unknown;

    return stream->connection != NULL ? &stream->connection->peer : &unknown;
}

void http2_stream_ref(struct http2_stream *stream)
{
    assert(stream->refs > 0);
    stream->refs++;
}

/* The connection holds a reference of its own, so an operation never releases the last one of a live
 * stream. */
void http2_stream_unref(struct http2_stream *stream, struct http2_server *server)
{
    assert(stream->refs > 0);
    if (--stream->refs == 0)
        http2_server_give_stream(server, stream);
}
