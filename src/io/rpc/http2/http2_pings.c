/* SPDX-License-Identifier: MIT */
/* http2_pings.c -- pings in both directions, by the rules of gRPC's servers.
 *
 * TCP keep-alive probes end at a proxy, but an HTTP/2 ping goes through to the client. So pings
 * keep the proxy from closing an idle connection, and they detect a client that has vanished
 * behind the proxy.
 */
#include "http2_pings.h"

#include <string.h>

#include "http2_connection.h"

#define HASTENED_TICKS 3u

/* A client may ping too early at most this many times. After that, its connection is closed. */
#define STRIKES_MAX 2u

/* A client without an open call may ping at most once in this time. Two hours is the usual interval
 * of TCP keep-alive. */
#define IDLE_GAP_MS (2u * 3600 * 1000)

static uint32_t pings_ticks(uint32_t ms)
{
    return (ms - 1) / HTTP2_TICK_MS + 1;
}

void http2_pings_hasten(struct http2_stream *stream)
{
    struct http2_connection *connection = stream->connection;
    uint32_t ping_at;

    if (connection == NULL)
        return;
    ping_at = pings_ticks(connection->server->limits.ping_interval_ms);
    if (connection->pings.silent_ticks + HASTENED_TICKS < ping_at)
        connection->pings.silent_ticks = ping_at - HASTENED_TICKS;
}

void http2_pings_tick(struct http2_connection *connection)
{
    static const uint8_t payload[HTTP2_PING_BYTES];
    struct http2_server *server = connection->server;
    const struct http2_limits *limits = &server->limits;
    uint32_t ticks, ping_at;

    if (limits->ping_interval_ms == 0 || limits->ping_timeout_ms == 0 || connection->closing ||
        connection->failed)
        return;
    /* The server is not reading this socket, so it would not see the answer to a ping. */
    if (!connection->reading) {
        connection->pings.silent_ticks = 0;
        return;
    }
    ticks = ++connection->pings.silent_ticks;
    ping_at = pings_ticks(limits->ping_interval_ms);
    if (ticks == ping_at) {
        http2_write_frame(&connection->writer, NGHTTP2_PING, NGHTTP2_FLAG_NONE, 0, payload,
                          sizeof(payload));
        http2_server_note_dirty(server, connection);
    } else if (ticks == ping_at + pings_ticks(limits->ping_timeout_ms)) {
        http_port_log_dropped(&server->port, &connection->peer,
                              "the client has not answered a ping within --grpc-keepalive-timeout");
        http2_server_note_gone(server, connection);
    }
}

/* Counts a strike against the client if its ping comes too early. A ping is never too early if a
 * part of an answer was sent since the previous ping, because gRPC's clients measure the link with
 * a ping whenever data arrive. */
static void pings_count_strike(struct http2_connection *connection)
{
    struct http2_pings *pings = &connection->pings;
    uint64_t now_ms = uv_now(connection->server->loop);
    uint32_t gap_ms = connection->stream_count > 0 ? connection->server->limits.ping_gap_ms_min
                                                   : IDLE_GAP_MS;

    if (pings->has_sent_answer)
        pings->strikes = 0;
    else if (pings->client_ping_ms != 0 && now_ms - pings->client_ping_ms < gap_ms)
        pings->strikes++;
    pings->client_ping_ms = now_ms;
    pings->has_sent_answer = false;
}

void http2_pings_answer(struct http2_connection *connection, const uint8_t *payload)
{
    http2_write_frame(&connection->writer, NGHTTP2_PING, NGHTTP2_FLAG_ACK, 0, payload,
                      HTTP2_PING_BYTES);
    /* With TLS, etcd serves gRPC through Go's HTTP server, which lets idle clients ping. */
    if (connection->server->limits.ping_gap_ms_min == 0 ||
        (connection->peer.has_tls && connection->stream_count == 0))
        return;
    pings_count_strike(connection);
    /* gRPC's clients recognize the text "too_many_pings", and then ping less often. */
    if (connection->pings.strikes > STRIKES_MAX)
        http2_connection_break(connection, NGHTTP2_ENHANCE_YOUR_CALM, "too_many_pings");
}

/* ---- a stop (RFC 9113, 6.8) ---- */

static const uint8_t STOP_PING[HTTP2_PING_BYTES] = "stop";

/* The first GOAWAY refuses no stream, because calls may be on their way. They arrive before the
 * answer to the ping that follows it. */
void http2_pings_announce_stop(struct http2_connection *connection)
{
    if (connection->closing || connection->broken)
        return;
    http2_write_goaway(&connection->writer, INT32_MAX, NGHTTP2_NO_ERROR, "");
    http2_write_frame(&connection->writer, NGHTTP2_PING, NGHTTP2_FLAG_NONE, 0, STOP_PING,
                      sizeof(STOP_PING));
    http2_server_note_dirty(connection->server, connection);
}

void http2_pings_dismiss(struct http2_connection *connection)
{
    if (connection->closing || connection->broken || connection->is_dismissed)
        return;
    connection->is_dismissed = true;
    http2_write_goaway(&connection->writer, connection->last_taken_id, NGHTTP2_NO_ERROR, "");
    http2_server_note_dirty(connection->server, connection);
}

void http2_pings_on_ack(struct http2_connection *connection, const uint8_t *payload)
{
    if (connection->server->closing && memcmp(payload, STOP_PING, sizeof(STOP_PING)) == 0)
        http2_pings_dismiss(connection);
}
