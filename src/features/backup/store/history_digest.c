/* SPDX-License-Identifier: MIT */
/* history_digest.c -- see history_digest.h. For each recent compaction, the store keeps the sum of
 * the checksums of all records that were removed up to then. That sum is called a "note".
 * compaction.c usually computes it, and this file does so only if it is missing. */
#include "history_digest.h"

#include <stdlib.h>

#include "delta_inside.h"
#include "kv_repair.h"

#define DIGEST_IS_EARLIER UINT64_C(2)
#define DIGEST_IS_PRESENT UINT64_C(4) /* keeps a digest from being 0 */

/* ---- the search ---- */

struct history_search {
    const struct kv *kv;
    int64_t revision;
    bool has_begun;
    int64_t last_revision; /* the store's revision when the search began */
    /* the store's running total of record checksums at last_revision */
    uint64_t last_total;
    uint64_t damaged_reads;
    bool needs_note;
    /* This sums the checksums of the records that survive the last compaction. last_total minus
     * this sum is the sum for the removed records, which the store keeps as its "note" of that
     * compaction. */
    struct delta_sum kept;
    struct delta_walk later; /* This walks over the records after the revision. */
    uint64_t later_sum;
};

struct history_search *history_search_new(const struct kv *kv, int64_t revision)
{
    struct history_search *search = malloc(sizeof(*search));

    assert(!kv->is_incomplete && kv->compacted <= revision && revision <= kv->revision);
    if (search == NULL)
        return NULL;
    *search = (struct history_search){.kv = kv, .revision = revision};
    kv_pin(kv);
    return search;
}

void history_search_free(struct history_search *search)
{
    if (search == NULL)
        return;
    kv_unpin(search->kv);
    free(search);
}

/* Returns the sum that the store has kept for a compaction (a NOTE in history_digest.h), or NULL.
 * It picks the latest compaction whose revision is at most `compacted`. */
static const struct compaction_note *history_find_note(const struct kv *kv, int64_t compacted)
{
    const struct compaction_note *found = NULL;

    for (uint32_t i = 0; i < kv->note_count; i++)
        if (kv->notes[i].compacted <= compacted &&
            (found == NULL || kv->notes[i].compacted > found->compacted))
            found = &kv->notes[i];
    return found;
}

/* Takes the store's running total of record checksums as the start of the search. Returns false if
 * the search must wait, because the total does not match the store's revision. That is the case
 * while tombstones are still to be written, or while the store catches up with a peer and already
 * holds records of later revisions (delta.h). */
static bool search_begin(struct history_search *search)
{
    const struct kv *kv = search->kv;
    const struct compaction_note *note = history_find_note(kv, kv->compacted);

    if (kv->shown.end != 0 || !kv_settle(kv, kv->revision))
        return false;
    search->last_revision = kv->revision;
    search->last_total = kv->store.total;
    search->damaged_reads = kv_damaged_reads(kv);
    search->needs_note = note == NULL || note->compacted != kv->compacted;
    if (search->needs_note)
        delta_sum_init(&search->kept, kv, kv->compacted);
    search->later.next = store_seek(&kv->store, search->revision + 1);
    return true;
}

/* Does a slice of computing the store's note for its last compaction (history_digest.h). Returns
 * true if there is more to do. At the end it adds the note, although the store is const here.
 * That is safe, because no answer of the store depends on its notes. */
static bool search_make_note(struct history_search *search)
{
    const struct kv *kv = search->kv;

    if (delta_sum_some(&search->kept, kv))
        return true;
    if (kv_damaged_reads(kv) == search->damaged_reads)
        kv_add_note((struct kv *)(uintptr_t)kv, search->kept.compacted,
                    search->last_total - search->kept.sum);
    return false;
}

bool history_search_step(struct history_search *search, uint64_t *ret_total)
{
    const struct kv *kv = search->kv;
    size_t bytes = 0;

    search->has_begun = search->has_begun || search_begin(search);
    if (!search->has_begun)
        return true;
    search->needs_note = search->needs_note && search_make_note(search);
    if (search->needs_note)
        return true;
    for (uint32_t i = 0; i < kv->keys_per_step && bytes < KV_STEP_BYTES; i++) {
        if (!delta_walk_next(&search->later, kv, search->last_revision)) {
            *ret_total = search->last_total - search->later_sum;
            return false;
        }
        search->later_sum += store_record_sum(&kv->store, search->later.place);
        bytes += search->later.record.key.size + search->later.record.value.size;
    }
    return true;
}

uint64_t history_change_sum(const struct kv_walk *walk)
{
    return store_record_sum(&walk->kv->store, walk->place);
}

/* ---- digests ---- */

/* Computes a digest: the running total of record checksums, minus the checksums of the records that
 * were removed up to the compaction of `note`. The shift makes room for three flag bits. */
static uint64_t history_digest_by(const struct compaction_note *note, uint64_t total)
{
    return (total - note->removed_sum) << 3 | DIGEST_IS_PRESENT;
}

uint64_t history_digest(const struct kv *kv, uint64_t total, int64_t compacted)
{
    const struct compaction_note *note = history_find_note(kv, compacted);

    if (note == NULL)
        return 0;
    return history_digest_by(note, total) | (note->compacted < compacted ? DIGEST_IS_EARLIER : 0);
}

enum history_verdict history_compare(const struct kv *kv, uint64_t total, int64_t compacted,
                                     uint64_t digest)
{
    if (compacted > kv->compacted)
        return HISTORY_OTHER;
    for (uint32_t i = 0; i < kv->note_count; i++) {
        const struct compaction_note *note = &kv->notes[i];

        if ((digest & DIGEST_IS_EARLIER) == 0 && note->compacted == compacted)
            return history_digest_by(note, total) == digest ? HISTORY_SAME : HISTORY_OTHER;
        if (note->compacted < compacted &&
            (history_digest_by(note, total) | DIGEST_IS_EARLIER) == digest)
            return HISTORY_SAME;
    }
    return HISTORY_UNKNOWN;
}

bool history_is_of_nothing(uint64_t digest)
{
    return (digest & ~DIGEST_IS_EARLIER) == DIGEST_IS_PRESENT;
}
