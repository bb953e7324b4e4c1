/* SPDX-License-Identifier: MIT */
/* reply.h -- assembles the answer to one gRPC call from its HTTP/2 headers and data.
 *
 * An answer consists of a header block, the messages, and a trailer block. A stream has any number
 * of messages, and any other answer has one. An error may come as a single header block. Each
 * message is framed like this:
 *
 *     byte 0      0: not compressed; 1: compressed, which we never asked for
 *     bytes 1-4   size of what follows, big-endian
 *     then        the protobuf message
 *
 * The server is not trusted. A malformed answer becomes an error, such as INTERNAL or UNKNOWN, with
 * a text.
 */
#ifndef DECREE_RPC_REPLY_H
#define DECREE_RPC_REPLY_H

#include <stddef.h>
#include <stdint.h>

#include "byte_buffer.h"
#include "grpc_status.h"

#define REPLY_HEAD_BYTES 5u
#define REPLY_BYTES_MAX ((size_t)INT32_MAX)
#define REPLY_TEXT_BYTES 512u

struct reply {
    unsigned http_status;        /* the HTTP status, or 0 if none has arrived yet */
    bool has_status;             /* a grpc-status came */
    bool too_large;              /* the body was too large, and was dropped */
    enum grpc_status code;       /* set by reply_finish() */
    char text[REPLY_TEXT_BYTES]; /* the text of an error, cut to fit */
    char hint[REPLY_TEXT_BYTES]; /* the server's advice for the error; may be empty */
    struct byte_buffer body;
};

void reply_init(struct reply *reply);
void reply_release(struct reply *reply);

/* Takes in one header or trailer field. */
void reply_header(struct reply *reply, const uint8_t *name, size_t name_size, const uint8_t *value,
                  size_t value_size);

/* Takes in a piece of the body. */
void reply_data(struct reply *reply, const uint8_t *data, size_t size);

/* Returns the message of a stream that begins at this offset of the body, or NULL if it is
 * incomplete. The message is borrowed. */
const uint8_t *reply_next_message(const struct reply *reply, size_t at, size_t *ret_size);

/* Removes the first `size` bytes of a stream's body, after their messages were handled. */
void reply_drop(struct reply *reply, size_t size);

/* Checks the answer when the server has ended it, and sets `code` and `text`. A stream must have no
 * bytes left, and any other answer must have exactly one message. */
void reply_finish(struct reply *reply, bool is_stream);

/* Sets an error that the client itself has found, such as a lost connection. */
void reply_fail(struct reply *reply, enum grpc_status code, const char *text);

/* Returns the answer's message, which is borrowed. The code must be OK. */
const uint8_t *reply_message(const struct reply *reply, size_t *ret_size);

#endif
