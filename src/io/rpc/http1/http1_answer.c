/* SPDX-License-Identifier: MIT */
/* http1_answer.c -- writes HTTP/1.1 answers, either whole or as a stream of chunks.
 *
 *     HTTP/1.1 200 OK
 *     Content-Type: application/json
 *     Content-Length: 2                  or   Transfer-Encoding: chunked
 *     Connection: close                  if it is the last one
 *
 * A client of HTTP/1.0 knows no chunks: its stream ends with the connection.
 */
#include "http1_connection.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include <decree/error.h>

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

const struct http_carrier http1_carrier = {
    .answer = http1_carry_answer,
    .drop_body = http1_carry_drop_body,
    .forget_body = http1_carry_forget_body,
    .resume = http1_carry_resume,
    .stream_begin = http1_carry_stream_begin,
    .stream_write = http1_carry_stream_write,
    .stream_end = http1_carry_stream_end,
    .stream_break = http1_carry_stream_break,
};
