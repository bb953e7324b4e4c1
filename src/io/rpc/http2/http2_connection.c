/* SPDX-License-Identifier: MIT */
/* http2_connection.c -- moves bytes between a socket and the frames, and hands whole requests to
 * the handler.
 *
 * For writing, frames are collected in one buffer that all connections share, and offered to the
 * kernel at once. Bytes that the kernel does not take are copied, and written later. Until then
 * the connection collects no more frames, so it holds at most one such copy.
 *
 * If the socket is full, and many answers to pings or resets have piled up in the writer's
 * queue, the connection is not read either.
 */
#include "http2_connection.h"

#include <assert.h>

#include <decree/error.h>

#include "socket_progress.h"

/* After a write of at least this size, the client may still have much to read. The connection notes
 * the time in bulk_ms. */
#define BULK_BYTES 16384u
/* After a large write, a client may need this long to read what its kernel has received. During
 * that time, a closing server only shuts down its sending side; see take_leave(). */
#define BULK_MS 5000u

static struct http2_connection *http2_connection_of(void *handle)
{
    struct http2_connection *connection = ((uv_handle_t *)handle)->data;

    assert(connection != NULL);
    return connection;
}

/* ---- passing requests to the handler ---- */

void http2_charge(struct http2_stream *stream, size_t bytes)
{
    stream->connection->charged_bytes += bytes;
}

bool http2_turn_is_spent(const struct http2_stream *stream)
{
    return stream->connection->charged_bytes >= HTTP2_CHARGED_BYTES_PER_TURN;
}

/* Returns the first stream of a list, or NULL if the connection may serve none in this turn. */
static struct http2_stream *next_to_serve(const struct list_link *list)
{
    struct http2_stream *stream;

    if (list_alone(list))
        return NULL;
    stream = list_owner(list->next, struct http2_stream, ready_link);
    return stream->connection->failed || http2_turn_is_spent(stream) ? NULL : stream;
}

/* Returns false if the handler has no room. */
static bool hand_on_one(struct http2_stream *stream)
{
    list_remove(&stream->ready_link);
    stream->awaits_reader = false;
    return stream->is_reset || stream->handler->request(stream) != DECREE_FULL;
}

/* Passes requests to the handler, and returns false if it has no room for one. Later requests stay
 * behind that one, unless their order does not matter. */
static bool hand_on(struct http2_connection *connection)
{
    struct http2_stream *stream;
    bool has_room = true;

    while (has_room && (stream = next_to_serve(&connection->held)) != NULL) {
        has_room = hand_on_one(stream);
        if (!has_room)
            list_append(connection->held.next, &stream->ready_link);
    }
    while ((stream = next_to_serve(&connection->ready)) != NULL) {
        if ((has_room || stream->web_call != NULL || stream->handler->may_pass(stream)) &&
            hand_on_one(stream))
            continue;
        has_room = false;
        list_remove(&stream->ready_link);
        list_append(&connection->held, &stream->ready_link);
    }
    return has_room;
}

/* Makes the large answers for which sending has made room, before later calls can take it. */
static void hand_on_large(struct http2_connection *connection)
{
    size_t charged_bytes = connection->charged_bytes;
    struct http2_stream *stream;

    connection->charged_bytes = 0;
    while ((stream = next_to_serve(&connection->large)) != NULL &&
           http2_largest_answer(stream) == SIZE_MAX) {
        (void)hand_on_one(stream);
        http2_server_note_dirty(connection->server, connection);
    }
    connection->charged_bytes = charged_bytes;
}

/* Lets the streams that wait for room add their events, in the order in which they began to wait. */
static void hand_on_waiting(struct http2_connection *connection)
{
    struct list_link *waiting = &connection->sending[HTTP2_SEND_WAITING];

    while (!list_alone(waiting)) {
        struct http2_stream *stream = list_owner(waiting->next, struct http2_stream, send_link);

        if (http2_event_room(stream) == 0)
            return;
        list_remove(&stream->send_link);
        stream->wants_room = false;
        (void)hand_on_one(stream);
        http2_server_note_dirty(connection->server, connection);
    }
}

/* ---- writing ---- */

static void http2_connection_on_written(uv_write_t *write, int status)
{
    struct http2_connection *connection = http2_connection_of(write->handle);

    assert(connection->writing != NULL);
    free(connection->writing);
    budget_claim_release(&connection->unwritten);
    connection->writing = NULL;
    if (connection->closing)
        return;
    if (status != 0)
        connection->failed = true;
    http2_server_note_dirty(connection->server, connection);
}

/* Offers bytes to the kernel, and keeps a copy of those that it does not take. */
static void http2_connection_write_out(struct http2_connection *connection, const uint8_t *data,
                                       size_t size)
{
    uv_buf_t buffer = uv_buf_init((char *)(uintptr_t)data, (unsigned)size);
    int written = channel_try_write(connection->channel, &buffer, 1);
    size_t left = written > 0 ? size - (size_t)written : size;

    assert(connection->writing == NULL);
    if (written < 0 && written != UV_EAGAIN)
        connection->failed = true;
    if (left == 0 || connection->failed)
        return;
    connection->writing = malloc(left);
    if (connection->writing == NULL) {
        connection->failed = true;
        return;
    }
    memcpy(connection->writing, data + (size - left), left);
    buffer = uv_buf_init((char *)connection->writing, (unsigned)left);
    if (channel_write(&connection->write, connection->channel, &buffer, 1,
                      http2_connection_on_written) != 0) {
        free(connection->writing);
        connection->writing = NULL;
        connection->failed = true;
        return;
    }
    budget_claim_set(&connection->unwritten, BUDGET_UNREAD, left);
}

static void send_frames(struct http2_connection *connection)
{
    for (unsigned i = 0; i < HTTP2_WRITES_PER_TURN && connection->writing == NULL; i++) {
        size_t size = connection->failed
                          ? 0
                          : http2_send_collect(connection, connection->server->write_bytes,
                                               HTTP2_WRITE_BYTES);

        if (size == 0)
            return;
        if (size >= BULK_BYTES)
            connection->bulk_ms = uv_now(connection->server->loop);
        http2_connection_write_out(connection, connection->server->write_bytes, size);
        if (http2_send_can_wait(connection))
            break;
    }
    if (connection->writing == NULL)
        http2_server_note_dirty(connection->server, connection);
}

/* ---- reading ---- */

static void http2_connection_on_allocate(uv_handle_t *handle, size_t, uv_buf_t *ret_buffer)
{
    struct http2_connection *connection = http2_connection_of(handle);

    *ret_buffer = uv_buf_init((char *)connection->server->read_bytes,
                              (unsigned)http2_flow_read_bytes(connection));
}

static void http2_connection_pace_reading(struct http2_connection *connection);

static void http2_connection_take_in(struct http2_connection *connection, const uint8_t *bytes,
                                     size_t size)
{
    /* Update the loop's cached time. The turn may have begun before the client sent these bytes.
     * With that old time, the deadlines of new calls would expire too early. */
    uv_update_time(connection->server->loop);
    connection->pings.silent_ticks = 0;
    http2_receive(connection, bytes, size);
    http2_flow_renew_connection(connection);
    /* Pass the requests to the handler now, and not only at the flush. The node can then propose
     * them and write them to its journal in this same turn. */
    hand_on(connection);
    http2_server_note_dirty(connection->server, connection);
    if (connection->writer.frame_count > HTTP2_QUEUED_FRAMES_MAX)
        http2_connection_flush(connection);
    else if (connection->is_narrowed)
        http2_connection_pace_reading(connection);
}

static void http2_connection_on_read(uv_stream_t *stream, ssize_t count, const uv_buf_t *buffer)
{
    struct http2_connection *connection = http2_connection_of(stream);

    if (count < 0)
        http2_server_note_gone(connection->server, connection);
    else if (count > 0 && !connection->is_leaving)
        http2_connection_take_in(connection, (const uint8_t *)buffer->base, (size_t)count);
}

static void http2_connection_pace_reading(struct http2_connection *connection)
{
    bool read = connection->writing == NULL ||
                connection->writer.frame_count <= HTTP2_QUEUED_FRAMES_MAX;

    read = http2_flow_may_read(connection) && read;
    if (read == connection->reading)
        return;
    connection->reading = read;
    if (!read)
        channel_read_stop(connection->channel);
    else if (channel_read_start(connection->channel, http2_connection_on_allocate,
                                http2_connection_on_read) != 0)
        connection->failed = true;
}

/* ---- the life of a connection ---- */

static bool has_nothing_to_do(const struct http2_connection *connection)
{
    return connection->writing == NULL && connection->stream_count == 0 &&
           (connection->is_dismissed || connection->is_told_to_go) &&
           http2_writer_is_empty(&connection->writer);
}

static void http2_connection_on_shut(uv_shutdown_t *shutdown, int status)
{
    struct http2_connection *connection = http2_connection_of(shutdown->handle);

    if (status != 0)
        http2_connection_close(connection);
}

/* Closes a connection that has nothing more to do. If the server is closing and the client may
 * still have unread answers, only the sending side is shut down. A fully closed socket would
 * answer the client's next frame, such as a WINDOW_UPDATE, with a TCP reset, and that would
 * discard the unread answers. */
static void take_leave(struct http2_connection *connection)
{
    bool was_bulk = connection->bulk_ms != 0 &&
                    uv_now(connection->server->loop) - connection->bulk_ms < BULK_MS;

    connection->is_leaving = connection->server->closing &&
                             (was_bulk || socket_waiting(&connection->channel->tcp) > 0);
    if (!connection->is_leaving ||
        channel_shutdown(&connection->shutdown, connection->channel, http2_connection_on_shut) != 0)
        http2_connection_close(connection);
}

/* Passes the complete requests to the handler, and then sends frames. */
void http2_connection_flush(struct http2_connection *connection)
{
    bool room;

    if (connection->closing)
        return;
    list_remove(&connection->turn_link);
    if (connection->is_leaving)
        return;
    connection->charged_bytes = 0;
    room = hand_on(connection);
    if (!connection->failed)
        send_frames(connection);
    if (!connection->failed)
        http2_connection_pace_reading(connection);
    /* A connection whose client has broken the protocol is closed once its GOAWAY is written, or
     * at once if the socket has no room for the GOAWAY. */
    if (connection->failed || (connection->broken && (connection->writing != NULL ||
                                                      !http2_send_has_frames(connection)))) {
        http2_connection_close(connection);
        return;
    }
    if (has_nothing_to_do(connection)) {
        take_leave(connection);
        return;
    }
    if (connection->web_client != NULL)
        http2_web_client_wake(connection->web_client);
    hand_on_large(connection);
    hand_on_waiting(connection);
    if (!list_alone(&connection->ready) || (room && !list_alone(&connection->held)))
        http2_server_note_dirty(connection->server, connection);
    else if (!room && list_alone(&connection->turn_link))
        http2_server_note_stalled(connection->server, connection);
}

/* Closes the loop part of a closing server once its last connection is gone. Until then the part is
 * needed for flushing, and its timer for ending the grace period. */
void http2_server_close_without_connections(struct http2_server *server)
{
    if (server->closing && server->counters.connections == 0)
        loop_part_close(&server->part, server->closed, server->closed_context);
}

static void http2_server_connection_gone(struct http2_server *server)
{
    assert(server->counters.connections > 0);
    server->counters.connections--;
    http2_server_close_without_connections(server);
}

static void http2_server_on_dropped(uv_handle_t *handle)
{
    struct http2_server *server = handle->data;

    free(handle);
    http2_server_connection_gone(server);
}

/* Closes a new connection that the listening port has passed to this server. That happens if memory
 * runs out, or if the server takes only HTTP/2 and the client speaks something else. */
void http2_server_drop(struct http2_server *server, struct channel *channel)
{
    server->counters.connections++;
    channel->tcp.data = server;
    channel_close(channel, http2_server_on_dropped);
}

static void http2_connection_on_closed(uv_handle_t *handle)
{
    struct http2_connection *connection = http2_connection_of(handle);
    struct http2_server *server = connection->server;

    assert(connection->writing == NULL);
    assert(list_alone(&connection->streams));
    if (connection->inflater != NULL)
        nghttp2_hd_inflate_del(connection->inflater);
    byte_buffer_release(&connection->writer.bytes);
    http2_stream_table_release(connection);
    budget_account_release(&connection->account);
    list_remove(&connection->link);
    free(connection->channel);
    free(connection);
    http2_server_connection_gone(server);
}

void http2_connection_close(struct http2_connection *connection)
{
    if (connection->closing)
        return;
    connection->closing = true;
    list_remove(&connection->turn_link);
    while (!list_alone(&connection->streams))
        http2_stream_detach(list_owner(connection->streams.next, struct http2_stream, link));
    budget_claim_release(&connection->burst);
    if (connection->web_client != NULL)
        http2_web_client_detach(connection->web_client);
    channel_close(connection->channel, http2_connection_on_closed);
}

static void greet(struct http2_connection *connection)
{
    const struct http2_server *server = connection->server;
    const struct http2_setting settings[] = {
        {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, server->limits.connection_streams_max},
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, HTTP2_STREAM_WINDOW_BYTES},
        {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, server->limits.header_bytes_max},
        {NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1},
    };
    size_t more = http2_flow_window_bytes(server) - NGHTTP2_INITIAL_CONNECTION_WINDOW_SIZE;

    http2_write_settings(&connection->writer, settings, sizeof(settings) / sizeof(settings[0]));
    if (more > 0)
        http2_write_number(&connection->writer, NGHTTP2_WINDOW_UPDATE, 0, (uint32_t)more);
}

static struct http2_connection *new_connection(struct http2_server *server, struct channel *channel)
{
    struct http2_connection *connection = calloc(1, sizeof(*connection));

    if (connection == NULL)
        return NULL;
    connection->server = server;
    connection->channel = channel;
    connection->accepted_ms = uv_now(server->loop);
    list_init(&connection->link);
    list_init(&connection->turn_link);
    list_init(&connection->streams);
    list_init(&connection->ready);
    list_init(&connection->held);
    list_init(&connection->large);
    for (unsigned list = 0; list < HTTP2_SEND_LISTS; list++)
        list_init(&connection->sending[list]);
    connection->buckets = connection->first_buckets;
    connection->bucket_count = HTTP2_FIRST_BUCKETS;
    connection->send_window = NGHTTP2_INITIAL_CONNECTION_WINDOW_SIZE;
    connection->first_send_window = connection->announced_window = NGHTTP2_INITIAL_WINDOW_SIZE;
    channel_peer(channel, &connection->peer);
    budget_account_init(&connection->account, &server->budget, &connection->peer);
    budget_claim_init(&connection->burst, &connection->account);
    budget_claim_init(&connection->unwritten, &connection->account);
    connection->settings_unacked = 1;
    channel->tcp.data = connection;
    list_append(&server->newcomers, &connection->link);
    server->counters.connections++;
    return connection;
}

/* Takes over a connection from the port, with the bytes that it has sent already. */
void http2_connection_adopt(struct http2_server *server, struct channel *channel,
                            const uint8_t *bytes, size_t size)
{
    struct http2_connection *connection = new_connection(server, channel);

    if (connection == NULL) {
        http2_server_drop(server, channel);
        return;
    }
    if (nghttp2_hd_inflate_new(&connection->inflater) != 0) {
        http2_connection_close(connection);
        return;
    }
    greet(connection);
    http2_connection_pace_reading(connection);
    http2_connection_take_in(connection, bytes, size);
}
