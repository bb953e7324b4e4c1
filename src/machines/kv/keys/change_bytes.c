/* SPDX-License-Identifier: MIT */
/* change_bytes.c -- see change_bytes.h. */
#include "change_bytes.h"

#define NUMBER_MAX (UINT64_C(1) << 61)

size_t kv_change_bytes_max(const struct kv_change *change)
{
    return 1 + 6 * VARINT_BYTES_MAX + 8 + change->pair.key.size + change->pair.value.size;
}

void kv_change_write(struct writer *writer, const struct kv_change *change)
{
    write_u8(writer, change->deleted);
    write_varint(writer, (uint64_t)change->pair.mod_revision);
    write_varint(writer, (uint64_t)change->sub);
    write_sized_bytes(writer, change->pair.key);
    if (change->deleted)
        return;
    write_varint(writer, (uint64_t)change->pair.create_revision);
    write_varint(writer, (uint64_t)change->pair.version);
    write_u64(writer, (uint64_t)change->pair.lease);
    write_sized_bytes(writer, change->pair.value);
}

static int64_t read_number(struct reader *reader)
{
    uint64_t number = read_varint(reader);

    reader->failed = reader->failed || number >= NUMBER_MAX;
    return reader->failed ? 0 : (int64_t)number;
}

bool kv_change_read(struct reader *reader, struct kv_change *ret_change)
{
    unsigned deleted = read_u8(reader);
    struct kv_change change = {.deleted = deleted == 1};
    struct kv_pair *pair = &change.pair;

    pair->mod_revision = read_number(reader);
    change.sub = read_number(reader);
    pair->key = read_sized_bytes(reader);
    if (!change.deleted) {
        pair->create_revision = read_number(reader);
        pair->version = read_number(reader);
        pair->lease = (int64_t)read_u64(reader);
        pair->value = read_sized_bytes(reader);
    }
    *ret_change = change;
    if (reader->failed || deleted > 1 || pair->mod_revision < 2 || pair->key.size == 0)
        return false;
    return change.deleted || (pair->version >= 1 && pair->create_revision > 1 &&
                              pair->create_revision <= pair->mod_revision &&
                              (pair->version > 1 || pair->create_revision == pair->mod_revision));
}
