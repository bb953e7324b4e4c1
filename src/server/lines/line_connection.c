/* SPDX-License-Identifier: MIT */
/* line_connection.c -- one client of a line server: bytes in, lines and raw pieces out of them.
 *
 *     on_bytes_read() --> [in] --> hand_over_lines() --> handler --> [out] --> [going] --> the system
 *
 * Lines are cut in the buffer that all connections read into; only bytes that cannot be handed over
 * yet are copied and kept. All else is done in line_connection_turn(), once a turn of the loop.
 *
 * A connection that is finishing is read until the client closes its side: closing a socket with
 * unread input makes the system throw away the output that is under way.
 */
#include <assert.h>
#include <netinet/tcp.h>

#include "line_inside.h"
#include "socket_progress.h"

#define KEPT_IN_BYTES 4096u
#define KEEP_ALIVE_S 60u

/* ---- the end ---- */

static void free_connection(uv_handle_t *handle)
{
    struct line_connection *connection = handle->data;

    byte_buffer_release(&connection->in);
    byte_buffer_release(&connection->out);
    byte_buffer_release(&connection->going);
    free(connection);
}

static void on_connection_closed(uv_handle_t *handle)
{
    struct line_connection *connection = handle->data;
    struct line_server *server = connection->server;

    assert(connection->closing);
    server->handler.closed(server->handler.context, connection);
    list_remove(&connection->link);
    free_connection(handle);
    line_server_connection_gone(server);
}

void line_drop(struct line_connection *connection)
{
    if (connection->closing)
        return;
    connection->closing = true;
    list_remove(&connection->silent_link);
    list_remove(&connection->dirty_link);
    channel_close(&connection->channel, on_connection_closed);
}

void line_finish(struct line_connection *connection)
{
    if (connection->closing || connection->finishing)
        return;
    connection->finishing = true;
    connection->finish_at_ms = uv_now(connection->server->loop) +
                               connection->server->limits.finish_ms;
    line_server_note_waiting(connection->server);
    line_server_note_dirty(connection->server, connection);
}

/* ---- lines ---- */

static bool may_hand_over(const struct line_connection *connection)
{
    return !connection->closing && !connection->finishing && !connection->congested &&
           connection->pauses == 0;
}

static void report_too_long(struct line_connection *connection)
{
    const struct line_handler *handler = &connection->server->handler;

    if (handler->too_long != NULL)
        handler->too_long(handler->context, connection);
    else
        line_finish(connection);
}

static void hand_over_counted(struct line_connection *connection, const uint8_t *data)
{
    const struct line_handler *handler = &connection->server->handler;

    assert(handler->counted != NULL);
    connection->counting = false;
    handler->counted(handler->context, connection, data, connection->counted_size);
}

static void hand_over_line(struct line_connection *connection, const uint8_t *data, size_t size)
{
    const struct line_handler *handler = &connection->server->handler;

    if (size > 0 && data[size - 1] == '\r')
        size--;
    if (connection->skipping)
        connection->skipping = false;
    else if (size > connection->server->limits.line_bytes_max)
        report_too_long(connection);
    else
        handler->line(handler->context, connection, data, size);
}

/* Called when there is no newline. Returns how many bytes are dropped: all, if the line is too
 * long. */
static size_t keep_incomplete(struct line_connection *connection, size_t size)
{
    connection->scanned = size;
    if (!connection->skipping) {
        if (size <= (size_t)connection->server->limits.line_bytes_max + 1)
            return 0;
        connection->skipping = true;
        report_too_long(connection);
    }
    connection->scanned = 0;
    return size;
}

/* Hands over the first line or piece. Returns its size, or 0 if it is not complete. */
static size_t hand_over_one(struct line_connection *connection, const uint8_t *data, size_t size,
                            bool *ret_more)
{
    const uint8_t *newline;
    size_t line_size;

    *ret_more = true;
    if (connection->counting) {
        size_t wanted = connection->counted_size;

        *ret_more = size >= wanted;
        if (*ret_more)
            hand_over_counted(connection, data);
        return *ret_more ? wanted : 0;
    }
    assert(connection->scanned <= size);
    newline = size == 0 ? NULL
                        : memchr(data + connection->scanned, '\n', size - connection->scanned);
    if (newline == NULL) {
        *ret_more = false;
        return keep_incomplete(connection, size);
    }
    connection->scanned = 0;
    line_size = (size_t)(newline - data);
    hand_over_line(connection, data, line_size);
    return line_size + 1;
}

/* Returns how much of data was used. */
static size_t hand_over_lines(struct line_connection *connection, const uint8_t *data, size_t size)
{
    size_t used = 0;
    bool more = true;

    assert(!connection->handing);
    connection->handing = true;
    while (more && may_hand_over(connection))
        used += hand_over_one(connection, data + used, size - used, &more);
    connection->handing = false;
    return used;
}

static size_t kept_bytes(const struct line_connection *connection)
{
    return connection->in.size - connection->in_used;
}

static void hand_over_kept(struct line_connection *connection)
{
    struct byte_buffer *in = &connection->in;
    const uint8_t *data = in->data != NULL ? in->data : connection->server->read_buffer;

    connection->in_used += hand_over_lines(connection, data + connection->in_used,
                                           kept_bytes(connection));
    assert(connection->in_used <= in->size);
    if (connection->in_used == in->size) {
        byte_buffer_reset(in, KEPT_IN_BYTES);
        connection->in_used = 0;
    }
}

static void keep_bytes(struct line_connection *connection, const uint8_t *data, size_t size)
{
    struct byte_buffer *in = &connection->in;

    if (connection->in_used > 0) {
        memmove(in->data, in->data + connection->in_used, kept_bytes(connection));
        in->size -= connection->in_used;
        connection->in_used = 0;
    }
    byte_buffer_append(in, data, size);
    if (in->failed)
        line_drop(connection);
}

static void take_in(struct line_connection *connection, const uint8_t *data, size_t size)
{
    if (connection->finishing)
        return;
    if (kept_bytes(connection) > 0) {
        keep_bytes(connection, data, size);
        if (!connection->closing)
            hand_over_kept(connection);
    } else {
        size_t used = hand_over_lines(connection, data, size);

        if (used < size && !connection->closing)
            keep_bytes(connection, data + used, size - used);
    }
}

/* ---- reading ---- */

static void on_allocate(uv_handle_t *handle, size_t suggested, uv_buf_t *buffer)
{
    struct line_connection *connection = handle->data;

    (void)suggested;
    *buffer = uv_buf_init((char *)connection->server->read_buffer, LINE_READ_BYTES);
}

static void on_bytes_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *buffer)
{
    struct line_connection *connection = stream->data;

    if (size == 0 || connection->closing)
        return;
    if (size > 0) {
        list_remove(&connection->silent_link);
        take_in(connection, (const uint8_t *)buffer->base, (size_t)size);
    } else if (size == UV_EOF) {
        connection->ended = true;
        line_server_note_waiting(connection->server);
    } else {
        line_drop(connection);
        return;
    }
    line_server_note_dirty(connection->server, connection);
}

bool line_connection_is_gone(const struct line_connection *connection)
{
    struct tcp_info info = {0};
    socklen_t size = sizeof(info);
    uv_os_fd_t descriptor;

    return uv_fileno((const uv_handle_t *)&connection->channel.tcp, &descriptor) == 0 &&
           getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 &&
           info.tcpi_state == TCP_CLOSE;
}

static void set_reading(struct line_connection *connection)
{
    bool wanted = !connection->ended && (connection->finishing || may_hand_over(connection));

    if (wanted && !connection->reading)
        channel_read_start(&connection->channel, on_allocate, on_bytes_read);
    if (!wanted && connection->reading)
        channel_read_stop(&connection->channel);
    connection->reading = wanted;
}

/* ---- the turn ---- */

/* Returns true if the client has read enough of its answers for its requests to be read again. */
static bool resume_if_drained(struct line_connection *connection)
{
    const struct line_handler *handler = &connection->server->handler;

    if (!connection->congested || connection->closing ||
        line_unread(connection) > connection->server->limits.unread_bytes_max / 2)
        return false;
    connection->congested = false;
    if (handler->drained != NULL)
        handler->drained(handler->context, connection);
    return true;
}

static void report_end(struct line_connection *connection)
{
    const struct line_handler *handler = &connection->server->handler;

    if (!connection->ended || connection->reported_end || !may_hand_over(connection))
        return;
    connection->reported_end = true;
    if (handler->ended != NULL)
        handler->ended(handler->context, connection);
    else
        line_finish(connection);
}

static void on_shut(uv_shutdown_t *shutdown, int status)
{
    struct line_connection *connection = shutdown->handle->data;

    if (status != 0)
        line_drop(connection);
}

static void shut_when_finished(struct line_connection *connection)
{
    if (!connection->finishing || line_unread(connection) > 0)
        return;
    if (connection->ended) {
        line_drop(connection);
    } else if (!connection->shut) {
        connection->shut = true;
        if (channel_shutdown(&connection->shutdown, &connection->channel, on_shut) != 0)
            line_drop(connection);
    }
}

void line_connection_turn(struct line_connection *connection)
{
    bool again = true;

    assert(!connection->turning);
    connection->turning = true;
    while (again && !connection->closing) {
        hand_over_kept(connection);
        report_end(connection);
        line_connection_write(connection);
        again = resume_if_drained(connection);
    }
    connection->turning = false;
    if (connection->closing)
        return;
    shut_when_finished(connection);
    if (!connection->closing)
        set_reading(connection);
}

/* ---- for the handler ---- */

void line_set_data(struct line_connection *connection, void *data)
{
    connection->data = data;
}

void *line_data(const struct line_connection *connection)
{
    return connection->data;
}

void line_peer(const struct line_connection *connection, struct channel_peer *ret_peer)
{
    channel_peer(&connection->channel, ret_peer);
}

void line_read_counted(struct line_connection *connection, size_t size)
{
    assert(connection->handing);
    assert(!connection->counting);
    connection->counting = true;
    connection->counted_size = size;
}

void line_pause(struct line_connection *connection)
{
    connection->pauses++;
    if (!connection->closing)
        line_server_note_dirty(connection->server, connection);
}

void line_resume(struct line_connection *connection)
{
    assert(connection->pauses > 0);
    connection->pauses--;
    if (!connection->closing)
        line_server_note_dirty(connection->server, connection);
}

/* ---- the beginning ---- */

/* Strangers that never finish a handshake must not keep clients out. */
static bool line_server_make_room(struct line_server *server)
{
    if (server->connection_count < server->limits.connections_max)
        return true;
    if (list_alone(&server->silent))
        return false;
    line_drop(list_owner(server->silent.next, struct line_connection, silent_link));
    return true;
}

int line_connection_accept(struct line_server *server)
{
    struct line_connection *connection = calloc(1, sizeof(*connection));
    int error;

    if (connection == NULL)
        return DECREE_NOMEM;
    connection->server = server;
    list_init(&connection->link);
    list_init(&connection->silent_link);
    list_init(&connection->dirty_link);
    (void)channel_init(&connection->channel, server->loop);
    connection->channel.tcp.data = connection;
    error = uv_accept((uv_stream_t *)&server->listener, (uv_stream_t *)&connection->channel.tcp);
    if (error == 0 && !line_server_make_room(server))
        error = UV_EMFILE;
    if (error == 0)
        error = channel_accept(&connection->channel, &server->tls, false);
    if (error != 0) {
        channel_close(&connection->channel, free_connection);
        return error;
    }
    uv_tcp_nodelay(&connection->channel.tcp, 1);
    socket_keep_alive(&connection->channel.tcp, KEEP_ALIVE_S);
    list_append(&server->connections, &connection->link);
    if (server->tls.context != NULL)
        list_append(&server->silent, &connection->silent_link);
    server->connection_count++;
    loop_part_hold(&server->part);
    if (server->handler.opened != NULL)
        server->handler.opened(server->handler.context, connection);
    if (!connection->closing)
        line_server_note_dirty(server, connection);
    return 0;
}
