/* SPDX-License-Identifier: MIT */
/* gateway.c -- serves etcd's API as JSON over HTTP; see gateway.h. */
#include "gateway_inside.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <decree/error.h>

#include "grpc_meter.h"
#include "method_table.h"
#include "protobuf_json.h"

#define JSON_TYPE "application/json"

/* The state of an HTTP request while its gRPC method runs. */
struct gateway_question {
    struct gateway *gateway;
    struct http_call *call;
    const ProtobufCMessageDescriptor *output;
    struct byte_buffer answer;  /* holds the response when the method is done */
    char hint[GRPC_HINT_BYTES]; /* the hint of an error; may be empty */
    struct gateway_pieces pieces;
    /* The gRPC call, if it sends its answer in pieces. While this is set, the field `call`
     * becomes NULL if the HTTP client goes away. */
    struct grpc_call *sender;
};

unsigned gateway_http_status(enum grpc_status status)
{
    switch (status) {
    case GRPC_OK:
        return 200;
    case GRPC_CANCELLED:
        return 499;
    case GRPC_INVALID_ARGUMENT:
    case GRPC_FAILED_PRECONDITION:
    case GRPC_OUT_OF_RANGE:
        return 400;
    case GRPC_UNAUTHENTICATED:
        return 401;
    case GRPC_PERMISSION_DENIED:
        return 403;
    case GRPC_NOT_FOUND:
        return 404;
    case GRPC_ALREADY_EXISTS:
    case GRPC_ABORTED:
        return 409;
    case GRPC_RESOURCE_EXHAUSTED:
        return 429;
    case GRPC_UNIMPLEMENTED:
        return 501;
    case GRPC_UNAVAILABLE:
        return 503;
    case GRPC_DEADLINE_EXCEEDED:
        return 504;
    case GRPC_UNKNOWN:
    case GRPC_INTERNAL:
    case GRPC_DATA_LOSS:
        return 500;
    }
    return 500;
}

/* ---- answers ---- */

static void answer(struct http_call *call, unsigned status, struct byte_buffer *json)
{
    if (json->failed)
        http_call_fail(call, 503, "decree: no memory for an answer of this size");
    else
        http_call_answer(call, status, JSON_TYPE, json->data, json->size);
    byte_buffer_release(json);
}

static void fail_as(struct http_call *call, unsigned http_status, enum grpc_status status,
                    const char *text, const char *hint)
{
    struct json_writer json = {};

    json_begin_object(&json, NULL);
    json_put_text(&json, "error", text);
    json_put_signed(&json, "code", status);
    json_put_text(&json, "message", text);
    if (hint[0] != '\0')
        json_put_text(&json, "hint", hint);
    json_begin_array(&json, "details");
    json_end_array(&json);
    json_end_object(&json);
    answer(call, http_status, &json.text);
}

void gateway_fail(struct http_call *call, enum grpc_status status, const char *text)
{
    fail_as(call, gateway_http_status(status), status, text, "");
}

void gateway_answer(struct gateway *gateway, struct http_call *call,
                    const ProtobufCMessageDescriptor *output, const uint8_t *message, size_t size)
{
    struct byte_buffer json = {0};
    const ProtobufCMessage *decoded = protobuf_c_message_unpack(output, &gateway->arena.allocator,
                                                                size, message);

    if (decoded == NULL) {
        gateway_fail(call, GRPC_RESOURCE_EXHAUSTED, "decree: no memory for an answer of this size");
    } else {
        protobuf_json_write(&json, decoded);
        http_call_add_header(call, GATEWAY_HEADER);
        answer(call, 200, &json);
    }
    arena_reset(&gateway->arena);
}

static void on_pieces_writable(struct http_call *call, void *context)
{
    const struct gateway_question *question = context;

    assert(question->call == call);
    grpc_local_piece_writable(question->sender);
}

static void on_pieces_gone(struct http_call *call, void *context)
{
    struct gateway_question *question = context;

    /* Wake the gRPC method, which notices that the client has gone when it sends its next piece. */
    on_pieces_writable(call, context);
    question->call = NULL;
}

static int on_piece(void *context, struct grpc_call *sender, const struct grpc_piece *piece)
{
    static const struct http_stream_events events = {on_pieces_writable, on_pieces_gone};
    struct gateway_question *question = context;

    if (question->sender == NULL && !http_call_resume(question->call)) {
        question->call = NULL;
    } else if (question->sender == NULL) {
        http_call_add_header(question->call, GATEWAY_HEADER);
        http_stream_begin(question->call, 200, JSON_TYPE, &events, question);
    }
    question->sender = sender;
    if (question->call == NULL)
        return DECREE_CLOSED;
    return gateway_pieces_write(&question->pieces, question->gateway, question->call, piece);
}

/* Ends an answer that was sent in pieces. After an error it breaks the connection. The HTTP
 * status has been sent already, so there is no other way to show that the answer is incomplete. */
static void end_pieces(struct gateway_question *question, enum grpc_status status)
{
    if (question->call != NULL && status != GRPC_OK)
        http_stream_break(question->call);
    if (question->call != NULL)
        http_stream_end(question->call);
    gateway_pieces_release(&question->pieces);
}

static void on_done(void *context, enum grpc_status status, const char *text,
                    const uint8_t *message, size_t size)
{
    struct gateway_question *question = context;
    bool is_large = status == GRPC_OK && size > GATEWAY_LARGE_BYTES &&
                    gateway_answer_large(question->gateway, question->call, question->output,
                                         &question->answer, message, size);

    if (question->sender != NULL) {
        end_pieces(question, status);
    } else if (!is_large && http_call_resume(question->call)) {
        if (status == GRPC_OK)
            gateway_answer(question->gateway, question->call, question->output, message, size);
        else
            fail_as(question->call, gateway_http_status(status), status, text, question->hint);
    }
    byte_buffer_release(&question->answer);
    free(question);
}

/* ---- requests ---- */

/* Returns the request's token, or NULL. Like etcd's gateway, it also accepts the token as gRPC
 * metadata. */
static const char *gateway_token(const struct http_call *call)
{
    const char *token = http_call_header(call, "grpc-metadata-token");

    return token != NULL ? token : http_call_header(call, "authorization");
}

static void ask(struct gateway *gateway, struct http_call *call, const char *method,
                const ProtobufCMethodDescriptor *descriptor, const uint8_t *message, size_t size)
{
    const char *has_leader = http_call_header(call, "grpc-metadata-hasleader");
    struct gateway_question *question = malloc(sizeof(*question));
    struct grpc_local_request request = {
        .path = method,
        .message = message,
        .size = size,
        .token = gateway_token(call),
        .peer = http_call_peer(call),
        .requires_leader = has_leader != NULL && strcmp(has_leader, "true") == 0,
        .is_forwarded = http_call_header(call, "x-forwarded-for") != NULL,
        .done = on_done,
        .context = question,
    };

    int error = question == NULL ? DECREE_NOMEM : gateway_wait(gateway, call, &request, descriptor);

    if (error == DECREE_INVALID)
        error = gateway_stream(gateway, call, &request, descriptor);
    if (error == DECREE_INVALID) {
        *question = (struct gateway_question){.gateway = gateway,
                                              .call = call,
                                              .output = descriptor->output,
                                              .pieces = {.output = descriptor->output}};
        request.piece = on_piece;
        request.answer = &question->answer;
        request.hint = question->hint;
        error = grpc_local_call(gateway->grpc, &request);
        if (error == 0) {
            http_call_keep(call);
            return;
        }
    }
    free(question);
    if (error != 0)
        gateway_fail(call, GRPC_RESOURCE_EXHAUSTED, "decree: no memory for a request");
}

/* Returns the method for an HTTP path, or NULL if there is none. */
static const struct method *find_route(const char *path)
{
    if (strncmp(path, "/v3/", 4) == 0)
        path += 4;
    else if (strncmp(path, "/v3beta/", 8) == 0)
        path += 8;
    else
        return NULL;
    for (const struct method *method = method_table; method->path != NULL; method++)
        for (size_t i = 0; i < METHOD_JSON_PATHS_MAX && method->json[i] != NULL; i++)
            if (strcmp(method->json[i], path) == 0)
                return method;
    return NULL;
}

void gateway_handle(struct gateway *gateway, struct http_call *call)
{
    const struct http_request *request = http_call_request(call);
    const struct method *route = find_route(request->path);
    struct gateway_target target = {.ask = ask};

    if (route == NULL) {
        gateway_fail(call, GRPC_NOT_FOUND, "Not Found");
        return;
    }
    if (strcmp(request->method, "POST") != 0) {
        http_call_add_header(call, (struct http_field){"Allow", "POST"});
        fail_as(call, 405, GRPC_UNIMPLEMENTED, "Method Not Allowed", "");
        return;
    }
    target.path = route->path;
    target.descriptor = grpc_method_descriptor(gateway->grpc, route->path);
    target.is_lasting = route->stream != NULL;
    gateway_body_read(gateway, call, &target);
}

void gateway_init(struct gateway *gateway, uv_loop_t *loop, struct grpc_server *grpc,
                  struct backend *backend)
{
    gateway->backend = backend;
    gateway->loop = loop;
    gateway->grpc = grpc;
    gateway->large_converting = 0;
    list_init(&gateway->large_waiting);
    gateway_bodies_init(gateway);
    arena_init(&gateway->arena, GATEWAY_MESSAGE_BYTES_MAX);
}

void gateway_release(struct gateway *gateway)
{
    /* If the port has failed to open, gateway_init() has not run, and there is nothing to free. */
    if (gateway->loop == NULL)
        return;
    fair_queue_release(&gateway->body_queue);
    arena_release(&gateway->arena);
}
