/* SPDX-License-Identifier: MIT */
/* hash.c -- hashes the readable records of each key, oldest first, in the order of keys. Records
 * that compaction has made unreadable do not count, whether kv_tidy() has removed them or not.
 *
 * A hasher works in slices. It pins the store, so between two slices no record moves and no key
 * leaves the index. So the hasher remembers its place by the oldest record of the current key, and
 * by the number of that key's records that it has hashed. It ignores keys and revisions that are
 * newer than itself. It begins when all tombstones up to its revision are written (deletion.c).
 */
#include <assert.h>

#include "checksum.h"
#include "kv_inside.h"

#define KEYS_PER_STEP 512u
#define BYTES_PER_STEP (1u << 20)

struct kv_hasher {
    const struct kv *kv;
    int64_t compacted;
    struct horizon horizon; /* where the hashed history ends; its revision is never 0 */
    uint64_t sum;
    uint64_t next; /* the position of the oldest record of the next key */
    uint32_t at;   /* how many records of that key are hashed */
    bool begun, over;
};

static struct kv_hasher hasher_of(const struct kv *kv, int64_t revision)
{
    return (struct kv_hasher){
        .kv = kv,
        .compacted = kv->compacted,
        .horizon = store_horizon(&kv->store, revision > 0 ? revision : kv->revision),
        .sum = checksum(NULL, 0, 0),
    };
}

/* Hashes records of a key until bytes_left is used up. Returns true after the last record. */
static bool hash_key(struct kv_hasher *hasher, struct key_index key_index, size_t *bytes_left)
{
    const struct store *store = &hasher->kv->store;
    uint64_t last, position;
    bool tombstone;
    uint32_t end = key_index_count(key_index, store, &hasher->horizon, &last, &tombstone);

    if (hasher->at == 0)
        hasher->at = kv_obsolete_count(hasher->kv, key_index, hasher->compacted);
    for (; *bytes_left > 0 && hasher->at < end; hasher->at++) {
        struct record record;
        struct kv_bytes raw;

        position = key_index_at(key_index, hasher->at);
        (void)store_next(store, &position, &record, &raw);
        hasher->sum = checksum(raw.data, raw.size, hasher->sum);
        *bytes_left -= raw.size < *bytes_left ? raw.size : *bytes_left;
    }
    if (hasher->at < end)
        return false;
    hasher->at = 0;
    return true;
}

static void find_place(const struct kv_hasher *hasher, struct index_cursor *ret_cursor)
{
    static const uint8_t lowest[] = {0};
    struct kv_bytes key = {lowest, 1};
    struct record record;

    if (hasher->begun) {
        store_read_head(&hasher->kv->store, hasher->next, &record);
        key = record.key;
    }
    (void)index_seek(&hasher->kv->index, key, ret_cursor);
}

static void hash_some(struct kv_hasher *hasher, uint32_t keys_max, size_t bytes_max)
{
    struct key_slice slice = {.left = keys_max};
    struct index_cursor cursor;
    struct key_index *key_index;

    find_place(hasher, &cursor);
    for (; (key_index = index_at(&hasher->kv->index, &cursor)) != NULL; index_next(&cursor)) {
        if (slice.left > 0 && hash_key(hasher, *key_index, &bytes_max)) {
            key_slice_count(&slice, &hasher->kv->store);
            continue;
        }
        hasher->next = key_index_at(*key_index, 0);
        hasher->begun = true;
        return;
    }
    hasher->over = true;
}

enum kv_error kv_hash(const struct kv *kv, int64_t revision, uint64_t *ret_hash)
{
    enum kv_error error = kv_check_revision(kv, revision);
    struct kv_hasher hasher = hasher_of(kv, revision);

    if (error != KV_OK)
        return error;
    while (!kv_settle(kv, hasher.horizon.revision)) {}
    hash_some(&hasher, KEY_SLICE_WHOLE, SIZE_MAX);
    *ret_hash = hasher.sum;
    return KV_OK;
}

enum kv_error kv_hasher_new(const struct kv *kv, int64_t revision, struct kv_hasher **ret_hasher)
{
    enum kv_error error = kv_check_revision(kv, revision);

    *ret_hasher = NULL;
    if (error != KV_OK)
        return error;
    *ret_hasher = kv->allocator.resize(kv->allocator.context, NULL, sizeof(**ret_hasher));
    if (*ret_hasher == NULL)
        return KV_OK;
    **ret_hasher = hasher_of(kv, revision);
    kv_pin(kv);
    return KV_OK;
}

bool kv_hasher_step(struct kv_hasher *hasher)
{
    assert(hasher->kv->pins > 0);
    if (!kv_settle(hasher->kv, hasher->horizon.revision))
        return true;
    if (!hasher->over)
        hash_some(hasher, KEYS_PER_STEP, BYTES_PER_STEP);
    return !hasher->over;
}

uint64_t kv_hasher_sum(const struct kv_hasher *hasher)
{
    assert(hasher->over);
    return hasher->sum;
}

void kv_hasher_free(struct kv_hasher *hasher)
{
    if (hasher == NULL)
        return;
    kv_unpin(hasher->kv);
    (void)hasher->kv->allocator.resize(hasher->kv->allocator.context, hasher, 0);
}
