/* SPDX-License-Identifier: MIT */
/* id_table.h -- a hash table that finds structs by a number that a client may choose.
 *
 * The hash has a secret seed, so a client cannot force collisions. Each bucket is a chain.
 *
 * The table never grows in one piece (linear hashing). When it has as many entries as buckets, an
 * addition appends one bucket, which takes about half of the entries of one earlier bucket:
 *
 *     buckets   0 1 2 3 4 5 6 7 | 8 9 10          the next addition splits bucket 3 into 3 and 11
 *
 * So an entry only moves to the last bucket, and a scan in bucket order misses no entry, even if
 * the table grows during the scan. The buckets lie in segments of doubling size, which are neither
 * copied nor cleared.
 */
#ifndef DECREE_BASE_ID_TABLE_H
#define DECREE_BASE_ID_TABLE_H

#include <stddef.h>
#include <stdint.h>

struct allocator;

struct id_link {          /* Each struct that is stored in the table embeds one of these links. */
    struct id_link *next; /* the next entry in the same bucket */
    int64_t id;
};

struct id_table {  /* A table is empty if all its fields but `seed` are zero. */
    uint64_t seed; /* the seed of the hash (random_seed.h); set it before the first entry */
    struct id_link ***segments;
    size_t bucket_count, count;
};

/* Returns the entry with this id, or NULL if there is none. */
struct id_link *id_table_find(const struct id_table *table, int64_t id);

/* Adds an entry with a new id. A table always gets the same allocator, or always NULL, which means
 * the C library. Returns false if that has no memory. */
bool id_table_add(struct id_table *table, struct id_link *link, struct allocator *allocator);
void id_table_remove(struct id_table *table, const struct id_link *link);

/* Frees the buckets, but not the entries. The table is then empty, and keeps its seed. */
void id_table_release(struct id_table *table, struct allocator *allocator);

/* Returns the first entry of a bucket, or NULL. It prefetches for a scan in bucket order. */
struct id_link *id_table_chain(const struct id_table *table, size_t bucket);

/* These return the bucket of an id, and the bucket that is split next. An addition changes no other
 * bucket that exists. The table must have buckets. */
size_t id_table_bucket_of(const struct id_table *table, int64_t id);
size_t id_table_next_split(const struct id_table *table);

#endif
