/* SPDX-License-Identifier: MIT */
/* history_digest.h -- a running digest, which shows whether a store has had a certain history up to a revision.
 *
 * The digest of a revision and a compaction is the sum (slab_sums.h) of all records up to that revision which the compaction leaves.
 * It depends on nothing else, so all members have the same one, and so has a store that is restored from a backup. No file stores it.
 *
 * The store keeps a running TOTAL of all records that it appends. For each of its last compactions, it notes the difference between
 * that total and the sum of the records that were left. A digest is the total at a revision less such a note. So a store can still
 * give the digest of an earlier compaction, unless it has been loaded since.
 *
 * Bit 0 of a digest is clear, and a digest is never 0. Bit 1 is set if the store had no note for the compaction that was asked for,
 * and has used an earlier one. Files of backups contain digests, so a change of their meaning needs a new version of those files.
 */
#ifndef DECREE_KV_HISTORY_DIGEST_H
#define DECREE_KV_HISTORY_DIGEST_H

#include "kv_walk.h"

/* ---- the total at a revision; it has a meaning only for this store, and until that store takes a delta ---- */

/*
 * Begins to compute the store's total at a revision between the compacted and the current one. The
 * search pins the store, which must be complete. It reads the records after the revision, and those
 * that a compaction has not trimmed yet. Returns NULL when out of memory.
 */
struct history_search *history_search_new(const struct kv *kv, int64_t revision);
void history_search_free(struct history_search *search); /* NULL is fine */

/* Does a slice of the search. Returns true if there is more to do. Otherwise it sets *ret_total,
 * and the store then has a note for its compaction. The total is wrong if kv_spoiled_reads() has
 * risen meanwhile. */
bool history_search_step(struct history_search *search, uint64_t *ret_total);

/* Returns the checksum of the record at which the walk stands. The total is the sum of these checksums. */
uint64_t history_change_sum(const struct kv_walk *walk);

/* ---- digests; the compaction is at most the revision of the total ---- */

/* Returns the digest for this total and compacted revision, or 0 if the store has no note (see
 * above) for this compaction or an earlier one. */
uint64_t history_digest(const struct kv *kv, uint64_t total, int64_t compacted);

enum history_verdict {
    HISTORY_SAME = 1,
    HISTORY_OTHER,
    HISTORY_UNKNOWN /* the store has no note for the compaction of the digest */
};

/*
 * Compares a digest from any store with this store's history. The digest must be for the revision
 * of `total` and for this compaction.
 */
enum history_verdict history_compare(const struct kv *kv, uint64_t total, int64_t compacted,
                                     uint64_t digest);

/* Returns true if the number is a digest, and not 0 or one of the odd checksums that release 0.3.0 has in its place. */
static inline bool history_is_digest(uint64_t number)
{
    return number != 0 && (number & 1) == 0;
}

#endif
