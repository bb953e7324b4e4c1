/* SPDX-License-Identifier: MIT */
/* protobuf_wire.c -- see protobuf_wire.h. The input is untrusted. */
#include "protobuf_wire.h"

enum { KIND_VARINT = 0, KIND_64 = 1, KIND_BYTES = 2, KIND_32 = 5 };

static void skip(struct reader *reader, unsigned kind)
{
    if (kind == KIND_VARINT)
        read_varint(reader);
    else if (kind == KIND_64)
        read_bytes(reader, 8);
    else if (kind == KIND_BYTES)
        read_sized_bytes(reader);
    else if (kind == KIND_32)
        read_bytes(reader, 4);
    else
        reader->failed = true;
}

static void read_field(struct reader *reader, const struct wire_field *field, unsigned kind,
                       uint8_t *ret_struct)
{
    void *place = ret_struct + field->offset;

    if (kind != (field->kind == WIRE_BYTES ? KIND_BYTES : KIND_VARINT)) {
        reader->failed = true;
        return;
    }
    switch (field->kind) {
    case WIRE_BYTES:
        *(struct kv_bytes *)place = read_sized_bytes(reader);
        break;
    case WIRE_INT64:
        *(int64_t *)place = (int64_t)read_varint(reader);
        break;
    case WIRE_INT32:
        *(int32_t *)place = (int32_t)read_varint(reader);
        break;
    case WIRE_BOOL:
        *(bool *)place = read_varint(reader) != 0;
        break;
    }
}

bool wire_read(const uint8_t *message, size_t size, const struct wire_field *fields,
               size_t field_count, void *ret_struct)
{
    struct reader reader;

    reader_init(&reader, message, size);
    while (!reader.failed && reader_left(&reader) > 0) {
        uint64_t tag = read_varint(&reader);
        uint64_t number = tag >> 3;

        if (reader.failed || number == 0 || number > UINT32_MAX >> 3)
            return false;
        if (number <= field_count)
            read_field(&reader, &fields[number - 1], (unsigned)(tag & 7), ret_struct);
        else
            skip(&reader, (unsigned)(tag & 7));
    }
    return !reader.failed;
}

bool wire_next(struct reader *reader, struct wire_item *ret_item)
{
    uint64_t tag;

    if (reader->failed || reader_left(reader) == 0)
        return false;
    tag = read_varint(reader);
    if (tag >> 3 == 0 || tag >> 3 > UINT32_MAX >> 3)
        reader->failed = true;
    *ret_item = (struct wire_item){.field = (uint32_t)(tag >> 3),
                                   .is_bytes = (tag & 7) == KIND_BYTES};
    if (ret_item->is_bytes)
        ret_item->bytes = read_sized_bytes(reader);
    else if ((tag & 7) == KIND_VARINT)
        ret_item->number = read_varint(reader);
    else
        skip(reader, (unsigned)(tag & 7));
    return !reader->failed;
}

void wire_write_int(struct writer *writer, uint32_t field, uint64_t number)
{
    if (number == 0)
        return;
    write_varint(writer, (uint64_t)field << 3 | KIND_VARINT);
    write_varint(writer, number);
}

void wire_write_bytes(struct writer *writer, uint32_t field, struct kv_bytes bytes)
{
    if (bytes.size == 0)
        return;
    wire_write_message_head(writer, field, bytes.size);
    write_bytes(writer, bytes.data, bytes.size);
}

void wire_write_message_head(struct writer *writer, uint32_t field, size_t size)
{
    write_varint(writer, (uint64_t)field << 3 | KIND_BYTES);
    write_varint(writer, size);
}

struct wire_item wire_find(struct kv_bytes message, uint32_t field)
{
    struct wire_item item, found = {0};
    struct reader reader;

    if (message.size == 0)
        return found;
    reader_init(&reader, message.data, message.size);
    while (wire_next(&reader, &item))
        if (item.field == field)
            found = item;
    return found;
}
