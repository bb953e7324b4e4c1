/* SPDX-License-Identifier: MIT */
/* compaction.c -- discards old history. A compaction takes effect at once, but the memory is freed
 * later, in slices.
 *
 * A compaction sets the oldest revision that can be read. Each key keeps the record that was current
 * at that revision, and all later records. If the current record is a tombstone, it is kept only if it
 * has exactly that revision, because a watch may begin there.
 *
 * kv_tidy() then frees memory in three passes. Each call does one slice.
 *
 *     trim     Removes the obsolete records from the index, and counts them as waste. It visits only
 *              the keys that have changed since the previous compaction, since no others have any.
 *     sweep    Rewrites the slabs in memory that have much waste. Slabs in files are rewritten by
 *              background jobs (store_files.h).
 *     renumber Frees the entries of empty slabs, if there are many.
 *
 * No answer of the store depends on the progress of this work. The work waits:
 *
 *   - for revisions after kv_custody.floor, while kv_custody.holds_history is set (kv.h), because
 *     another system that shares the data may still need those changes;
 *   - while the store is pinned by a reader that works in slices, such as a snapshot;
 *   - until all tombstones of large deletions are written (deletion.c).
 */
#include <assert.h>

#include "arithmetic.h"
#include "kv_inside.h"
#include "store_files.h"

/* ---- renumbering ----
 *
 * The last step of a compaction. It gives slabs lower numbers (store.c),
 * so that the table of slabs depends on the present records, and not on all that were ever written.
 *
 * A new number changes the positions of a slab's records, which takes a search in the index for each.
 * So a pass over the table begins only when the empty slabs are many for the size of the store. Each
 * compaction then does a part of the pass, in proportion to what it has freed.
 */

/* A pass begins when the number of empty slabs reaches this sum: the number of other slabs, plus
 * the number of records / RECORDS_PER_EMPTY, plus keys_per_step. */
#define RECORDS_PER_EMPTY 256u
/* A compaction may renumber this many records for each record that it has discarded. The factor is
 * above 1, so that the pass catches up with new writes. Each slab that the compaction has emptied
 * allows another keys_per_step records. */
#define RECORDS_PER_WASTE 2u

/* Sets kv->renumbering.records_left, when a compaction has freed its records. While that is not 0,
 * kv_renumber_some() does a slice of the work. */
static void kv_plan_renumbering(struct kv *kv)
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

    assert(number == kv->store.vacant_end);
    assert(number > kv->store.vacant_first);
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

static void kv_renumber_some(struct kv *kv)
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

/* ---- discarding ---- */

#define TRIMS_PER_TIDY 256u   /* One slice of kv_tidy() checks at most this many keys. */
#define WASTES_PER_TIDY 4096u /* One slice removes at most this many records. */

void kv_forget(struct kv *kv)
{
    const struct kv_custody *custody = &kv->custody;
    int64_t revision = custody->holds_history && custody->floor < kv->compacted ? custody->floor
                                                                                : kv->compacted;

    if (revision <= kv->forgotten)
        return;
    if (kv->trimmed > kv->forgotten)
        kv->trimmed = kv->forgotten;
    kv->trim_begun = false;
    kv->forgotten = revision;
    kv->swept = 0;
}

int64_t kv_forgotten(const struct kv *kv)
{
    return kv->forgotten;
}

static bool is_trimmed(const struct kv *kv)
{
    return kv->forgotten < 0 || kv->trimmed > kv->forgotten;
}

bool kv_sum_kept(const struct kv *kv, uint64_t *ret_sum)
{
    uint64_t sum = 0;

    if (!is_trimmed(kv) || kv->store.rot != NULL || kv->is_incomplete || kv->shown.end != 0)
        return false;
    for (uint32_t i = 0; i < kv->store.slab_count; i++) {
        const struct slab *slab = &kv->store.slabs[i];

        if (slab->wasted_summed < slab->wasted_count)
            return false;
        sum += slab->sum - slab->waste_sum;
    }
    *ret_sum = sum;
    return true;
}

void kv_add_note(struct kv *kv, int64_t compacted, uint64_t removed_sum)
{
    uint32_t oldest = 0;

    for (uint32_t i = 0; i < kv->note_count; i++) {
        if (kv->notes[i].compacted == compacted)
            return;
        oldest = kv->notes[i].compacted < kv->notes[oldest].compacted ? i : oldest;
    }
    kv->notes[kv->note_count < KV_NOTES_MAX ? kv->note_count++ : oldest] = (struct compaction_note){
        compacted, removed_sum};
}

void kv_note_compaction(struct kv *kv)
{
    uint64_t kept_sum;

    if (kv_sum_kept(kv, &kept_sum))
        kv_add_note(kv, kv->forgotten, kv->store.total - kept_sum);
}

enum kv_error kv_compact(struct kv *kv, int64_t revision)
{
    assert(kv->sub == 0);
    if (revision <= kv->compacted)
        return KV_COMPACTED;
    if (revision > kv->revision)
        return KV_FUTURE_REVISION;
    kv_note_compaction(kv);
    kv->compacted = revision;
    kv_forget(kv);
    return KV_OK;
}

int64_t kv_compacted(const struct kv *kv)
{
    return kv->compacted;
}

static bool is_older(const struct kv *kv, uint64_t position, int64_t revision)
{
    struct record record;

    store_read_head(&kv->store, position, &record);
    return record.revision.main < revision;
}

uint32_t kv_obsolete_count(const struct kv *kv, struct key_index key_index, int64_t compacted)
{
    struct horizon horizon = store_horizon(&kv->store, compacted);
    uint64_t current; /* the position of the record that was current at `compacted` */
    bool is_tombstone;
    uint32_t count = key_index_count(key_index, &kv->store, &horizon, &current, &is_tombstone);

    if (count == 0)
        return 0;
    if (is_tombstone && is_older(kv, current, compacted))
        return count;
    return count - 1; /* all but the current one */
}

bool kv_is_needed(const struct kv *kv, struct kv_bytes key, uint64_t position, int64_t compacted)
{
    struct index_cursor cursor;
    struct key_index *key_index;
    uint32_t count;

    if (kv->trimmed > compacted && !store_may_be_waste(&kv->store, position))
        return true; /* Trimming is done, so a discarded record would be marked as waste. */
    if (!index_seek(&kv->index, key, &cursor))
        return false;
    key_index = index_at(&kv->index, &cursor);
    count = kv_obsolete_count(kv, *key_index, compacted);
    return count < key_index_size(*key_index) && position >= key_index_at(*key_index, count);
}

/* Casts the const away, so that readers can change the pin count. That is safe, because no answer
 * depends on the count. */
static uint32_t *pins_of(const struct kv *kv)
{
    return &((struct kv *)(uintptr_t)kv)->pins;
}

void kv_pin(const struct kv *kv)
{
    assert(kv->pins < UINT32_MAX);
    ++*pins_of(kv);
}

void kv_unpin(const struct kv *kv)
{
    assert(kv->pins > 0);
    --*pins_of(kv);
}

uint32_t kv_pins(const struct kv *kv)
{
    return kv->pins;
}

void kv_move_slab(struct kv *kv)
{
    assert(kv->sub == 0);
    if (kv->store.folder != NULL)
        store_move_slabs(&kv->store, kv_first_gap(kv));
}

void kv_retry_files(struct kv *kv)
{
    kv->store.folder->is_resting = false;
    kv->store.has_changed_files = true;
    store_check_unread(&kv->store);
}

/* Removes obsolete records of a key, at most count_max. Returns their number. */
static uint32_t trim_key(struct kv *kv, struct kv_bytes key, uint32_t count_max)
{
    struct index_cursor cursor;
    struct key_index *key_index;
    uint32_t count;

    assert(count_max > 0);
    if (!index_seek(&kv->index, key, &cursor))
        return 0;
    key_index = index_at(&kv->index, &cursor);
    count = kv_obsolete_count(kv, *key_index, kv->forgotten);
    count = count < count_max ? count : count_max;
    for (uint32_t i = 0; i < count; i++)
        store_waste(&kv->store, key_index_at(*key_index, i));
    if (count == key_index_size(*key_index))
        index_remove(&kv->index, &cursor);
    else
        key_index_drop(key_index, &kv->allocator, count);
    return count;
}

/* Removes the obsolete records of the next few keys from the index. No record moves between two
 * calls, because slabs are copied only after the last call. */
static void trim_some(struct kv *kv)
{
    uint64_t next = kv->trim_begun ? kv->trim_at : store_seek(&kv->store, kv->trimmed);
    struct key_slice slice = {.left = TRIMS_PER_TIDY};
    uint32_t wastes_left = WASTES_PER_TIDY;
    struct record record;
    uint64_t place;

    assert(kv->pins == 0);
    assert(kv->deletions == NULL);
    assert(!is_trimmed(kv));
    kv->trim_begun = true;
    for (; slice.left > 0 && wastes_left > 0; key_slice_count(&slice, &kv->store)) {
        kv->trim_at = next;
        if (!store_next_head(&kv->store, &next, &record, &place) ||
            record.revision.main > kv->forgotten) {
            kv->store.is_warm = false;
            kv->trimmed = kv->forgotten + 1;
            kv->trim_begun = false;
            return;
        }
        kv->trimmed = record.revision.main;
        if (kv_may_make_obsolete(kv, &record))
            wastes_left -= trim_key(kv, record.key, wastes_left);
    }
    /* If the budget is used up, the last key may have more obsolete records, so the next call
     * repeats this slice. */
    if (wastes_left > 0)
        kv->trim_at = next;
}

struct move {
    uint64_t *mark;
    uint64_t position;
};

/* Copies the records that are still needed, and notes their new positions. Returns their number. */
static uint32_t copy_needed(struct kv *kv, struct rewrite *rewrite, struct move *moves)
{
    uint64_t next = (uint64_t)rewrite->number << 32, position = next;
    struct record record;
    uint32_t count = 0;

    for (; rewrite->slab.used < rewrite->slab.size; position = next) {
        struct index_cursor cursor;
        uint64_t *mark = NULL;

        (void)store_next(&kv->store, &next, &record, NULL);
        assert(next >> 32 == rewrite->number);
        if (index_seek(&kv->index, record.key, &cursor))
            mark = key_index_find(index_at(&kv->index, &cursor), position);
        if (mark != NULL)
            moves[count++] = (struct move){mark, store_rewrite_copy(&kv->store, rewrite, position)};
    }
    return count;
}

/* Replaces a slab by a copy without its compacted records. The index gets the new positions only
 * after the copy is complete, because the copying looks up keys that are still in the old slab. */
static void rewrite_slab(struct kv *kv, uint32_t number)
{
    size_t moves_size = kv->store.slabs[number].record_count * sizeof(struct move);
    struct move *moves = allocator_new(&kv->allocator, moves_size);
    struct rewrite rewrite = store_rewrite_begin(&kv->store, number);
    uint32_t count = copy_needed(kv, &rewrite, moves);

    assert(count == rewrite.slab.record_count);
    store_rewrite_end(&kv->store, &rewrite);
    for (uint32_t i = 0; i < count; i++)
        key_index_move(moves[i].mark, moves[i].position);
    allocator_free(&kv->allocator, moves, moves_size);
}

static void sweep_one(struct kv *kv)
{
    assert(kv->pins == 0);
    assert(kv->deletions == NULL);
    assert(is_trimmed(kv));
    while (kv->swept < kv->store.slab_count && !store_is_wasteful(&kv->store, kv->swept))
        kv->swept++;
    if (kv->swept < kv->store.slab_count && kv_may_copy_slab(kv, kv->swept++))
        rewrite_slab(kv, kv->swept - 1);
    if (kv->swept < kv->store.slab_count)
        return;
    kv->swept = UINT32_MAX; /* later slabs have no compacted records */
    kv_plan_renumbering(kv);
}

static bool has_slabs_to_tidy(const struct kv *kv)
{
    return kv->swept < kv->store.slab_count || kv->renumbering.records_left > 0;
}

static bool tidy_memory(struct kv *kv)
{
    assert(!kv->is_incomplete);
    if (kv->deletions != NULL) {
        (void)kv_delete_some(kv);
        /* Return even if that was the last deletion. Watches must get its tombstones before a
         * compaction trims them. */
        return true;
    }
    if (kv->forgotten < 0 || !store_end_warming(&kv->store, false) || kv->pins > 0)
        return false;
    if (!is_trimmed(kv)) {
        if (store_warm(&kv->store))
            trim_some(kv);
    } else if (kv->swept != UINT32_MAX) {
        sweep_one(kv);
    } else if (kv->renumbering.records_left > 0) {
        kv_renumber_some(kv);
    }
    return has_slabs_to_tidy(kv) && kv->store.warming == NULL;
}

static void begin_tidying(struct kv *kv)
{
    assert(kv->sub == 0);
    kv->pair_count = kv->op_count = 0; /* the results point to bytes that may be freed now */
    kv_move_slab(kv);
}

/* Does the work on slab files, at the end of each kv_tidy(). No rewrite of a file begins until
 * the index is trimmed, because trimming may still find more obsolete records in that file. */
static void end_tidying(struct kv *kv)
{
    if (kv->store.folder == NULL)
        return;
    store_tend_files(&kv->store, is_trimmed(kv) && !kv->is_incomplete);
    slab_folder_turn(kv->store.folder);
}

bool kv_tidy(struct kv *kv)
{
    bool has_more;

    begin_tidying(kv);
    has_more = kv->is_incomplete ? kv_reindex_some(kv) : tidy_memory(kv);
    end_tidying(kv);
    return has_more;
}

void kv_tend_files(struct kv *kv)
{
    begin_tidying(kv);
    end_tidying(kv);
}

bool kv_only_compacts(const struct kv *kv)
{
    return kv->deletions == NULL && !kv->is_incomplete && !kv_is_tidy(kv);
}

bool kv_is_tidy(const struct kv *kv)
{
    return kv->deletions == NULL && !kv->is_incomplete &&
           (kv->forgotten < 0 || (kv->trimmed > kv->forgotten && !has_slabs_to_tidy(kv)));
}
