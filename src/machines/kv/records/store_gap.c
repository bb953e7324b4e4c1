/* SPDX-License-Identifier: MIT */
/* store_gap.c -- a gap is a run of reserved slabs that are filled after later slabs have been
 * added.
 *
 * Positions must be in the order of revisions. So a deletion that writes its tombstones in
 * slices first reserves all the slabs that they need, and later commands write after those
 * slabs.
 *
 * A slab of a gap grows while it is filled, which moves its bytes in memory. That is safe,
 * because the slab has only tombstones, whose bytes no reader has borrowed.
 */
#include <string.h>

#include "slab_sums.h"
#include "store.h"

#define GAP_BYTES_MIN (UINT32_C(16) << 10)

uint64_t store_end(const struct store *store)
{
    uint32_t last = store->slab_count - 1;

    if (store->slab_count == store->gap_end)
        return (uint64_t)store->slab_count << 32;
    return (uint64_t)last << 32 | store->slabs[last].used;
}

uint32_t store_add_gap(struct store *store, uint32_t slab_count, int64_t revision)
{
    uint32_t first = store->slab_count;
    const struct slab slab = {.first_revision = revision};

    assert(slab_count > 0);
    for (uint32_t i = 0; i < slab_count; i++)
        (void)store_push_slab(store, &slab);
    store->gap_end = store->slab_count;
    store->mark_count = 0; /* store->marks belongs to the slab before the gap */
    return first;
}

static void resize_slab(struct store *store, struct slab *slab, uint64_t size)
{
    assert(size <= UINT32_MAX);
    slab->bytes = allocator_resize(store->allocator, slab->bytes, slab->size, (size_t)size);
    store->memory_bytes += size - slab->size;
    slab->size = (uint32_t)size;
}

uint64_t store_fill_gap(struct store *store, uint32_t number, const struct record *record)
{
    struct slab *slab = &store->slabs[number];
    uint64_t needed = (uint64_t)slab->used + RECORD_HEAD_BYTES_MAX + record->key.size;
    uint64_t doubled = 2 * (uint64_t)slab->size;
    uint32_t offset = slab->used;

    assert(record->tombstone);
    assert(record->revision.main == slab->first_revision);
    if (needed > slab->size) {
        doubled = doubled < UINT32_MAX ? doubled : UINT32_MAX;
        doubled = doubled > GAP_BYTES_MIN ? doubled : GAP_BYTES_MIN;
        resize_slab(store, slab, needed > doubled ? needed : doubled);
    }
    slab->used = (uint32_t)(kv_record_write(slab->bytes + offset, record) - slab->bytes);
    store->total += slab_sum_record(slab, offset, record);
    slab->record_count++;
    store->record_count++;
    store->record_bytes += slab->used - offset;
    return (uint64_t)number << 32 | offset;
}

void store_close_gap(struct store *store, uint32_t number)
{
    struct slab *slab = &store->slabs[number];

    if (slab->used > 0 && slab->used < slab->size)
        resize_slab(store, slab, slab->used);
    if (store->next_to_write > number)
        store->next_to_write = number;
}
