/* SPDX-License-Identifier: MIT */
/* history_digest.h -- a running digest, which shows whether a store has had a certain history up
 * to a revision.
 *
 * A digest is defined for a revision and a compacted revision. It is the sum of the checksums
 * (slab_sums.h) of all records up to the revision that survive that compaction. It depends on
 * nothing else. So all members have the same digest, and so has a store that is restored from a
 * backup. The store's own files do not contain it.
 *
 * To compute digests quickly, the store keeps a running TOTAL of the checksums of all records
 * that it appends. For each of its last compactions it also keeps a NOTE: that total minus the
 * sum of the records that survived. A digest is then the total at its revision minus the note of
 * its compaction. So a store can still give the digest for an earlier compaction. The notes are
 * lost when the store is loaded anew.
 *
 * Bit 0 of a digest is clear, and a digest is never 0. Bit 1 is set if the store had no note for
 * the requested compaction, and has used the note of an earlier one. Files of backups contain
 * digests, so a change of their meaning needs a new version of those files.
 */
#ifndef DECREE_BACKUP_HISTORY_DIGEST_H
#define DECREE_BACKUP_HISTORY_DIGEST_H

#include "kv_walk.h"

/* ---- the total at a revision; it has a meaning only for this store, and until that store takes a delta ---- */

/* Begins a "search", which computes the store's running total of record checksums as it was at
 * `revision`. That lies between the compacted and the current revision. The store must have all its
 * keys (kv_is_complete()), and frees no records during the search (kv_pin()). The search reads the
 * records after `revision`, and the compacted records that are not freed yet. Returns NULL when out
 * of memory. */
struct history_search *history_search_new(const struct kv *kv, int64_t revision);
void history_search_free(struct history_search *search); /* NULL is fine */

/* Does a slice of the work that history_search_new() has begun. Returns true if there is more to
 * do. Otherwise it sets *ret_total to the running total of record checksums, and history_digest()
 * then works for the store's last compaction. The total is wrong if the search has met a damaged
 * value, which shows as a rise of kv_damaged_reads(). */
bool history_search_step(struct history_search *search, uint64_t *ret_total);

/* Returns the checksum of the record at the walk's position. The store's running total is the sum
 * of these checksums. */
uint64_t history_change_sum(const struct kv_walk *walk);

/* ---- digests; the compaction is at most the revision of the total ---- */

/* Returns the digest for the running total of record checksums `total`, and the compacted revision
 * `compacted`. That needs the sum of the removed records' checksums (a NOTE, see above). Returns 0
 * if the store has that sum neither for this compaction nor for an earlier one. */
uint64_t history_digest(const struct kv *kv, uint64_t total, int64_t compacted);

enum history_verdict {
    HISTORY_SAME = 1,
    HISTORY_OTHER,
    /* The store cannot compute a digest for the compacted revision that history_compare() was
     * given. */
    HISTORY_UNKNOWN
};

/* Compares a digest from another store with this store's history. The digest covers the history up
 * to some revision R, compacted at `compacted`. `total` is this store's running total of record
 * checksums at R. */
enum history_verdict history_compare(const struct kv *kv, uint64_t total, int64_t compacted,
                                     uint64_t digest);

/* Returns true if this is the digest of a history without records. */
bool history_is_of_nothing(uint64_t digest);

/* Returns true if the number is a digest. Where a digest is expected, there may also be 0, or an
 * odd checksum from release 0.3.0. */
static inline bool history_is_digest(uint64_t number)
{
    return number != 0 && (number & 1) == 0;
}

#endif
