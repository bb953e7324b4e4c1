/* SPDX-License-Identifier: MIT */
/* key_merge.c -- see key_merge.h.
 *
 * A batch is a chain of blocks, which never leave the process. An entry in a block has these fields:
 *
 *     bytes
 *     8      position << 2, plus ENTRY_TOMBSTONE and ENTRY_LEASED
 *     8      the lease, if ENTRY_LEASED
 *     1      the number of bytes that the key's copy shares with the previous one
 *     1      the size of the copy
 *     ...    the other bytes of the copy
 *
 * The merge is a tournament tree of losers with offset-value codes (Conner, 1977). A key's code says
 * where the key first differs from a smaller key, and which bytes it has there. Along the last winner's
 * path to the root, all codes are relative to that winner. So most matches compare only two codes, and
 * read no keys.
 */
#include "key_merge.h"

#include <stdint.h>
#include <string.h>

#include "arithmetic.h"
#include "command.h"
#include "index_leaf.h"
#include "quick_checksum.h"

/* ---- sorting ----
 *
 * Sorts keys by their bytes, with a radix sort that begins at the first byte.
 *
 * Each entry caches the next seven bytes of its key. A key is read again only if other keys have
 * the same seven bytes. Bits that are equal in all keys of a group are skipped without a pass.
 * So the time depends on the number of bytes that distinguish the keys, and not on the order of
 * the input.
 */

struct key_place {
    uint64_t word; /* used by the sort only */
    uint32_t at;   /* the index into `keys` */
};

/* Sorts the keys. Afterwards places[i].at is the index of the i-th smallest key. Equal keys keep
 * their order. `places` must have room for 2 * count elements. */
void key_sort(const struct kv_bytes *keys, uint32_t count, struct key_place *places);

/* A word (key_place.word) holds up to this many bytes of a key. The lowest byte of the word is
 * their number. */
#define WORD_BYTES 7u
#define DIGIT_BITS 8u
#define DIGITS (1u << DIGIT_BITS)
#define FEW_KEYS 32u /* A group of at most this many keys is sorted by insertion. */

struct group { /* keys that share their first bytes */
    const struct kv_bytes *keys;
    struct key_place *places, *spare;
    uint32_t count;
    size_t depth; /* the offset in the keys of the bytes that the words hold */
};

static void group_sort(struct group group);

static uint64_t word_of(struct kv_bytes key, size_t depth)
{
    size_t rest = key.size - depth;
    uint64_t word = 0;

    if (rest > WORD_BYTES)
        return (__builtin_bswap64(quick_word(key.data + depth)) & ~UINT64_C(0xff)) | WORD_BYTES;
    for (size_t i = 0; i < rest; i++)
        word |= (uint64_t)key.data[depth + i] << (56 - 8 * i);
    return word | rest;
}

static void group_load(const struct group *group)
{
    for (uint32_t i = 0; i < group->count; i++)
        group->places[i].word = word_of(group->keys[group->places[i].at], group->depth);
}

static struct group group_part(struct group group, uint32_t begin, uint32_t end)
{
    group.places += begin;
    group.count = end - begin;
    return group;
}

static void group_sort_few(struct group group)
{
    struct key_place *places = group.places;

    for (uint32_t i = 1; i < group.count; i++) {
        struct key_place place = places[i];
        uint32_t at = i;

        for (; at > 0 && places[at - 1].word > place.word; at--)
            places[at] = places[at - 1];
        places[at] = place;
    }
    for (uint32_t begin = 0, end; begin < group.count; begin = end) {
        for (end = begin + 1; end < group.count && places[end].word == places[begin].word;)
            end++;
        if (end - begin > 1)
            group_sort(group_part(group, begin, end));
    }
}

/* Does one pass of the radix sort. The digit for this pass begins at the first bit in which the
 * group's words differ.
 *
 * It divides the group into parts by that digit, and sorts all parts but the largest. It returns
 * the largest part for the caller to sort. So each recursive call has at most half of the keys,
 * which limits the depth.
 */
static struct group group_divide(struct group group, uint64_t differences)
{
    unsigned shift = 64u - DIGIT_BITS - (unsigned)__builtin_clzll(differences | (DIGITS - 1));
    uint32_t ends[DIGITS] = {0}, begin = 0;
    struct group largest = group_part(group, 0, 0);

    for (uint32_t i = 0; i < group.count; i++)
        ends[group.places[i].word >> shift & (DIGITS - 1)]++;
    for (uint32_t digit = 0, sum = 0; digit < DIGITS; digit++) {
        uint32_t count = ends[digit];

        ends[digit] = sum;
        sum += count;
    }
    for (uint32_t i = 0; i < group.count; i++)
        group.spare[ends[group.places[i].word >> shift & (DIGITS - 1)]++] = group.places[i];
    memcpy(group.places, group.spare, group.count * sizeof(group.places[0]));
    for (uint32_t digit = 0; begin < group.count; begin = ends[digit++]) {
        struct group part;

        if (ends[digit] - begin < 2)
            continue;
        part = group_part(group, begin, ends[digit]);
        group_sort(part.count > largest.count ? largest : part);
        if (part.count > largest.count)
            largest = part;
    }
    return largest;
}

static void group_sort(struct group group)
{
    while (group.count > 1) {
        uint64_t first = group.places[0].word, differences = 0;

        for (uint32_t i = 1; i < group.count; i++)
            differences |= group.places[i].word ^ first;
        if (differences == 0 && (first & 0xff) < WORD_BYTES)
            return;
        if (differences == 0) {
            group.depth += WORD_BYTES;
            group_load(&group);
        } else if (group.count > FEW_KEYS) {
            group = group_divide(group, differences);
        } else {
            group_sort_few(group);
            return;
        }
    }
}

void key_sort(const struct kv_bytes *keys, uint32_t count, struct key_place *places)
{
    for (uint32_t i = 0; i < count; i++)
        places[i] = (struct key_place){word_of(keys[i], 0), i};
    group_sort((struct group){keys, places, places + count, count, 0});
}

/* ---- merging ---- */

#define BLOCK_BYTES 16000u
#define ENTRY_TOMBSTONE 1u
#define ENTRY_LEASED 2u
#define ENTRY_SHIFT 2u
#define ENTRY_BYTES_MAX (18u + KEY_COPY_BYTES)
#define KEYS_AHEAD 8u /* A key's bytes are prefetched this many keys ahead. */
#define BYTES_AHEAD 128u
/* The batch that is being filled reserves this many bytes per record for copies of keys. */
#define NEAR_BYTES 80u

#define DIGIT_BYTES 6u
#define CODE_EQUAL 0u
#define CODE_END UINT64_MAX

struct block {
    struct block *next;
    uint32_t size;
    uint8_t bytes[BLOCK_BYTES];
};

struct batch {
    struct block *block; /* the first block that is not used up */
    /* The merge has read `at` of that block's `size` bytes. The size is copied here, because the
     * block's header is no longer in the cache. */
    uint32_t at, size;
    struct merged_record head;
};

struct added {
    uint64_t tagged; /* the position and the flags, as in a block's entry */
    int64_t lease;
};

struct player {
    uint64_t code;
    size_t batch;
};

struct key_merge {
    const struct store *store;
    /* These fields hold the batch of records that is being filled, and is not sorted yet. */
    struct kv_bytes *keys;
    struct added *added;
    struct key_place *places;
    uint8_t *near; /* copies of the keys, side by side for the cache */
    size_t count, capacity, near_size;
    /* These fields hold the sorted batches of records, which wait to be merged. */
    struct batch *batches;
    size_t batch_count, batch_capacity;
    /* The tree of losers. Entry 0 is the overall winner, and each other entry is the loser of
     * one match. It is NULL before the merge begins. */
    struct player *tree;
};

struct key_merge *key_merge_new(const struct store *store, uint32_t batch_records)
{
    struct allocator *allocator = store->allocator;
    struct key_merge *merge = allocator_new(allocator, sizeof(*merge));
    size_t capacity = (size_t)min_u64(batch_records, store->record_count + 1);

    *merge = (struct key_merge){.store = store, .capacity = capacity};
    merge->keys = allocator_new(allocator, capacity * sizeof(merge->keys[0]));
    merge->added = allocator_new(allocator, capacity * sizeof(merge->added[0]));
    merge->places = allocator_new(allocator, 2 * capacity * sizeof(merge->places[0]));
    merge->near = allocator_new(allocator, capacity * NEAR_BYTES);
    return merge;
}

static void free_open_batch(struct key_merge *merge)
{
    struct allocator *allocator = merge->store->allocator;

    allocator_free(allocator, merge->keys, merge->capacity * sizeof(merge->keys[0]));
    allocator_free(allocator, merge->added, merge->capacity * sizeof(merge->added[0]));
    allocator_free(allocator, merge->places, 2 * merge->capacity * sizeof(merge->places[0]));
    allocator_free(allocator, merge->near, merge->capacity * NEAR_BYTES);
    merge->near = NULL;
    merge->keys = NULL;
    merge->added = NULL;
    merge->places = NULL;
    merge->capacity = 0;
}

static void batch_drop_block(struct batch *batch, struct allocator *allocator)
{
    struct block *block = batch->block;

    batch->block = block->next;
    batch->at = 0;
    batch->size = batch->block != NULL ? batch->block->size : 0;
    allocator_free(allocator, block, sizeof(*block));
}

void key_merge_free(struct key_merge *merge)
{
    struct allocator *allocator = merge->store->allocator;

    free_open_batch(merge);
    for (size_t i = 0; i < merge->batch_count; i++)
        while (merge->batches[i].block != NULL)
            batch_drop_block(&merge->batches[i], allocator);
    allocator_free(allocator, merge->tree, merge->batch_count * sizeof(merge->tree[0]));
    allocator_free(allocator, merge->batches, merge->batch_capacity * sizeof(merge->batches[0]));
    allocator_free(allocator, merge, sizeof(*merge));
}

/* ---- batches ---- */

/* The keys are copied into one array, because the sort reads each key several times. In the
 * slabs' tables they are too far apart to stay in the cache. */
void key_merge_add(struct key_merge *merge, const struct record *record, uint64_t position)
{
    struct kv_bytes key = record->key;

    assert(merge->tree == NULL);
    if (key.size <= KEY_COPY_BYTES && key.size <= merge->capacity * NEAR_BYTES - merge->near_size) {
        key.data = memcpy(merge->near + merge->near_size, key.data, key.size);
        merge->near_size += key.size;
    }
    merge->keys[merge->count] = key;
    merge->added[merge->count++] = (struct added){position << ENTRY_SHIFT |
                                                      (record->tombstone ? ENTRY_TOMBSTONE : 0u) |
                                                      (record->lease != 0 ? ENTRY_LEASED : 0u),
                                                  record->lease};
    if (merge->count == merge->capacity)
        key_merge_close_batch(merge);
}

static struct block *block_new(struct allocator *allocator)
{
    struct block *block = allocator_new(allocator, sizeof(*block));

    block->next = NULL;
    block->size = 0;
    return block;
}

static void block_add(struct block *block, const struct added *added, struct kv_bytes copy,
                      uint32_t shared)
{
    uint8_t *at = block->bytes + block->size;

    memcpy(at, &added->tagged, sizeof(added->tagged));
    memcpy(at + sizeof(added->tagged), &added->lease, sizeof(added->lease));
    at += sizeof(added->tagged) + (added->lease != 0 ? sizeof(added->lease) : 0);
    *at++ = (uint8_t)shared;
    *at++ = (uint8_t)copy.size;
    memcpy(at, copy.data + shared, copy.size - shared);
    block->size = (uint32_t)((size_t)(at - block->bytes) + copy.size - shared);
}

void key_merge_close_batch(struct key_merge *merge)
{
    struct allocator *allocator = merge->store->allocator;
    struct kv_bytes before = {NULL, 0};
    struct batch *batch;
    struct block *block;

    if (merge->count == 0)
        return;
    if (merge->batch_count == merge->batch_capacity)
        merge->batches = allocator_grow(allocator, merge->batches, &merge->batch_capacity,
                                        sizeof(merge->batches[0]));
    block = block_new(allocator);
    batch = &merge->batches[merge->batch_count++];
    *batch = (struct batch){.block = block};
    key_sort(merge->keys, (uint32_t)merge->count, merge->places);
    for (size_t i = 0; i < merge->count; i++) {
        struct kv_bytes copy = merge->keys[merge->places[i].at];

        if (i + 2 * (size_t)KEYS_AHEAD < merge->count) {
            __builtin_prefetch(&merge->keys[merge->places[i + 2 * (size_t)KEYS_AHEAD].at]);
            __builtin_prefetch(merge->keys[merge->places[i + KEYS_AHEAD].at].data);
            __builtin_prefetch(&merge->added[merge->places[i + KEYS_AHEAD].at]);
        }
        copy.size = (size_t)min_u64(copy.size, KEY_COPY_BYTES);
        if (block->size + ENTRY_BYTES_MAX > BLOCK_BYTES)
            block = block->next = block_new(allocator);
        block_add(block, &merge->added[merge->places[i].at], copy, key_shared(before, copy));
        before = copy;
    }
    batch->size = batch->block->size;
    merge->count = merge->near_size = 0;
}

/* ---- merging ---- */

/* Returns the offset-value code of a key that shares `shared` bytes with a smaller key.
 *
 * The key's copy is divided into digits of DIGIT_BYTES each. The code describes the first digit
 * that differs: its place, its bytes, and the number of these bytes. The later that digit comes,
 * the smaller is the code.
 */
static uint64_t code_of(const struct key_copy *copy, uint32_t shared)
{
    uint32_t digit = shared / DIGIT_BYTES, begin = digit * DIGIT_BYTES;
    uint32_t size = (uint32_t)min_u64(copy->size - begin, DIGIT_BYTES);
    uint64_t code = KEY_COPY_BYTES / DIGIT_BYTES + 1 - digit;

    for (uint32_t i = 0; i < size; i++)
        code = code << 8 | copy->bytes[begin + i];
    return code << 8 * (DIGIT_BYTES - size + 1) | size;
}

/* Reads the batch's next entry into batch->head. Returns its offset-value code relative to the
 * previous head. */
static uint64_t batch_advance(struct batch *batch, struct allocator *allocator)
{
    struct merged_record *head = &batch->head;
    const uint8_t *at;
    uint64_t tagged;
    uint32_t shared;

    if (batch->at == batch->size)
        batch_drop_block(batch, allocator);
    if (batch->block == NULL)
        return CODE_END;
    at = batch->block->bytes + batch->at;
    if (batch->at + BYTES_AHEAD < BLOCK_BYTES)
        __builtin_prefetch(at + BYTES_AHEAD);
    memcpy(&tagged, at, sizeof(tagged));
    at += sizeof(tagged);
    head->position = tagged >> ENTRY_SHIFT;
    head->tombstone = (tagged & ENTRY_TOMBSTONE) != 0;
    head->lease = 0;
    if ((tagged & ENTRY_LEASED) != 0) {
        memcpy(&head->lease, at, sizeof(head->lease));
        at += sizeof(head->lease);
    }
    shared = *at++;
    head->key.size = *at++;
    memcpy(head->key.bytes + shared, at, head->key.size - shared);
    batch->at = (uint32_t)(at - batch->block->bytes) + head->key.size - shared;
    return shared == head->key.size ? CODE_EQUAL : code_of(&head->key, shared);
}

/* Decides a match between two players whose codes are equal, by comparing their keys. Returns
 * true if `one` has the smaller key. The loser gets a new code, relative to the winner. */
static bool break_tie(const struct key_merge *merge, struct player *one, struct player *other)
{
    const struct merged_record *a = &merge->batches[one->batch].head;
    const struct merged_record *b = &merge->batches[other->batch].head;
    uint32_t shared = one->code == CODE_EQUAL
                          ? a->key.size
                          : key_shared((struct kv_bytes){a->key.bytes, a->key.size},
                                       (struct kv_bytes){b->key.bytes, b->key.size});
    int order = 0;
    bool wins;

    if (shared < a->key.size || shared < b->key.size) {
        wins = shared == a->key.size ||
               (shared < b->key.size && a->key.bytes[shared] < b->key.bytes[shared]);
        (wins ? other : one)->code = code_of(wins ? &b->key : &a->key, shared);
        return wins;
    }
    if (shared == KEY_COPY_BYTES)
        order = key_compare(store_key(merge->store, a->position),
                            store_key(merge->store, b->position));
    wins = order != 0 ? order < 0 : one->batch < other->batch;
    (wins ? other : one)->code = CODE_EQUAL;
    return wins;
}

/* Plays one match in the tree of losers: compares `player` with the one in the node. Returns the
 * winner, and leaves the loser in the node. No branch depends on who wins, because none could be
 * predicted. */
static inline struct player play(const struct key_merge *merge, struct player *node,
                                 struct player player)
{
    uint64_t loses = -(uint64_t)(player.code >= node->code), code_change;
    size_t batch_change;

    if (player.code == node->code && player.code != CODE_END) {
        /* Pass a copy, so that the address of `player` is never taken. */
        struct player tied = player;

        loses = -(uint64_t)!break_tie(merge, &tied, node);
        player.code = tied.code;
    }
    code_change = (player.code ^ node->code) & loses;
    batch_change = (player.batch ^ node->batch) & (size_t)loses;
    *node = (struct player){node->code ^ code_change, node->batch ^ batch_change};
    return (struct player){player.code ^ code_change, player.batch ^ batch_change};
}

/* Builds the tree of losers below a node, and returns the winner. Node n has the children 2n and
 * 2n + 1. The leaves are the batches, whose numbers follow those of the inner nodes. The first
 * codes are relative to the empty key. */
static struct player play_below(struct key_merge *merge, size_t node)
{
    if (node >= merge->batch_count) {
        size_t batch = node - merge->batch_count;

        return (struct player){batch_advance(&merge->batches[batch], merge->store->allocator),
                               batch};
    }
    merge->tree[node] = play_below(merge, 2 * node);
    return play(merge, &merge->tree[node], play_below(merge, 2 * node + 1));
}

const struct merged_record *key_merge_next(struct key_merge *merge)
{
    struct allocator *allocator = merge->store->allocator;
    const struct batch *winner;
    struct player player;

    assert(merge->count == 0);
    if (merge->batch_count == 0 || (merge->tree != NULL && merge->tree[0].code == CODE_END))
        return NULL;
    if (merge->tree == NULL) {
        free_open_batch(merge);
        merge->tree = allocator_new(allocator, merge->batch_count * sizeof(merge->tree[0]));
        player = play_below(merge, 1);
    } else {
        player = merge->tree[0];
        player.code = batch_advance(&merge->batches[player.batch], allocator);
        for (size_t node = (merge->batch_count + player.batch) / 2; node > 0; node /= 2)
            player = play(merge, &merge->tree[node], player);
    }
    merge->tree[0] = player;
    if (player.code == CODE_END)
        return NULL;
    /* Prefetch the next entry of the winner's batch, which the next call will read. */
    winner = &merge->batches[player.batch];
    __builtin_prefetch(winner->block->bytes + winner->at);
    return &winner->head;
}
