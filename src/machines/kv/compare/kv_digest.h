/* SPDX-License-Identifier: MIT */
/* kv_digest.h -- shows whether two stores are equal, and whether a store is still as it was written.
 *
 *     kv_digest.c   the digest, from the sums of the slabs (slab_sums.h) and from the rest of the state
 *     kv_scrub.c    checks the slabs against their sums, and the index against the slabs
 *
 * A record that is corrupted later does not change the digest, because the digest uses the sum from the
 * time when the record was written. Finding such corruption is the task of the scrub.
 */
#ifndef DECREE_KV_DIGEST_H
#define DECREE_KV_DIGEST_H

#include "kv.h"
#include "scrub.h"

/* Members compare digests only if this number is equal. It must rise with each change of what the digest covers,
 * or of the bytes of a record. */
#define KV_DIGEST_KIND 2u

/* Returns a digest of the state. It is equal for stores that have applied the same commands, also
 * after an image or a snapshot. No record is read. Returns 0 while a compaction or a large deletion
 * has work left for kv_tidy() or kv_digest_prepare(). */
uint64_t kv_digest(const struct kv *kv);

/* After a compaction and its kv_tidy(), the digest needs the checksums of the discarded records.
 * This function adds up a slice of them, and returns true if there is more to do. */
bool kv_digest_prepare(struct kv *kv);

/* Continues the background check of the store. Call it between two commands. The result also
 * reports any corruption that a compaction, or the writing of an image, has come across. */
struct scrub_slice kv_scrub(struct kv *kv, uint64_t work);

#endif
