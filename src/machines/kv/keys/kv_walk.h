/* SPDX-License-Identifier: MIT */
/* kv_walk.h -- iterates over the history of a store in the order of revisions, while the store keeps changing.
 *
 * A walk shows the history as it was when the walk began. The caller pins the store (kv_pin()) for as long as it walks. A copy
 * of a walk is a walk of its own, which continues from the same place.
 */
#ifndef DECREE_KV_KV_WALK_H
#define DECREE_KV_KV_WALK_H

#include "kv.h"

struct kv_walk {
    const struct kv *kv;
    int64_t revision, compacted;
    int64_t keyless; /* the revision of the change without a key, or 0; see kv_keyless() */
    /* The positions of the last returned change and of the next one. */
    uint64_t place, next;
};

/* Begins a walk up to this revision. A revision of 0 or less is the current one. Errors: as
 * kv_range(). */
enum kv_error kv_walk_init(struct kv_walk *walk, const struct kv *kv, int64_t revision);

/* Moves a walk to the first change of this revision, which must be above kv_forgotten().
 * kv_walk_is_ready() must have returned true. */
void kv_walk_seek(struct kv_walk *walk, int64_t revision);

/* Writes a slice of the pending tombstones of large deletions. The walk may begin when this has
 * returned true. */
bool kv_walk_is_ready(const struct kv_walk *walk);

/* kv_walk_next() gets the next change, or returns false at the end. It also returns compacted
 * changes that kv_tidy() has not freed yet. The bytes are valid until the next kv_apply() or
 * kv_tidy(). After that, kv_walk_again() gets the same change once more, without checking its
 * value again. */
bool kv_walk_next(struct kv_walk *walk, struct kv_change *ret_change);
void kv_walk_again(const struct kv_walk *walk, struct kv_change *ret_change);

/* These do kv_walk_next() in two steps. kv_walk_next_head() reads no value from a file, and sets
 * only the size of such a value. kv_walk_add_value() then reads it. */
bool kv_walk_next_head(struct kv_walk *walk, struct kv_change *ret_change);
void kv_walk_add_value(const struct kv_walk *walk, struct kv_change *change);

/* These ask about the change that the walk has returned last. `key` must be the key of that
 * change. kv_walk_is_kept() returns true if the change survives the compaction.
 * kv_walk_is_current() returns true if a read at the walk's revision would return it. Each may
 * search the index. */
bool kv_walk_is_kept(const struct kv_walk *walk, struct kv_bytes key);
bool kv_walk_is_current(const struct kv_walk *walk, struct kv_bytes key);

/* Returns true if this change is the last one of its key within its revision, which must not be
 * above kv_settled(). It searches the index. */
bool kv_change_is_final(const struct kv *kv, const struct kv_change *change);

/* Returns the revision of the store's change without a key, or 0 if it has none. `etcdutl snapshot
 * restore --bump-revision` leaves such a change in etcd's history. It is compacted, so no client
 * can read it, but etcd's hashes cover it for ever. */
int64_t kv_keyless(const struct kv *kv);

#endif
