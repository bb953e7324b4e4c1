/* SPDX-License-Identifier: MIT */
/* index.c -- searches the B+-tree of index.h, walks over it, and splits its nodes.
 *
 * A cursor carries its path from the root, so nodes need no pointers to parents or siblings. A full
 * node is normally split in the middle. If the new key is the last of the whole index, the node is
 * split at its end, so that keys inserted in ascending order leave full nodes.
 */
#include "index.h"

#include <assert.h>
#include <stddef.h>

#include "arithmetic.h"

#define PREFETCH_KEYS 32u /* A scan prefetches this many keys at a time. */
/* index_expect() prefetches the value of the key that is this far ahead. */
#define EXPECTED_KEYS 4u
/* The top levels of the tree have few nodes, which stay in the processor's cache. A search
 * prefetches only the nodes below this many levels. */
#define CACHED_LEVELS 2u

void index_init(struct index *index, struct allocator *allocator, const struct store *store)
{
    *index = (struct index){.allocator = allocator, .store = store};
    index_narrow(index, LEAF_KEYS_MAX);
}

void index_narrow(struct index *index, unsigned leaf_keys)
{
    assert(index->root == NULL && leaf_keys >= 2 && leaf_keys <= LEAF_KEYS_MAX);
    index->leaf_keys = leaf_keys;
    index->inner_children = leaf_keys * INNER_CHILDREN_MAX / LEAF_KEYS_MAX;
    if (index->inner_children < INNER_SPLIT_MIN)
        index->inner_children = INNER_SPLIT_MIN;
}

static void free_node(void *node, unsigned height, struct allocator *allocator)
{
    struct inner *inner = node;

    if (height == 0) {
        leaf_free(node, allocator);
        return;
    }
    for (unsigned i = 0; i < inner->count; i++)
        free_node(inner->children[i], height - 1, allocator);
    inner_free(inner, allocator);
}

void index_release(struct index *index)
{
    if (index->root != NULL)
        free_node(index->root, index->height, index->allocator);
    index->root = NULL;
    index->height = 0;
    index->alive = 0;
}

/* Returns how many leading bytes each key under child `at` shares with the separators on both
 * sides. That is 0 for the first and the last child. */
static uint32_t known_bytes(const struct inner *inner, unsigned at)
{
    return at > 0 && at + 1 < inner->count ? inner->prefix : 0;
}

/* Puts the cursor at the front of the leaf where the key belongs. Returns how many leading bytes
 * the key is known to share with all keys of that leaf. */
static uint32_t find_leaf(const struct index *index, struct kv_bytes key,
                          struct index_cursor *ret_cursor)
{
    void *node = index->root;
    uint32_t known = 0;

    assert(index->height <= INDEX_HEIGHT_MAX);
    for (unsigned level = 0; level < index->height; level++) {
        struct inner *inner = node;
        unsigned at = inner_search(inner, key);

        ret_cursor->path[level].inner = inner;
        ret_cursor->path[level].at = at;
        node = inner->children[at];
        known = known_bytes(inner, at);
        if (level >= CACHED_LEVELS - 1 && level + 1 < index->height)
            inner_prefetch(node);
    }
    leaf_prefetch(node);
    ret_cursor->leaf = node;
    ret_cursor->at = 0;
    return known;
}

bool index_seek(const struct index *index, struct kv_bytes key, struct index_cursor *ret_cursor)
{
    uint32_t known;
    bool found;

    ret_cursor->leaf = NULL;
    ret_cursor->at = 0;
    if (index->root == NULL)
        return false;
    known = find_leaf(index, key, ret_cursor);
    ret_cursor->at = leaf_search(ret_cursor->leaf, index->store, key, known, &found);
    return found;
}

void index_find(const struct index *index, struct kv_bytes key, struct index_cursor *ret_cursor)
{
    assert(index->root != NULL);
    (void)find_leaf(index, key, ret_cursor);
    ret_cursor->at = leaf_find(ret_cursor->leaf, index->store, key);
}

/* Returns true if the key is below the separator that follows the cursor's leaf. */
static bool is_before_next_leaf(const struct index *index, const struct index_cursor *cursor,
                                struct kv_bytes key)
{
    for (unsigned level = index->height; level > 0; level--) {
        const struct inner *inner = cursor->path[level - 1].inner;
        unsigned next = cursor->path[level - 1].at + 1;

        if (next < inner->count)
            return key_compare(key, inner_separator(inner, next)) < 0;
    }
    return true;
}

void index_find_later(const struct index *index, struct kv_bytes key, struct index_cursor *cursor)
{
    if (cursor->leaf == NULL || !is_before_next_leaf(index, cursor, key))
        (void)find_leaf(index, key, cursor);
    cursor->at = leaf_find(cursor->leaf, index->store, key);
}

static unsigned index_leaf_rest(const struct index_cursor *cursor)
{
    return cursor->leaf->count - cursor->at;
}

void index_end(const struct index *index, struct index_cursor *ret_cursor)
{
    void *node = index->root;

    ret_cursor->leaf = NULL;
    ret_cursor->at = 0;
    if (node == NULL)
        return;
    for (unsigned level = 0; level < index->height; level++) {
        struct inner *inner = node;

        ret_cursor->path[level].inner = inner;
        ret_cursor->path[level].at = inner->count - 1;
        node = inner->children[inner->count - 1];
    }
    ret_cursor->leaf = node;
    ret_cursor->at = ret_cursor->leaf->count;
}

/* Moves the cursor to the first key of the next leaf. Returns false, without moving, in the last
 * leaf. */
static bool next_leaf(const struct index *index, struct index_cursor *cursor)
{
    unsigned level = index->height;
    void *node;

    while (level > 0 && cursor->path[level - 1].at + 1 == cursor->path[level - 1].inner->count)
        level--;
    if (level == 0)
        return false;
    cursor->path[level - 1].at++;
    node = cursor->path[level - 1].inner->children[cursor->path[level - 1].at];
    for (; level < index->height; level++) {
        cursor->path[level].inner = node;
        cursor->path[level].at = 0;
        node = cursor->path[level].inner->children[0];
    }
    cursor->leaf = node;
    assert(cursor->leaf->count > 0); /* an empty leaf is removed */
    cursor->at = 0;
    return true;
}

struct key_index *index_at(const struct index *index, struct index_cursor *cursor)
{
    if (cursor->leaf == NULL)
        return NULL;
    assert(cursor->at <= cursor->leaf->count);
    if (cursor->at == cursor->leaf->count && !next_leaf(index, cursor))
        return NULL;
    return &leaf_key_indexes(cursor->leaf)[cursor->at];
}

void index_next(struct index_cursor *cursor)
{
    assert(cursor->leaf != NULL);
    assert(cursor->at < cursor->leaf->count);
    cursor->at++;
}

/* Returns the position of the record that the key had at the horizon. Without a horizon, or without
 * such a record, it returns that of the latest one. */
static uint64_t position_at(const struct index *index, struct key_index key,
                            const struct horizon *horizon)
{
    uint64_t position;
    bool is_tombstone;

    if (horizon != nullptr && (key.word & KEY_INDEX_LIST) != 0 &&
        key_index_count(key, index->store, horizon, &position, &is_tombstone) > 0)
        return position;
    return key_index_last(key);
}

/* Prefetches one record of each key. That takes several passes over the keys, because each
 * pass follows pointers that the previous one has prefetched. */
static void prefetch_records(const struct index *index, const struct key_index *keys,
                             unsigned count, const struct horizon *horizon)
{
    uint64_t positions[PREFETCH_KEYS];

    static_assert(INDEX_KEYS_AT_ONCE <= PREFETCH_KEYS);
    assert(count <= PREFETCH_KEYS);
    for (unsigned i = 0; i < count; i++)
        key_index_prefetch(keys[i]);
    for (unsigned i = 0; i < count; i++)
        key_index_prefetch_last(keys[i]);
    for (unsigned i = 0; i < count; i++) {
        positions[i] = position_at(index, keys[i], horizon);
        store_prefetch(index->store, positions[i]);
    }
    for (unsigned i = 0; i < count; i++)
        store_prefetch_further(index->store, positions[i]);
}

void index_prefetch_at(const struct index *index, const struct index_cursor *cursor,
                       const struct horizon *horizon)
{
    assert(cursor->leaf != NULL);
    if (cursor->at % PREFETCH_KEYS == 0)
        prefetch_records(index, leaf_key_indexes(cursor->leaf) + cursor->at,
                         (unsigned)min_u64(PREFETCH_KEYS, index_leaf_rest(cursor)), horizon);
}

void index_prefetch(const struct index *index, const struct index_cursor *cursor)
{
    index_prefetch_at(index, cursor, nullptr);
}

void index_expect(const struct index *index, const struct index_cursor *cursor,
                  const struct horizon *horizon)
{
    unsigned ahead = cursor->at + EXPECTED_KEYS;

    if (ahead < cursor->leaf->count && index->store->mapped_bytes > 0)
        store_expect(index->store,
                     position_at(index, leaf_key_indexes(cursor->leaf)[ahead], horizon));
}

void index_prefetch_keys(const struct index *index, const struct kv_bytes *keys, unsigned count)
{
    struct leaf *leaves[INDEX_KEYS_AT_ONCE];
    struct key_index found[INDEX_KEYS_AT_ONCE];
    struct index_cursor cursor;
    unsigned found_count = 0;

    assert(count <= INDEX_KEYS_AT_ONCE);
    if (index->root == NULL)
        return;
    for (unsigned i = 0; i < count; i++) {
        (void)find_leaf(index, keys[i], &cursor);
        leaves[i] = cursor.leaf;
    }
    for (unsigned i = 0; i < count; i++) {
        unsigned at = leaf_guess(leaves[i], keys[i]);

        if (at < leaves[i]->count)
            found[found_count++] = leaf_key_indexes(leaves[i])[at];
    }
    prefetch_records(index, found, found_count, nullptr);
}

bool index_same(const struct index_cursor *a, const struct index_cursor *b)
{
    return a->leaf == b->leaf && a->at == b->at;
}

static void change_alive(struct index *index, struct index_cursor *cursor, uint64_t difference)
{
    for (unsigned level = 0; level < index->height; level++)
        cursor->path[level].inner->alive[cursor->path[level].at] += difference;
    index->alive += difference;
}

void index_revived(struct index *index, struct index_cursor *cursor)
{
    assert(cursor->at < cursor->leaf->count);
    assert(key_index_alive(leaf_key_indexes(cursor->leaf)[cursor->at]));
    change_alive(index, cursor, 1);
}

void index_died(struct index *index, struct index_cursor *cursor)
{
    assert(index->alive > 0);
    assert(!key_index_alive(leaf_key_indexes(cursor->leaf)[cursor->at]));
    change_alive(index, cursor, (uint64_t)-1);
}

/* Leaves lie anywhere in memory, so a pass over them would mostly wait for it. */
static void prefetch_later_leaf(const struct index *index, const struct index_cursor *cursor)
{
    constexpr unsigned LEAVES_AHEAD = 3;

    if (index->height > 0) {
        const struct inner *parent = cursor->path[index->height - 1].inner;
        unsigned at = cursor->path[index->height - 1].at + LEAVES_AHEAD;

        if (at < parent->count)
            leaf_prefetch(parent->children[at]);
    }
}

unsigned index_doom_next(struct index *index, struct index_cursor *cursor, unsigned count)
{
    unsigned doomed;

    if (cursor->at == 0)
        prefetch_later_leaf(index, cursor);
    doomed = leaf_doom(cursor->leaf, cursor->at, cursor->at + count);
    assert(doomed <= index->alive);
    change_alive(index, cursor, (uint64_t)0 - doomed);
    return doomed;
}

bool index_are_apart(const struct index *index, const struct index_cursor *from,
                     const struct index_cursor *to, uint64_t count)
{
    struct index_cursor cursor = *from;
    uint64_t passed = 0;

    while (cursor.leaf != to->leaf) {
        passed += index_leaf_rest(&cursor);
        prefetch_later_leaf(index, &cursor);
        if (passed > count || !next_leaf(index, &cursor))
            return false;
    }
    return passed + to->at - cursor.at == count;
}

uint64_t index_doom(struct index *index, struct index_cursor *from, const struct index_cursor *to)
{
    uint64_t doomed = 0;
    bool is_last;

    do {
        is_last = from->leaf == to->leaf;
        doomed += index_doom_next(index, from, (is_last ? to->at : from->leaf->count) - from->at);
    } while (!is_last && next_leaf(index, from));
    return doomed;
}

uint64_t index_alive_before(const struct index *index, const struct index_cursor *cursor)
{
    uint64_t alive;

    if (cursor->leaf == NULL)
        return 0;
    alive = leaf_alive(cursor->leaf, cursor->at);
    for (unsigned level = 0; level < index->height; level++)
        alive += inner_alive(cursor->path[level].inner, cursor->path[level].at);
    return alive;
}

void index_seek_alive(const struct index *index, uint64_t before, struct index_cursor *ret_cursor)
{
    void *node = index->root;
    unsigned at;

    assert(before < index->alive);
    for (unsigned level = 0; level < index->height; level++) {
        struct inner *inner = node;

        for (at = 0; before >= inner->alive[at]; at++)
            before -= inner->alive[at];
        ret_cursor->path[level].inner = inner;
        ret_cursor->path[level].at = at;
        node = inner->children[at];
    }
    for (at = 0; before > 0 || !key_index_alive(leaf_key_indexes(node)[at]); at++)
        before -= key_index_alive(leaf_key_indexes(node)[at]);
    ret_cursor->leaf = node;
    ret_cursor->at = at;
}

/* Updates the cursor and the parent node, after the cursor's leaf has moved in memory. */
static void set_leaf(struct index *index, struct index_cursor *cursor, struct leaf *leaf)
{
    unsigned height = index->height;

    cursor->leaf = leaf;
    if (height == 0)
        index->root = leaf;
    else
        cursor->path[height - 1].inner->children[cursor->path[height - 1].at] = leaf;
}

static bool at_very_end(const struct index *index, const struct index_cursor *cursor)
{
    if (cursor->at < cursor->leaf->count)
        return false;
    for (unsigned level = 0; level < index->height; level++)
        if (cursor->path[level].at + 1 < cursor->path[level].inner->count)
            return false;
    return true;
}

/* Inserts `right` into the parent, after the node at this level was split in two. That may split
 * the parent too. The cursor's path is not updated below the change, because nothing uses it
 * afterwards. */
static void add_right(struct index *index, struct index_cursor *cursor, unsigned level,
                      struct separator *separator, uint64_t left_alive, void *right,
                      uint64_t right_alive, bool append)
{
    while (level > 0) {
        struct inner *inner = cursor->path[level - 1].inner;
        unsigned at = cursor->path[level - 1].at;
        struct inner *sibling;
        struct separator *between;
        unsigned half;

        assert(at < inner->count);
        assert(inner->count <= index->inner_children);
        inner->alive[at] = left_alive;
        if (inner->count < index->inner_children) {
            inner_insert(inner, at + 1, separator, right, right_alive);
            return;
        }
        half = append ? inner->count - 1 : inner_middle(inner);
        sibling = inner_split(inner, index->allocator, half, &between);
        if (at < half)
            inner_insert(inner, at + 1, separator, right, right_alive);
        else
            inner_insert(sibling, at + 1 - half, separator, right, right_alive);
        left_alive = inner_alive(inner, inner->count);
        right_alive = inner_alive(sibling, sibling->count);
        separator = between;
        right = sibling;
        level--;
    }
    assert(index->height < INDEX_HEIGHT_MAX);
    index->root = inner_new(index->allocator, index->root, left_alive);
    inner_insert(index->root, 1, separator, right, right_alive);
    index->height++;
}

/* Returns the shortest key that is above the last key of `left`, and not above the first of
 * `right`. */
static struct separator *separate(struct index *index, struct leaf *left, struct leaf *right)
{
    struct kv_bytes last = leaf_key(left, index->store, left->count - 1u);
    struct kv_bytes first = leaf_key(right, index->store, 0);

    first.size = key_shared(last, first) + 1u;
    return separator_new(index->allocator, first);
}

static void insert_split(struct index *index, struct index_cursor *cursor, struct kv_bytes key,
                         struct key_index key_index)
{
    bool append = at_very_end(index, cursor);
    struct leaf *left = cursor->leaf;
    unsigned half = append ? left->count : left->count / 2u;
    struct leaf *right = leaf_split(&left, index->allocator, index->store, half);

    if (append || cursor->at > half)
        leaf_insert(&right, index->allocator, index->store, cursor->at - half, key, key_index);
    else
        leaf_insert(&left, index->allocator, index->store, cursor->at, key, key_index);
    assert(left->count > 0 && right->count > 0);
    set_leaf(index, cursor, left);
    add_right(index, cursor, index->height, separate(index, left, right),
              leaf_alive(left, left->count), right, leaf_alive(right, right->count), append);
}

void index_insert(struct index *index, struct index_cursor *cursor, struct kv_bytes key,
                  struct key_index key_index)
{
    struct leaf *leaf = cursor->leaf;

    assert(key_index_alive(key_index));
    if (leaf == NULL) {
        assert(index->root == NULL);
        leaf = leaf_new(index->allocator);
        set_leaf(index, cursor, leaf);
    }
    change_alive(index, cursor, 1);
    if (leaf->count >= index->leaf_keys) {
        insert_split(index, cursor, key, key_index);
    } else {
        leaf_insert(&leaf, index->allocator, index->store, cursor->at, key, key_index);
        set_leaf(index, cursor, leaf);
    }
}

/* Removes the cursor's empty leaf, and every node above it that has no other child. */
static void drop_leaf(struct index *index, struct index_cursor *cursor)
{
    unsigned level = index->height;

    assert(cursor->leaf ==
           (level == 0 ? index->root
                       : cursor->path[level - 1].inner->children[cursor->path[level - 1].at]));
    leaf_free(cursor->leaf, index->allocator);
    while (level > 0 && cursor->path[level - 1].inner->count == 1)
        inner_free(cursor->path[--level].inner, index->allocator);
    if (level > 0) {
        inner_remove(cursor->path[level - 1].inner, index->allocator, cursor->path[level - 1].at);
        return;
    }
    index->root = NULL;
    index->height = 0;
}

/* Removes roots that have only one child. */
static void lower_root(struct index *index)
{
    while (index->height > 0 && ((struct inner *)index->root)->count == 1) {
        struct inner *inner = index->root;

        index->root = inner->children[0];
        index->height--;
        inner_free(inner, index->allocator);
    }
}

void index_remove(struct index *index, struct index_cursor *cursor)
{
    struct leaf *leaf = cursor->leaf;

    assert(cursor->at < leaf->count);
    assert(!key_index_alive(leaf_key_indexes(leaf)[cursor->at]));
    leaf_remove(&leaf, index->allocator, cursor->at);
    set_leaf(index, cursor, leaf);
    if (leaf->count == 0) {
        drop_leaf(index, cursor);
        lower_root(index);
    }
}

/* ---- loading, and releasing in slices ---- */

struct kv_bytes index_separator(const struct index *index, const struct index_cursor *cursor)
{
    for (unsigned level = index->height; level > 0; level--)
        if (cursor->path[level - 1].at > 0)
            return inner_separator(cursor->path[level - 1].inner, cursor->path[level - 1].at);
    return (struct kv_bytes){NULL, 0};
}

void index_append_leaf(struct index *index, struct leaf *leaf, struct kv_bytes separator)
{
    unsigned alive = leaf_alive(leaf, leaf->count);
    struct index_cursor cursor;

    assert(leaf->count > 0);
    index_end(index, &cursor);
    if (cursor.leaf == NULL) {
        index->root = leaf;
        index->alive = alive;
        return;
    }
    change_alive(index, &cursor, alive);
    add_right(index, &cursor, index->height, separator_new(index->allocator, separator),
              leaf_alive(cursor.leaf, cursor.leaf->count), leaf, alive, true);
}

bool index_release_some(struct index *index, unsigned leaves_max)
{
    struct index_cursor cursor;

    for (; leaves_max > 0 && index->root != NULL; leaves_max--) {
        index_end(index, &cursor);
        drop_leaf(index, &cursor);
    }
    return index->root != NULL;
}
