/* SPDX-License-Identifier: MIT */
/* id_table.c -- see id_table.h. */
#include "id_table.h"

#include <assert.h>
#include <stdlib.h>

#include "allocator.h"
#include "byte_order.h"
#include "checksum.h"

/* Segment 0 has the first 8 buckets. Each further one has as many as all before it. */
#define ID_FIRST_BITS 3u
#define ID_FIRST_BUCKETS (1u << ID_FIRST_BITS)
#define ID_BUCKETS_AHEAD 16u

static unsigned id_top_bit(size_t number)
{
    return 63u - (unsigned)__builtin_clzll(number);
}

/* Returns the highest power of two that is not above the number. */
static size_t id_round_down(size_t number)
{
    return (size_t)1 << id_top_bit(number);
}

static size_t id_segment_of(size_t bucket)
{
    return bucket < ID_FIRST_BUCKETS ? 0 : id_top_bit(bucket) - ID_FIRST_BITS + 1;
}

static size_t id_segment_bytes(size_t segment)
{
    return ((size_t)ID_FIRST_BUCKETS << (segment > 0 ? segment - 1 : 0)) * sizeof(struct id_link *);
}

static struct id_link **id_bucket(const struct id_table *table, size_t bucket)
{
    assert(bucket < table->bucket_count);
    return &table->segments[id_segment_of(bucket)]
                           [bucket < ID_FIRST_BUCKETS ? bucket : bucket - id_round_down(bucket)];
}

size_t id_table_bucket_of(const struct id_table *table, int64_t id)
{
    uint64_t bytes = little_endian((uint64_t)id);
    size_t half = id_round_down(table->bucket_count);
    size_t bucket = (size_t)checksum(&bytes, sizeof(bytes), table->seed) & (2 * half - 1);

    return bucket < table->bucket_count ? bucket : bucket - half;
}

size_t id_table_next_split(const struct id_table *table)
{
    return table->bucket_count - id_round_down(table->bucket_count);
}

struct id_link *id_table_chain(const struct id_table *table, size_t bucket)
{
    if (bucket + ID_BUCKETS_AHEAD < table->bucket_count)
        __builtin_prefetch(*id_bucket(table, bucket + ID_BUCKETS_AHEAD));
    return *id_bucket(table, bucket);
}

struct id_link *id_table_find(const struct id_table *table, int64_t id)
{
    struct id_link *link = table->count > 0 ? *id_bucket(table, id_table_bucket_of(table, id))
                                            : NULL;

    while (link != NULL && link->id != id)
        link = link->next;
    return link;
}

static void id_table_place(struct id_table *table, struct id_link *link)
{
    struct id_link **bucket = id_bucket(table, id_table_bucket_of(table, link->id));

    link->next = *bucket;
    *bucket = link;
}

static void *id_resize(struct allocator *allocator, void *memory, size_t old_size, size_t size)
{
    return allocator != NULL ? allocator_resize(allocator, memory, old_size, size)
                             : realloc(memory, size);
}

static void id_free(struct allocator *allocator, void *memory, size_t size)
{
    if (allocator != NULL)
        allocator_free(allocator, memory, size);
    else
        free(memory);
}

static bool id_table_add_segment(struct id_table *table, struct allocator *allocator)
{
    size_t count = id_segment_of(table->bucket_count);
    struct id_link **segment = id_resize(allocator, NULL, 0, id_segment_bytes(count));
    struct id_link ***segments = NULL;

    if (segment != NULL)
        segments = id_resize(allocator, table->segments, count * sizeof(*segments),
                             (count + 1) * sizeof(*segments));
    if (segments == NULL) {
        id_free(allocator, segment, id_segment_bytes(count));
        return false;
    }
    segments[count] = segment;
    table->segments = segments;
    return true;
}

/* Appends a bucket, or gives a new table its first ones. */
static bool id_table_grow(struct id_table *table, struct allocator *allocator)
{
    struct id_link *split = NULL;

    if ((table->bucket_count & (table->bucket_count - 1)) == 0 &&
        !id_table_add_segment(table, allocator))
        return false;
    if (table->bucket_count > 0) {
        split = id_table_chain(table, id_table_next_split(table));
        *id_bucket(table, id_table_next_split(table)) = NULL;
    }
    do {
        table->bucket_count++;
        *id_bucket(table, table->bucket_count - 1) = NULL;
    } while (table->bucket_count < ID_FIRST_BUCKETS);
    for (struct id_link *next; split != NULL; split = next) {
        next = split->next;
        id_table_place(table, split);
    }
    return true;
}

bool id_table_add(struct id_table *table, struct id_link *link, struct allocator *allocator)
{
    assert(id_table_find(table, link->id) == NULL);
    if (table->count == table->bucket_count && !id_table_grow(table, allocator))
        return false;
    id_table_place(table, link);
    table->count++;
    return true;
}

void id_table_remove(struct id_table *table, const struct id_link *link)
{
    struct id_link **at = id_bucket(table, id_table_bucket_of(table, link->id));

    while (*at != link) {
        assert(*at != NULL);
        at = &(*at)->next;
    }
    *at = link->next;
    table->count--;
}

void id_table_release(struct id_table *table, struct allocator *allocator)
{
    size_t count = table->bucket_count > 0 ? id_segment_of(table->bucket_count - 1) + 1 : 0;

    for (size_t i = 0; i < count; i++)
        id_free(allocator, table->segments[i], id_segment_bytes(i));
    id_free(allocator, table->segments, count * sizeof(table->segments[0]));
    *table = (struct id_table){.seed = table->seed};
}
