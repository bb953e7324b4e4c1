/* SPDX-License-Identifier: MIT */
/* json_pieces.h -- converts a Protocol Buffers message to JSON while its bytes arrive in pieces.
 * It is pure.
 *
 * The JSON is that of protobuf_json_write(), with the fields in the order in which they arrive.
 * Small fields are gathered and converted whole. Large nested messages and large `bytes` fields
 * are converted as they arrive. So the conversion needs only a few KiB of memory, however large
 * the message is.
 *
 * The items of a repeated field must arrive without other fields between them.
 */
#ifndef DECREE_SERVER_JSON_PIECES_H
#define DECREE_SERVER_JSON_PIECES_H

#include <protobuf-c/protobuf-c.h>

#include "arena.h"
#include "byte_buffer.h"

struct json_level;

struct json_pieces {
    struct json_level *levels; /* the open messages, the outermost first */
    size_t depth, level_capacity;
    /* This collects an incomplete field, or an incomplete group of three bytes for base64. */
    struct byte_buffer field;
    struct byte_buffer text;
    size_t bytes_left; /* the remaining bytes of a large `bytes` field */
    bool failed;
};

/* Begins a message of `size` bytes. `pieces` must be all zero, or have completed its last message.
 * `size` must not be 0. */
void json_pieces_begin(struct json_pieces *pieces, const ProtobufCMessageDescriptor *descriptor,
                       size_t size, struct byte_buffer *out);

/* Appends the JSON for the next bytes. The arena is used and reset. If the message is malformed or
 * memory runs out, it sets out->failed. */
void json_pieces_add(struct json_pieces *pieces, const uint8_t *data, size_t size,
                     struct arena *arena, struct byte_buffer *out);

void json_pieces_release(struct json_pieces *pieces);

#endif
