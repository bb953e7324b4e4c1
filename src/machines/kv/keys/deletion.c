/* SPDX-License-Identifier: MIT */
/* deletion.c -- deletes very many keys. The deletion takes effect at once, but its tombstones are
 * written in slices.
 *
 * Each deleted key needs a tombstone, and writing five million of them takes seconds. So a large
 * deletion at first only marks its keys in the index as "doomed", which takes some nanoseconds for
 * each. From then on, reads of the current state neither see nor count these keys. The deletion also
 * reserves revisions for the tombstones, and a gap in the store (store.c). kv_delete_some() then
 * fills the gap, a slice in each call, while other commands are applied.
 *
 *     slabs    ... records before | gap: tombstones of the deletion | records of later commands ...
 *                                 ^ begin
 *
 * A key of the deletion gets a tombstone if its last record before `begin` is a put. Later commands
 * cannot change that, so the tombstones are the same whenever they are written. Older deletions are
 * written first.
 *
 * While tombstones are missing, reads of the past ask kv_is_deleted_at(). Hashes, snapshots and
 * watches need the tombstones themselves, and wait for them. Compaction waits too, so no key leaves
 * the index meanwhile.
 */
#include <assert.h>
#include <string.h>

#include "kv_inside.h"

/* A slab that is reserved for a deletion's tombstones holds at most SLAB_STEPS * keys_per_step of
 * them. */
#define SLAB_STEPS 8u
/* A lease's keys are marked in runs of these lengths. The leaves of the longest stay in the processor's cache. */
#define RUN_KEYS_MIN 8u
#define RUN_KEYS_MAX 4096u

struct deletion {
    struct deletion *next;
    struct kv *kv;         /* the store that gets its tombstones */
    int64_t revision, sub; /* the revision of its next tombstone */
    uint64_t begin;        /* the position at which the room for its tombstones begins */
    uint64_t left;         /* the number of tombstones to be written */
    uint32_t slab;         /* the slab that is being filled */
    uint32_t slab_records; /* the records in each slab but the last */
    uint64_t place;        /* for a range: the position of a record of the next key */
    bool has_place;
    int64_t lease; /* the lease whose keys are deleted; 0 for a range */
    struct lease_keys keys;
    struct lease_keys_place next_key;
    struct kv_bytes key, range_end; /* These point into `bytes`. */
    size_t size;
    uint8_t bytes[];
};

/* ---- what was deleted ---- */

static bool is_within(const struct deletion *deletion, struct kv_bytes key)
{
    const struct kv_bytes *end = &deletion->range_end;

    return key_compare(key, deletion->key) >= 0 &&
           ((end->size == 1 && end->data[0] == 0) || key_compare(key, *end) < 0);
}

bool kv_is_deleted_at(const struct kv *kv, uint64_t position, const struct horizon *horizon)
{
    struct record record;

    store_read_head(&kv->store, position, &record);
    for (const struct deletion *at = kv->deletions; at != NULL; at = at->next) {
        if (horizon->end != 0 ? at->begin >= horizon->end : at->revision > horizon->revision)
            return false;
        if (position < at->begin &&
            (at->lease != 0 ? record.lease == at->lease : is_within(at, record.key)))
            return true;
    }
    return false;
}

int64_t kv_settled(const struct kv *kv)
{
    return kv->deletions == NULL ? kv->revision : kv->deletions->revision - 1;
}

uint32_t kv_first_gap(const struct kv *kv)
{
    return kv->deletions == NULL ? UINT32_MAX : kv->deletions->slab;
}

/* ---- beginning ---- */

/* Returns how many tombstones go into one slab. They must fit even in the worst case. No key is
 * longer than the store's largest slab, so that size is assumed for each key. */
static uint32_t slab_records(const struct kv *kv)
{
    uint64_t longest = 0, count;

    for (uint32_t i = 0; i < kv->store.slab_count; i++)
        if (kv->store.slabs[i].size > longest)
            longest = kv->store.slabs[i].size;
    count = STORE_GAP_SLAB_BYTES_MAX / (longest + RECORD_HEAD_BYTES_MAX);
    if (count > (uint64_t)SLAB_STEPS * kv->keys_per_step)
        count = (uint64_t)SLAB_STEPS * kv->keys_per_step;
    return count > 0 ? (uint32_t)count : 1;
}

static struct deletion *begin_deletion(struct kv *kv, uint64_t count, struct kv_bytes key,
                                       struct kv_bytes range_end)
{
    size_t size = sizeof(struct deletion) + key.size + range_end.size;
    struct deletion *deletion = allocator_new(&kv->allocator, size);
    uint32_t records = slab_records(kv);

    assert(count > 0);
    *deletion = (struct deletion){.kv = kv,
                                  .revision = kv->revision + 1,
                                  .sub = kv->sub,
                                  .left = count,
                                  .slab_records = records,
                                  .key = {deletion->bytes, key.size},
                                  .range_end = {deletion->bytes + key.size, range_end.size},
                                  .size = size};
    if (size > sizeof(*deletion)) {
        memcpy(deletion->bytes, key.data, key.size);
        memcpy(deletion->bytes + key.size, range_end.data, range_end.size);
    }
    deletion->slab = store_add_gap(&kv->store, (uint32_t)((count + records - 1) / records),
                                   deletion->revision);
    deletion->begin = (uint64_t)deletion->slab << 32;
    kv->sub += (int64_t)count;
    assert(*kv->deletions_end == NULL);
    *kv->deletions_end = deletion;
    kv->deletions_end = &deletion->next;
    return deletion;
}

void kv_delete_span(struct kv *kv, const struct command_delete_range *range, struct span *span,
                    uint64_t count)
{
    uint64_t doomed = index_doom(&kv->index, &span->from, &span->to);

    assert(doomed == count);
    (void)begin_deletion(kv, doomed, range->key, range->range_end);
}

/* Marks the lease's next `count` keys as deleted, if they are just the index's next keys. It then
 * moves both places behind them, and adds the live ones to *doomed.
 *
 * It is enough to check that the last keys are the same. The keys before must then be the same too,
 * because the index has all keys of the lease.
 */
static bool doom_run(struct kv *kv, const struct lease_keys *keys, struct lease_keys_place *place,
                     struct index_cursor *cursor, uint32_t count, uint64_t *doomed)
{
    struct lease_keys_place after = *place;
    struct index_cursor end;
    struct kv_bytes key;

    if (!lease_keys_skip(keys, &after, count - 1) || !lease_keys_next(keys, &after, &key))
        return false;
    index_find(&kv->index, key, &end);
    index_next(&end);
    if (!index_are_apart(&kv->index, cursor, &end, count))
        return false;
    *doomed += index_doom(&kv->index, cursor, &end);
    *cursor = end;
    *place = after;
    return true;
}

/* Marks the keys of a lease as deleted, and returns their number. After RUN_KEYS_MIN keys without
 * another between them, it tries ever longer runs. */
static uint64_t doom_lease_keys(struct kv *kv, const struct lease_keys *keys)
{
    struct lease_keys_place place = {0};
    struct index_cursor cursor = {0};
    struct kv_bytes key;
    uint64_t doomed = 0;
    uint32_t run = 0;

    while (lease_keys_next(keys, &place, &key)) {
        unsigned expected_at = cursor.at;

        index_find_later(&kv->index, key, &cursor);
        run = cursor.at == expected_at || cursor.at == 0 ? run + 1 : 1;
        doomed += index_doom_next(&kv->index, &cursor, 1);
        index_next(&cursor);
        if (run < RUN_KEYS_MIN)
            continue;
        while (doom_run(kv, keys, &place, &cursor, run, &doomed))
            run = run < RUN_KEYS_MAX ? 2 * run : run;
        run = 0;
    }
    return doomed;
}

uint64_t kv_delete_lease_keys(struct kv *kv, struct lease *lease)
{
    static const struct kv_bytes none = {NULL, 0};
    uint64_t count = doom_lease_keys(kv, &lease->keys);
    struct deletion *deletion;

    assert(count <= lease->keys.count);
    if (count == 0)
        return 0;
    deletion = begin_deletion(kv, count, none, none);
    deletion->lease = lease->by_id.id;
    deletion->keys = lease->keys;
    lease->keys = (struct lease_keys){0};
    return count;
}

/* ---- writing ---- */

void kv_leave_lease(struct kv *kv, struct kv_bytes key, int64_t id)
{
    struct lease *lease = leases_find(&kv->leases, id);

    if (lease != NULL)
        (void)lease_keys_remove(&lease->keys, &kv->allocator, key);
}

static void write_tombstone(struct kv *kv, struct deletion *deletion, struct key_index *key_index)
{
    struct horizon horizon = {.end = deletion->begin};
    struct record record, tombstone = {.tombstone = true};
    uint64_t position;

    assert(deletion == kv->deletions); /* older deletions are written first */
    assert(deletion->left > 0);
    if (!key_index_get(*key_index, &kv->store, &horizon, &position))
        return;
    store_read_head(&kv->store, position, &record);
    /* If the key was put again, it has left its old lease already. */
    if (deletion->lease == 0 && record.lease != 0 && key_index_last(*key_index) == position)
        kv_leave_lease(kv, record.key, record.lease);
    if (kv->store.slabs[deletion->slab].record_count == deletion->slab_records)
        store_close_gap(&kv->store, deletion->slab++);
    assert(kv->store.slabs[deletion->slab].record_count < deletion->slab_records);
    tombstone.key = record.key;
    tombstone.revision = (struct revision){deletion->revision, deletion->sub++};
    key_index_bury_doomed(key_index, &kv->allocator,
                          store_fill_gap(&kv->store, deletion->slab, &tombstone));
    deletion->left--;
}

static void delete_some_of_range(struct kv *kv, struct deletion *deletion)
{
    struct kv_bytes key = deletion->has_place ? store_key(&kv->store, deletion->place)
                                              : deletion->key;
    struct key_slice slice = {.left = kv->keys_per_step};
    struct span span;

    if (!span_find(kv, key, deletion->range_end, &span))
        return;
    for (; deletion->left > 0; index_next(&span.from)) {
        struct key_index *key_index = span_at(kv, &span);

        assert(key_index != NULL);
        if (slice.left == 0) {
            deletion->place = key_index_last(*key_index);
            deletion->has_place = true;
            return;
        }
        index_prefetch(&kv->index, &span.from);
        write_tombstone(kv, deletion, key_index);
        key_slice_count(&slice, &kv->store);
    }
}

static void delete_some_of_lease(struct kv *kv, struct deletion *deletion)
{
    struct key_slice slice = {.left = kv->keys_per_step};
    struct index_cursor cursor = {0};
    struct kv_bytes key;

    for (; slice.left > 0 && deletion->left > 0; key_slice_count(&slice, &kv->store)) {
        bool found = lease_keys_next(&deletion->keys, &deletion->next_key, &key);

        assert(found);
        index_find_later(&kv->index, key, &cursor);
        index_prefetch(&kv->index, &cursor);
        write_tombstone(kv, deletion, index_at(&kv->index, &cursor));
    }
    lease_keys_free_before(&deletion->keys, &kv->allocator, &deletion->next_key);
}

static void free_first(struct kv *kv)
{
    struct deletion *deletion = kv->deletions;

    assert((deletion->next == NULL) == (kv->deletions_end == &deletion->next));
    kv->deletions = deletion->next;
    if (kv->deletions == NULL)
        kv->deletions_end = &kv->deletions;
    lease_keys_release(&deletion->keys, &kv->allocator);
    allocator_free(&kv->allocator, deletion, deletion->size);
}

bool kv_delete_some(struct kv *kv)
{
    struct deletion *deletion = kv->deletions;

    assert(kv->sub == 0);
    if (deletion == NULL)
        return false;
    if (deletion->lease != 0)
        delete_some_of_lease(kv, deletion);
    else
        delete_some_of_range(kv, deletion);
    if (deletion->left == 0) {
        store_close_gap(&kv->store, deletion->slab);
        free_first(kv);
    }
    return kv->deletions != NULL;
}

void kv_forget_deletions(struct kv *kv)
{
    while (kv->deletions != NULL)
        free_first(kv);
}

/* A reader cannot change the store, but it may let a pending deletion go on. No answer depends on
 * when the tombstones are written. */
bool kv_settle(const struct kv *kv, int64_t revision)
{
    if (kv->deletions != NULL && kv->deletions->revision <= revision)
        (void)kv_delete_some(kv->deletions->kv);
    return kv_settled(kv) >= revision;
}
