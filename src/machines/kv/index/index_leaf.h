/* SPDX-License-Identifier: MIT */
/* index_leaf.h -- a leaf of the index: up to LEAF_KEYS_MAX keys in order, without the keys'
 * bytes.
 *
 * The bytes of a key are only in the store, where its key_index points. A search should seldom
 * have to read them. So the leaf keeps the length of its keys' common prefix, and a hint for
 * each key. A hint is the four bytes after the prefix as a number, padded with zeros. Hints have
 * the same order as their keys, so a search reads only keys whose hints are equal.
 *
 * A search must also check that the wanted key has the common prefix. The way down the tree has
 * compared the first bytes of the prefix, and the leaf has a copy of the last ones. Usually
 * these two cover all of it.
 *
 * Keys such as /pods/ns-7/name and /pods/ns-8/name give long runs of equal hints. So each key
 * also has a tag: one byte of its checksum, or 0 if that is not known. Tags only choose which
 * key of a run is read first, so no result depends on them.
 */
#ifndef DECREE_KV_INDEX_LEAF_H
#define DECREE_KV_INDEX_LEAF_H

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

/* Returns the array of key_index structs that follows the hints. The array is aligned to 8
 * bytes, because the number of hints (`capacity`) is even. */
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

/* Returns the place where the key is, or would be. The first `known` bytes of the key are not
 * compared: the caller knows that all keys of the leaf begin with them. */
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

/* Inserts a key at the place that leaf_search() has returned for it. The leaf must not be full.
 * It may move in memory. */
void leaf_insert(struct leaf **leaf, struct allocator *allocator, const struct store *store,
                 unsigned at, struct kv_bytes key, struct key_index key_index);

/* Removes a key, and frees its list of revisions. The leaf may move in memory. */
void leaf_remove(struct leaf **leaf, struct allocator *allocator, unsigned at);

/* Moves the key at the place `at`, and all later keys, to a new leaf. Returns that leaf. The old
 * leaf may move in memory. */
struct leaf *leaf_split(struct leaf **leaf, struct allocator *allocator, const struct store *store,
                        unsigned at);

/* Marks the live keys from `begin` to before `end` as deleted (key_index_doom()). Returns their
 * number. */
unsigned leaf_doom(struct leaf *leaf, unsigned begin, unsigned end);

/* Returns how many of the leaf's first `end` keys are live. */
unsigned leaf_alive(struct leaf *leaf, unsigned end);

#endif
