/* SPDX-License-Identifier: MIT */
/* line_server.c -- implements a server for line protocols; see line_server.h.
 *
 *     the loop has read --> dirty connections --> line_server_flush(): each gets a turn --> the loop waits
 *
 * A connection with something to do is dirty. One that becomes dirty after the flush keeps the loop
 * awake, so that the next flush comes at once.
 */
#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/resource.h>

#include "address_list.h"
#include "line_inside.h"
#include "os.h"
#include "socket_progress.h"

/* ---- output ----
 *
 * This part buffers the output for a client.
 *
 *     line_write() --> [out] --> [going] --> the system
 *
 * The output of one iteration of the loop is gathered in one buffer while the other is being sent.
 * Then the two are swapped. The output is written to the socket at once, and only the part that
 * does not fit waits for libuv.
 */

/* An output buffer keeps at most this much memory between writes. */
#define KEPT_OUT_BYTES 16384u
#define PRINT_BYTES 256u

size_t line_unread(const struct line_connection *connection)
{
    return connection->out.size + connection->going.size - connection->gone;
}

static void line_server_note_dirty(struct line_server *server, struct line_connection *connection);

static void note_written(struct line_connection *connection)
{
    if (connection->out.failed)
        line_drop(connection);
    if (line_unread(connection) > connection->server->limits.unread_bytes_max)
        connection->congested = true;
    line_server_note_dirty(connection->server, connection);
}

void line_write(struct line_connection *connection, const void *bytes, size_t size)
{
    if (connection->closing)
        return;
    byte_buffer_append(&connection->out, bytes, size);
    note_written(connection);
}

void line_printf(struct line_connection *connection, const char *format, ...)
{
    size_t room_size = PRINT_BYTES;
    va_list arguments;

    if (connection->closing)
        return;
    for (;;) {
        uint8_t *room = byte_buffer_reserve(&connection->out, room_size);
        int size;

        if (room == NULL)
            break;
        va_start(arguments, format);
        size = vsnprintf((char *)room, room_size, format, arguments);
        va_end(arguments);
        assert(size >= 0);
        if ((size_t)size < room_size) {
            byte_buffer_grew(&connection->out, (size_t)size);
            break;
        }
        room_size = (size_t)size + 1;
    }
    note_written(connection);
}

static void on_write_done(uv_write_t *write, int status)
{
    struct line_connection *connection = write->data;

    connection->writing = false;
    connection->gone = connection->going.size;
    if (status != 0)
        line_drop(connection);
    else
        line_server_note_dirty(connection->server, connection);
}

static void write_rest(struct line_connection *connection)
{
    uv_buf_t rest = uv_buf_init((char *)connection->going.data + connection->gone,
                                (unsigned)(connection->going.size - connection->gone));

    connection->write.data = connection;
    connection->writing = true;
    if (channel_write(&connection->write, &connection->channel, &rest, 1, on_write_done) != 0) {
        connection->writing = false;
        line_drop(connection);
    }
}

static void swap_buffers(struct line_connection *connection)
{
    struct byte_buffer out = connection->out;

    byte_buffer_reset(&connection->going, KEPT_OUT_BYTES);
    connection->out = connection->going;
    connection->going = out;
    connection->gone = 0;
}

/* Writes the output, as far as the system takes it. */
static void line_connection_write(struct line_connection *connection)
{
    uv_buf_t buffer;
    int size;

    if (connection->closing || connection->writing)
        return;
    assert(connection->gone == connection->going.size);
    swap_buffers(connection);
    if (connection->going.size == 0)
        return;
    buffer = uv_buf_init((char *)connection->going.data, (unsigned)connection->going.size);
    size = channel_try_write(&connection->channel, &buffer, 1);
    if (size < 0 && size != UV_EAGAIN) {
        line_drop(connection);
        return;
    }
    connection->gone = size < 0 ? 0 : (size_t)size;
    if (connection->gone < connection->going.size)
        write_rest(connection);
}

/* ---- a connection ----
 *
 * This part splits one client's input into lines and raw pieces.
 *
 *     on_bytes_read() --> [in] --> hand_over_lines() --> handler --> [out] --> [going] --> the system
 *
 * Lines are cut in the buffer that all connections read into; only bytes that cannot be handed over
 * yet are copied and kept. All else is done in line_connection_turn(), once a turn of the loop.
 *
 * A connection that is finishing is read until the client closes its side: closing a socket with
 * unread input makes the kernel discard the output that is under way.
 */

/* The input buffer keeps this much memory when it is empty. */
#define KEPT_IN_BYTES 4096u
#define KEEP_ALIVE_S 60u

/* ---- closing a connection ---- */

static void free_connection(uv_handle_t *handle)
{
    struct line_connection *connection = handle->data;

    byte_buffer_release(&connection->in);
    byte_buffer_release(&connection->out);
    byte_buffer_release(&connection->going);
    free(connection);
}

static void line_server_connection_gone(struct line_server *server);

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

static void line_server_note_waiting(struct line_server *server);

void line_finish(struct line_connection *connection)
{
    if (connection->closing || connection->finishing)
        return;
    connection->finishing = true;
    line_server_note_waiting(connection->server);
    line_server_note_dirty(connection->server, connection);
}

/* ---- lines ---- */

bool line_is_http(const uint8_t *bytes, size_t size)
{
    return size >= strlen("Host:") &&
           strncasecmp((const char *)bytes, "Host:", strlen("Host:")) == 0;
}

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

/* Handles input that has no newline yet. Returns the number of bytes to drop, which is all of them
 * if the line is too long, and otherwise 0. */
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

/* Passes the first line in `data` to the handler, or the raw bytes that it has asked for. Returns
 * their size, or 0 if they are not complete. */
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

/* Passes all complete lines and requested raw bytes in `data` to the handler. Returns the number of
 * bytes used. */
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

static void on_allocate(uv_handle_t *handle, size_t, uv_buf_t *buffer)
{
    struct line_connection *connection = handle->data;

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

/* Returns true if the client has reset the connection. The server stops reading at the client's end
 * of file, so without this check it would not notice a later reset. */
static bool line_connection_is_gone(const struct line_connection *connection)
{
    uv_os_fd_t descriptor;

    return uv_fileno((const uv_handle_t *)&connection->channel.tcp, &descriptor) == 0 &&
           os_tcp_is_reset(descriptor);
}

static void set_reading(struct line_connection *connection)
{
    bool wanted = !connection->ended && (connection->finishing || may_hand_over(connection));

    if (wanted && !connection->reading &&
        channel_read_start(&connection->channel, on_allocate, on_bytes_read) != 0)
        line_drop(connection);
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

/* Does a connection's due work: it passes lines to the handler, writes output, and pauses or
 * resumes reading. */
static void line_connection_turn(struct line_connection *connection)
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

/* ---- opening a connection ---- */

/* Returns true if there is room for a new connection. At the limit, it drops the oldest TLS
 * connection that has sent no request. Otherwise connections that never finish their handshake
 * could keep all clients out. */
static bool line_server_make_room(struct line_server *server)
{
    if (server->connection_count < server->limits.connections_max)
        return true;
    if (list_alone(&server->silent))
        return false;
    line_drop(list_owner(server->silent.next, struct line_connection, silent_link));
    return true;
}

/* Accepts the connection that waits at the listener. Errors: libuv's or NOMEM. */
static int line_connection_accept(struct line_server *server)
{
    struct line_connection *connection = calloc(1, sizeof(*connection));
    struct tls_policy tls;
    int error;

    if (connection == NULL)
        return DECREE_NOMEM;
    connection->server = server;
    list_init(&connection->link);
    list_init(&connection->silent_link);
    list_init(&connection->dirty_link);
    (void)channel_init(&connection->channel, server->loop);
    connection->channel.tcp.data = connection;
    error = listener_accept(&server->listener, &connection->channel.tcp, &tls);
    if (error == 0 && !line_server_make_room(server))
        error = UV_EMFILE;
    if (error == 0)
        error = channel_accept(&connection->channel, &tls, false);
    if (error != 0) {
        channel_close(&connection->channel, free_connection);
        return error;
    }
    uv_tcp_nodelay(&connection->channel.tcp, 1);
    socket_keep_alive(&connection->channel.tcp, KEEP_ALIVE_S);
    list_append(&server->connections, &connection->link);
    if (tls.context != NULL)
        list_append(&server->silent, &connection->silent_link);
    server->connection_count++;
    loop_part_hold(&server->part);
    if (server->handler.opened != NULL)
        server->handler.opened(server->handler.context, connection);
    if (!connection->closing)
        line_server_note_dirty(server, connection);
    return 0;
}

/* ---- the listener ---- */

/* One turn of the loop accepts at most this many connections. */
#define ACCEPTS_PER_TURN 128u
#define LISTEN_BACKLOG 1024
#define WAITING_CHECK_MS 500u

static const struct line_limits DEFAULTS = {
    .connections_max = 10000,
    .line_bytes_max = 64 * 1024,
    .unread_bytes_max = 1024 * 1024,
    .finish_ms = 10000,
};

/* By default, clients get half of the file descriptors. The process needs the others for files and
 * other connections. */
uint32_t line_server_connections_default(void)
{
    struct rlimit descriptors;

    if (getrlimit(RLIMIT_NOFILE, &descriptors) != 0 ||
        descriptors.rlim_cur / 2 > DEFAULTS.connections_max)
        return DEFAULTS.connections_max;
    return (uint32_t)(descriptors.rlim_cur / 2) + 1;
}

#define OR_DEFAULT(limits, name) \
    (limits)->name = (limits)->name != 0 ? (limits)->name : DEFAULTS.name

static void fill_limits(struct line_limits *limits)
{
    if (limits->connections_max == 0)
        limits->connections_max = line_server_connections_default();
    OR_DEFAULT(limits, line_bytes_max);
    OR_DEFAULT(limits, unread_bytes_max);
    OR_DEFAULT(limits, finish_ms);
}

/* ---- turns ---- */

/* Gives the connection a turn before the loop waits for events. */
static void line_server_note_dirty(struct line_server *server, struct line_connection *connection)
{
    if (connection->closing || connection->turning || !list_alone(&connection->dirty_link))
        return;
    if (list_alone(&server->dirty))
        loop_part_stay_awake(&server->part, true);
    list_append(&server->dirty, &connection->dirty_link);
}

void line_server_flush(struct line_server *server)
{
    struct list_link taken;

    list_init(&taken);
    list_move_all(&taken, &server->dirty);
    loop_part_stay_awake(&server->part, listener_has_waiting(&server->listener));
    while (!list_alone(&taken)) {
        struct line_connection *connection = list_owner(taken.next, struct line_connection,
                                                        dirty_link);

        list_remove(&connection->dirty_link);
        line_connection_turn(connection);
    }
}

/* Returns true if a finishing connection is out of time. The time restarts while its client reads.
 * It is counted in checks, so that a stall of the server is not held against the client. */
static bool finish_is_late(struct line_connection *connection)
{
    if (line_unread(connection) > 0 &&
        socket_has_moved(&connection->channel.tcp, &connection->mark))
        connection->idle_checks = 0;
    return connection->idle_checks++ * WAITING_CHECK_MS >= connection->server->limits.finish_ms;
}

/* Closes two kinds of connections: finishing ones whose client does not read its last answers,
 * and those whose client has gone while it was waiting for an answer. */
static void check_waiting(void *context)
{
    struct line_server *server = context;
    bool waiting = false;

    for (struct list_link *link = server->connections.next; link != &server->connections;
         link = link->next) {
        struct line_connection *connection = list_owner(link, struct line_connection, link);
        bool late = connection->finishing && finish_is_late(connection);

        waiting = waiting || connection->finishing || connection->ended;
        if (late || (connection->ended && line_connection_is_gone(connection)))
            line_drop(connection);
    }
    if (!waiting)
        loop_part_stop_timer(&server->part);
}

/* Starts the timer that checks whether to close connections that are finishing, or whose clients
 * send no more. */
static void line_server_note_waiting(struct line_server *server)
{
    if (!loop_part_has_timer(&server->part))
        loop_part_set_timer(&server->part, WAITING_CHECK_MS, WAITING_CHECK_MS);
}

/* ---- accepting ---- */

static void line_server_accept(struct line_server *server, int status)
{
    int error = status == 0 ? line_connection_accept(server) : status;

    if (error == 0)
        return;
    /* Log only the first refusal, the second, the fourth and so on, so that a flood of connections
     * does not flood the log. */
    server->refused_count++;
    if ((server->refused_count & (server->refused_count - 1)) == 0)
        log_warn(server->logger, "line_client_refused", "connections=%" PRIu32 " refused=%" PRIu64,
                 server->connection_count, server->refused_count);
}

static void on_connection(void *context, int status)
{
    struct line_server *server = context;

    if (status != 0 || ++server->accepted_count < ACCEPTS_PER_TURN) {
        line_server_accept(server, status);
        return;
    }
    loop_part_stay_awake(&server->part, true);
}

static void turn_line_server(void *context)
{
    struct line_server *server = context;

    server->accepted_count = 0;
    for (unsigned i = 0; i < ADDRESS_LIST_MAX && listener_has_waiting(&server->listener); i++)
        line_server_accept(server, 0);
    line_server_flush(server);
}

int line_server_listen(struct line_server *server, const char *host, uint16_t port,
                       const struct tls_policy *tls, uint16_t *ret_port)
{
    return listener_add(&server->listener, host, port, tls, ret_port);
}

/* ---- opening and closing ---- */

int line_server_open(struct line_server **ret_server, uv_loop_t *loop,
                     const struct line_handler *handler, const struct line_limits *limits,
                     const struct logger *logger)
{
    static const struct loop_part_calls part_calls = {.turn = turn_line_server,
                                                      .timer = check_waiting};
    struct line_server *server = calloc(1, sizeof(*server));

    assert(handler->line != NULL);
    assert(handler->closed != NULL);
    if (server == NULL)
        return DECREE_NOMEM;
    server->loop = loop;
    server->handler = *handler;
    server->logger = logger;
    if (limits != NULL)
        server->limits = *limits;
    fill_limits(&server->limits);
    list_init(&server->connections);
    list_init(&server->silent);
    list_init(&server->dirty);
    loop_part_start(&server->part, loop, &part_calls, server);
    listener_init(&server->listener, &server->part, LISTEN_BACKLOG, on_connection);
    *ret_server = server;
    return 0;
}

static void on_line_server_closed(void *context)
{
    struct line_server *server = context;
    void (*closed)(void *context) = server->closed;
    void *closed_context = server->closed_context;

    assert(server->connection_count == 0);
    free(server);
    closed(closed_context);
}

/* Notes that a connection has closed. This may free the server. */
static void line_server_connection_gone(struct line_server *server)
{
    assert(server->connection_count > 0);
    server->connection_count--;
    loop_part_let_go(&server->part);
}

void line_server_close(struct line_server *server, void (*closed)(void *context), void *context)
{
    assert(closed != NULL);
    line_server_flush(server);
    server->closed = closed;
    server->closed_context = context;
    for (struct list_link *link = server->connections.next; link != &server->connections;
         link = link->next)
        line_drop(list_owner(link, struct line_connection, link));
    listener_close(&server->listener);
    loop_part_close(&server->part, on_line_server_closed, server);
}
