/* SPDX-License-Identifier: MIT */
/* gateway_inside.h -- what the files of the gateway share, and nobody else knows.
 *
 *     gateway.c         paths; methods that answer once
 *     gateway_large.c   large answers of these
 *     gateway_pieces.c  messages that come in pieces
 *     gateway_stream.c  methods that answer with a stream
 */
#ifndef DECREE_SERVER_GATEWAY_INSIDE_H
#define DECREE_SERVER_GATEWAY_INSIDE_H

#include "gateway.h"
#include "json_pieces.h"

/* etcd's gateway tells where its answers come from. */
#define GATEWAY_HEADER ((struct http_field){"Grpc-Metadata-Content-Type", "application/grpc"})

/* Calls the method and begins the answer; who it is that is told of the end is set here. Errors, and the
 * call is still to be answered: NOMEM; INVALID: the method is no stream. */
int gateway_stream(struct gateway *gateway, struct http_call *call,
                   const struct grpc_local_request *request,
                   const ProtobufCMethodDescriptor *descriptor);

/* Likewise, for methods that wait and then give one answer. INVALID: the method is none of these. */
int gateway_wait(struct gateway *gateway, struct http_call *call,
                 const struct grpc_local_request *request,
                 const ProtobufCMethodDescriptor *descriptor);

struct gateway_pieces { /* the owner sets the first two, and zeros the rest */
    const ProtobufCMessageDescriptor *output;
    bool is_line;       /* of a stream */
    bool is_unfinished; /* a message has begun, and not all of it is written */
    struct json_pieces json;
    struct byte_buffer text;
};

/* Writes a piece to a call whose stream has begun. Errors: FULL, CLOSED, NOMEM. */
int gateway_pieces_write(struct gateway_pieces *pieces, struct gateway *gateway,
                         struct http_call *call, const struct grpc_piece *piece);
void gateway_pieces_release(struct gateway_pieces *pieces);

#define GATEWAY_MESSAGE_BYTES_MAX ((size_t)1024 * 1024 * 1024) /* of one message, unpacked */
#define GATEWAY_LARGE_BYTES ((size_t)64 * 1024)

/* Answers a kept call, some time later, with a message that is too large to be converted at once; takes
 * over the buffer that it is in. Returns false, and did nothing, if there is no memory. */
bool gateway_answer_large(struct gateway *gateway, struct http_call *call,
                          const ProtobufCMessageDescriptor *output, struct byte_buffer *answer,
                          const uint8_t *message, size_t size);

void gateway_answer(struct gateway *gateway, struct http_call *call,
                    const ProtobufCMessageDescriptor *output, const uint8_t *message, size_t size);
void gateway_fail(struct http_call *call, enum grpc_status status, const char *text);

#endif
