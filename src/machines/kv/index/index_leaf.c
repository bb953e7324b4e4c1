/* SPDX-License-Identifier: MIT */
/* index_leaf.c -- searches and changes a leaf of the index; see index_leaf.h. A search compares
 * hints first, and then tags and keys. The common prefix shrinks when a key without it is inserted,
 * and is computed again after a split.
 *
 * A leaf's memory grows in steps of LEAF_STEP keys. With a fixed size, the half-full leaves that
 * splits leave behind would cost more than everything else in the index. */
#include "index_leaf.h"

#include <assert.h>
#include <stddef.h>
#include <string.h>

#include "quick_checksum.h"

#define LEAF_STEP 8u
#define HINT_BYTES 4u
/* Among keys with equal hints, a search first tries the keys whose tag matches, but at most this
 * many. It then falls back to binary search, which is quicker if many tags are equal. */
#define TAGGED_ROUNDS 2u
#define PREFETCHED_ROUNDS 3u
#define CACHE_LINE_BYTES 64u

int key_compare(struct kv_bytes a, struct kv_bytes b)
{
    size_t shorter = a.size < b.size ? a.size : b.size;
    int order = shorter > 0 ? memcmp(a.data, b.data, shorter) : 0;

    if (order != 0)
        return order < 0 ? -1 : 1;
    return (a.size > b.size) - (a.size < b.size);
}

uint32_t key_shared(struct kv_bytes a, struct kv_bytes b)
{
    size_t shorter = a.size < b.size ? a.size : b.size;
    size_t shared = 0;

    assert(shorter <= UINT32_MAX);
    for (; shorter - shared >= sizeof(uint64_t); shared += sizeof(uint64_t)) {
        uint64_t difference = quick_word(a.data + shared) ^ quick_word(b.data + shared);

        if (difference != 0)
            return (uint32_t)shared + (uint32_t)__builtin_ctzll(difference) / 8;
    }
    while (shared < shorter && a.data[shared] == b.data[shared])
        shared++;
    return (uint32_t)shared;
}

static uint32_t hint_of(struct kv_bytes key, uint32_t prefix)
{
    const uint8_t *at = key.data + prefix;
    uint32_t hint = 0;

    if (key.size >= (size_t)prefix + HINT_BYTES)
        return (uint32_t)at[0] << 24 | (uint32_t)at[1] << 16 | (uint32_t)at[2] << 8 | at[3];
    for (uint32_t i = 0; i < HINT_BYTES; i++)
        hint = hint << 8 | ((size_t)prefix + i < key.size ? key.data[prefix + i] : 0u);
    return hint;
}

static uint8_t tag_of(struct kv_bytes key)
{
    uint8_t tag = (uint8_t)quick_checksum(key.data, key.size);

    return tag != 0 ? tag : 1;
}

static uint8_t *leaf_tags(struct leaf *leaf)
{
    return (uint8_t *)(leaf_key_indexes(leaf) + leaf->capacity);
}

static size_t leaf_size(unsigned capacity)
{
    assert(capacity % 2 == 0);
    return offsetof(struct leaf, hints) +
           capacity * (sizeof(uint32_t) + sizeof(struct key_index) + sizeof(uint8_t));
}

static void move_keys(struct leaf *to, unsigned to_at, struct leaf *from, unsigned from_at,
                      unsigned count)
{
    assert(from_at + count <= from->count);
    assert(to_at + count <= to->capacity);
    memmove(to->hints + to_at, from->hints + from_at, count * sizeof(uint32_t));
    memmove(leaf_key_indexes(to) + to_at, leaf_key_indexes(from) + from_at,
            count * sizeof(struct key_index));
    memmove(leaf_tags(to) + to_at, leaf_tags(from) + from_at, count);
}

struct leaf *leaf_new(struct allocator *allocator)
{
    struct leaf *leaf = allocator_new(allocator, leaf_size(LEAF_STEP));

    *leaf = (struct leaf){.capacity = LEAF_STEP};
    return leaf;
}

void leaf_free(struct leaf *leaf, struct allocator *allocator)
{
    assert(leaf != NULL);
    for (unsigned i = 0; i < leaf->count; i++)
        key_index_release(&leaf_key_indexes(leaf)[i], allocator);
    allocator_free(allocator, leaf, leaf_size(leaf->capacity));
}

struct kv_bytes leaf_key(struct leaf *leaf, const struct store *store, unsigned at)
{
    assert(at < leaf->count);
    return store_key(store, key_index_last(leaf_key_indexes(leaf)[at]));
}

void leaf_prefetch(const struct leaf *leaf)
{
    for (size_t i = 0; i < leaf_size(LEAF_KEYS_MAX); i += CACHE_LINE_BYTES)
        __builtin_prefetch((const uint8_t *)leaf + i);
}

/* Reallocates the leaf for exactly `capacity` keys, which must be at least its count. */
static void leaf_resize(struct leaf **leaf, struct allocator *allocator, unsigned capacity)
{
    struct leaf *old = *leaf;
    struct leaf *resized;

    assert(capacity >= old->count);
    assert(capacity <= LEAF_KEYS_MAX);
    if (capacity == old->capacity)
        return;
    resized = allocator_new(allocator, leaf_size(capacity));
    *resized = *old;
    resized->capacity = (uint16_t)capacity;
    move_keys(resized, 0, old, 0, old->count);
    allocator_free(allocator, old, leaf_size(old->capacity));
    *leaf = resized;
}

static unsigned capacity_for(unsigned count)
{
    return count == 0 ? LEAF_STEP : (count + LEAF_STEP - 1) / LEAF_STEP * LEAF_STEP;
}

struct leaf *leaf_load(struct allocator *allocator, unsigned count, uint32_t prefix,
                       const uint8_t *tail)
{
    unsigned capacity = capacity_for(count);
    struct leaf *leaf = allocator_new(allocator, leaf_size(capacity));

    assert(count > 0 && count <= LEAF_KEYS_MAX);
    *leaf = (struct leaf){
        .count = (uint16_t)count, .capacity = (uint16_t)capacity, .prefix = prefix};
    memcpy(leaf->tail, tail, LEAF_TAIL_BYTES);
    memset(leaf_tags(leaf), 0, count);
    return leaf;
}

void leaf_learn(struct leaf *leaf, unsigned at, struct kv_bytes key)
{
    assert(at < leaf->count);
    if (leaf_tags(leaf)[at] == 0)
        leaf_tags(leaf)[at] = tag_of(key);
}

/* Returns the place of the first key whose hint is at least `hint`. As in inner nodes, the binary
 * search is branch-free. */
static unsigned first_hint(const struct leaf *leaf, uint32_t hint)
{
    unsigned low = 0;

    if (leaf->count == 0)
        return 0;
    for (unsigned left = leaf->count; left > 1; left -= left / 2)
        low += leaf->hints[low + left / 2] < hint ? left / 2 : 0;
    return low + (leaf->hints[low] < hint);
}

/* Returns the place after the run of keys that begins at `low` and has this hint. Returns `low` if
 * the key there has another hint. */
static unsigned run_end(const struct leaf *leaf, unsigned low, uint32_t hint)
{
    if (low == leaf->count || leaf->hints[low] != hint)
        return low;
    if (low + 1 == leaf->count || leaf->hints[low + 1] != hint)
        return low + 1;
    return hint == UINT32_MAX ? leaf->count : first_hint(leaf, hint + 1);
}

/* Returns the index of the first key from `low` on that has this tag (a byte of the key's
 * checksum), or `high` if no key has it. */
static unsigned first_tagged(struct leaf *leaf, unsigned low, unsigned high, uint8_t tag)
{
    const uint8_t *at = memchr(leaf_tags(leaf) + low, tag, high - low);

    return at != NULL ? (unsigned)(at - leaf_tags(leaf)) : high;
}

unsigned leaf_guess(struct leaf *leaf, struct kv_bytes key)
{
    uint32_t hint = hint_of(key, leaf->prefix);
    unsigned at = first_hint(leaf, hint), high = run_end(leaf, at, hint);

    if (high - at > 1)
        at = first_tagged(leaf, at, high, tag_of(key));
    return at < high ? at : leaf->count;
}

/* Prefetches the records that the next rounds of a binary search may read. Without this, a search
 * among keys with equal hints would wait for the memory in each round. */
static void prefetch_probes(struct leaf *leaf, const struct store *store, unsigned low,
                            unsigned high, unsigned rounds)
{
    unsigned middle = low + (high - low) / 2;

    if (low >= high || rounds == 0)
        return;
    store_prefetch(store, key_index_last(leaf_key_indexes(leaf)[middle]));
    prefetch_probes(leaf, store, low, middle, rounds - 1);
    prefetch_probes(leaf, store, middle + 1, high, rounds - 1);
}

/* Returns less or more than 0 if the key is before or after all keys with the leaf's prefix, and 0
 * if it has that prefix. */
static int prefix_compare(struct leaf *leaf, const struct store *store, struct kv_bytes key,
                          uint32_t known)
{
    struct kv_bytes prefix;

    if (leaf->prefix <= known)
        return 0;
    if (leaf->prefix - known <= LEAF_TAIL_BYTES && key.size >= leaf->prefix) {
        uint32_t size = leaf->prefix < LEAF_TAIL_BYTES ? leaf->prefix : LEAF_TAIL_BYTES;

        return memcmp(key.data + leaf->prefix - size, leaf->tail, size);
    }
    prefix = leaf_key(leaf, store, 0);
    /* The leaf's first key is shorter than leaf->prefix only in a corrupt index. The scrub may
     * search such an index, so this must not read past the key. */
    if (prefix.size > leaf->prefix)
        prefix.size = leaf->prefix;
    if (key.size > prefix.size)
        key.size = prefix.size;
    return key_compare(key, prefix);
}

/* Searches for the key in the places [low, high), which all have the same hint. */
static unsigned search_run(struct leaf *leaf, const struct store *store, struct kv_bytes key,
                           unsigned low, unsigned high, bool *ret_found)
{
    uint8_t tag = high - low > 1 ? tag_of(key) : 0;

    assert(high <= leaf->count);
    for (unsigned round = 0, halvings = 0; low < high; round++) {
        unsigned at = tag != 0 && round < TAGGED_ROUNDS ? first_tagged(leaf, low, high, tag) : high;
        int order;

        if (at == high) {
            at = low + (high - low) / 2;
            if (halvings++ % PREFETCHED_ROUNDS == 0 && high - low > 1)
                prefetch_probes(leaf, store, low, high, PREFETCHED_ROUNDS);
        }
        order = key_compare(key, leaf_key(leaf, store, at));
        if (order == 0) {
            *ret_found = true;
            return at;
        }
        if (order < 0)
            high = at;
        else
            low = at + 1;
    }
    return low;
}

unsigned leaf_search(struct leaf *leaf, const struct store *store, struct kv_bytes key,
                     uint32_t known, bool *ret_found)
{
    uint32_t hint = hint_of(key, leaf->prefix);
    unsigned low;
    int order;

    *ret_found = false;
    if (leaf->count == 0)
        return 0;
    low = first_hint(leaf, hint);
    order = prefix_compare(leaf, store, key, known);
    if (order != 0)
        return order < 0 ? 0 : leaf->count;
    return search_run(leaf, store, key, low, run_end(leaf, low, hint), ret_found);
}

unsigned leaf_find(struct leaf *leaf, const struct store *store, struct kv_bytes key)
{
    uint32_t hint = hint_of(key, leaf->prefix);
    unsigned at = first_hint(leaf, hint);
    bool found = at < leaf->count && leaf->hints[at] == hint;

    if (!found || (at + 1u < leaf->count && leaf->hints[at + 1] == hint))
        at = leaf_search(leaf, store, key, 0, &found);
    assert(found);
    return at;
}

static void set_prefix(struct leaf *leaf, struct kv_bytes key, uint32_t prefix)
{
    uint32_t size = prefix < LEAF_TAIL_BYTES ? prefix : LEAF_TAIL_BYTES;

    assert(prefix <= key.size);
    leaf->prefix = prefix;
    memcpy(leaf->tail, key.data + prefix - size, size);
}

struct leaf *leaf_build(struct allocator *allocator, const struct kv_bytes *keys,
                        const struct key_index *key_indexes, unsigned count)
{
    struct leaf *leaf = leaf_load(allocator, count, 0, (const uint8_t[LEAF_TAIL_BYTES]){0});

    set_prefix(leaf, keys[0], key_shared(keys[0], keys[count - 1]));
    for (unsigned i = 0; i < count; i++) {
        leaf->hints[i] = hint_of(keys[i], leaf->prefix);
        leaf_learn(leaf, i, keys[i]);
    }
    memcpy(leaf_key_indexes(leaf), key_indexes, count * sizeof(key_indexes[0]));
    return leaf;
}

/* Shortens the leaf's common prefix to the part that the new key shares. The dropped bytes move
 * into the hints. They are the same for all keys, so only the first key is read. */
static void shorten_prefix(struct leaf *leaf, const struct store *store, struct kv_bytes key)
{
    struct kv_bytes first;
    uint32_t shared, gained;

    if (leaf->count == 0) {
        set_prefix(leaf, key, (uint32_t)key.size);
        return;
    }
    first = leaf_key(leaf, store, 0);
    shared = key_shared(first, key);
    if (shared >= leaf->prefix)
        return;
    gained = leaf->prefix - shared;
    first.size = leaf->prefix;
    for (unsigned i = 0; i < leaf->count; i++) {
        uint32_t rest = gained < HINT_BYTES ? leaf->hints[i] >> (8 * gained) : 0;

        leaf->hints[i] = hint_of(first, shared) | rest;
    }
    set_prefix(leaf, first, shared);
}

void leaf_insert(struct leaf **leaf, struct allocator *allocator, const struct store *store,
                 unsigned at, struct kv_bytes key, struct key_index key_index)
{
    struct leaf *into = *leaf;
    unsigned after = into->count - at;

    assert(at <= into->count);
    assert(into->count < LEAF_KEYS_MAX);
    if (into->count == into->capacity) {
        leaf_resize(leaf, allocator, into->capacity + LEAF_STEP);
        into = *leaf;
    }
    if (at == 0 || after == 0) /* a key between two others shares their prefix */
        shorten_prefix(into, store, key);
    move_keys(into, at + 1, into, at, after);
    into->hints[at] = hint_of(key, into->prefix);
    leaf_key_indexes(into)[at] = key_index;
    leaf_tags(into)[at] = tag_of(key);
    into->count++;
}

/* The common prefix stays valid for the remaining keys. The leaf shrinks once half of it is
 * unused. */
void leaf_remove(struct leaf **leaf, struct allocator *allocator, unsigned at)
{
    struct leaf *from = *leaf;
    unsigned after = from->count - at - 1u;

    assert(at < from->count);
    key_index_release(&leaf_key_indexes(from)[at], allocator);
    move_keys(from, at, from, at + 1, after);
    from->count--;
    if (2u * from->count <= from->capacity)
        leaf_resize(leaf, allocator, capacity_for(from->count));
}

/* Extends the leaf's common prefix to all the leading bytes that its keys share. */
static void lengthen_prefix(struct leaf *leaf, const struct store *store)
{
    uint32_t shared;

    if (leaf->count == 0)
        return;
    shared = key_shared(leaf_key(leaf, store, 0), leaf_key(leaf, store, leaf->count - 1u));
    assert(shared >= leaf->prefix);
    if (shared == leaf->prefix)
        return;
    for (unsigned i = 0; i < leaf->count; i++)
        store_prefetch(store, key_index_last(leaf_key_indexes(leaf)[i]));
    for (unsigned i = 0; i < leaf->count; i++)
        leaf->hints[i] = hint_of(leaf_key(leaf, store, i), shared);
    set_prefix(leaf, leaf_key(leaf, store, 0), shared);
}

struct leaf *leaf_split(struct leaf **leaf, struct allocator *allocator, const struct store *store,
                        unsigned at)
{
    struct leaf *left = *leaf;
    struct leaf *right = leaf_new(allocator);
    unsigned count = left->count - at;

    assert(at <= left->count);
    leaf_resize(&right, allocator, capacity_for(count));
    right->count = (uint16_t)count;
    right->prefix = left->prefix;
    memcpy(right->tail, left->tail, LEAF_TAIL_BYTES);
    move_keys(right, 0, left, at, count);
    left->count = (uint16_t)at;
    leaf_resize(leaf, allocator, capacity_for(at));
    lengthen_prefix(*leaf, store);
    lengthen_prefix(right, store);
    return right;
}

unsigned leaf_doom(struct leaf *leaf, unsigned begin, unsigned end)
{
    struct key_index *keys = leaf_key_indexes(leaf);
    unsigned count = 0;

    assert(end <= leaf->count);
    for (unsigned i = begin; i < end; i++)
        count += key_index_doom(&keys[i]);
    return count;
}

unsigned leaf_alive(struct leaf *leaf, unsigned end)
{
    unsigned alive = 0;

    assert(end <= leaf->count);
    for (unsigned i = 0; i < end; i++)
        alive += key_index_alive(leaf_key_indexes(leaf)[i]);
    return alive;
}
