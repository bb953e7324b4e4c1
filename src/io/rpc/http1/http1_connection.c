/* SPDX-License-Identifier: MIT */
/* http1_connection.c -- moves bytes from a socket to the parser, and answers back to the socket.
 *
 * Input is parsed in the read buffer. Bytes are copied only if they arrive while an earlier request
 * is being served. When too many such bytes wait, the socket is not read. Answers are collected in
 * `out` while requests are parsed, and then written together. Bytes that the socket does not take
 * wait in `writing`.
 */
#include "http1_connection.h"

#include <assert.h>
#include <stdlib.h>

/* The buffer `out` keeps at most this much memory between two answers, for reuse. */
#define KEPT_BYTES_MAX 65536u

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

bool http1_connection_keep_body(struct http1_connection *connection, const void *bytes, size_t size)
{
    const struct http1_head *head = &connection->reader.head;
    struct budget_claim *claim = &connection->claim;
    size_t bytes_max = connection->server->limits.body_bytes_max;
    size_t expected = !head->is_chunked && head->content_length <= bytes_max
                          ? (size_t)head->content_length
                          : 0;

    if (!budget_claim_append(claim, &connection->body, bytes, size, expected))
        return false;
    if (claim->bytes > 0 && !budget_claim_waits(claim) && !budget_claim_admit(claim, expected))
        budget_claim_await_grant(claim, expected > 0 ? expected : bytes_max, on_granted);
    return true;
}

void http1_connection_forget_body(struct http1_connection *connection)
{
    budget_claim_release(&connection->claim);
    byte_buffer_reset(&connection->body, BUDGET_SMALL_BYTES);
    connection->call.request.body = NULL;
    connection->call.request.body_size = 0;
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

void http1_connection_flush(struct http1_connection *connection)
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
void http1_connection_drive(struct http1_connection *connection)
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

/* ---- the life of a connection ---- */

void http1_connection_free(struct http1_connection *connection)
{
    assert(connection->channel == NULL);
    byte_buffer_release(&connection->head);
    byte_buffer_release(&connection->body);
    byte_buffer_release(&connection->pending);
    byte_buffer_release(&connection->out);
    byte_buffer_release(&connection->writing);
    free(connection);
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

    http1_server_connection_came(server);
    if (connection == NULL) {
        channel->tcp.data = server;
        channel_close(channel, on_dropped_closed);
        return;
    }
    connection->call = (struct http_call){
        .carrier = &http1_carrier, .site = &server->site, .peer = &connection->peer};
    connection->server = server;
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
