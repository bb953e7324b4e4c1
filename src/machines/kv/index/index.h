/* SPDX-License-Identifier: MIT */
/* index.h -- the index of the store: a B+-tree of all keys, each with its revisions
 * (key_index.h).
 *
 * A deleted key stays in the index until index_remove(), because reads of the past need it. Each
 * inner node knows how many live keys are under each of its children. So counting the keys of a
 * range takes only a search for each of its ends. Nodes are never merged, but an empty node is
 * removed.
 *
 * A cursor is a place between two keys, or the end of the index. index_at() returns the key
 * after it. A cursor is valid until the next index_insert() or index_remove().
 */
#ifndef DECREE_KV_INDEX_H
#define DECREE_KV_INDEX_H

#include <stdint.h>

#include "allocator.h"
#include "index_inner.h"
#include "index_leaf.h"
#include "key_index.h"
#include "store.h"

/* The most levels of inner nodes that an index can have. Each node has 32 children or more,
 * except at the right edge of the tree. */
#define INDEX_HEIGHT_MAX 12u

struct index {
    struct allocator *allocator;
    const struct store *store; /* The store holds the bytes of the keys. */
    void *root;                /* NULL, a leaf, or an inner node */
    unsigned height;           /* the levels of inner nodes above the leaves */
    uint64_t alive;
    unsigned leaf_keys, inner_children; /* a node splits when it has this many keys or children */
};

struct index_cursor {
    struct leaf *leaf; /* NULL in an empty index */
    unsigned at;       /* the place in the leaf; may be the leaf's count */
    struct {
        struct inner *inner;
        unsigned at;
    } path[INDEX_HEIGHT_MAX]; /* from the root down */
};

void index_init(struct index *index, struct allocator *allocator, const struct store *store);
void index_release(struct index *index);

/* Makes leaves split at `leaf_keys` keys, and makes inner nodes smaller in proportion. The index
 * must be empty. A leaf that is loaded from an image may still have more keys. */
void index_narrow(struct index *index, unsigned leaf_keys);

/* Frees at most leaves_max leaves. Returns true if more are left. After this call the index can
 * only be released. */
bool index_release_some(struct index *index, unsigned leaves_max);

/* Puts the cursor before the first key that is not less than `key`. Returns true if the index has
 * `key` itself. */
bool index_seek(const struct index *index, struct kv_bytes key, struct index_cursor *ret_cursor);

/* Puts the cursor before a key that is known to be in the index. This is quicker than
 * index_seek(). */
void index_find(const struct index *index, struct kv_bytes key, struct index_cursor *ret_cursor);

/* Works like index_find(), for a key that is not before the cursor, and is quicker if it is near. The
 * cursor may be all zero. */
void index_find_later(const struct index *index, struct kv_bytes key, struct index_cursor *cursor);

/* Puts the cursor at the end. */
void index_end(const struct index *index, struct index_cursor *ret_cursor);

/* Returns the key after the cursor, or NULL at the end. The cursor may move to the start of the
 * next leaf, which is the same place. */
struct key_index *index_at(const struct index *index, struct index_cursor *cursor);

/* Moves past the key that index_at() gave. */
void index_next(struct index_cursor *cursor);

/* Fetches the records of the next keys into the processor's cache. A scan calls this for each key. */
void index_prefetch(const struct index *index, const struct index_cursor *cursor);

/* Works like index_prefetch(), for the records that the keys had at a horizon. NULL means now. */
void index_prefetch_at(const struct index *index, const struct index_cursor *cursor,
                       const struct horizon *horizon);

/* Asks the disk for the value of one of the next keys. A scan that reads values calls this too. */
void index_expect(const struct index *index, const struct index_cursor *cursor,
                  const struct horizon *horizon);

/* index_prefetch_keys() prefetches the memory that puts of these keys will read. It takes at
 * most INDEX_KEYS_AT_ONCE keys.
 *
 * Each put follows a chain of four to six pointers, whose targets are seldom in the cache. The
 * function follows the chains of all keys together, step by step, so that their cache misses
 * overlap.
 */
#define INDEX_KEYS_AT_ONCE 32u
void index_prefetch_keys(const struct index *index, const struct kv_bytes *keys, unsigned count);

/* Returns true if two cursors are at the same place. index_at() must have been called for both. */
bool index_same(const struct index_cursor *a, const struct index_cursor *b);

/* Returns true if exactly `count` keys, live or deleted, are between two cursors. `to` must not be before `from`. */
bool index_are_apart(const struct index *index, const struct index_cursor *from,
                     const struct index_cursor *to, uint64_t count);

/* Adds a key that is not deleted. The cursor must be as index_seek() left it when it did not find
 * the key. */
void index_insert(struct index *index, struct index_cursor *cursor, struct kv_bytes key,
                  struct key_index key_index);

/* These update the counts of live keys for the key after the cursor. Call index_revived() when a
 * deleted key is put again, and index_died() when a key is deleted. */
void index_revived(struct index *index, struct index_cursor *cursor);
void index_died(struct index *index, struct index_cursor *cursor);

/* Marks the live keys between two cursors as deleted, before their tombstones are written
 * (key_index.h). Returns their number. */
uint64_t index_doom(struct index *index, struct index_cursor *from, const struct index_cursor *to);

/* Works like index_doom(), for the next `count` keys of the cursor's leaf. */
unsigned index_doom_next(struct index *index, struct index_cursor *cursor, unsigned count);

/* Removes the key after the cursor, which must be a deleted one. */
void index_remove(struct index *index, struct index_cursor *cursor);

/* Returns the separator before the cursor's leaf: a key that is above all keys of earlier leaves,
 * and not above those of this leaf. It is empty for the first leaf. */
struct kv_bytes index_separator(const struct index *index, const struct index_cursor *cursor);

/* Adds a leaf behind all others, while an index is loaded. The separator is as index_separator()
 * returns it. */
void index_append_leaf(struct index *index, struct leaf *leaf, struct kv_bytes separator);

/* Returns the number of live keys before the cursor. */
uint64_t index_alive_before(const struct index *index, const struct index_cursor *cursor);

/* Finds the live key that has `before` live keys before it. There must be one. */
void index_seek_alive(const struct index *index, uint64_t before, struct index_cursor *ret_cursor);

#endif
