/* SPDX-License-Identifier: MIT */
/* index_leaf.h -- a leaf of the index: up to LEAF_KEYS_MAX keys in order, without the keys' bytes.
 *
 * A key's bytes are in the store, once; the leaf reaches them through the key_index. To look there
 * seldom, it keeps the length of the prefix that its keys share and, per key, a hint: the next four
 * bytes as a number, zeros past the end of the key. Hints order as keys do, but keys with equal
 * hints must be looked at. A key that is sought may lack the prefix: the way down the tree has
 * shown some bytes of it to be right, and the leaf's copy of its tail mostly answers for the rest.
 *
 * Paths such as /pods/ns-7/name and /pods/ns-8/name have long runs of equal hints, so each key also
 * has a tag: a byte of its checksum, or 0 if that is not known. Tags only choose which key of a run
 * is looked at first, so no result depends on them.
 */
#ifndef DECREE_KV_INDEX_LEAF_H
#define DECREE_KV_INDEX_LEAF_H

#include <stdbool.h>
#include <stdint.h>

#include "allocator.h"
#include "key_index.h"
#include "store.h"

#define LEAF_KEYS_MAX 64u
#define LEAF_TAIL_BYTES 8u

struct leaf {
    uint16_t count, capacity; /* the number of keys, and the room for them */
    uint32_t prefix;          /* the length of the keys' common prefix; hints begin after it */
    /* The last bytes of the common prefix. If the prefix is shorter than this array, arbitrary
     * bytes follow it. */
    uint8_t tail[LEAF_TAIL_BYTES];
    uint32_t hints[]; /* `capacity` hints, followed by as many key_index structs and tags */
};

/* Returns the array of key_index structs that follows the hints. The capacity is even, so it is
 * aligned. */
static inline struct key_index *leaf_key_indexes(struct leaf *leaf)
{
    return (struct key_index *)(void *)(leaf->hints + leaf->capacity);
}

/* Returns -1, 0 or 1. Keys are ordered by their bytes, and a prefix comes before the longer key. */
int key_compare(struct kv_bytes a, struct kv_bytes b);

/* Returns the length of the common prefix of two keys. */
uint32_t key_shared(struct kv_bytes a, struct kv_bytes b);

struct leaf *leaf_new(struct allocator *allocator);

/* Makes a leaf for `count` keys, while an index is loaded. The caller sets the hints and
 * key_indexes. `tail` has LEAF_TAIL_BYTES. */
struct leaf *leaf_load(struct allocator *allocator, unsigned count, uint32_t prefix,
                       const uint8_t *tail);

/* Makes a leaf with these keys, which must be sorted. It takes ownership of the lists in their
 * key_indexes. */
struct leaf *leaf_build(struct allocator *allocator, const struct kv_bytes *keys,
                        const struct key_index *key_indexes, unsigned count);

/* Frees the leaf, and the lists of revisions of its keys. */
void leaf_free(struct leaf *leaf, struct allocator *allocator);

struct kv_bytes leaf_key(struct leaf *leaf, const struct store *store, unsigned at);

/* Prefetches a leaf that will be searched soon. */
void leaf_prefetch(const struct leaf *leaf);

/* Returns the place where the key is, or would be. The caller knows that its first `known` bytes
 * equal those with which the leaf's keys begin. */
unsigned leaf_search(struct leaf *leaf, const struct store *store, struct kv_bytes key,
                     uint32_t known, bool *ret_found);

/* Guesses the place of the key without reading any key's bytes. Returns the leaf's count if the key
 * is probably absent. */
unsigned leaf_guess(struct leaf *leaf, struct kv_bytes key);

/* Sets the tag (a byte of the checksum) of the key at this place. A leaf from leaf_load() has no
 * tags before that. */
void leaf_learn(struct leaf *leaf, unsigned at, struct kv_bytes key);

/* Returns the place of a key that the leaf has. Usually the hint decides, and no key's bytes are
 * read. */
unsigned leaf_find(struct leaf *leaf, const struct store *store, struct kv_bytes key);

/* Adds a key at the place where leaf_search() did not find it. The leaf has room; it may move. */
void leaf_insert(struct leaf **leaf, struct allocator *allocator, const struct store *store,
                 unsigned at, struct kv_bytes key, struct key_index key_index);

/* Removes a key, and frees its list of revisions. The leaf may move in memory. */
void leaf_remove(struct leaf **leaf, struct allocator *allocator, unsigned at);

/* Moves the keys from at on to a new leaf, which is returned; the old one may move. */
struct leaf *leaf_split(struct leaf **leaf, struct allocator *allocator, const struct store *store,
                        unsigned at);

/* Marks the live keys from `begin` to before `end` as deleted (key_index_doom()). Returns their
 * number. */
unsigned leaf_doom(struct leaf *leaf, unsigned begin, unsigned end);

/* The number of keys, before end, that are alive. */
unsigned leaf_alive(struct leaf *leaf, unsigned end);

#endif
