/* SPDX-License-Identifier: MIT */
/* http1_connection.c -- serves a connection: reads its requests, gives them to the handlers, and writes the answers.
 *
 * Input is parsed in the read buffer. Bytes are copied only if they arrive while an earlier request
 * is being served. When too many such bytes wait, the socket is not read. Answers are collected in
 * `out` while requests are parsed, and then written together. Bytes that the socket does not take
 * wait in `writing`. The end of an answer starts the next request.
 *
 *     HTTP/1.1 200 OK
 *     Content-Type: application/json
 *     Content-Length: 2                  or   Transfer-Encoding: chunked
 *     Connection: close                  if it is the last one
 *
 * A client of HTTP/1.0 knows no chunks: its stream ends with the connection.
 *
 * One turn of the loop can bring requests on thousands of connections, and a handler such as that of /metrics
 * takes milliseconds. So when the turn's time is used up, whole requests wait for later turns, oldest
 * first. A connection has one request at a time, so the connections are served round-robin.
 */
#include "http1_connection.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <decree/error.h>

/* The buffer `out` keeps at most this much memory between two answers, for reuse. */
#define KEPT_BYTES_MAX 65536u
/* Once the handlers have taken this long in a turn, further requests wait for the next turn. The
 * limit is low because a client's write needs about four turns, and is delayed in each. */
#define TURN_NS UINT64_C(500000)

static void http1_connection_flush(struct http1_connection *connection);
static void http1_connection_drive(struct http1_connection *connection);

static struct http1_connection *connection_of(void *handle)
{
    struct http1_connection *connection = ((uv_handle_t *)handle)->data;

    assert(connection != NULL);
    return connection;
}

size_t http1_connection_unsent(const struct http1_connection *connection)
{
    return connection->out.size + connection->writing.size - connection->writing_at;
}

/* Is called when the port's memory budget has room for the request's body. The request's time limit
 * restarts, because the wait was not the client's fault. */
static void on_granted(struct budget_claim *claim)
{
    struct http1_connection *connection = list_owner(claim, struct http1_connection, claim);

    connection->since_ms = uv_now(connection->server->loop);
    http1_connection_flush(connection);
}

static void http1_connection_forget_body(struct http1_connection *connection)
{
    budget_claim_release(&connection->claim);
    byte_buffer_reset(&connection->body, BUDGET_SMALL_BYTES);
    connection->call.request.body = NULL;
    connection->call.request.body_size = 0;
}

static void http1_connection_free(struct http1_connection *connection)
{
    assert(connection->channel == NULL);
    byte_buffer_release(&connection->head);
    byte_buffer_release(&connection->body);
    byte_buffer_release(&connection->pending);
    byte_buffer_release(&connection->out);
    byte_buffer_release(&connection->writing);
    free(connection);
}

/* ---- writing ---- */

static void on_written(uv_write_t *write, int status);

static void write_rest(struct http1_connection *connection)
{
    uv_buf_t buffer = uv_buf_init((char *)connection->writing.data + connection->writing_at,
                                  (unsigned)(connection->writing.size - connection->writing_at));

    if (channel_write(&connection->write, connection->channel, &buffer, 1, on_written) == 0)
        return;
    connection->writing.size = connection->writing_at = 0;
    connection->failed = true;
}

/* A stream keeps next to nothing, because thousands of them may wait for their next event. */
static void empty_output(const struct http1_connection *connection, struct byte_buffer *buffer)
{
    byte_buffer_reset(buffer,
                      connection->phase == HTTP1_STREAMING ? BUDGET_FREE_BYTES : KEPT_BYTES_MAX);
}

static void count_unread(struct http1_connection *connection)
{
    bool is_unread = connection->phase == HTTP1_STREAMING && connection->writing.size > 0;

    budget_claim_set(&connection->unread, BUDGET_UNREAD,
                     is_unread ? connection->writing.capacity + connection->out.capacity : 0);
}

/* Tries to write the output at once. The bytes that the socket does not take move to `writing`. */
static void write_out(struct http1_connection *connection)
{
    uv_buf_t buffer = uv_buf_init((char *)connection->out.data, (unsigned)connection->out.size);
    int written = channel_try_write(connection->channel, &buffer, 1);
    struct byte_buffer spare = connection->writing;

    if (written < 0 && written != UV_EAGAIN) {
        connection->failed = true;
        return;
    }
    connection->progress_ms = uv_now(connection->server->loop);
    if (written == (int)connection->out.size) {
        empty_output(connection, &connection->out);
        return;
    }
    connection->writing = connection->out;
    connection->writing_at = written > 0 ? (size_t)written : 0;
    connection->out = spare;
    write_rest(connection);
}

static void on_shut(uv_shutdown_t *request, int status)
{
    struct http1_connection *connection = connection_of(request->handle);

    if (status != 0 && !connection->closing)
        http1_connection_close(connection);
}

/* Shuts down the sending side after the last answer. The socket stays open until the client has
 * finished sending, or else the client might never read the answer. */
static void take_leave(struct http1_connection *connection)
{
    connection->since_ms = uv_now(connection->server->loop);
    connection->shut = true;
    if (connection->saw_end ||
        channel_shutdown(&connection->shutdown, connection->channel, on_shut) != 0)
        connection->failed = true;
}

static void on_room(uv_handle_t *handle, size_t suggested, uv_buf_t *ret_buffer)
{
    const struct http1_connection *connection = connection_of(handle);
    struct http1_server *server = connection->server;
    bool is_careful = client_budget_is_tight(server->budget) &&
                      budget_claim_granted(&connection->claim) == 0;

    (void)suggested;
    *ret_buffer = uv_buf_init(server->read_bytes,
                              is_careful ? BUDGET_SMALL_BYTES : HTTP1_READ_BYTES);
}

static void on_read(uv_stream_t *stream, ssize_t count, const uv_buf_t *buffer);

static void pace_reading(struct http1_connection *connection)
{
    size_t waiting = connection->pending.size - connection->pending_at;
    bool read = !connection->saw_end && !budget_claim_waits(&connection->claim) &&
                (connection->phase == HTTP1_LEAVING || waiting < HTTP1_PENDING_BYTES_MAX);

    if (read == connection->reading)
        return;
    connection->reading = read;
    if (!read)
        channel_read_stop(connection->channel);
    else if (channel_read_start(connection->channel, on_room, on_read) != 0)
        connection->failed = true;
}

static void http1_connection_flush(struct http1_connection *connection)
{
    if (connection->busy || connection->closing)
        return;
    if (connection->out.failed)
        connection->failed = true;
    if (!connection->failed && connection->writing.size == 0 && connection->out.size > 0)
        write_out(connection);
    count_unread(connection);
    if (connection->phase == HTTP1_LEAVING && !connection->shut && !connection->failed &&
        http1_connection_unsent(connection) == 0)
        take_leave(connection);
    if (!connection->failed)
        pace_reading(connection);
    if (connection->failed)
        http1_connection_close(connection);
}

/* ---- handlers ---- */

static void run_handler(struct http1_connection *connection)
{
    uint64_t began_ns = uv_hrtime();

    assert(connection->busy && connection->phase == HTTP1_ASKED);
    http_call_dispatch(&connection->call, connection->body.data, connection->body.size);
    assert(connection->phase != HTTP1_ASKED || connection->call.kept > 0 ||
           connection->call.events != NULL);
    connection->server->spent_ns += uv_hrtime() - began_ns;
}

static void http1_dispatch(struct http1_connection *connection)
{
    struct http1_server *server = connection->server;

    assert(connection->phase == HTTP1_READING);
    connection->phase = HTTP1_ASKED;
    budget_claim_end_body(&connection->claim, &connection->body);
    if (server->spent_ns < TURN_NS && list_alone(&server->waiting)) {
        run_handler(connection);
        return;
    }
    list_append(&server->waiting, &connection->waiting_link);
    loop_part_stay_awake(&server->part, true);
}

static void serve_waiting(struct http1_connection *connection)
{
    list_remove(&connection->waiting_link);
    connection->busy = true;
    run_handler(connection);
    connection->busy = false;
    http1_connection_drive(connection);
    /* A call whose handler waits or streams ends when the client closes its side of the connection.
     * The client may have done that already, while the request was queued. */
    if (connection->saw_end && connection->call.events != NULL)
        http1_connection_close(connection);
}

/* If a handler runs here, the next turn follows at once. The handler may leave work for a part of
 * the loop that has already run in this turn. */
void http1_turn(struct http1_server *server)
{
    server->spent_ns = 0;
    if (!loop_part_is_awake(&server->part))
        return;
    loop_part_stay_awake(&server->part, !list_alone(&server->waiting));
    while (server->spent_ns < TURN_NS && !list_alone(&server->waiting))
        serve_waiting(list_owner(server->waiting.next, struct http1_connection, waiting_link));
}

/* ---- reading requests ---- */

/* Parses one request or a part of it, and dispatches it if it is whole. Returns the number of bytes
 * used. */
static size_t step(struct http1_connection *connection, const uint8_t *bytes, size_t size)
{
    size_t taken = http1_parse(connection, bytes, size);

    if (connection->wrong_status != 0 && connection->reader.outcome != HTTP1_READ_MORE)
        http1_answer_wrong(connection);
    else if (connection->whole)
        http1_dispatch(connection);
    return taken;
}

static bool may_take(const struct http1_connection *connection)
{
    return connection->phase == HTTP1_READING && !connection->failed && !connection->closing &&
           http1_connection_unsent(connection) < connection->server->limits.unsent_bytes_max;
}

static size_t take_in(struct http1_connection *connection, const uint8_t *bytes, size_t size)
{
    size_t taken = 0;

    assert(!connection->busy);
    connection->busy = true;
    while (taken < size && may_take(connection))
        taken += step(connection, bytes + taken, size - taken);
    connection->busy = false;
    return taken;
}

static void keep_pending(struct http1_connection *connection, const uint8_t *bytes, size_t size)
{
    struct byte_buffer *pending = &connection->pending;

    if (connection->phase == HTTP1_LEAVING || size == 0)
        return;
    pending->size -= connection->pending_at;
    if (connection->pending_at > 0)
        memmove(pending->data, pending->data + connection->pending_at, pending->size);
    connection->pending_at = 0;
    byte_buffer_append(pending, bytes, size);
    if (pending->failed)
        connection->failed = true;
}

/* Parses the pending bytes, and flushes the answers. Returns true if more can be parsed now. */
static bool take_pending(struct http1_connection *connection)
{
    struct byte_buffer *pending = &connection->pending;

    if (pending->size > 0)
        connection->pending_at += take_in(connection, pending->data + connection->pending_at,
                                          pending->size - connection->pending_at);
    if (connection->pending_at == pending->size || connection->phase == HTTP1_LEAVING) {
        byte_buffer_reset(pending, 0);
        connection->pending_at = 0;
    }
    if (connection->saw_end && connection->phase == HTTP1_READING && pending->size == 0)
        connection->phase = HTTP1_LEAVING;
    http1_connection_flush(connection);
    return pending->size > 0 && may_take(connection);
}

static void tell_writable(struct http1_connection *connection)
{
    if (connection->phase == HTTP1_STREAMING && !connection->closing &&
        http1_connection_unsent(connection) <= connection->server->limits.unsent_bytes_max / 2)
        http_call_report_writable(&connection->call);
}

/* Continues with the pending requests. It also tells a streaming handler if its answer has room
 * again. */
static void http1_connection_drive(struct http1_connection *connection)
{
    if (connection->busy || connection->closing)
        return;
    while (take_pending(connection))
        continue;
    tell_writable(connection);
}

static void on_end(struct http1_connection *connection, int error)
{
    connection->saw_end = true;
    connection->reading = false;
    channel_read_stop(connection->channel);
    if (error != UV_EOF || connection->call.events != NULL || connection->shut)
        http1_connection_close(connection);
    else
        http1_connection_drive(connection);
}

static void take_bytes(struct http1_connection *connection, const uint8_t *bytes, size_t size)
{
    size_t taken = 0;

    if (connection->pending.size == 0)
        taken = take_in(connection, bytes, size);
    keep_pending(connection, bytes + taken, size - taken);
    http1_connection_drive(connection);
}

static void on_read(uv_stream_t *stream, ssize_t count, const uv_buf_t *buffer)
{
    struct http1_connection *connection = connection_of(stream);

    if (count < 0)
        on_end(connection, (int)count);
    else if (count > 0)
        take_bytes(connection, (const uint8_t *)buffer->base, (size_t)count);
}

static void on_written(uv_write_t *write, int status)
{
    struct http1_connection *connection = connection_of(write->handle);

    empty_output(connection, &connection->writing);
    connection->writing_at = 0;
    connection->progress_ms = uv_now(connection->server->loop);
    if (connection->closing)
        return;
    if (status != 0)
        connection->failed = true;
    http1_connection_drive(connection);
}

/* ---- answers ---- */

static struct http1_connection *connection_of_call(struct http_call *call)
{
    return (struct http1_connection *)call;
}

static void write_field(struct byte_buffer *out, struct http_field field)
{
    byte_buffer_append(out, field.name, strlen(field.name));
    byte_buffer_append(out, ": ", 2);
    byte_buffer_append(out, field.value, strlen(field.value));
    byte_buffer_append(out, "\r\n", 2);
}

/* Writes the status line and all headers. `length` is the header line that says how the body
 * ends. */
static void write_head(struct http1_connection *connection, unsigned status,
                       const char *content_type, const char *length)
{
    char text[512];
    int size;

    assert(status >= 200 && status < 600);
    if (connection->server->closing)
        connection->keep_alive = false;
    size = snprintf(text, sizeof(text), "HTTP/1.1 %u %s\r\n%s%.100s%s%s%s", status,
                    http_reason(status), content_type != NULL ? "Content-Type: " : "",
                    content_type != NULL ? content_type : "", content_type != NULL ? "\r\n" : "",
                    length,
                    !connection->keep_alive ? "Connection: close\r\n"
                    : connection->is_http10 ? "Connection: keep-alive\r\n"
                                            : "");
    assert(size > 0 && (size_t)size < sizeof(text));
    byte_buffer_append(&connection->out, text, (size_t)size);
    for (uint32_t i = 0; i < connection->call.added_count; i++)
        write_field(&connection->out, connection->call.added[i]);
    byte_buffer_append(&connection->out, "\r\n", 2);
    connection->call.added_count = 0;
}

/* Completes an answer. The connection then reads the next request, or begins to close. */
static void finish(struct http1_connection *connection)
{
    assert(connection->phase != HTTP1_LEAVING);
    http1_connection_forget_body(connection);
    connection->call.is_head = false;
    connection->is_http10 = false;
    connection->whole = false;
    connection->begun = false;
    connection->since_ms = uv_now(connection->server->loop);
    connection->phase = connection->keep_alive ? HTTP1_READING : HTTP1_LEAVING;
    http1_connection_drive(connection);
}

static void give(struct http1_connection *connection, unsigned status, const char *content_type,
                 const void *body, size_t size)
{
    bool bodiless = !http_status_has_body(status);
    char length[48] = "";

    assert(!bodiless || size == 0);
    if (!bodiless)
        snprintf(length, sizeof(length), "Content-Length: %zu\r\n", size);
    write_head(connection, status, content_type, length);
    if (!connection->call.is_head)
        byte_buffer_append(&connection->out, body, size);
    finish(connection);
}

static void http1_carry_answer(struct http_call *call, unsigned status, const char *content_type,
                               const void *body, size_t size)
{
    struct http1_connection *connection = connection_of_call(call);

    assert(connection->phase == HTTP1_ASKED);
    give(connection, status, content_type, body, size);
}

/* Logs a request that has exceeded a limit. The error's text is safe to log, because for these
 * statuses it contains no bytes from the client. */
static void log_if_limit(struct http1_connection *connection)
{
    unsigned status = connection->wrong_status;

    if (status == 408 || status == 413 || status == 431)
        http_port_log_dropped(&connection->server->port, &connection->peer, connection->wrong);
}

/* Answers a faulty request, which no handler sees. If it has not arrived completely, the connection
 * ends, because the start of the next request is unknown. */
void http1_answer_wrong(struct http1_connection *connection)
{
    char line[sizeof(connection->wrong) + 2];
    int size = snprintf(line, sizeof(line), *connection->wrong != '\0' ? "%s\n" : "%s",
                        connection->wrong);

    assert(connection->phase == HTTP1_READING);
    assert(connection->wrong_status != 0);
    if (!connection->whole) {
        connection->keep_alive = false;
        connection->server->broken_count += connection->wrong_status < 500;
        log_if_limit(connection);
    }
    give(connection, connection->wrong_status, HTTP_TEXT_TYPE, line, (size_t)size);
}

static void http1_carry_drop_body(struct http_call *call)
{
    byte_buffer_reset(&connection_of_call(call)->body, BUDGET_FREE_BYTES);
}

static void http1_carry_forget_body(struct http_call *call)
{
    http1_connection_forget_body(connection_of_call(call));
}

static bool http1_carry_resume(struct http_call *call)
{
    struct http1_connection *connection = connection_of_call(call);

    if (!connection->closing)
        return true;
    if (connection->channel == NULL && call->kept == 0)
        http1_connection_free(connection);
    return false;
}

/* ---- streams ---- */

static void http1_carry_stream_begin(struct http_call *call, unsigned status,
                                     const char *content_type)
{
    struct http1_connection *connection = connection_of_call(call);

    assert(connection->phase == HTTP1_ASKED);
    if (connection->is_http10)
        connection->keep_alive = false;
    write_head(connection, status, content_type,
               !connection->is_http10 ? "Transfer-Encoding: chunked\r\n" : "");
    http1_connection_forget_body(connection);
    connection->phase = HTTP1_STREAMING;
    http1_connection_flush(connection);
}

static int http1_carry_stream_write(struct http_call *call, const void *data, size_t size)
{
    struct http1_connection *connection = connection_of_call(call);
    size_t unsent = http1_connection_unsent(connection);
    char head[24];

    assert(connection->phase == HTTP1_STREAMING);
    if (connection->closing)
        return DECREE_CLOSED;
    if (unsent > 0 && unsent + size > connection->server->limits.unsent_bytes_max)
        return DECREE_FULL;
    if (call->is_head || size == 0)
        return 0;
    if (!connection->is_http10)
        byte_buffer_append(&connection->out, head,
                           (size_t)snprintf(head, sizeof(head), "%zx\r\n", size));
    byte_buffer_append(&connection->out, data, size);
    if (!connection->is_http10)
        byte_buffer_append(&connection->out, "\r\n", 2);
    http1_connection_flush(connection);
    return 0;
}

static void http1_carry_stream_end(struct http_call *call)
{
    struct http1_connection *connection = connection_of_call(call);

    assert(connection->phase == HTTP1_STREAMING);
    if (!connection->is_http10 && !call->is_head)
        byte_buffer_append(&connection->out, "0\r\n\r\n", 5);
    finish(connection);
}

static void http1_carry_stream_break(struct http_call *call)
{
    assert(connection_of_call(call)->phase == HTTP1_STREAMING);
    http1_connection_close(connection_of_call(call));
}

static const struct http_carrier http1_carrier = {
    .answer = http1_carry_answer,
    .drop_body = http1_carry_drop_body,
    .forget_body = http1_carry_forget_body,
    .resume = http1_carry_resume,
    .stream_begin = http1_carry_stream_begin,
    .stream_write = http1_carry_stream_write,
    .stream_end = http1_carry_stream_end,
    .stream_break = http1_carry_stream_break,
};

/* ---- the life of a connection ---- */

void http1_server_rest_without_connections(struct http1_server *server)
{
    if (server->connection_count > 0)
        return;
    loop_part_stop_timer(&server->part);
    if (server->closing)
        loop_part_close(&server->part, server->closed, server->closed_context);
}

static void http1_server_connection_gone(struct http1_server *server)
{
    assert(server->connection_count > 0);
    server->connection_count--;
    http1_server_rest_without_connections(server);
}

static void on_closed(uv_handle_t *handle)
{
    struct http1_connection *connection = connection_of(handle);
    struct http1_server *server = connection->server;

    free(connection->channel);
    connection->channel = NULL;
    list_remove(&connection->link);
    http1_connection_forget_body(connection);
    budget_claim_release(&connection->unread);
    budget_account_release(&connection->account);
    http_call_report_gone(&connection->call);
    if (connection->call.kept == 0)
        http1_connection_free(connection);
    http1_server_connection_gone(server);
}

void http1_connection_close(struct http1_connection *connection)
{
    if (connection->closing)
        return;
    connection->closing = true;
    list_remove(&connection->waiting_link);
    channel_close(connection->channel, on_closed);
}

static void on_dropped_closed(uv_handle_t *handle)
{
    struct http1_server *server = handle->data;

    free(handle);
    http1_server_connection_gone(server);
}

void http1_adopt(struct http1_server *server, struct channel *channel, const uint8_t *bytes,
                 size_t size)
{
    struct http1_connection *connection = calloc(1, sizeof(*connection));

    assert(!server->closing);
    if (server->connection_count++ == 0)
        loop_part_set_timer(&server->part, HTTP1_TIMER_MS, HTTP1_TIMER_MS);
    if (connection == NULL) {
        channel->tcp.data = server;
        channel_close(channel, on_dropped_closed);
        return;
    }
    connection->call = (struct http_call){
        .carrier = &http1_carrier, .site = &server->site, .peer = &connection->peer};
    connection->server = server;
    connection->on_granted = on_granted;
    connection->channel = channel;
    channel->tcp.data = connection;
    channel_peer(channel, &connection->peer);
    connection->phase = HTTP1_READING;
    connection->since_ms = uv_now(server->loop);
    connection->progress_ms = connection->since_ms;
    budget_account_init(&connection->account, server->budget, &connection->peer);
    budget_claim_init(&connection->claim, &connection->account);
    budget_claim_init(&connection->unread, &connection->account);
    list_init(&connection->link);
    list_init(&connection->waiting_link);
    list_append(&server->connections, &connection->link);
    http1_parse_init(connection);
    take_bytes(connection, bytes, size);
}
