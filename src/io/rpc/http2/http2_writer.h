/* SPDX-License-Identifier: MIT */
/* http2_writer.h -- the queue of all frames but DATA that a connection has to send. It is pure.
 *
 * Header fields are written as literals (RFC 7541, 6.2.2), except for the three that every
 * successful gRPC answer has, which take one byte each. ":status: 200" is in HPACK's static table.
 * The first answer adds content-type and grpc-status to the client's dynamic table, and later
 * answers refer to those entries. So header blocks must be sent in the order in which they were
 * queued.
 *
 * If memory runs out, bytes.failed is set, and the connection must end. A struct that is all
 * zero is an empty queue.
 */
#ifndef DECREE_RPC_HTTP2_WRITER_H
#define DECREE_RPC_HTTP2_WRITER_H

#include "byte_buffer.h"

struct http2_field {
    const char *name, *value;
    size_t name_size, value_size;
};

#define HTTP2_FIELD(name, value) {(name), (value), sizeof(name) - 1, sizeof(value) - 1}

struct http2_setting {
    uint16_t id;
    uint32_t value;
};

#define HTTP2_TABLE_FIELDS 2u

struct http2_writer {
    struct byte_buffer bytes;
    size_t taken;
    uint32_t frame_count; /* the frames added since the queue was last empty */
    /* The order in which "content-type: application/grpc" and "grpc-status: 0" entered the client's
     * HPACK table. Each entry is 1 or 2, or 0 if its field is not in the table. */
    uint8_t places[HTTP2_TABLE_FIELDS];
    uint8_t place_count;
    bool has_no_table, owes_table_size;
};

void http2_write_head(uint8_t *head, size_t length, uint8_t type, uint8_t flags, int32_t id);

void http2_write_frame(struct http2_writer *writer, uint8_t type, uint8_t flags, int32_t id,
                       const void *payload, size_t size);
/* Writes an RST_STREAM or a WINDOW_UPDATE. */
void http2_write_number(struct http2_writer *writer, uint8_t type, int32_t id, uint32_t number);
void http2_write_settings(struct http2_writer *writer, const struct http2_setting *settings,
                          size_t count);
void http2_write_goaway(struct http2_writer *writer, int32_t last_id, uint32_t code,
                        const char *reason);
/* Queues a header block. The fields' names are converted to lower case. */
void http2_write_fields(struct http2_writer *writer, int32_t id, const struct http2_field *fields,
                        size_t count, bool ends_stream);

/* Reports that the client has set the size of its HPACK table, with SETTINGS_HEADER_TABLE_SIZE. */
void http2_writer_limit_table(struct http2_writer *writer, uint32_t bytes);

static inline bool http2_writer_is_empty(const struct http2_writer *writer)
{
    return writer->bytes.size == 0;
}

/* Moves queued bytes to the target, and returns how many. */
size_t http2_writer_take(struct http2_writer *writer, uint8_t *target, size_t room);

#endif
