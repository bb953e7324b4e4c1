/* SPDX-License-Identifier: MIT */
/* lease_keys.c -- stores a lease's keys as an array of blocks, each an array of keys. A full block
 * is split in the middle, and an empty one is removed. */
#include "lease_keys.h"

#include <assert.h>
#include <string.h>

#include "index_leaf.h"

#define KEYS_AHEAD 8u /* This many keys are prefetched before they are read. */

struct lease_key {
    size_t size;
    uint8_t bytes[];
};

struct lease_block {
    struct lease_key **keys;
    uint32_t count, capacity;
};

static struct kv_bytes bytes_of(const struct lease_key *key)
{
    return (struct kv_bytes){key->bytes, key->size};
}

static void free_key(struct allocator *allocator, struct lease_key *key)
{
    allocator_free(allocator, key, sizeof(*key) + key->size);
}

static void free_block(struct allocator *allocator, struct lease_block *block)
{
    allocator_free(allocator, block->keys, block->capacity * sizeof(block->keys[0]));
}

/* ---- places ---- */

/* Returns the block that has the key, or would have it. That is the last block whose first key is
 * not above it. */
static uint32_t find_block(const struct lease_keys *keys, struct kv_bytes key)
{
    uint32_t low = 0, high = keys->block_count;

    assert(high > 0);
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (key_compare(bytes_of(keys->blocks[middle].keys[0]), key) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low > 0 ? low - 1 : 0;
}

/* Returns the key's index in the block, or the index at which it would be inserted. */
static uint32_t find_key(const struct lease_block *block, struct kv_bytes key, bool *ret_found)
{
    uint32_t low = 0, high = block->count;

    *ret_found = false;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        int order = key_compare(bytes_of(block->keys[middle]), key);

        if (order == 0) {
            *ret_found = true;
            return middle;
        }
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* ---- blocks ---- */

/* Inserts an empty block at index `at`. */
static struct lease_block *add_block(struct lease_keys *keys, struct allocator *allocator,
                                     uint32_t at)
{
    assert(at <= keys->block_count);
    if (keys->block_count == keys->block_capacity) {
        uint32_t capacity = keys->block_capacity == 0 ? 1 : 2 * keys->block_capacity;

        keys->blocks = allocator_resize(allocator, keys->blocks,
                                        keys->block_capacity * sizeof(keys->blocks[0]),
                                        capacity * sizeof(keys->blocks[0]));
        keys->block_capacity = capacity;
    }
    memmove(keys->blocks + at + 1, keys->blocks + at,
            (keys->block_count - at) * sizeof(keys->blocks[0]));
    keys->block_count++;
    keys->blocks[at] = (struct lease_block){0};
    return &keys->blocks[at];
}

static void reserve(struct lease_block *block, struct allocator *allocator, uint32_t capacity)
{
    assert(capacity > block->count);
    assert(capacity <= LEASE_BLOCK_KEYS);
    block->keys = allocator_resize(allocator, block->keys, block->capacity * sizeof(block->keys[0]),
                                   capacity * sizeof(block->keys[0]));
    block->capacity = capacity;
}

/* Moves the upper half of a block's keys to a new block behind it. */
static void split(struct lease_keys *keys, struct allocator *allocator, uint32_t at)
{
    struct lease_block *right = add_block(keys, allocator, at + 1);
    struct lease_block *left = &keys->blocks[at];
    uint32_t half = left->count / 2;

    assert(left->count == LEASE_BLOCK_KEYS);
    reserve(right, allocator, LEASE_BLOCK_KEYS);
    right->count = left->count - half;
    memcpy(right->keys, left->keys + half, right->count * sizeof(right->keys[0]));
    left->count = half;
}

/* Returns the block that the key belongs into, after making room for it there. */
static struct lease_block *block_for(struct lease_keys *keys, struct allocator *allocator,
                                     struct kv_bytes key)
{
    struct lease_block *block;
    uint32_t at;

    assert((keys->count == 0) == (keys->block_count == 0));
    if (keys->block_count == 0)
        (void)add_block(keys, allocator, 0);
    else if (keys->blocks[at = find_block(keys, key)].count == LEASE_BLOCK_KEYS)
        split(keys, allocator, at);
    block = keys->count == 0 ? keys->blocks : &keys->blocks[find_block(keys, key)];
    if (block->count == block->capacity)
        reserve(block, allocator, block->capacity == 0 ? 1 : 2 * block->capacity);
    return block;
}

/* ---- keys ---- */

void lease_keys_add(struct lease_keys *keys, struct allocator *allocator, struct kv_bytes key)
{
    struct lease_key *copy = allocator_new(allocator, sizeof(*copy) + key.size);
    struct lease_block *block = block_for(keys, allocator, key);
    bool found;
    uint32_t at = find_key(block, key, &found);

    assert(!found);
    assert(block->count < block->capacity);
    copy->size = key.size;
    memcpy(copy->bytes, key.data, key.size);
    memmove(block->keys + at + 1, block->keys + at, (block->count - at) * sizeof(block->keys[0]));
    block->keys[at] = copy;
    block->count++;
    keys->count++;
}

bool lease_keys_remove(struct lease_keys *keys, struct allocator *allocator, struct kv_bytes key)
{
    struct lease_block *block;
    uint32_t number, at;
    bool found;

    if (keys->count == 0)
        return false;
    number = find_block(keys, key);
    block = &keys->blocks[number];
    at = find_key(block, key, &found);
    if (!found)
        return false;
    free_key(allocator, block->keys[at]);
    keys->count--;
    block->count--;
    memmove(block->keys + at, block->keys + at + 1, (block->count - at) * sizeof(block->keys[0]));
    if (block->count > 0)
        return true;
    free_block(allocator, block);
    keys->block_count--;
    assert((keys->count == 0) == (keys->block_count == 0));
    memmove(block, block + 1, (keys->block_count - number) * sizeof(*block));
    return true;
}

static void free_keys_of_block(struct allocator *allocator, struct lease_block *block)
{
    for (uint32_t at = 0; at < block->count; at++)
        free_key(allocator, block->keys[at]);
    free_block(allocator, block);
    *block = (struct lease_block){0};
}

void lease_keys_free_before(struct lease_keys *keys, struct allocator *allocator,
                            const struct lease_keys_place *place)
{
    assert(place->block <= keys->block_count);
    for (uint32_t i = place->block; i > 0 && keys->blocks[i - 1].count > 0; i--)
        free_keys_of_block(allocator, &keys->blocks[i - 1]);
}

bool lease_keys_append(struct lease_keys *keys, struct allocator *allocator, struct kv_bytes key)
{
    const struct lease_block *last = keys->count > 0 ? &keys->blocks[keys->block_count - 1] : NULL;

    if (last != NULL && key_compare(bytes_of(last->keys[last->count - 1]), key) >= 0)
        return false;
    lease_keys_add(keys, allocator, key);
    return true;
}

bool lease_keys_release_some(struct lease_keys *keys, struct allocator *allocator, uint32_t *budget)
{
    while (keys->block_count > 0) {
        struct lease_block *block = &keys->blocks[keys->block_count - 1];

        for (; block->count > 0; --*budget) {
            if (*budget == 0)
                return true;
            free_key(allocator, block->keys[--block->count]);
        }
        free_block(allocator, block);
        keys->block_count--;
    }
    return false;
}

void lease_keys_release(struct lease_keys *keys, struct allocator *allocator)
{
    uint32_t budget = UINT32_MAX;

    (void)lease_keys_release_some(keys, allocator, &budget);
    allocator_free(allocator, keys->blocks, keys->block_capacity * sizeof(keys->blocks[0]));
    *keys = (struct lease_keys){0};
}

bool lease_keys_next(const struct lease_keys *keys, struct lease_keys_place *place,
                     struct kv_bytes *ret_key)
{
    if (place->block == keys->block_count)
        return false;
    if (place->at + KEYS_AHEAD < keys->blocks[place->block].count)
        __builtin_prefetch(keys->blocks[place->block].keys[place->at + KEYS_AHEAD]);
    *ret_key = bytes_of(keys->blocks[place->block].keys[place->at]);
    if (++place->at == keys->blocks[place->block].count)
        *place = (struct lease_keys_place){.block = place->block + 1};
    return true;
}

struct lease_keys_place lease_keys_seek(const struct lease_keys *keys, struct kv_bytes key)
{
    struct lease_keys_place place = {0};
    bool found;

    if (keys->count == 0)
        return place;
    place.block = find_block(keys, key);
    place.at = find_key(&keys->blocks[place.block], key, &found);
    if (place.at == keys->blocks[place.block].count)
        return (struct lease_keys_place){.block = place.block + 1};
    return place;
}

bool lease_keys_skip(const struct lease_keys *keys, struct lease_keys_place *place, uint32_t count)
{
    for (; place->block < keys->block_count; place->block++, place->at = 0) {
        uint32_t left = keys->blocks[place->block].count - place->at;

        if (count < left) {
            place->at += count;
            return true;
        }
        count -= left;
    }
    return false;
}
