/* SPDX-License-Identifier: MIT */
/* slab_file.h -- the bytes of a slab file, and how a record is found and checked in them.
 *
 * A file has the records of some full slabs. Each slab is divided into a table, which has all that the index needs, and its
 * large values. The tables come first, so a start reads only the beginning of each file. A list (image.h) says where the
 * parts of each slab are, and which of its records are dead. A file is written once. Later only dead values become holes.
 *
 * Numbers are little-endian.
 *
 * FILE, with the name NUMBER.slabs; the number has 16 hexadecimal digits
 *      0  8  "decreeS\n"
 *      8  4  version of the format: 1. Commit 6abcf6c3 is the first that writes it
 *     12  4  zero
 *     16     the table of each slab
 *            zeros, up to the next block of the file system
 *            the values of each slab, without gaps
 *
 * TABLE
 *            for each record, in the order of revisions:
 *              4  its name: the offset that it had in the slab, which stays a part of its position (store.h)
 *              4  the offset of its item in the table. An item ends where the next begins
 *            the items
 *
 * ITEM
 *      0  4  check: the upper half of (c ^ (name << 32 | n)) * 0x9e3779b97f4a7c15, where c is the quick checksum
 *            (quick_checksum.h) of the rest of the item, and n counts the table's records from 0
 *      4     the record (kv_record.h). In place of a value of more than 128 bytes:
 *              4  the offset of the value among those of the slab
 *              8  the sum of the record (slab_sums.h)
 */
#ifndef DECREE_KV_SLAB_FILE_H
#define DECREE_KV_SLAB_FILE_H

#include "kv_record.h"

/* The magic, the version and the zeros with which a slab file begins. The string's terminating zero
 * is the header's last byte. */
#define SLAB_FILE_HEADER "decreeS\n\1\0\0\0\0\0\0"
#define SLAB_FILE_HEADER_BYTES 16u
#define SLAB_NEAR_VALUE_BYTES_MAX 128u /* A larger value is stored apart from its table. */
#define SLAB_ENTRY_BYTES 8u

/* The table of one slab in a mapped file. Its bytes are untrusted. */
struct slab_table {
    const uint8_t *bytes, *values;
    uint32_t size, value_bytes;
    uint32_t count; /* the number of records; `size` has room for that many entries */
    uint32_t end;   /* While the slab was in memory, all its records had offsets below this one. */
};

struct slab_item {
    struct record record;
    struct kv_bytes head; /* the record's bytes, without a value that is stored outside the table */
    /* The record's offset in the slab, which is called its name, and its whole size. */
    uint32_t name, size;
    uint64_t sum;
};

static inline bool slab_item_is_apart(const struct slab_item *item)
{
    return item->record.value.size > SLAB_NEAR_VALUE_BYTES_MAX;
}

/* Returns the bytes that the item takes in its table, with its entry. */
uint32_t slab_item_table_bytes(const struct slab_item *item);

/* Returns slab_item_table_bytes(), plus the size of a value that is stored apart. */
uint32_t slab_item_file_bytes(const struct slab_item *item);

/* Returns the name of the record at this index, which is the offset that it had in the slab.
 * Nothing is checked. */
uint32_t slab_table_name(const struct slab_table *table, uint32_t at);

/* Returns true if the records' offsets in the slab (their names) are in ascending order. It
 * checks the dead records too, because slab_table_search() also reads their names. */
bool slab_table_is_sorted(const struct slab_table *table);

/* Returns the number of records whose offset in the slab is below `name`. Damage in the table
 * can make the result wrong, so the caller must check the records on both sides of it. */
uint32_t slab_table_search(const struct slab_table *table, uint32_t name);

/* Reads and checks the record at this index, but does not touch a value that is stored outside the
 * table. Returns false if the record is damaged. */
bool slab_table_read(const struct slab_table *table, uint32_t at, struct slab_item *ret_item);

/* Returns only the head of the record that had the offset `name` in the slab, which is quicker.
 * Returns NULL if it is damaged. */
const uint8_t *slab_table_head(const struct slab_table *table, uint32_t name);

/* Prefetches the table entry of the record that had the offset `name` in the slab. */
void slab_table_prefetch(const struct slab_table *table, uint32_t name);

/* Prefetches the record that had the offset `name` in the slab. To find it, this reads its table
 * entry, which may be damaged. */
void slab_table_prefetch_item(const struct slab_table *table, uint32_t name);

/* Returns true if the value of an item from slab_table_read() matches its checksum. */
bool slab_item_is_whole(const struct slab_item *item);

/* Tries to repair a damaged value that is stored outside the table. It tries every change of a
 * single byte, and returns true if one of them gives the record's sum. ret_value must have room
 * for the value.
 *
 * The time is limited, so in a large value only the first bytes are tried. These matter most for
 * comparing the value.
 */
bool slab_item_find_value(const struct slab_item *item, uint8_t *ret_value);

/* Reads the head of a damaged record without verifying its checksum, so any field may be wrong.
 * Returns false if the bytes cannot be parsed. */
bool slab_table_peek(const struct slab_table *table, uint32_t at, struct record *ret_record);

/* Returns true if the table's entry `at` is out of order, and points to the same item as another
 * entry. Then slab_table_peek() may show the wrong record. */
bool slab_table_shares_item(const struct slab_table *table, uint32_t at);

/* To begin a table, set `bytes`, set `count` to the number of all its records, and zero the
 * rest. */
struct slab_table_writer {
    uint8_t *bytes;
    uint32_t count;
    uint32_t written, item_bytes, value_bytes;
};

/* Adds the next record to the table. The caller must have made room for slab_item_table_bytes(),
 * and writes the values in the same order. */
void slab_table_add(struct slab_table_writer *writer, const struct slab_item *item);

#endif
