/* SPDX-License-Identifier: MIT */
/* hash_table.h -- a hash table of pointers. It uses open addressing and linear probing, without
 * tombstones.
 *
 *     slots:  [ . | a | b | . | c | . | . | d ]     a to d: structs that begin with a hash_entry
 *
 * The owner of an entry computes its hash, and compares entries with equal hashes. Half of the
 * slots stay free, so a probe is short. A removal moves later entries back, so that they are still
 * found.
 */
#ifndef DECREE_BASE_HASH_TABLE_H
#define DECREE_BASE_HASH_TABLE_H

#include <stddef.h>
#include <stdint.h>

struct hash_entry {
    uint64_t hash;
};

struct hash_table { /* all zero: empty */
    struct hash_entry **slots;
    size_t slot_count; /* a power of two, or 0 */
    size_t count;
};

/* Frees the slots, not the entries. */
void hash_table_release(struct hash_table *table);

/* Makes room for count entries in all. Returns false if memory runs out; then nothing has
 * changed. */
bool hash_table_reserve(struct hash_table *table, size_t count);

/* Adds an entry. Room must have been reserved with hash_table_reserve(). */
void hash_table_insert(struct hash_table *table, struct hash_entry *entry);
void hash_table_remove(struct hash_table *table, struct hash_entry *entry);

/* Begins a search for the entries with this hash. Returns the first `place` for
 * hash_table_next(). */
size_t hash_table_begin(const struct hash_table *table, uint64_t hash);

/* Returns the next entry with this hash, or NULL, and advances place. */
struct hash_entry *hash_table_next(const struct hash_table *table, uint64_t hash, size_t *place);

#endif
