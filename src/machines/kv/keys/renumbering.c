/* SPDX-License-Identifier: MIT */
/* renumbering.c -- the last step of a compaction. It gives slabs lower numbers (store_renumber.c),
 * so that the table of slabs depends on the present records, and not on all that were ever written.
 *
 * A new number changes the positions of a slab's records, which takes a search in the index for each.
 * So a pass over the table begins only when the empty slabs are many for the size of the store. Each
 * compaction then does a part of the pass, in proportion to what it has freed.
 */
#include <assert.h>

#include "arithmetic.h"
#include "kv_inside.h"

/* A pass begins when the number of empty slabs reaches this sum: the number of other slabs, plus
 * the number of records / RECORDS_PER_EMPTY, plus keys_per_step. */
#define RECORDS_PER_EMPTY 256u
/* A compaction may renumber this many records for each record that it has discarded. The factor is
 * above 1, so that the pass catches up with new writes. Each slab that the compaction has emptied
 * allows another keys_per_step records. */
#define RECORDS_PER_WASTE 2u

void kv_plan_renumbering(struct kv *kv)
{
    struct kv_renumbering *plan = &kv->renumbering;
    const struct store *store = &kv->store;
    uint32_t empty = store_count_empty(store);
    uint64_t allowed = store->slab_count - empty + store->record_count / RECORDS_PER_EMPTY +
                       kv->keys_per_step;

    if (store->vacant_end != 0 || empty >= allowed)
        plan->records_left += (store->wastes - plan->wastes) * RECORDS_PER_WASTE +
                              (empty - min_u64(empty, plan->empty)) * kv->keys_per_step;
    plan->wastes = store->wastes;
    plan->empty = empty;
}

/* Looks up the next few keys of a slab in a file, only to bring the pages that the lookups read
 * into the page cache. The renumbering repeats all these lookups in one slice, and should not wait
 * for the disk. Returns true after the slab's last key. */
static bool warm_some(struct kv *kv, uint32_t number)
{
    uint64_t *next = &kv->renumbering.warmed, place;
    struct key_slice slice = {.left = kv->keys_per_step};
    struct index_cursor cursor;
    struct record record;

    if (*next >> 32 != number)
        *next = (uint64_t)number << 32;
    for (; slice.left > 0; key_slice_count(&slice, &kv->store)) {
        if (!store_next_head(&kv->store, next, &record, &place) || place >> 32 != number)
            return true;
        (void)index_seek(&kv->index, record.key, &cursor);
    }
    return false;
}

/* Fills `marks` with pointers to the index's entries for a slab's records. Returns how many it has
 * found. */
static uint32_t find_marks(struct kv *kv, uint32_t number, uint64_t **marks, uint32_t count_max)
{
    uint64_t next = (uint64_t)number << 32, place;
    struct index_cursor cursor;
    struct record record;
    uint32_t count = 0;

    while (count < count_max && store_next_head(&kv->store, &next, &record, &place) &&
           place >> 32 == number) {
        if (!index_seek(&kv->index, record.key, &cursor))
            continue;
        marks[count] = key_index_find(index_at(&kv->index, &cursor), place);
        count += marks[count] != NULL;
    }
    return count;
}

/* Gives the slab's records their new positions in the index. Returns false, and leaves the index
 * unchanged, if the store is corrupt. */
static bool renumber_marks(struct kv *kv, uint32_t number)
{
    const struct slab *slab = &kv->store.slabs[number];
    uint32_t count = slab->record_count - (uint32_t)slab->wasted_count;
    uint64_t first = (uint64_t)kv->store.vacant_first << 32, **marks;

    if (count == 0)
        return true;
    if (slab->bytes != NULL && !kv_may_copy_slab(kv, number))
        return false;
    marks = allocator_new(&kv->allocator, count * sizeof(*marks));
    if (find_marks(kv, number, marks, count) < count)
        kv->store.rot = KV_ROT_IN_INDEX;
    for (uint32_t i = 0; i < count && kv->store.rot == NULL; i++)
        key_index_move(marks[i], first | (uint32_t)(*marks[i] >> KEY_INDEX_SHIFT));
    allocator_free(&kv->allocator, marks, count * sizeof(*marks));
    return kv->store.rot == NULL;
}

static void renumber_scrub(struct kv_scrub *scrub, const struct store *store)
{
    if (scrub->slab >= store->vacant_first && scrub->slab < store->vacant_end)
        scrub->walk = (struct slab_walk){.offset = 0};
    scrub->slab = store_renumbered_bound(store, scrub->slab);
    scrub->end = store_renumbered_bound(store, scrub->end);
    scrub->checked = store_renumbered_bound(store, scrub->checked);
}

void kv_renumber_some(struct kv *kv)
{
    struct kv_renumbering *plan = &kv->renumbering;
    struct store *store = &kv->store;
    uint32_t number;

    assert(kv->pins == 0 && kv->deletions == NULL && plan->records_left > 0);
    /* Stop while the store is damaged, because a repair refers to its slab by number. A later
     * compaction continues the pass. */
    if (store->damaged_slabs > 0 || store->rot != NULL) {
        plan->records_left = 0;
        return;
    }
    number = store_next_to_renumber(store);
    if ((store->slabs[number].filed != NULL && !warm_some(kv, number)) ||
        !renumber_marks(kv, number))
        return;
    plan->records_left -= min_u64(plan->records_left, store->slabs[number].record_count);
    plan->warmed = 0;
    renumber_scrub(&kv->scrub, store);
    store_renumber(store);
    if (store->vacant_end == 0)
        *plan = (struct kv_renumbering){.wastes = plan->wastes};
}
