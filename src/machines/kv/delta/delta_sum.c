/* SPDX-License-Identifier: MIT */
/* delta_sum.c -- computes the sum of the records that a compaction would leave, without waiting
 * for that compaction.
 *
 * The slabs already know the sum of the records in the index, so only the obsolete ones must be
 * subtracted. A put is obsolete if its key has a later record at or before the revision of the
 * compaction.
 *
 * Earlier compactions have cleaned the index up to some revision, so any such later record lies
 * at or after that revision. A walk over the records from there to the new compaction thus finds
 * each obsolete put exactly once, through its successor. It finds the obsolete tombstones too.
 */
#include "delta_inside.h"

bool delta_walk_next(struct delta_walk *walk, const struct kv *kv, int64_t revision)
{
    uint64_t next = walk->next;

    if (!store_next_head(&kv->store, &next, &walk->record, &walk->place) ||
        walk->record.revision.main > revision)
        return false;
    walk->next = next;
    return true;
}

void delta_sum_init(struct delta_sum *sum, const struct kv *kv, int64_t compacted)
{
    bool is_trimmed = kv->trimmed > kv->forgotten;

    assert(kv->pins > 0 && compacted >= kv->forgotten);
    *sum = (struct delta_sum){.revision = kv->revision,
                              .compacted = compacted,
                              .untrimmed = is_trimmed ? kv->forgotten : kv->trimmed,
                              .end = store_end(&kv->store)};
    if (is_trimmed && compacted == kv->forgotten)
        sum->untrimmed = compacted + 1;
}

/* Adds up the sums of the slabs, less those of their compacted records. Records that were
 * appended to the last slab after delta_sum_init() are subtracted too. Returns true if there is
 * more to do.
 *
 * This may update a slab's sum of compacted records although `kv` is const. That is harmless,
 * because no answer of the store depends on when that sum is computed.
 */
static bool delta_sum_slabs(struct delta_sum *sum, const struct kv *kv)
{
    struct delta_walk later = {.next = sum->end};
    uint64_t work = KV_STEP_BYTES;

    for (; (uint64_t)sum->slab << 32 < sum->end; sum->slab++) {
        struct slab *slab = &kv->store.slabs[sum->slab];

        if (!slab_sum_waste(slab, &work))
            return true;
        sum->sum += slab->sum - slab->waste_sum;
    }
    while (delta_walk_next(&later, kv, INT64_MAX) && later.place >> 32 < sum->slab)
        sum->sum -= store_record_sum(&kv->store, later.place);
    return false;
}

static void delta_sum_obsolete(struct delta_sum *sum, const struct kv *kv)
{
    const struct record *record = &sum->walk.record;
    bool is_tombstone = record->tombstone;
    struct index_cursor cursor;
    struct key_index *key_index;
    const uint64_t *marks, *mark;
    uint32_t count;

    if (!kv_may_make_obsolete(kv, record) || !index_seek(&kv->index, record->key, &cursor))
        return;
    key_index = index_at(&kv->index, &cursor);
    marks = key_index_marks(key_index, &count);
    mark = key_index_find(key_index, sum->walk.place);
    if (mark == NULL)
        return;
    if (mark > marks && (mark[-1] & KEY_INDEX_DELETED) == 0)
        sum->sum -= store_record_sum(&kv->store, mark[-1] >> KEY_INDEX_SHIFT);
    if (is_tombstone &&
        (uint32_t)(mark - marks) < kv_obsolete_count(kv, *key_index, sum->compacted))
        sum->sum -= store_record_sum(&kv->store, sum->walk.place);
}

bool delta_sum_some(struct delta_sum *sum, const struct kv *kv)
{
    if (!sum->walks) {
        if (!kv_settle(kv, sum->revision) || delta_sum_slabs(sum, kv))
            return true;
        sum->walk.next = store_seek(&kv->store, sum->untrimmed);
        sum->walks = true;
    }
    for (uint32_t i = 0; i < kv->keys_per_step; i++) {
        if (!delta_walk_next(&sum->walk, kv, sum->compacted))
            return false;
        delta_sum_obsolete(sum, kv);
    }
    return true;
}
