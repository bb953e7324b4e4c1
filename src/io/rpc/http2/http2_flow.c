/* SPDX-License-Identifier: MIT */
/* http2_flow.c -- flow control: sets the windows so that the bodies of requests stay within the
 * port's memory budget (client_budget.h). A connection goes through these states:
 *
 *     WIDE --it uses too much memory--> NARROWING --the client's ACK--> NARROW --a calm second--> WIDE
 *
 * WIDE: each stream has a large window, which is renewed as bytes arrive. A request needs no extra round trip.
 *
 * NARROWING: the server has sent SETTINGS that reduce the windows of all streams to BUDGET_FREE_BYTES. Until the client
 * has seen them, it may still use up the connection's window. So the connection's window is not renewed, and the socket
 * is read only when the budget has room for that whole window.
 *
 * NARROW: a stream whose message exceeds its small window waits until the budget grants room for the whole message.
 * It then gets a window of that size.
 *
 * Limiting only the connection's window would cause a deadlock. gRPC interleaves its streams, so they would all stop
 * half way, and none would ever complete and free its memory.
 */
#include "http2_connection.h"

#include <assert.h>

#define CONNECTION_WINDOW_BYTES_MIN ((size_t)NGHTTP2_INITIAL_CONNECTION_WINDOW_SIZE)
#define CONNECTION_WINDOW_BYTES_MAX ((size_t)8 << 20)

static bool flow_is_narrow(const struct http2_connection *connection)
{
    return connection->is_narrowed && connection->settings_unacked == 0;
}

static bool flow_is_narrowing(const struct http2_connection *connection)
{
    return connection->is_narrowed && connection->settings_unacked > 0;
}

size_t http2_flow_window_bytes(const struct http2_server *server)
{
    size_t bytes = client_budget_burst_bytes(&server->budget);

    if (bytes < CONNECTION_WINDOW_BYTES_MIN)
        return CONNECTION_WINDOW_BYTES_MIN;
    return bytes < CONNECTION_WINDOW_BYTES_MAX ? bytes : CONNECTION_WINDOW_BYTES_MAX;
}

/* ---- the window of a stream ---- */

static void flow_add_window(struct http2_stream *stream, int64_t bytes)
{
    struct http2_connection *connection = stream->connection;

    assert(bytes > 0);
    if (bytes > NGHTTP2_MAX_WINDOW_SIZE / 2)
        /* One WINDOW_UPDATE adds at most this much. The rest is added when the client has sent
         * these bytes. */
        bytes = NGHTTP2_MAX_WINDOW_SIZE / 2;
    http2_write_number(&connection->writer, NGHTTP2_WINDOW_UPDATE, stream->id, (uint32_t)bytes);
    stream->unconsumed -= bytes;
    http2_server_note_dirty(connection->server, connection);
}

static void flow_on_granted(struct budget_claim *claim)
{
    struct http2_stream *stream = list_owner(claim, struct http2_stream, claim);

    http2_limit_restart_time(stream);
    http2_flow_pace(stream);
}

/* Renews a stream's window while the connection is in the state NARROW, or makes the stream wait
 * for room in the budget. The window has one byte more than the message, because some clients
 * send no END_STREAM while their window is 0. */
static void flow_pace_narrow(struct http2_stream *stream)
{
    size_t granted = budget_claim_granted(&stream->claim);
    size_t allowed = granted > BUDGET_FREE_BYTES ? granted : BUDGET_FREE_BYTES;
    size_t size = stream->in.size > stream->expected_bytes ? stream->in.size
                                                           : stream->expected_bytes;
    int64_t window = (int64_t)BUDGET_FREE_BYTES - stream->unconsumed;
    int64_t wanted = (int64_t)allowed - (int64_t)stream->in.size;

    if (budget_claim_waits(&stream->claim))
        return;
    if (size >= allowed) {
        if (stream->expected_bytes == 0 && size < stream->body_bytes_max)
            size = stream->body_bytes_max;
        budget_claim_await_grant(&stream->claim, size + 1, flow_on_granted);
    } else if (window < wanted && window <= wanted / 2) {
        flow_add_window(stream, wanted - window);
    }
}

/* While the connection has large windows (the state WIDE), a stream's window is renewed only after
 * a quarter of it is used. So most requests need no WINDOW_UPDATE. */
void http2_flow_pace(struct http2_stream *stream)
{
    const struct http2_connection *connection = stream->connection;

    if (stream->complete || stream->answered || stream->is_reset ||
        (stream->in_parts && (stream->paused || !list_alone(&stream->ready_link))))
        return;
    if (flow_is_narrow(connection))
        flow_pace_narrow(stream);
    else if (!connection->is_narrowed && stream->unconsumed >= HTTP2_STREAM_WINDOW_BYTES / 4)
        flow_add_window(stream, stream->unconsumed);
}

void http2_pause(struct http2_stream *stream, bool paused)
{
    stream->paused = paused;
    if (stream->connection != NULL)
        http2_flow_pace(stream);
}

bool http2_flow_allows(const struct http2_stream *stream, size_t size)
{
    int64_t window = flow_is_narrow(stream->connection) ? BUDGET_FREE_BYTES
                                                        : HTTP2_STREAM_WINDOW_BYTES;

    return size == 0 || stream->unconsumed + (int64_t)size <= window;
}

/* ---- the state of a connection ---- */

static void flow_pace_all(struct http2_connection *connection)
{
    for (struct list_link *link = connection->streams.next; link != &connection->streams;
         link = link->next)
        http2_flow_pace(list_owner(link, struct http2_stream, link));
}

static void flow_set_narrowed(struct http2_connection *connection, bool is_narrowed)
{
    struct http2_setting setting = {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE,
                                    is_narrowed ? BUDGET_FREE_BYTES : HTTP2_STREAM_WINDOW_BYTES};

    assert(connection->is_narrowed != is_narrowed);
    connection->is_narrowed = is_narrowed;
    connection->settings_unacked++;
    http2_write_settings(&connection->writer, &setting, 1);
    http2_server_note_dirty(connection->server, connection);
}

void http2_flow_on_settings_ack(struct http2_connection *connection)
{
    assert(connection->settings_unacked > 0);
    connection->settings_unacked--;
    if (!flow_is_narrow(connection))
        return;
    budget_claim_release(&connection->burst);
    flow_pace_all(connection);
}

void http2_flow_renew_connection(struct http2_connection *connection)
{
    if (connection->unconsumed < http2_flow_window_bytes(connection->server) / 2 ||
        flow_is_narrowing(connection))
        return;
    http2_write_number(&connection->writer, NGHTTP2_WINDOW_UPDATE, 0,
                       (uint32_t)connection->unconsumed);
    connection->unconsumed = 0;
}

static void flow_on_burst(struct budget_claim *claim)
{
    struct http2_connection *connection = list_owner(claim, struct http2_connection, burst);

    for (struct list_link *link = connection->streams.next; link != &connection->streams;
         link = link->next)
        http2_limit_restart_time(list_owner(link, struct http2_stream, link));
    http2_server_note_dirty(connection->server, connection);
}

bool http2_flow_may_read(struct http2_connection *connection)
{
    return !flow_is_narrowing(connection) ||
           budget_claim_cover_window(&connection->burst,
                                     http2_flow_window_bytes(connection->server), flow_on_burst);
}

size_t http2_flow_read_bytes(const struct http2_connection *connection)
{
    bool is_covered = flow_is_narrow(connection) || connection->burst.bytes > 0;
    bool is_careful = connection->is_narrowed ||
                      client_budget_is_tight(&connection->server->budget);

    return is_careful && !is_covered ? BUDGET_SMALL_BYTES : HTTP2_READ_BYTES;
}

/* ---- bodies ---- */

void http2_flow_admit(struct http2_stream *stream)
{
    if (!budget_claim_admit(&stream->claim, stream->expected_bytes) &&
        !stream->connection->is_narrowed)
        flow_set_narrowed(stream->connection, true);
}

static void flow_on_room_to_inflate(struct budget_claim *claim)
{
    http2_offer(list_owner(claim, struct http2_stream, claim));
}

bool http2_may_inflate(struct http2_stream *stream)
{
    return budget_claim_may_inflate(&stream->claim, flow_on_room_to_inflate);
}

bool http2_replace_request(struct http2_stream *stream, const uint8_t *data, size_t size)
{
    stream->in.size = 0;
    budget_claim_set(&stream->claim, BUDGET_INFLATED, 0);
    return budget_claim_append(&stream->claim, &stream->in, data, size, size);
}

void http2_drop_part(struct http2_stream *stream, size_t size)
{
    struct budget_claim *claim = &stream->claim;

    assert(stream->in_parts);
    assert(size <= stream->in.size);
    if (size == 0)
        return;
    if (size < stream->in.size)
        memmove(stream->in.data, stream->in.data + size, stream->in.size - size);
    stream->in.size -= size;
    stream->expected_bytes = 0;
    if (!budget_claim_is_empty(claim)) {
        budget_claim_release(claim);
        budget_claim_trim(claim, &stream->in);
    }
}

/* ---- once a second ---- */

/* Returns true if the stream holds memory of the budget, and cannot free it until its client
 * sends or reads more. */
static bool flow_awaits_client(const struct http2_stream *stream)
{
    if (stream->claim.bytes == 0 || budget_claim_waits(&stream->claim))
        return false;
    if (!list_alone(&stream->ready_link))
        return stream->awaits_reader;
    if (stream->in_parts && stream->paused)
        return stream->wants_room;
    return !stream->complete || stream->in_parts;
}

static bool flow_is_stalled(struct http2_connection *connection)
{
    bool is_awaited = false;

    if (connection->server->budget.waiting_count > 0 && !connection->account.is_parked)
        for (struct list_link *link = connection->streams.next;
             link != &connection->streams && !is_awaited; link = link->next)
            is_awaited = flow_awaits_client(list_owner(link, struct http2_stream, link));
    return budget_account_check_stall(&connection->account, is_awaited);
}

/* Refuses the streams of a stalled client that hold memory of the budget. It also refuses the
 * client's incomplete requests that still wait for room in the budget, because they would stall as
 * soon as they got that room. */
static void flow_refuse_stalled(struct http2_connection *connection)
{
    for (struct list_link *link = connection->streams.next; link != &connection->streams;
         link = link->next) {
        struct http2_stream *stream = list_owner(link, struct http2_stream, link);

        if (flow_awaits_client(stream) || (!stream->complete && budget_claim_waits(&stream->claim)))
            http2_stream_refuse(stream, BUDGET_STALLED_TEXT);
    }
}

static void flow_check_unread(struct http2_connection *connection)
{
    struct list_link *blocked = &connection->sending[HTTP2_SEND_BLOCKED];

    for (struct list_link *link = blocked->next; link != blocked; link = link->next)
        budget_claim_check_unread(&list_owner(link, struct http2_stream, send_link)->unsent);
    if (!list_alone(&connection->large))
        http2_server_note_dirty(connection->server, connection);
}

void http2_flow_check(struct http2_connection *connection)
{
    if (connection->closing || connection->failed)
        return;
    if (connection->account.bytes[BUDGET_BLOCKED] > 0)
        flow_check_unread(connection);
    if (flow_is_stalled(connection)) {
        flow_refuse_stalled(connection);
    } else if (flow_is_narrow(connection) && budget_account_is_idle(&connection->account) &&
               !client_budget_is_tight(&connection->server->budget)) {
        flow_set_narrowed(connection, false);
        flow_pace_all(connection);
    }
}
