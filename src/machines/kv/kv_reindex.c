/* SPDX-License-Identifier: MIT */
/* kv_reindex.c -- builds the index of a store that was loaded from a list, from the records in the order of revisions. So
 * the tables of the slabs are the only durable form of the index, and no checkpoint writes a key twice. */
#include "kv_inside.h"
#include "store_files.h"

/* Only the latest record of a key must have a lease that still exists. */
static void reindex_lease(struct kv *kv, const struct key_index *before,
                          const struct record *record)
{
    struct record earlier = {.lease = 0};
    struct lease *lease;

    if (before != NULL && key_index_alive(*before))
        store_read_head(&kv->store, key_index_last(*before), &earlier);
    if (earlier.lease == record->lease)
        return;
    if (earlier.lease != 0)
        kv_leave_lease(kv, record->key, earlier.lease);
    lease = record->lease != 0 ? leases_find(&kv->leases, record->lease) : NULL;
    if (lease != NULL)
        lease_keys_add(&lease->keys, &kv->allocator, record->key);
}

static void reindex_record(struct kv *kv, const struct record *record, uint64_t place)
{
    struct index_cursor cursor;
    struct key_index *key_index = NULL;
    bool was_alive;

    if (index_seek(&kv->index, record->key, &cursor))
        key_index = index_at(&kv->index, &cursor);
    if (kv->leases.count > 0)
        reindex_lease(kv, key_index, record);
    was_alive = key_index == NULL || key_index_alive(*key_index);
    if (key_index != NULL) {
        key_index_append(key_index, &kv->allocator, place, record->tombstone);
    } else {
        index_insert(&kv->index, &cursor, record->key, key_index_make(place));
        if (record->tombstone && index_seek(&kv->index, record->key, &cursor))
            key_index_bury(index_at(&kv->index, &cursor));
    }
    if (was_alive && record->tombstone)
        index_died(&kv->index, &cursor);
    else if (!was_alive && !record->tombstone)
        index_revived(&kv->index, &cursor);
}

/* Returns false if the slab has no more records. */
static bool reindex_next(struct kv *kv, const struct slab *slab)
{
    uint32_t offset = (uint32_t)kv->index_at;
    struct slab_item item = {.name = offset};
    uint64_t first = kv->index_at - offset;

    if (offset >= slab->used)
        return false;
    if (slab->filed == NULL) /* it was mended */
        item.size = (uint32_t)(kv_record_read(slab->bytes + offset, &item.record) - slab->bytes) -
                    offset;
    else if (!store_filed_next(&kv->store, slab, offset, &item))
        return false;
    reindex_record(kv, &item.record, first + item.name);
    kv->index_at = first + item.name + item.size;
    return true;
}

bool kv_reindex_some(struct kv *kv, uint64_t count)
{
    assert(kv->is_incomplete);
    for (; kv->index_at >> 32 < kv->store.slab_count; count--) {
        const struct slab *slab = &kv->store.slabs[kv->index_at >> 32];

        if (slab->filed != NULL && slab->filed->damage == SLAB_BAD_TABLE)
            return false;
        if (count == 0)
            return true;
        if (!reindex_next(kv, slab))
            kv->index_at = ((kv->index_at >> 32) + 1) << 32;
    }
    kv->is_incomplete = false;
    return true;
}
