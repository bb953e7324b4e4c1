/* SPDX-License-Identifier: MIT */
/* http2_limits.c -- enforces the limits on frames, headers and time, and ends a connection that
 * exceeds one. */
#include "http2_connection.h"

#include <assert.h>
#include <stdio.h>

/* HTTP/2 adds this to the size of each header field. */
#define HEADER_OVERHEAD_BYTES 32u
/* Limits how many unanswered requests a client may reset. The limit is the number of streams
 * that it may have open, plus RESETS_SPARE. The client's count of resets falls by RESETS_PER_MS
 * in each millisecond. */
#define RESETS_SPARE 10000u
#define RESETS_PER_MS 2u
/* A client may send this many extra control frames for each new stream, and for each DATA frame
 * of an answer. That covers two WINDOW_UPDATEs, a PING that measures the link, and a frame that
 * ends the stream. */
#define EARNED_FRAMES 4u
/* A client earns one more control frame for this many bytes of an answer, because it may renew its
 * windows after each small read. */
#define EARNING_BYTES 512u
#define EARNED_FRAMES_MAX 262144u

void http2_log_refused(struct http2_server *server, const struct channel_peer *peer,
                       const char *reason)
{
    http_port_log_refused(&server->port, peer, reason);
}

void http2_connection_break(struct http2_connection *connection, uint32_t code, const char *reason)
{
    if (connection->broken)
        return;
    connection->broken = true;
    connection->server->counters.broken++;
    http_port_log_dropped(&connection->server->port, &connection->peer, reason);
    http2_write_goaway(&connection->writer, connection->last_taken_id, code, reason);
    http2_server_note_dirty(connection->server, connection);
}

static void limit_exceeded(struct http2_connection *connection, const char *what, uint32_t limit)
{
    char reason[HTTP2_REASON_BYTES];

    (void)snprintf(reason, sizeof(reason), "more than %u %s", limit, what);
    http2_connection_break(connection, NGHTTP2_ENHANCE_YOUR_CALM, reason);
}

/* Allows the client more control frames, because it cannot receive an answer without sending
 * some. */
void http2_limit_earn_frames(struct http2_connection *connection, size_t data_bytes)
{
    if (connection->earned_frames < EARNED_FRAMES_MAX)
        connection->earned_frames += EARNED_FRAMES + (uint32_t)(data_bytes / EARNING_BYTES);
}

/* Counts a frame that carries no request. Such frames cost the sender little and the server much,
 * so their number is limited. */
void http2_limit_control_frame(struct http2_connection *connection)
{
    uint32_t limit = connection->server->limits.control_frames_max;
    uint64_t now_ms = uv_now(connection->server->loop);

    if (connection->earned_frames > 0) {
        connection->earned_frames--;
        return;
    }
    if (now_ms - connection->control_since_ms >= 1000) {
        connection->control_since_ms = now_ms;
        connection->control_frames = 0;
    }
    if (++connection->control_frames > limit)
        limit_exceeded(connection, "frames without a request in one second", limit);
}

/* Counts a client's reset of a stream, and ends the connection after too many. The limit is high
 * enough for a client to cancel all of its open calls at once. A reset does not count if the
 * stream's answer has begun. */
void http2_limit_reset(struct http2_stream *stream)
{
    struct http2_connection *connection = stream->connection;
    const struct http2_limits *limits = &connection->server->limits;
    uint64_t open_max = limits->connection_streams_max < limits->streams_max
                            ? limits->connection_streams_max
                            : limits->streams_max;
    uint64_t now_ms = uv_now(connection->server->loop);
    uint64_t forgiven = (now_ms - connection->reset_ms) * RESETS_PER_MS;

    if (stream->answered || stream->begun)
        return;
    connection->resets -= forgiven < connection->resets ? forgiven : connection->resets;
    connection->reset_ms = now_ms;
    if (++connection->resets > open_max + RESETS_SPARE)
        limit_exceeded(connection, "requests a second are cancelled before their answer",
                       RESETS_PER_MS * 1000);
}

/* Returns false if the connection already has its maximum of streams. A client that exceeds the
 * limit also loses its connection, except in two cases where it is not at fault. The client may not
 * have acknowledged the SETTINGS with the limit yet. Or the client may regard a stream as closed
 * while that stream's end is still queued here. */
bool http2_limit_streams(struct http2_connection *connection)
{
    uint32_t limit = connection->server->limits.connection_streams_max;

    if (connection->stream_count < limit)
        return true;
    if (connection->settings_unacked == 0 && list_alone(&connection->sending[HTTP2_SEND_ENDING]))
        limit_exceeded(connection, "concurrent streams", limit);
    return false;
}

void http2_limit_header(struct http2_stream *stream, size_t size)
{
    struct http2_connection *connection = stream->connection;
    const struct http2_limits *limits = &connection->server->limits;

    stream->header_bytes += size + HEADER_OVERHEAD_BYTES;
    if (stream->header_bytes > limits->header_bytes_max)
        limit_exceeded(connection, "bytes of headers in one request", limits->header_bytes_max);
    else if (++stream->header_count > limits->header_count_max)
        limit_exceeded(connection, "headers in one request", limits->header_count_max);
}

/* Restarts a request's time limit after the server has made the client wait. That wait must not
 * count against the client. */
void http2_limit_restart_time(struct http2_stream *stream)
{
    struct http2_server *server = stream->connection->server;

    if (list_alone(&stream->arriving_link))
        return;
    stream->began_ms = uv_now(server->loop);
    list_remove(&stream->arriving_link);
    list_append(&server->arriving, &stream->arriving_link);
}

/* Handles the requests that have not arrived in time. A late body fails only its request. Late
 * headers end the whole connection, because no other frame can come until they are complete. */
void http2_limit_time(struct http2_server *server, uint64_t now_ms)
{
    while (!list_alone(&server->arriving)) {
        struct http2_stream *stream = list_owner(server->arriving.next, struct http2_stream,
                                                 arriving_link);

        assert(stream->connection != NULL);
        if (now_ms - stream->began_ms < server->limits.request_ms)
            return;
        if (budget_claim_waits(&stream->claim) || stream->connection->account.is_parked) {
            http2_limit_restart_time(stream);
            continue;
        }
        list_remove(&stream->arriving_link);
        if (!stream->has_head)
            limit_exceeded(stream->connection, "ms for the headers of one request",
                           server->limits.request_ms);
        else if (!stream->answered && !stream->in_parts)
            stream->handler->late(stream, server->limits.request_ms);
    }
}
