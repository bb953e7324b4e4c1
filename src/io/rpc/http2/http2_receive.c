/* SPDX-License-Identifier: MIT */
/* http2_receive.c -- handles the frames of a client, and applies them to the streams.
 *
 * The life of a stream:
 *
 *     event           calls of the handler         effect
 *     HEADERS         begin, header x N, head      `in` is empty
 *     DATA            body                         `in` grows
 *     END_STREAM      whole                        the stream joins the ready list
 *     its turn        request                      the handler fills `out`, and calls http2_answer()
 *     `out` is sent                                trailers and END_STREAM follow
 *     the end         closed                       the object goes back to the pool with its last reference
 *
 * A client may reset a stream at any of these points. The memory that a client can occupy is bounded: streams
 * and header bytes have limits, and bodies have a budget (http2_flow.c).
 *
 * nghttp2 decodes the header fields. Only their characters are checked here (RFC 9113, 8.2.1), and the handler
 * checks the meaning of those that it uses. For example, etcdctl sends a whole URL as its :authority.
 */
#include "http2_connection.h"

#define CLIENT_FRAME_BYTES_MAX 0xffffffu

static void protocol_error(struct http2_connection *connection, const char *reason)
{
    http2_connection_break(connection, NGHTTP2_PROTOCOL_ERROR, reason);
}

/* Returns the stream of the current frame, or NULL if that stream is closed or reset. */
static struct http2_stream *frame_stream(struct http2_connection *connection)
{
    struct http2_stream *stream = http2_stream_find(connection, connection->reader.frame.id);

    return stream != NULL && !stream->is_reset ? stream : NULL;
}

/* Resets a stream because the client has made a protocol error. This reset counts towards the same
 * limit as the client's own resets. */
static void stream_error(struct http2_stream *stream, uint32_t code)
{
    http2_limit_reset(stream);
    http2_stream_reset(stream, code);
}

static void note_complete(struct http2_stream *stream)
{
    stream->complete = true;
    list_remove(&stream->arriving_link);
    if (stream->is_sent)
        http2_send_note(stream);
    if (stream->answered)
        return;
    if (!budget_claim_is_empty(&stream->claim))
        budget_claim_end_body(&stream->claim, &stream->in);
    if (list_alone(&stream->ready_link))
        list_append(&stream->connection->ready, &stream->ready_link);
    stream->handler->whole(stream);
}

/* ---- headers ---- */

static void on_headers_frame(struct http2_connection *connection, const struct http2_frame *frame)
{
    struct http2_stream *stream;

    connection->block_ends_stream = (frame->flags & NGHTTP2_FLAG_END_STREAM) != 0;
    connection->block_is_malformed = connection->block_has_begun = false;
    if (frame->id % 2 == 0) {
        protocol_error(connection, "a client's stream must have an odd number");
    } else if (frame->id > connection->last_id) {
        connection->last_id = frame->id;
        if ((!http2_limit_streams(connection) || !http2_stream_open(connection, frame->id)) &&
            !connection->broken)
            http2_write_number(&connection->writer, NGHTTP2_RST_STREAM, frame->id,
                               NGHTTP2_REFUSED_STREAM);
    } else if ((stream = frame_stream(connection)) == NULL) {
        http2_limit_control_frame(connection);
    } else if (stream->complete) {
        stream_error(stream, NGHTTP2_STREAM_CLOSED);
    } else if (!connection->block_ends_stream) { /* only trailers may follow the first headers */
        stream_error(stream, NGHTTP2_PROTOCOL_ERROR);
    }
}

/* A field from HPACK's table was checked when it entered the table. `stream` may be NULL. */
static void on_field(struct http2_connection *connection, struct http2_stream *stream,
                     const nghttp2_nv *field, bool is_from_table)
{
    bool is_valid = (is_from_table && !connection->has_had_malformed) ||
                    (nghttp2_check_header_name(field->name, field->namelen) &&
                     nghttp2_check_header_value(field->value, field->valuelen));

    connection->has_had_malformed |= !is_valid;
    if (stream == NULL)
        return;
    http2_limit_header(stream, field->namelen + field->valuelen);
    if (stream->has_head || connection->broken)
        return;
    if (is_valid)
        stream->handler->header(stream, field->name, field->namelen, field->value, field->valuelen);
    else
        connection->block_is_malformed = true;
    if (!stream->claimed)
        http2_web_head_add(&connection->web_head, (nghttp2_vec){field->name, field->namelen},
                           (nghttp2_vec){field->value, field->valuelen});
}

static void on_block_end(struct http2_stream *stream)
{
    if (!stream->has_head) {
        stream->has_head = true;
        if (!stream->claimed) { /* The routes answer a malformed request with the status 400. */
            stream->handler->closed(stream);
            stream->handler = &http2_web_handler;
        } else if (stream->connection->block_is_malformed) {
            http2_web_head_release(&stream->connection->web_head);
            list_remove(&stream->arriving_link);
            stream_error(stream, NGHTTP2_PROTOCOL_ERROR);
            return;
        }
        stream->handler->head(stream);
        http2_web_head_release(&stream->connection->web_head);
    }
    if (stream->connection->block_ends_stream)
        note_complete(stream);
}

/* Decodes a piece of a header block. The fields of a closed stream are decoded too, because they
 * change HPACK's table. */
static void on_block(struct http2_connection *connection, const struct http2_event *event)
{
    struct http2_stream *stream = frame_stream(connection);
    size_t at = 0;
    int flags;

    do {
        nghttp2_nv field;
        ssize_t taken;

        flags = 0;
        taken = nghttp2_hd_inflate_hd2(connection->inflater, &field, &flags, event->data + at,
                                       event->size - at, event->is_last);
        if (taken < 0) {
            if (taken == NGHTTP2_ERR_NOMEM)
                connection->failed = true;
            else
                http2_connection_break(connection, NGHTTP2_COMPRESSION_ERROR,
                                       "the headers of a request cannot be decoded");
            return;
        }
        /* Only a reference to HPACK's table is one byte long. The first byte of a later piece does not
         * count, because it may be the end of a longer field from the piece before. */
        if (flags & NGHTTP2_HD_INFLATE_EMIT)
            on_field(connection, stream, &field,
                     taken == 1 && (at > 0 || !connection->block_has_begun));
        at += (size_t)taken;
    } while (flags == NGHTTP2_HD_INFLATE_EMIT && !connection->broken);
    connection->block_has_begun = true;
    if (!event->is_last || connection->broken)
        return;
    nghttp2_hd_inflate_end_headers(connection->inflater);
    if (stream != NULL)
        on_block_end(stream);
}

/* ---- bodies ---- */

static void on_data_frame(struct http2_connection *connection, const struct http2_frame *frame)
{
    struct http2_stream *stream = frame_stream(connection);

    if (frame->length == 0)
        http2_limit_control_frame(connection);
    connection->unconsumed += frame->length;
    if (connection->unconsumed > http2_flow_window_bytes(connection->server))
        http2_connection_break(connection, NGHTTP2_FLOW_CONTROL_ERROR,
                               "the client has sent more than its window");
    else if (stream != NULL && stream->complete)
        stream_error(stream, NGHTTP2_STREAM_CLOSED);
    else if (stream != NULL && !http2_flow_allows(stream, frame->length))
        stream_error(stream, NGHTTP2_FLOW_CONTROL_ERROR);
}

static void on_body(struct http2_connection *connection, const struct http2_event *event)
{
    struct http2_stream *stream = frame_stream(connection);

    if (stream == NULL || stream->answered)
        return;
    stream->unconsumed += (int64_t)event->size;
    if (budget_claim_append(&stream->claim, &stream->in, event->data, event->size,
                            stream->expected_bytes))
        stream->handler->body(stream);
    else
        http2_stream_refuse(stream, "out of memory");
    if (stream->claim.bytes > 0)
        http2_flow_admit(stream);
}

static void on_body_end(struct http2_connection *connection)
{
    struct http2_stream *stream = frame_stream(connection);

    if (stream == NULL)
        return;
    stream->unconsumed += connection->reader.padding;
    if (connection->reader.frame.flags & NGHTTP2_FLAG_END_STREAM)
        note_complete(stream);
    else
        http2_flow_pace(stream);
}

/* ---- the other frames ---- */

static void on_setting(struct http2_connection *connection, const uint8_t *setting)
{
    uint32_t value = http2_read_u32(setting + 2);

    switch (setting[0] << 8 | setting[1]) {
    case NGHTTP2_SETTINGS_HEADER_TABLE_SIZE:
        http2_writer_limit_table(&connection->writer, value);
        break;
    case NGHTTP2_SETTINGS_ENABLE_PUSH:
        if (value > 1)
            protocol_error(connection, "SETTINGS_ENABLE_PUSH must be 0 or 1");
        break;
    case NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE:
        if (value > HTTP2_NUMBER_MAX)
            http2_connection_break(connection, NGHTTP2_FLOW_CONTROL_ERROR, "a window is too large");
        connection->announced_window = value;
        break;
    case NGHTTP2_SETTINGS_MAX_FRAME_SIZE:
        if (value < HTTP2_PAYLOAD_BYTES_MAX || value > CLIENT_FRAME_BYTES_MAX)
            protocol_error(connection, "SETTINGS_MAX_FRAME_SIZE is out of range");
        break;
    default:
        break;
    }
}

static void on_settings_end(struct http2_connection *connection)
{
    connection->has_wider_windows |= connection->announced_window > connection->first_send_window;
    connection->first_send_window = connection->announced_window;
    if ((connection->reader.frame.flags & NGHTTP2_FLAG_ACK) == 0)
        http2_write_frame(&connection->writer, NGHTTP2_SETTINGS, NGHTTP2_FLAG_ACK, 0, NULL, 0);
    else if (connection->settings_unacked == 0)
        protocol_error(connection, "the client acknowledges SETTINGS that it has not got");
    else
        http2_flow_on_settings_ack(connection);
    if (!connection->greeted) {
        connection->greeted = true;
        list_remove(&connection->link);
        list_append(&connection->server->connections, &connection->link);
    }
}

static bool has_too_large_window(const struct http2_stream *stream)
{
    return http2_send_window(stream) > HTTP2_NUMBER_MAX;
}

static void on_window_update(struct http2_connection *connection, uint32_t bytes)
{
    struct http2_stream *stream = frame_stream(connection);

    if (bytes == 0) {
        protocol_error(connection, "WINDOW_UPDATE adds nothing");
    } else if (connection->reader.frame.id == 0) {
        connection->send_window += bytes;
        if (connection->send_window > HTTP2_NUMBER_MAX)
            http2_connection_break(connection, NGHTTP2_FLOW_CONTROL_ERROR, "a window is too large");
    } else if (stream != NULL) {
        stream->send_credit += bytes;
        if (has_too_large_window(stream))
            stream_error(stream, NGHTTP2_FLOW_CONTROL_ERROR);
        else
            http2_send_note(stream);
    }
}

static void on_control(struct http2_connection *connection, const uint8_t *payload)
{
    const struct http2_frame *frame = &connection->reader.frame;
    struct http2_stream *stream;

    switch (frame->type) {
    case NGHTTP2_RST_STREAM:
        stream = http2_stream_find(connection, frame->id);
        if (stream == NULL) {
            http2_limit_control_frame(connection);
            break;
        }
        http2_limit_reset(stream);
        http2_stream_detach(stream);
        break;
    case NGHTTP2_PING:
        if ((frame->flags & NGHTTP2_FLAG_ACK) == 0)
            http2_pings_answer(connection, payload);
        else
            http2_pings_on_ack(connection, payload);
        break;
    case NGHTTP2_GOAWAY:
        connection->is_told_to_go = true;
        break;
    default:
        on_window_update(connection, http2_read_u32(payload) & HTTP2_NUMBER_MAX);
        break;
    }
}

static void on_frame(struct http2_connection *connection, const struct http2_frame *frame)
{
    bool needs_stream = frame->type == NGHTTP2_DATA || frame->type == NGHTTP2_RST_STREAM ||
                        (frame->type == NGHTTP2_WINDOW_UPDATE && frame->id != 0);

    if (needs_stream && (frame->id > connection->last_id || frame->id % 2 == 0))
        protocol_error(connection, "a frame names a stream that has not begun");
    else if (frame->type == NGHTTP2_HEADERS)
        on_headers_frame(connection, frame);
    else if (frame->type == NGHTTP2_DATA)
        on_data_frame(connection, frame);
    else if (frame->type != NGHTTP2_RST_STREAM)
        http2_limit_control_frame(connection);
}

/* Applies SETTINGS that have enlarged the windows of all streams. This happens only once for each
 * read, because a read can bring thousands of SETTINGS. */
static void widen_windows(struct http2_connection *connection)
{
    connection->has_wider_windows = false;
    for (struct list_link *link = connection->streams.next; link != &connection->streams;
         link = link->next) {
        const struct http2_stream *stream = list_owner(link, struct http2_stream, link);

        if (!stream->is_reset && has_too_large_window(stream))
            http2_connection_break(connection, NGHTTP2_FLOW_CONTROL_ERROR, "a window is too large");
    }
    http2_send_unblock(connection);
}

void http2_receive(struct http2_connection *connection, const uint8_t *bytes, size_t size)
{
    struct http2_event event;
    struct reader input;

    reader_init(&input, bytes, size);
    while (!connection->broken && !connection->failed) {
        switch (http2_reader_next(&connection->reader, &input, &event)) {
        case HTTP2_EVENT_NONE:
            if (connection->has_wider_windows)
                widen_windows(connection);
            return;
        case HTTP2_EVENT_FRAME:
            on_frame(connection, &connection->reader.frame);
            break;
        case HTTP2_EVENT_BODY:
            on_body(connection, &event);
            break;
        case HTTP2_EVENT_BODY_END:
            on_body_end(connection);
            break;
        case HTTP2_EVENT_BLOCK:
            on_block(connection, &event);
            break;
        case HTTP2_EVENT_SETTING:
            on_setting(connection, event.data);
            break;
        case HTTP2_EVENT_SETTINGS_END:
            on_settings_end(connection);
            break;
        case HTTP2_EVENT_CONTROL:
            on_control(connection, event.data);
            break;
        case HTTP2_EVENT_FAULT:
            http2_connection_break(connection, event.code, event.reason);
            break;
        }
    }
}
