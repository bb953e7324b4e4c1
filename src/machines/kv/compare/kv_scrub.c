/* SPDX-License-Identifier: MIT */
/* kv_scrub.c -- the background check of a store's slabs and index; see kv_digest.h.
 *
 * A pass visits the slabs that existed when the pass began. It does not pin the store, so
 * compaction goes on meanwhile.
 *
 * Each record must either be in the index, under its key and with the right kind (put or
 * tombstone), or have been discarded by compaction. So the scrub counts how many of a slab's
 * records it finds in the index. That count plus the slab's discarded records must equal its
 * total. The comparison is skipped if compaction has discarded more records during the count.
 *
 * For slabs in files, a background job reads the file first, so that the scrub does not wait for
 * the disk. That job also checks the values.
 */
#include <assert.h>

#include "kv_digest.h"
#include "kv_inside.h"
#include "store_files.h"

/* Records that the store's memory is corrupt. It casts away the const, which is harmless,
 * because no answer of the store depends on this field. */
static void scrub_note_rot(const struct kv *kv)
{
    ((struct kv *)(uintptr_t)kv)->store.rot = STORE_ROT_IN_MEMORY;
}

/* Checks the next record of a slab in memory. Returns the amount of work done. */
static uint64_t scrub_step(const struct kv *kv, struct slab_walk *walk, uint32_t number,
                           enum slab_step *ret_step, struct record *ret_record)
{
    const struct slab *slab = &kv->store.slabs[number];
    uint32_t offset = walk->offset;

    assert(number < kv->store.slab_count);
    if (slab->bytes == NULL) { /* A slab in a file has separate checks, so it is skipped here. */
        *ret_step = SLAB_WHOLE;
        return 1;
    }
    *ret_step = slab_walk_next(walk, slab, ret_record);
    if (*ret_step == SLAB_ROTTEN)
        scrub_note_rot(kv);
    return *ret_step == SLAB_RECORD ? walk->offset - offset + SCRUB_RECORD_WORK : 1;
}

/* ---- checks for code that copies records ---- */

bool kv_may_copy_slab(struct kv *kv, uint32_t number)
{
    const struct slab *slab = &kv->store.slabs[number];

    if (slab->waste < slab->used && !slab_is_whole(slab)) {
        scrub_note_rot(kv);
        return false;
    }
    if (kv->scrub.slab == number)
        kv->scrub.walk = (struct slab_walk){.offset = 0};
    return true;
}

bool kv_check_slabs(const struct kv *kv, struct slabs_check *check, uint32_t end, uint64_t work)
{
    struct record record;
    enum slab_step step;

    for (uint64_t done = 0; done < work && check->slab < end && kv->store.rot == NULL;) {
        done += scrub_step(kv, &check->walk, check->slab, &step, &record);
        if (step == SLAB_WHOLE)
            *check = (struct slabs_check){.slab = check->slab + 1};
    }
    return kv->store.rot == NULL;
}

/* ---- the scrub ---- */

static bool scrub_is_indexed(const struct kv *kv, const struct record *record, uint64_t position)
{
    struct index_cursor cursor;
    const uint64_t *mark;

    if (!index_seek(&kv->index, record->key, &cursor))
        return false;
    mark = key_index_find(index_at(&kv->index, &cursor), position);
    return mark != NULL && ((*mark & KEY_INDEX_DELETED) != 0) == record->tombstone;
}

static void scrub_end_slab(struct kv *kv)
{
    struct kv_scrub *scrub = &kv->scrub;
    const struct slab *slab = &kv->store.slabs[scrub->slab];

    if (scrub->wastes == kv->store.wastes &&
        scrub->indexed + slab->wasted_count != slab->record_count)
        kv->store.rot = KV_ROT_IN_INDEX;
    scrub->slab++;
    scrub->walk = (struct slab_walk){.offset = 0};
}

/* Checks the next record of a slab in a file, and returns the work done. The walk over the slab
 * may have begun while the slab was still in memory. */
static uint64_t scrub_filed_record(struct kv *kv, const struct slab *slab)
{
    struct kv_scrub *scrub = &kv->scrub;
    struct slab_item item;

    if (!store_filed_next(&kv->store, slab, scrub->walk.offset, &item)) {
        scrub_end_slab(kv);
        return 1;
    }
    scrub->indexed += scrub_is_indexed(kv, &item.record, (uint64_t)scrub->slab << 32 | item.name);
    scrub->walk.offset = item.name + item.size;
    return item.size + SCRUB_RECORD_WORK;
}

static uint64_t scrub_record(struct kv *kv)
{
    struct kv_scrub *scrub = &kv->scrub;
    const struct slab *slab = &kv->store.slabs[scrub->slab];
    uint64_t position = (uint64_t)scrub->slab << 32 | scrub->walk.offset, work;
    struct record record;
    enum slab_step step;

    if (scrub->walk.offset == 0) {
        scrub->indexed = 0;
        scrub->wastes = kv->store.wastes;
    }
    if (slab->filed != NULL)
        return scrub_filed_record(kv, slab);
    work = scrub_step(kv, &scrub->walk, scrub->slab, &step, &record);
    if (step == SLAB_RECORD)
        scrub->indexed += scrub_is_indexed(kv, &record, position);
    else if (step == SLAB_WHOLE)
        scrub_end_slab(kv);
    return work;
}

/* Returns true if the scrub may read the next slab. For a slab in a file, it first starts a job
 * that checks the values. */
static bool scrub_is_checked(struct kv *kv, uint64_t work)
{
    struct kv_scrub *scrub = &kv->scrub;

    if (kv->store.slabs[scrub->slab].filed == NULL || scrub->slab < scrub->checked)
        return true;
    scrub->checked = store_begin_check(&kv->store, scrub->slab, work);
    return false;
}

static uint64_t scrub_work_left(const struct kv *kv)
{
    uint64_t work = 0;

    for (uint32_t i = kv->scrub.slab; i < kv->scrub.end; i++)
        work += 1 + kv->store.slabs[i].used - kv->store.slabs[i].waste +
                (uint64_t)kv->store.slabs[i].record_count * SCRUB_RECORD_WORK;
    return work;
}

struct scrub_slice kv_scrub(struct kv *kv, uint64_t work)
{
    struct kv_scrub *scrub = &kv->scrub;
    uint64_t done = 0;

    assert(kv->sub == 0);
    if (kv->is_incomplete ||
        kv->shown.end != 0) /* the index lacks records, as while a delta is applied */
        return (struct scrub_slice){kv->store.rot, 0, 1};
    if (!store_end_check(&kv->store))
        work = 0;
    if (scrub->slab == scrub->end) {
        scrub->slab = scrub->checked = 0;
        scrub->end = kv->store.slab_count;
    }
    while (done < work && scrub->slab < scrub->end && kv->store.rot == NULL &&
           scrub_is_checked(kv, work))
        done += scrub_record(kv);
    return (struct scrub_slice){kv->store.rot, done, scrub_work_left(kv)};
}
