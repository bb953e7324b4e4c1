/* SPDX-License-Identifier: MIT */
/* gateway_stream.c -- serves the methods that answer with a stream, as a chunked answer with one
 * JSON object on each line.
 *
 *     {"result":{...}}
 *     {"error":{"grpc_code":14,"http_code":503,"message":"...","http_status":"Service Unavailable",
 *               "code":14,"details":[]}}      the last line, if it did not end well
 *
 * Each line is a chunk of its own and sent at once, because clients take a chunk for an object.
 * Only a message that is too large for the budget of memory takes several chunks. If the client
 * does not read, the method finds no room and waits, as over HTTP/2.
 *
 * While authentication is on, the HTTP headers wait for the first line, so that a refusal has its
 * HTTP status.
 */
#include "gateway_inside.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <decree/error.h>

#include "kv_auth.h"
#include "protobuf_json.h"

struct gateway_stream {
    struct gateway *gateway;
    struct http_call *call;
    struct grpc_local *local; /* NULL once the method has ended */
    const ProtobufCMessageDescriptor *output;
    bool has_head;
    struct gateway_pieces pieces;
    struct byte_buffer error_line; /* the last line, while it waits for the client to read */
};

static void on_writable(struct http_call *call, void *context);
static void on_gone(struct http_call *call, void *context);

static const struct http_stream_events HTTP_EVENTS = {on_writable, on_gone};

static void send_head_once(struct gateway_stream *stream, enum grpc_status status)
{
    if (stream->has_head)
        return;
    stream->has_head = true;
    http_call_add_header(stream->call, GATEWAY_HEADER);
    /* nginx would otherwise hold back the end of a long line until the next one comes. */
    http_call_add_header(stream->call, (struct http_field){"X-Accel-Buffering", "no"});
    http_stream_begin(stream->call, gateway_http_status(status), "application/json", &HTTP_EVENTS,
                      stream);
}

/* Sends a line. Returns false if the client has not read the earlier ones. If memory has run out,
 * it breaks the connection, because a missing line would be worse. */
static bool send_line(struct gateway_stream *stream, const struct byte_buffer *line)
{
    if (!line->failed)
        return http_stream_write(stream->call, line->data, line->size) != DECREE_FULL;
    http_stream_break(stream->call);
    return true;
}

static int on_message(void *context, const uint8_t *message, size_t size)
{
    struct gateway_stream *stream = context;
    struct gateway *gateway = stream->gateway;
    struct byte_buffer line = {0};
    const ProtobufCMessage *decoded = protobuf_c_message_unpack(
        stream->output, &gateway->arena.allocator, size, message);
    bool is_taken;

    send_head_once(stream, GRPC_OK);
    put_text(&line, "{\"result\":");
    if (decoded != NULL)
        protobuf_json_write(&line, decoded);
    else
        line.failed = true;
    put_text(&line, "}\n");
    arena_reset(&gateway->arena);
    is_taken = send_line(stream, &line);
    byte_buffer_release(&line);
    return is_taken ? 0 : DECREE_FULL;
}

static int on_line_piece(void *context, struct grpc_call *, const struct grpc_piece *piece)
{
    struct gateway_stream *stream = context;

    send_head_once(stream, GRPC_OK);
    return gateway_pieces_write(&stream->pieces, stream->gateway, stream->call, piece);
}

static void put_error(struct byte_buffer *line, enum grpc_status status, const char *text)
{
    unsigned http_status = gateway_http_status(status);
    struct json_writer json = {.text = *line};

    json_begin_object(&json, NULL);
    json_begin_object(&json, "error");
    json_put_signed(&json, "grpc_code", status);
    json_put_unsigned(&json, "http_code", http_status);
    json_put_text(&json, "message", text);
    json_put_text(&json, "http_status", http_reason(http_status));
    json_put_signed(&json, "code", status);
    json_begin_array(&json, "details");
    json_end_array(&json);
    json_end_object(&json);
    json_end_object(&json);
    *line = json.text;
    put_text(line, "\n");
}

static void gateway_stream_free(struct gateway_stream *stream)
{
    gateway_pieces_release(&stream->pieces);
    byte_buffer_release(&stream->error_line);
    free(stream);
}

static void gateway_stream_end(struct gateway_stream *stream)
{
    http_stream_end(stream->call);
    gateway_stream_free(stream);
}

static void on_ended(void *context, enum grpc_status status, const char *text)
{
    struct gateway_stream *stream = context;

    stream->local = NULL;
    send_head_once(stream, status);
    if (stream->pieces.is_unfinished) {
        http_stream_break(stream->call);
    } else if (status != GRPC_OK) {
        put_error(&stream->error_line, status, text);
        if (!send_line(stream, &stream->error_line))
            return; /* on_writable() tries again */
    }
    gateway_stream_end(stream);
}

static void on_writable(struct http_call *call, void *context)
{
    struct gateway_stream *stream = context;

    assert(stream->call == call);
    if (stream->local != NULL)
        grpc_local_writable(stream->local);
    else if (send_line(stream, &stream->error_line))
        gateway_stream_end(stream);
}

static void on_gone(struct http_call *call, void *context)
{
    struct gateway_stream *stream = context;

    assert(stream->call == call);
    if (stream->local != NULL)
        grpc_local_cancel(stream->local);
    gateway_stream_free(stream);
}

static const struct grpc_local_events LOCAL_EVENTS = {on_message, on_ended};

int gateway_stream(struct gateway *gateway, struct http_call *call,
                   const struct grpc_local_request *request,
                   const ProtobufCMethodDescriptor *descriptor)
{
    struct gateway_stream *stream = malloc(sizeof(*stream));
    struct grpc_local_request local = *request;
    int error;

    if (stream == NULL)
        return DECREE_NOMEM;
    *stream = (struct gateway_stream){.gateway = gateway,
                                      .call = call,
                                      .output = descriptor->output,
                                      .pieces = {.output = descriptor->output, .is_line = true}};
    local.piece = on_line_piece;
    local.context = stream;
    error = grpc_local_stream(&stream->local, gateway->grpc, &local, &LOCAL_EVENTS);
    if (error != 0) {
        free(stream);
        return error;
    }
    http_call_forget_body(call);
    if (kv_auth_is_enabled(gateway->backend->ops->kv(gateway->backend)))
        http_call_wait(call, &HTTP_EVENTS, stream);
    else
        send_head_once(stream, GRPC_OK);
    return 0;
}
