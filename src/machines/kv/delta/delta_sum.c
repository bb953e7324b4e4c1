/* SPDX-License-Identifier: MIT */
/* delta_sum.c -- computes the checksum of the records that a compaction leaves, without waiting for that compaction.
 *
 * The slabs know the sum of the records in the index. Of these, a put is obsolete if the next record of its key is not
 * after the compaction. That next record is at or after the point up to which the index is trimmed. So a walk from there
 * finds each obsolete put once, and each obsolete tombstone too.
 */
#include "delta_inside.h"

#include "scrub.h"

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

/* Adds up the checksums of the slabs, less those of their compacted records. The last slab may have
 * grown meanwhile, so its later records are subtracted. No answer depends on when compacted records
 * are summed, so a reader may do it. */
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

    if ((!is_tombstone && record->version == 1) || !index_seek(&kv->index, record->key, &cursor))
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
