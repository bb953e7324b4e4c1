/* SPDX-License-Identifier: MIT */
/* kv_reindex.c -- builds the index of a store that was loaded from a list of slab files. The
 * index itself is never saved, so no checkpoint writes a key twice. It is rebuilt from the
 * tables of the slabs.
 *
 * The records are sorted by their keys (key_merge.h), and the tree is built from left to right,
 * without a search. The work begins when all tables are intact. No slab is repaired until it
 * ends, because a repair would change the positions of records that are being sorted.
 */
#include <string.h>

#include "key_merge.h"
#include "kv_inside.h"
#include "kv_repair.h"
#include "store_files.h"

/* A batch of the sort, and a slice of the merge, have keys_per_step * RECORDS_PER_KEY_OF_STEP
 * records. */
#define RECORDS_PER_KEY_OF_STEP 32u
/* A new leaf gets this many keys. It is not filled completely, so the first new keys split no
 * leaf. */
#define LEAF_KEYS 56u

struct reindex {
    struct key_merge *merge;
    uint32_t slab; /* the next slab to be sorted */
    /* These fields hold the leaf that is being built. Its last key may get more revisions. */
    unsigned count;
    uint32_t separator_size;
    int64_t lease; /* the lease of the last record */
    struct key_index key_indexes[LEAF_KEYS];
    struct key_copy keys[LEAF_KEYS];
};

static uint32_t slice_records(const struct kv *kv)
{
    return kv->keys_per_step * RECORDS_PER_KEY_OF_STEP;
}

struct key_merge *kv_reindex_begin(struct kv *kv, uint32_t first_slab)
{
    assert(kv->reindex == NULL && kv->index.root == NULL);
    kv->reindex = allocator_new(&kv->allocator, sizeof(*kv->reindex));
    *kv->reindex = (struct reindex){.merge = key_merge_new(&kv->store, slice_records(kv)),
                                    .slab = first_slab};
    return kv->reindex->merge;
}

void kv_reindex_release(struct kv *kv)
{
    struct reindex *reindex = kv->reindex;

    if (reindex == NULL)
        return;
    for (unsigned i = 0; i < reindex->count; i++)
        key_index_release(&reindex->key_indexes[i], &kv->allocator);
    key_merge_free(reindex->merge);
    allocator_free(&kv->allocator, reindex, sizeof(*reindex));
    kv->reindex = NULL;
}

/* ---- sorting ---- */

/* Adds a slab's records to the merge. Returns false if the slab's table, which was sound when the store
 * was loaded, has become damaged. */
static bool add_slab(struct kv *kv, uint32_t number)
{
    const struct slab *slab = &kv->store.slabs[number];
    uint64_t first = (uint64_t)number << 32;
    struct slab_item item;

    /* A slab that is in memory at this point has been repaired. */
    for (uint32_t at = 0; slab->filed == NULL && at < slab->used;) {
        const uint8_t *next = kv_record_read(slab->bytes + at, &item.record);

        key_merge_add(kv->reindex->merge, &item.record, first + at);
        at = (uint32_t)(next - slab->bytes);
    }
    for (uint32_t at = 0; slab->filed != NULL && at < slab->filed->table.count; at++) {
        int result;

        if (slab_bit(slab->filed->dead, at))
            continue;
        result = slab_read_item(slab_folder_origin(kv->store.folder, slab->filed),
                                &slab->filed->table, at, &item);
        if (result != 0) {
            store_note_fault(&kv->store, slab, SLAB_BAD_TABLE, slab_errno(result));
            return false;
        }
        key_merge_add(kv->reindex->merge, &item.record, first + item.name);
    }
    return true;
}

static bool sort_some(struct kv *kv, uint64_t records)
{
    struct reindex *reindex = kv->reindex;

    for (uint64_t count = 0; count < records && reindex->slab < kv->store.slab_count;) {
        const struct slab *slab = &kv->store.slabs[reindex->slab];

        count += slab->record_count - slab->wasted_count;
        if (!add_slab(kv, reindex->slab++)) {
            kv_reindex_release(kv);
            return false;
        }
    }
    key_merge_close_batch(reindex->merge);
    return true;
}

/* ---- building ---- */

static struct kv_bytes leaf_key_at(const struct kv *kv, unsigned at)
{
    const struct key_copy *copy = &kv->reindex->keys[at];

    return key_copy_whole(copy, &kv->store, key_index_last(kv->reindex->key_indexes[at]));
}

/* Attaches a key to the lease of its latest record. If that lease no longer exists, the key was
 * deleted with it, and the tombstone was dropped as damaged. The lease is then granted again for
 * one second, so that the key is deleted again. */
static void end_key(struct kv *kv, struct kv_bytes key)
{
    int64_t id = kv->reindex->lease;
    struct lease *lease = id != 0 ? leases_find(&kv->leases, id) : NULL;

    if (lease == NULL && id != 0) {
        lease = leases_add(&kv->leases, id, KV_REVIVED_LEASE_SECONDS);
        lease->stamp = kv->lease_stamp;
    }
    if (lease != NULL)
        (void)lease_keys_append(&lease->keys, &kv->allocator, key);
}

static void end_leaf(struct kv *kv)
{
    struct reindex *reindex = kv->reindex;
    struct kv_bytes keys[LEAF_KEYS] = {{NULL, 0}};

    for (unsigned i = 0; i < reindex->count; i++)
        keys[i] = leaf_key_at(kv, i);
    index_append_leaf(&kv->index,
                      leaf_build(&kv->allocator, keys, reindex->key_indexes, reindex->count),
                      (struct kv_bytes){keys[0].data, reindex->separator_size});
    reindex->count = 0;
}

bool kv_reindex_add(struct kv *kv, const struct merged_record *record, int64_t lease)
{
    struct reindex *reindex = kv->reindex;
    struct kv_bytes key = key_copy_whole(&record->key, &kv->store, record->position);
    struct kv_bytes last = {NULL, 0};

    if (reindex->count > 0)
        last = leaf_key_at(kv, reindex->count - 1);
    if (reindex->count > 0 && last.size == key.size && memcmp(last.data, key.data, key.size) == 0) {
        key_index_append(&reindex->key_indexes[reindex->count - 1], &kv->allocator,
                         record->position, record->tombstone);
        reindex->lease = lease;
        return false;
    }
    end_key(kv, last);
    if (reindex->count == LEAF_KEYS || reindex->count == kv->index.leaf_keys) {
        end_leaf(kv);
        reindex->separator_size = key_shared(last, key) + 1;
    }
    memcpy(&reindex->keys[reindex->count], &record->key, 1u + record->key.size);
    reindex->key_indexes[reindex->count] = key_index_make(record->position);
    if (record->tombstone)
        key_index_bury(&reindex->key_indexes[reindex->count]);
    reindex->count++;
    reindex->lease = lease;
    return true;
}

void kv_reindex_end(struct kv *kv)
{
    struct reindex *reindex = kv->reindex;

    if (reindex->count > 0) {
        end_key(kv, leaf_key_at(kv, reindex->count - 1));
        end_leaf(kv);
    }
    kv_reindex_release(kv);
    kv->is_incomplete = kv->skips_index = false;
}

static void build_some(struct kv *kv, uint64_t records)
{
    const struct merged_record *record;

    while ((record = key_merge_next(kv->reindex->merge)) != NULL) {
        (void)kv_reindex_add(kv, record, record->lease);
        if (--records == 0)
            return;
    }
    kv_reindex_end(kv);
}

static bool has_any_bad_table(const struct store *store)
{
    for (uint32_t i = 0; store->damaged_slabs > 0 && i < store->slab_count; i++)
        if (store->slabs[i].filed != NULL && store->slabs[i].filed->damage == SLAB_BAD_TABLE)
            return true;
    return false;
}

bool kv_reindex_some(struct kv *kv)
{
    assert(kv->is_incomplete);
    if (kv->reindex == NULL) {
        if (has_any_bad_table(&kv->store))
            return false;
        (void)kv_reindex_begin(kv, 0);
    }
    if (kv->reindex->slab < kv->store.slab_count)
        return sort_some(kv, slice_records(kv));
    build_some(kv, slice_records(kv));
    return true;
}
