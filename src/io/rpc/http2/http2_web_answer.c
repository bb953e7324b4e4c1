/* SPDX-License-Identifier: MIT */
/* http2_web_answer.c -- turns the answers and streams of HTTP handlers into HTTP/2 frames. No
 * function here closes a stream at once, so none calls back into a handler. */
#include "http2_connection.h"

#include <inttypes.h>
#include <stdio.h>

#include <decree/error.h>

struct answer_head {
    struct http2_field fields[3 + HTTP_ADDED_HEADERS_MAX];
    size_t count;
    char status[12], length[24];
};

static struct http2_web_call *web_call_of(struct http_call *shared)
{
    return list_owner(shared, struct http2_web_call, shared);
}

static struct http2_field field_of(const char *name, const char *value)
{
    return (struct http2_field){name, value, strlen(name), strlen(value)};
}

static void answer_head_init(struct answer_head *head, const struct http_call *call,
                             unsigned status, const char *content_type, uint64_t size)
{
    assert(status >= 200 && status < 600);
    (void)snprintf(head->status, sizeof(head->status), "%u", status);
    head->count = 0;
    head->fields[head->count++] = field_of(":status", head->status);
    if (content_type != NULL)
        head->fields[head->count++] = field_of("content-type", content_type);
    if (size != HTTP_SIZE_UNKNOWN && http_status_has_body(status)) {
        (void)snprintf(head->length, sizeof(head->length), "%" PRIu64, size);
        head->fields[head->count++] = field_of("content-length", head->length);
    }
    for (uint32_t i = 0; i < call->added_count; i++)
        head->fields[head->count++] = field_of(call->added[i].name, call->added[i].value);
}

/* Frees the request's body at once. The memory budget stops counting the body here, so its
 * memory must not linger. */
static void web_call_end_request(struct http2_web_call *call)
{
    http2_forget_request(call->stream);
    byte_buffer_reset(&call->stream->in, BYTE_BUFFER_FIRST_BYTES);
    call->shared.request.body = NULL;
    call->shared.request.body_size = 0;
    call->since_ms = uv_now(call->stream->connection->server->loop);
}

void http2_web_continue(struct http2_web_call *call)
{
    static const struct http2_field status = HTTP2_FIELD(":status", "100");

    http2_write_fields(&call->stream->connection->writer, call->stream->id, &status, 1, false);
}

void http2_web_reset(struct http2_web_call *call, uint32_t code)
{
    if (call->is_reset)
        return;
    call->is_reset = true;
    call->since_ms = uv_now(call->stream->connection->server->loop);
    http2_stream_reset(call->stream, code);
}

static void http2_carry_answer(struct http_call *shared, unsigned status, const char *content_type,
                               const void *body, size_t size)
{
    struct http2_web_call *call = web_call_of(shared);
    struct byte_buffer *out = &call->stream->out;
    struct answer_head head;

    assert(http_status_has_body(status) || size == 0);
    if (!shared->is_head && size > 0)
        byte_buffer_append(out, body, size);
    if (out->failed)
        answer_head_init(&head, shared, 503, NULL, 0);
    else
        answer_head_init(&head, shared, status, content_type, size);
    call->written_bytes = out->size;
    http2_answer(call->stream, head.fields, head.count, NULL, 0);
    web_call_end_request(call);
}

static void http2_carry_drop_body(struct http_call *shared)
{
    byte_buffer_reset(&web_call_of(shared)->stream->in, BUDGET_FREE_BYTES);
}

static void http2_carry_forget_body(struct http_call *shared)
{
    http2_forget_request(web_call_of(shared)->stream);
}

static bool http2_carry_resume(struct http_call *shared)
{
    struct http2_web_call *call = web_call_of(shared);
    bool is_awaited = call->stream != NULL;

    http2_web_call_free_if_unused(call);
    return is_awaited;
}

static void http2_carry_stream_begin(struct http_call *shared, unsigned status,
                                     const char *content_type)
{
    struct http2_web_call *call = web_call_of(shared);
    struct answer_head head;

    answer_head_init(&head, shared, status, content_type, HTTP_SIZE_UNKNOWN);
    http2_answer_begin(call->stream, head.fields, head.count);
    web_call_end_request(call);
}

static int http2_carry_stream_write(struct http_call *shared, const void *data, size_t size)
{
    struct http2_web_call *call = web_call_of(shared);
    uint8_t *dest;
    int error;

    if (call->is_reset)
        return DECREE_CLOSED;
    if (shared->is_head || size == 0)
        return 0;
    error = http2_answer_room(call->stream, size, shared->site->unsent_bytes_max, &dest);
    if (error == DECREE_FULL)
        return error;
    if (error != 0) {
        http2_web_reset(call, NGHTTP2_INTERNAL_ERROR);
        return DECREE_CLOSED;
    }
    memcpy(dest, data, size);
    call->written_bytes += size;
    http2_answer_more(call->stream, size);
    return 0;
}

static void http2_carry_stream_end(struct http_call *shared)
{
    struct http2_web_call *call = web_call_of(shared);

    if (!call->is_reset)
        http2_answer_end(call->stream, NULL, 0);
}

static void http2_carry_stream_break(struct http_call *shared)
{
    http2_web_reset(web_call_of(shared), NGHTTP2_INTERNAL_ERROR);
}

const struct http_carrier http2_carrier = {
    .answer = http2_carry_answer,
    .drop_body = http2_carry_drop_body,
    .forget_body = http2_carry_forget_body,
    .resume = http2_carry_resume,
    .stream_begin = http2_carry_stream_begin,
    .stream_write = http2_carry_stream_write,
    .stream_end = http2_carry_stream_end,
    .stream_break = http2_carry_stream_break,
};
