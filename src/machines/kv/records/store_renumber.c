/* SPDX-License-Identifier: MIT */
/* store_renumber.c -- removes the entries of empty slabs from the store's table.
 *
 * A position has the number of its slab, so a slab keeps its entry when compaction has emptied it.
 * To free such entries, each later slab takes the lowest number that keeps the slabs in order. That
 * happens one slab at a time, so a run of vacant entries travels up the table. It collects the empty
 * slabs on its way, and is cut off at the end.
 *
 *     a - b - - c d        a-d slabs with records    - empty    . vacant
 *     a b . . . c d
 *     a b c . . . d
 *     a b c d
 *
 * A vacant entry is an empty slab whose first_revision means nothing.
 */
#include "store.h"

static bool slab_is_empty(const struct slab *slab)
{
    return slab->bytes == NULL && slab->filed == NULL;
}

uint32_t store_count_empty(const struct store *store)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i + 1 < store->slab_count; i++)
        count += slab_is_empty(&store->slabs[i]);
    return count;
}

uint32_t store_next_to_renumber(struct store *store)
{
    if (store->vacant_end == 0) {
        while (!slab_is_empty(&store->slabs[store->vacant_first]))
            store->vacant_first++;
        store->vacant_end = store->vacant_first + 1;
    }
    assert(store->vacant_end < store->slab_count);
    while (store->vacant_end + 1 < store->slab_count &&
           slab_is_empty(&store->slabs[store->vacant_end]))
        store->vacant_end++;
    return store->vacant_end;
}

uint32_t store_renumbered_bound(const struct store *store, uint32_t bound)
{
    if (bound <= store->vacant_first)
        return bound;
    if (bound <= store->vacant_end)
        return store->vacant_first;
    return store->vacant_end + 1 == store->slab_count ? store->vacant_first + 1 : bound;
}

/* Updates the slab numbers in a job. That is safe while the job runs, because the worker thread
 * never reads these numbers. */
static void renumber_sources(const struct store *store, struct slab_job *job)
{
    for (size_t i = 0; job != NULL && i < job->source_count; i++) {
        uint32_t *number = &job->sources[i].number;

        if (*number >= store->vacant_first && *number <= store->vacant_end)
            *number = *number == store->vacant_end ? store->vacant_first : STORE_NO_SLAB;
    }
}

static void cut_table(struct store *store)
{
    uint32_t capacity = store->slab_capacity;

    store->slab_count = store->vacant_first;
    store->vacant_first = store->vacant_end = 0;
    while (capacity / 2 > store->slab_count)
        capacity /= 2;
    store->slabs = allocator_resize(store->allocator, store->slabs,
                                    store->slab_capacity * sizeof(struct slab),
                                    capacity * sizeof(struct slab));
    store->slab_capacity = capacity;
}

void store_renumber(struct store *store)
{
    struct slab *slab = &store->slabs[store->vacant_first];

    assert(store->vacant_first < store->vacant_end && slab_is_empty(slab));
    renumber_sources(store, store->flush);
    renumber_sources(store, store->rewrite);
    renumber_sources(store, store->check);
    store->next_to_write = store_renumbered_bound(store, store->next_to_write);
    store->needed_end = store_renumbered_bound(store, store->needed_end);
    store->gap_end = store_renumbered_bound(store, store->gap_end);
    *slab = store->slabs[store->vacant_end];
    store->slabs[store->vacant_end] = (struct slab){.first_revision = slab->first_revision};
    if (slab->filed != NULL)
        slab->filed->number = store->vacant_first;
    store->vacant_first++;
    if (++store->vacant_end == store->slab_count)
        cut_table(store);
}
