/* SPDX-License-Identifier: MIT */
/* kv_record.c -- writes records, and checks those that come from elsewhere. */
#include "kv_record.h"

#include <string.h>

/* The largest version that a record from untrusted bytes may have. It leaves room for versions
 * to grow without overflow. */
#define NUMBER_MAX (UINT64_C(1) << 62)
#define FLAGS_MAX 15u

/* ---- writing ---- */

static uint8_t *put_bytes(uint8_t *at, struct kv_bytes bytes)
{
    at = varint_put(at, bytes.size);
    if (bytes.size > 0)
        memcpy(at, bytes.data, bytes.size);
    return at + bytes.size;
}

static unsigned record_flags(const struct record *record)
{
    bool first = record->version == 1 && record->create_revision == record->revision.main;

    if (record->tombstone)
        return RECORD_TOMBSTONE | (record->revision.sub != 0 ? RECORD_HAS_SUB : 0u);
    return (record->revision.sub != 0 ? RECORD_HAS_SUB : 0u) | (first ? 0u : RECORD_OVERWRITES) |
           (record->lease != 0 ? RECORD_HAS_LEASE : 0u);
}

uint8_t *kv_record_write(uint8_t *at, const struct record *record)
{
    unsigned flags = record_flags(record);

    *at++ = (uint8_t)flags;
    at = put_bytes(at, record->key);
    at = varint_put(at, (uint64_t)record->revision.main);
    if ((flags & RECORD_HAS_SUB) != 0)
        at = varint_put(at, (uint64_t)record->revision.sub);
    if ((flags & RECORD_OVERWRITES) != 0) {
        at = varint_put(at, (uint64_t)(record->revision.main - record->create_revision));
        at = varint_put(at, (uint64_t)record->version);
    }
    for (unsigned i = 0; (flags & RECORD_HAS_LEASE) != 0 && i < 8; i++)
        *at++ = (uint8_t)((uint64_t)record->lease >> (8 * i));
    return (flags & RECORD_TOMBSTONE) != 0 ? at : put_bytes(at, record->value);
}

/* ---- checking; `at` becomes NULL at the first fault, and stays NULL ---- */

static inline const uint8_t *check_varint(const uint8_t *at, const uint8_t *end,
                                          uint64_t *ret_number)
{
    uint64_t number = 0;

    for (unsigned shift = 0; at != NULL && at < end && shift < 63; shift += 7) {
        uint8_t byte = *at++;

        number |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80) {
            *ret_number = number;
            return at;
        }
    }
    return NULL;
}

static inline const uint8_t *check_bytes(const uint8_t *at, const uint8_t *end,
                                         struct kv_bytes *ret_bytes)
{
    uint64_t size = 0;

    at = check_varint(at, end, &size);
    if (at == NULL || size > (uint64_t)(end - at))
        return NULL;
    *ret_bytes = (struct kv_bytes){at, (size_t)size};
    return at + size;
}

static const uint8_t *check_overwriting(const uint8_t *at, const uint8_t *end,
                                        struct record *record)
{
    uint64_t age = 0, version = 0;

    at = check_varint(at, end, &age);
    at = check_varint(at, end, &version);
    if (at == NULL || age >= (uint64_t)record->revision.main || version == 0 ||
        version > NUMBER_MAX)
        return NULL;
    record->create_revision -= (int64_t)age;
    record->version = (int64_t)version;
    return at;
}

static bool flags_make_sense(unsigned flags)
{
    return flags <= FLAGS_MAX && ((flags & RECORD_TOMBSTONE) == 0 ||
                                  (flags & (RECORD_OVERWRITES | RECORD_HAS_LEASE)) == 0);
}

const uint8_t *kv_record_check_head(const uint8_t *at, const uint8_t *end,
                                    struct record *ret_record)
{
    unsigned flags = at < end ? *at++ : FLAGS_MAX + 1;
    uint64_t main = 0, sub = 0, size = 0;
    struct record record = {.version = 1, .tombstone = (flags & RECORD_TOMBSTONE) != 0};

    if (!flags_make_sense(flags))
        return NULL;
    at = check_bytes(at, end, &record.key);
    at = check_varint(at, end, &main);
    if ((flags & RECORD_HAS_SUB) != 0)
        at = check_varint(at, end, &sub);
    if (at == NULL || record.key.size == 0)
        return NULL;
    record.revision = (struct revision){(int64_t)main, (int64_t)sub};
    record.create_revision = record.revision.main;
    if ((flags & RECORD_OVERWRITES) != 0)
        at = check_overwriting(at, end, &record);
    if (at != NULL && (flags & RECORD_HAS_LEASE) != 0) {
        if (end - at < 8)
            return NULL;
        for (unsigned i = 0; i < 8; i++)
            record.lease |= (int64_t)((uint64_t)*at++ << (8 * i));
    }
    if (record.tombstone) {
        record.create_revision = record.version = 0;
    } else {
        at = check_varint(at, end, &size);
        record.value = (struct kv_bytes){at, (size_t)size};
    }
    *ret_record = record;
    return size <= UINT32_MAX ? at : NULL;
}

const uint8_t *kv_record_check(const uint8_t *at, const uint8_t *end, struct record *ret_record)
{
    at = kv_record_check_head(at, end, ret_record);
    return at == NULL || ret_record->value.size > (size_t)(end - at) ? NULL
                                                                     : at + ret_record->value.size;
}
