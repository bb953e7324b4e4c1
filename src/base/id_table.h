/* SPDX-License-Identifier: MIT */
/* id_table.h -- a hash table that finds structs by a number that a client may choose.
 *
 * The hash has a secret seed, so a client cannot force collisions. Each bucket is a chain. The
 * number of buckets doubles when the table has as many entries as buckets. Doubling never moves an
 * entry to a lower bucket. So a scan in bucket order misses no entry, even if the table grows
 * during the scan.
 */
#ifndef DECREE_BASE_ID_TABLE_H
#define DECREE_BASE_ID_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct id_link {          /* Each struct that is stored in the table embeds one of these links. */
    struct id_link *next; /* the next entry in the same bucket */
    int64_t id;
};

struct id_table {  /* A table is empty if all its fields but `seed` are zero. */
    uint64_t seed; /* the seed of the hash (random_seed.h); set it before the first entry */
    struct id_link **buckets;
    size_t bucket_count, count; /* bucket_count is a power of two, or 0 */
};

/* Returns the entry with this id, or NULL if there is none. */
struct id_link *id_table_find(const struct id_table *table, int64_t id);

/* Adds an entry with a new id. A table without buckets gets buckets_min, which is a power of two.
 * Returns false if memory runs out. */
bool id_table_add(struct id_table *table, struct id_link *link, size_t buckets_min);
void id_table_remove(struct id_table *table, const struct id_link *link);

/* Frees the buckets, but not the entries. The table is then empty, and keeps its seed. */
void id_table_release(struct id_table *table);

#endif
