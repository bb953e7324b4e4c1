/* SPDX-License-Identifier: MIT */
/* protobuf_wire.h -- reads and writes protobuf's wire format directly. The few messages of the hot
 * path use this, and all others go through protobuf-c.
 *
 *   tag     varint: field number << 3 | kind; kinds: 0 varint, 1 eight bytes, 2 length and bytes, 5 four bytes
 *   length  varint
 *
 * A request is decoded into a plain struct, by a table that has one entry for each field. Bytes are
 * borrowed from the message. Unknown fields are skipped. If a field comes twice, the last one wins.
 */
#ifndef DECREE_ETCD_PROTOBUF_WIRE_H
#define DECREE_ETCD_PROTOBUF_WIRE_H

#include "bytes.h"
#include "command.h"

enum wire_kind { WIRE_BYTES = 1, WIRE_INT64, WIRE_INT32, WIRE_BOOL };

/* An entry of the table for wire_read(). The entry at index n describes field n + 1. */
struct wire_field {
    enum wire_kind kind;
    size_t offset; /* where the value goes in the target struct; `kind` gives its type */
};

/* Decodes the message into the zeroed struct at ret_struct. Returns false if it is malformed. */
bool wire_read(const uint8_t *message, size_t size, const struct wire_field *fields,
               size_t field_count, void *ret_struct);

/* One field of a message, as wire_next() returns it. It has either bytes or a number. Use this for
 * repeated fields. */
struct wire_item {
    uint32_t field;
    bool is_bytes;
    struct kv_bytes bytes;
    uint64_t number;
};

/* Reads the next field of the message. Returns false at its end. If the message is malformed, it
 * also returns false, and the reader is marked as failed. */
bool wire_next(struct reader *reader, struct wire_item *ret_item);

/* Returns the last field with this number, or a zeroed item. */
struct wire_item wire_find(struct kv_bytes message, uint32_t field);

/* These measure and write fields. As in proto3, a field that is zero or empty is left out. The sizes
 * are for fields with a number from 1 to 15. */
static inline size_t wire_int_size(uint64_t number)
{
    return number == 0 ? 0 : 1 + varint_bytes(number);
}

static inline size_t wire_bytes_size(size_t size)
{
    return size == 0 ? 0 : 1 + varint_bytes(size) + size;
}

void wire_write_int(struct writer *writer, uint32_t field, uint64_t number);
void wire_write_bytes(struct writer *writer, uint32_t field, struct kv_bytes bytes);

/* Writes the tag and length of a nested message, even if that message is empty. */
void wire_write_message_head(struct writer *writer, uint32_t field, size_t size);

#endif
