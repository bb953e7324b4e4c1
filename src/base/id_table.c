/* SPDX-License-Identifier: MIT */
/* id_table.c -- see id_table.h. */
#include "id_table.h"

#include <assert.h>
#include <stdlib.h>

#include "byte_order.h"
#include "checksum.h"

static struct id_link **id_bucket(const struct id_table *table, int64_t id)
{
    assert(table->bucket_count > 0);
    return &table->buckets[checksum(&(uint64_t){little_endian((uint64_t)id)}, sizeof(uint64_t),
                                    table->seed) &
                           (table->bucket_count - 1)];
}

struct id_link *id_table_find(const struct id_table *table, int64_t id)
{
    struct id_link *link = table->count > 0 ? *id_bucket(table, id) : NULL;

    while (link != NULL && link->id != id)
        link = link->next;
    return link;
}

static void id_table_place(struct id_table *table, struct id_link *link)
{
    struct id_link **bucket = id_bucket(table, link->id);

    link->next = *bucket;
    *bucket = link;
}

static bool id_table_grow(struct id_table *table, size_t buckets_min)
{
    struct id_table grown = {
        .seed = table->seed,
        .bucket_count = table->bucket_count > 0 ? 2 * table->bucket_count : buckets_min,
        .count = table->count,
    };

    grown.buckets = calloc(grown.bucket_count, sizeof(grown.buckets[0]));
    if (grown.buckets == NULL)
        return false;
    for (size_t i = 0; i < table->bucket_count; i++)
        for (struct id_link *link = table->buckets[i], *next; link != NULL; link = next) {
            next = link->next;
            id_table_place(&grown, link);
        }
    free(table->buckets);
    *table = grown;
    return true;
}

bool id_table_add(struct id_table *table, struct id_link *link, size_t buckets_min)
{
    assert(id_table_find(table, link->id) == NULL);
    if (table->count == table->bucket_count && !id_table_grow(table, buckets_min))
        return false;
    id_table_place(table, link);
    table->count++;
    return true;
}

void id_table_remove(struct id_table *table, const struct id_link *link)
{
    struct id_link **at = id_bucket(table, link->id);

    while (*at != link) {
        assert(*at != NULL);
        at = &(*at)->next;
    }
    *at = link->next;
    table->count--;
}

void id_table_release(struct id_table *table)
{
    free(table->buckets);
    *table = (struct id_table){.seed = table->seed};
}
