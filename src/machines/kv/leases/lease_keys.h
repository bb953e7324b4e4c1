/* SPDX-License-Identifier: MIT */
/* lease_keys.h -- the keys that are attached to one lease: a copy of each, in order.
 *
 * The keys are stored in blocks of a bounded size. So a lease may have a million keys, and
 * attaching another still costs little more than the search for its place.
 */
#ifndef DECREE_KV_LEASE_KEYS_H
#define DECREE_KV_LEASE_KEYS_H

#include <stddef.h>
#include <stdint.h>

#include "allocator.h"
#include "command.h"

#define LEASE_BLOCK_KEYS 256u

struct lease_block;

struct lease_keys { /* all zero: empty */
    struct lease_block *blocks;
    uint32_t block_count, block_capacity;
    size_t count;
};

/* Adds a key during loading. Returns false unless it sorts after all others. */
bool lease_keys_append(struct lease_keys *keys, struct allocator *allocator, struct kv_bytes key);

/* Frees at most *budget keys, and subtracts their number from it. Returns true if more are left.
 * Afterwards the set may only be freed further. */
bool lease_keys_release_some(struct lease_keys *keys, struct allocator *allocator,
                             uint32_t *budget);

/* A position in the set. All zero means before the first key. */
struct lease_keys_place {
    uint32_t block, at;
};

/* Adds a copy of the key. The key must not be in the set already. */
void lease_keys_add(struct lease_keys *keys, struct allocator *allocator, struct kv_bytes key);

/* Removes the key. Returns false if the key is not there. */
bool lease_keys_remove(struct lease_keys *keys, struct allocator *allocator, struct kv_bytes key);

/* Frees the keys before a place that lease_keys_next() has reached. After that, only keys from
 * there on may be read, and none may be added or removed. */
void lease_keys_free_before(struct lease_keys *keys, struct allocator *allocator,
                            const struct lease_keys_place *place);

void lease_keys_release(struct lease_keys *keys, struct allocator *allocator);

/* Gets the next key in order, which is borrowed until the keys change. Returns false at the end. */
bool lease_keys_next(const struct lease_keys *keys, struct lease_keys_place *place,
                     struct kv_bytes *ret_key);

/* Returns the place of the first key that is not below this one. */
struct lease_keys_place lease_keys_seek(const struct lease_keys *keys, struct kv_bytes key);

/* Skips count keys. Returns false if no key is left after them, and the place is invalid then. */
bool lease_keys_skip(const struct lease_keys *keys, struct lease_keys_place *place, uint32_t count);

#endif
