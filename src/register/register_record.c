/* SPDX-License-Identifier: MIT */
/* register_record.c -- see register_record.h. */
#include "register_record.h"

#include <assert.h>

#include "bytes.h"
#include "value.h"

/* The fields of a record take at most this size, without the bytes of its key and value. */
#define FIELDS_BYTES_MAX (1u + 8u * VARINT_BYTES_MAX)

bool register_record_has_key(enum register_record_kind kind)
{
    return kind != REGISTER_BOOT && kind != REGISTER_FENCE && kind != REGISTER_SALVAGE;
}

static bool register_record_has_value(enum register_record_kind kind)
{
    return kind == REGISTER_VOTE || kind == REGISTER_LATE_VOTE || kind == REGISTER_LEARNED;
}

static bool register_record_has_ballot(enum register_record_kind kind)
{
    return register_record_has_key(kind) && kind != REGISTER_COMPACT;
}

static void register_record_write_fields(struct writer *writer,
                                         const struct register_record *record)
{
    write_u8(writer, (uint8_t)record->kind);
    if (record->kind == REGISTER_BOOT)
        write_varint(writer, record->incarnation);
    if (record->kind == REGISTER_FENCE)
        write_varint(writer, record->era);
    if (!register_record_has_key(record->kind))
        return;
    write_varint(writer, record->key.size);
    write_bytes(writer, record->key.data, record->key.size);
    write_varint(writer, record->version);
    if (register_record_has_ballot(record->kind)) {
        write_varint(writer, record->ballot.round);
        write_varint(writer, record->ballot.node);
    }
    if (!register_record_has_value(record->kind))
        return;
    write_varint(writer, record->mark.node);
    write_varint(writer, record->mark.incarnation);
    write_varint(writer, record->mark.sequence);
    write_bytes(writer, record->value, record->value_size);
}

struct decree_value *register_record_encode(const struct register_record *record)
{
    size_t room = FIELDS_BYTES_MAX + record->key.size + record->value_size;
    struct decree_value *value = value_new(room);
    struct writer writer;

    if (value == NULL)
        return NULL;
    writer_init(&writer, value_buffer(value), room);
    register_record_write_fields(&writer, record);
    assert(!writer.failed);
    value->size = (uint32_t)(writer.at - value->data);
    return value;
}

static void register_record_read_key(struct reader *reader, struct decree_register_key *key)
{
    uint64_t size = read_varint(reader);

    if (size == 0 || size > DECREE_REGISTER_KEY_BYTES_MAX) {
        reader->failed = true;
        return;
    }
    key->size = (uint32_t)size;
    key->data = read_bytes(reader, key->size);
}

static void register_record_read_fields(struct reader *reader, struct register_record *record)
{
    if (record->kind == REGISTER_BOOT)
        record->incarnation = read_varint(reader);
    if (record->kind == REGISTER_FENCE)
        record->era = read_varint(reader);
    if (!register_record_has_key(record->kind))
        return;
    register_record_read_key(reader, &record->key);
    record->version = read_varint(reader);
    /* No request can create such a high version, and the next version's number could overflow. */
    if (record->version > INT64_MAX)
        reader->failed = true;
    if (register_record_has_ballot(record->kind)) {
        record->ballot.round = read_varint(reader);
        record->ballot.node = read_varint_u32(reader);
    }
    if (!register_record_has_value(record->kind))
        return;
    record->mark.node = read_varint_u32(reader);
    record->mark.incarnation = read_varint(reader);
    record->mark.sequence = read_varint(reader);
    record->value_size = (uint32_t)reader_left(reader);
    record->value = read_bytes(reader, record->value_size);
}

bool register_record_decode(const struct decree_value *bytes, struct register_record *ret_record)
{
    struct reader reader;

    reader_init(&reader, bytes->data, bytes->size);
    *ret_record = (struct register_record){.kind = (enum register_record_kind)read_u8(&reader)};
    if (ret_record->kind < REGISTER_BOOT || ret_record->kind > REGISTER_SALVAGE)
        return false;
    register_record_read_fields(&reader, ret_record);
    return reader_done(&reader);
}
