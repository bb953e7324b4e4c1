/* SPDX-License-Identifier: MIT */
/* gateway_inside.h -- declares what only the files of the gateway share.
 *
 *     gateway.c         paths; methods that answer once
 *     gateway_body.c    the bodies of requests
 *     gateway_large.c   large answers of such methods
 *     gateway_pieces.c  messages that come in pieces
 *     gateway_stream.c  methods that answer with a stream
 */
#ifndef DECREE_SERVER_GATEWAY_INSIDE_H
#define DECREE_SERVER_GATEWAY_INSIDE_H

#include <string.h>

#include "gateway.h"
#include "json_pieces.h"

/* etcd's gateway sends this header with its answers. */
#define GATEWAY_HEADER ((struct http_field){"Grpc-Metadata-Content-Type", "application/grpc"})

/* The method that a request's body is meant for. */
struct gateway_target {
    const char *path;
    const ProtobufCMethodDescriptor *descriptor;
    bool is_lasting; /* The method streams, or waits as long as its client does. */
    /* Takes over the call. The encoded message is only borrowed. */
    void (*ask)(struct gateway *gateway, struct http_call *call, const char *path,
                const ProtobufCMethodDescriptor *descriptor, const uint8_t *message, size_t size);
};

void gateway_bodies_init(struct gateway *gateway);

/* Converts the call's body, and then calls target->ask() or answers with an error. For a large body
 * that happens in a later turn, and only if the client is still there. */
void gateway_body_read(struct gateway *gateway, struct http_call *call,
                       const struct gateway_target *target);

/* Calls a streaming method for an HTTP request, and begins the answer. It sets the request's
 * callbacks itself. After an error the caller must still answer the call. Errors: NOMEM; INVALID:
 * the method is not a stream. */
[[nodiscard]] int gateway_stream(struct gateway *gateway, struct http_call *call,
                                 const struct grpc_local_request *request,
                                 const ProtobufCMethodDescriptor *descriptor);

/* Works like gateway_stream(), for methods that wait and then give one answer. INVALID means that
 * the method is not of this kind. */
[[nodiscard]] int gateway_wait(struct gateway *gateway, struct http_call *call,
                               const struct grpc_local_request *request,
                               const ProtobufCMethodDescriptor *descriptor);

/* Converts a message that comes in pieces to JSON. The owner sets the first two fields, and zeroes
 * the rest. */
struct gateway_pieces {
    const ProtobufCMessageDescriptor *output;
    bool is_line;       /* the message is one line of a stream */
    bool is_unfinished; /* a message has begun, and not all of it is written */
    struct json_pieces json;
    struct byte_buffer text;
};

/* Converts the next piece of a message to JSON, and writes it to an HTTP response that has begun.
 * Errors: FULL, CLOSED, NOMEM. */
[[nodiscard]] int gateway_pieces_write(struct gateway_pieces *pieces, struct gateway *gateway,
                                       struct http_call *call, const struct grpc_piece *piece);
void gateway_pieces_release(struct gateway_pieces *pieces);

/* The limit for the memory of one unpacked message. */
#define GATEWAY_MESSAGE_BYTES_MAX ((size_t)1024 * 1024 * 1024)
#define GATEWAY_LARGE_BYTES ((size_t)64 * 1024)

/* Converts a large message to JSON on another thread, and answers `call` when that is done.
 * Takes ownership of `answer`, which contains the message. Returns false, and does nothing, if
 * there is no memory. */
bool gateway_answer_large(struct gateway *gateway, struct http_call *call,
                          const ProtobufCMessageDescriptor *output, struct byte_buffer *answer,
                          const uint8_t *message, size_t size);

void gateway_answer(struct gateway *gateway, struct http_call *call,
                    const ProtobufCMessageDescriptor *output, const uint8_t *message, size_t size);
void gateway_fail(struct http_call *call, enum grpc_status status, const char *text);

static inline void put_text(struct byte_buffer *out, const char *text)
{
    byte_buffer_append(out, text, strlen(text));
}

#endif
