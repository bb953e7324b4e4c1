/* SPDX-License-Identifier: MIT */
/* http1_parse.c -- the reader's callbacks, which turn bytes into requests. Input is untrusted.
 *
 *     head:  url NUL  name NUL value NUL  name NUL value NUL ... NUL      names in lower case
 *
 * The headers alone decide whether a request can be served. If it cannot, the server refuses it without
 * waiting for its body. A callback only notes a fault in the connection. The error is answered after the
 * parser has returned.
 */
#include "http1_connection.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* A request's buffer keeps at most this much memory between two requests, for reuse. */
#define REQUEST_KEPT_BYTES_MAX 4096u

__attribute__((format(printf, 3, 4))) static int wrong(struct http1_connection *connection,
                                                       unsigned status, const char *format, ...)
{
    va_list arguments;

    if (connection->wrong_status != 0)
        return HTTP1_STOP;
    va_start(arguments, format);
    vsnprintf(connection->wrong, sizeof(connection->wrong), format, arguments);
    va_end(arguments);
    connection->wrong_status = status;
    return HTTP1_STOP;
}

/* Appends bytes of the request line or the headers. Returns 0 or HTTP1_STOP. */
static int add_to_head(struct http1_connection *connection, const void *bytes, size_t size)
{
    uint32_t limit = connection->server->limits.header_bytes_max;

    connection->header_bytes += size;
    if (connection->header_bytes > limit)
        return wrong(connection, 431, "the request line and the headers have more than %u bytes",
                     limit);
    byte_buffer_append(&connection->head, bytes, size);
    return connection->head.failed ? wrong(connection, 503, "out of memory") : 0;
}

/* Appends text to the head like add_to_head(), but refuses NUL bytes. http-parser would accept
 * them, although no client has a reason to send one. */
static int add_text(struct http1_connection *connection, const char *bytes, size_t size)
{
    if (memchr(bytes, '\0', size) != NULL)
        return wrong(connection, 400, "a zero byte in the header");
    return add_to_head(connection, bytes, size);
}

/* Begins a request. The parser skips empty lines before it, so they leave a connection idle. */
static int on_begin(void *context)
{
    struct http1_connection *connection = context;

    connection->begun = true;
    connection->since_ms = uv_now(connection->server->loop);
    byte_buffer_reset(&connection->head, REQUEST_KEPT_BYTES_MAX);
    assert(connection->body.size == 0);
    connection->call.request = (struct http_request){0};
    connection->header_bytes = 0;
    connection->header_count = 0;
    connection->wrong_status = 0;
    connection->part = HTTP1_URL;
    return 0;
}

static int on_url(void *context, const char *bytes, size_t size)
{
    return add_text(context, bytes, size);
}

/* Begins a new header: checks the limit on their number, and appends a NUL to end the URL or the
 * previous header's value. Returns 0 or HTTP1_STOP. */
static int begin_header(struct http1_connection *connection)
{
    uint32_t limit = connection->server->limits.header_count_max;

    if (++connection->header_count > limit)
        return wrong(connection, 431, "the request has more than %u headers", limit);
    return add_to_head(connection, "", 1);
}

static int on_header_name(void *context, const char *bytes, size_t size)
{
    struct http1_connection *connection = context;
    size_t start;

    /* Trailers, which are header fields after the body, are ignored. */
    if (connection->part == HTTP1_DONE)
        return 0;
    if (connection->part != HTTP1_NAME && begin_header(connection) != 0)
        return HTTP1_STOP;
    connection->part = HTTP1_NAME;
    start = connection->head.size;
    if (memchr(bytes, ' ', size) != NULL)
        return wrong(connection, 400, "a space in the name of a header");
    if (add_text(connection, bytes, size) != 0)
        return HTTP1_STOP;
    for (size_t i = start; i < connection->head.size; i++)
        if (connection->head.data[i] >= 'A' && connection->head.data[i] <= 'Z')
            connection->head.data[i] = (uint8_t)(connection->head.data[i] + ('a' - 'A'));
    return 0;
}

static int on_header_value(void *context, const char *bytes, size_t size)
{
    struct http1_connection *connection = context;

    if (connection->part == HTTP1_DONE)
        return 0;
    if (connection->part != HTTP1_VALUE && add_to_head(connection, "", 1) != 0)
        return HTTP1_STOP;
    connection->part = HTTP1_VALUE;
    return add_text(connection, bytes, size);
}

/* ---- the headers are whole ---- */

static bool has_body(const struct http1_head *head)
{
    return head->is_chunked || (head->content_length > 0 && head->content_length != UINT64_MAX);
}

/* Checks a request before its body arrives. Returns 0 or HTTP1_STOP. */
static int judge(struct http1_connection *connection)
{
    const struct http1_head *head = &connection->reader.head;
    char text[HTTP_REFUSAL_BYTES];
    unsigned status;

    if (head->major != 1)
        return wrong(connection, 505, "this port speaks HTTP/1.1 and HTTP/2, not HTTP/%u.%u",
                     head->major, head->minor);
    if (head->minor >= 1 && http_call_header(&connection->call, "host") == NULL)
        return wrong(connection, 400, "a request of HTTP/1.1 must have a Host header");
    status = http_call_judge(&connection->call, head->content_length, text);
    return status == 0 ? 0 : wrong(connection, status, "%s", text);
}

static int on_headers_complete(void *context, struct http1_head *head)
{
    static const char CONTINUE[] = "HTTP/1.1 100 Continue\r\n\r\n";
    struct http1_connection *connection = context;
    struct http_call *call = &connection->call;

    connection->part = HTTP1_DONE;
    /* Two NULs end the last header's value and the list of headers. */
    byte_buffer_append(&connection->head, "\0", 2);
    if (connection->head.failed)
        return wrong(connection, 503, "out of memory");
    call->headers = strchr((const char *)connection->head.data, '\0') + 1;
    http_call_set_target(call, head->method, (char *)connection->head.data);
    connection->is_http10 = head->minor == 0;
    if (judge(connection) != 0)
        return has_body(head) ? HTTP1_STOP : 0;
    if (has_body(head) && http_call_header(call, "expect") != NULL)
        byte_buffer_append(&connection->out, CONTINUE, sizeof(CONTINUE) - 1);
    return 0;
}

/* ---- the body, and the end ---- */

/* Appends bytes to the request's body. Returns false if memory runs out. */
static bool keep_body(struct http1_connection *connection, const void *bytes, size_t size)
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
        budget_claim_await_grant(claim, expected > 0 ? expected : bytes_max,
                                 connection->on_granted);
    return true;
}

static int on_body(void *context, const char *bytes, size_t size)
{
    struct http1_connection *connection = context;
    struct http1_server *server = connection->server;

    if (size > server->limits.body_bytes_max - connection->body.size)
        return wrong(connection, 413, "the body has more than %u bytes",
                     server->limits.body_bytes_max);
    if (keep_body(connection, bytes, size))
        return 0;
    http_port_log_refused(&server->port, &connection->peer, "out of memory");
    return wrong(connection, 503, "out of memory");
}

void http1_parse_init(struct http1_connection *connection)
{
    static const struct http1_reader_calls calls = {
        .begin = on_begin,
        .url = on_url,
        .name = on_header_name,
        .value = on_header_value,
        .head = on_headers_complete,
        .body = on_body,
    };

    http1_reader_init(&connection->reader, HTTP1_REQUESTS, &calls, connection);
}

/* Parses at most to the end of the request, and returns how many bytes belonged to it. */
size_t http1_parse(struct http1_connection *connection, const uint8_t *bytes, size_t size)
{
    struct http1_reader *reader = &connection->reader;
    size_t taken = http1_reader_feed(reader, bytes, size);

    if (reader->outcome == HTTP1_READ_WHOLE) {
        connection->whole = true;
        connection->keep_alive = reader->head.major == 1 && reader->keeps_alive;
    } else if (reader->outcome == HTTP1_READ_TOO_LONG) {
        wrong(connection, 431, "the request line and the headers have too many bytes");
    } else if (reader->outcome == HTTP1_READ_INVALID) {
        wrong(connection, 400, "invalid HTTP/1.1: %s", reader->fault);
    }
    return taken;
}
