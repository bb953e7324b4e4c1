/* SPDX-License-Identifier: MIT */
/* kv_record.h -- a change to one key, and its bytes in slabs (store.h) and images (image.h).
 *
 *   byte      flags, a bit each: 1 TOMBSTONE, 2 HAS_SUB, 4 OVERWRITES, 8 HAS_LEASE
 *   varint    size of the key, then the key
 *   varint    revision.main
 *   varint    revision.sub                     if HAS_SUB; else it is 0
 *   varint    main - create_revision           if OVERWRITES; else they are the same
 *   varint    version                          if OVERWRITES; else it is 1
 *   8 bytes   lease, little-endian             if HAS_LEASE; else it is 0
 *   varint    size of the value, then it       unless TOMBSTONE
 *
 * The record of a key's first put takes 8 bytes in addition to the key and the value. That holds
 * for values of up to 16 KiB, and for the first 268 million revisions. The key is near the front,
 * because most reads of a record only compare its key for the index. Images and slab files contain
 * these bytes, so a change to them needs new versions of both formats.
 */
#ifndef DECREE_KV_KV_RECORD_H
#define DECREE_KV_KV_RECORD_H

#include <stddef.h>
#include <stdint.h>

#include "bytes.h"
#include "command.h"
#include "revision.h"

#define RECORD_HEAD_BYTES_MAX (1u + 5u * VARINT_BYTES_MAX + 8u + VARINT_BYTES_MAX)

enum record_flag {
    RECORD_TOMBSTONE = 1,
    RECORD_HAS_SUB = 2,
    RECORD_OVERWRITES = 4,
    RECORD_HAS_LEASE = 8
};

/* A prefetch of a record asks for this many bytes, which usually reach to the end of the key. */
#define KV_RECORD_USUAL_HEAD_BYTES 60u

/* One change of a key. A tombstone has only a key and a revision. */
struct record {
    struct revision revision;
    struct kv_bytes key, value;
    int64_t create_revision; /* the main revision at which the key was created */
    int64_t version;
    int64_t lease;
    bool tombstone;
};

/* Writes the record, and returns its end. `at` must have room for RECORD_HEAD_BYTES_MAX bytes, the
 * key and the value. */
uint8_t *kv_record_write(uint8_t *at, const struct record *record);

/* Parses a record from untrusted bytes. Returns its end, or NULL if it is invalid or extends beyond
 * `end`. */
const uint8_t *kv_record_check(const uint8_t *at, const uint8_t *end, struct record *ret_record);

/* Works like kv_record_check(), but stops where the bytes of the value would begin. */
const uint8_t *kv_record_check_head(const uint8_t *at, const uint8_t *end,
                                    struct record *ret_record);

/* ---- reading; needs no checks: kv_record_write() wrote the bytes, or kv_record_check() passed ---- */

static inline const uint8_t *kv_record_read_varint(const uint8_t *at, uint64_t *ret_number)
{
    uint64_t number = *at & 0x7f;

    for (unsigned shift = 7; (*at++ & 0x80) != 0; shift += 7)
        number |= (uint64_t)(*at & 0x7f) << shift;
    *ret_number = number;
    return at;
}

static inline const uint8_t *kv_record_read_bytes(const uint8_t *at, struct kv_bytes *ret_bytes)
{
    uint64_t size;

    at = kv_record_read_varint(at, &size);
    *ret_bytes = (struct kv_bytes){at, (size_t)size};
    return at + size;
}

/* Reads the key only, which is quicker. */
static inline struct kv_bytes kv_record_read_key(const uint8_t *at)
{
    struct kv_bytes key;

    (void)kv_record_read_bytes(at + 1, &key);
    return key;
}

static inline int64_t kv_record_read_main(const uint8_t *at)
{
    struct kv_bytes key;
    uint64_t main;

    (void)kv_record_read_varint(kv_record_read_bytes(at + 1, &key), &main);
    return (int64_t)main;
}

/* Parses a record, and returns its end. */
static inline const uint8_t *kv_record_read(const uint8_t *at, struct record *ret_record)
{
    unsigned flags = *at++;
    uint64_t number;
    struct record record = {.version = 1, .tombstone = (flags & RECORD_TOMBSTONE) != 0};

    at = kv_record_read_bytes(at, &record.key);
    at = kv_record_read_varint(at, &number);
    record.revision.main = (int64_t)number;
    record.create_revision = record.tombstone ? 0 : record.revision.main;
    if ((flags & RECORD_HAS_SUB) != 0) {
        at = kv_record_read_varint(at, &number);
        record.revision.sub = (int64_t)number;
    }
    if ((flags & RECORD_OVERWRITES) != 0) {
        at = kv_record_read_varint(at, &number);
        record.create_revision = record.revision.main - (int64_t)number;
        at = kv_record_read_varint(at, &number);
        record.version = (int64_t)number;
    }
    if ((flags & RECORD_HAS_LEASE) != 0) {
        for (unsigned i = 0; i < 8; i++)
            record.lease |= (int64_t)((uint64_t)at[i] << (8 * i));
        at += 8;
    }
    if (record.tombstone)
        record.version = 0;
    else
        at = kv_record_read_bytes(at, &record.value);
    *ret_record = record;
    return at;
}

#endif
