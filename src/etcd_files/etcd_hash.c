/* SPDX-License-Identifier: MIT */
/* etcd_hash.c -- computes etcd's HashKV; see etcd_hash.h. In a compacted store, which entries
 * are hashed depends on whether any key exists. So a first walk searches for an existing key. It
 * usually finds one at once. */
#include "etcd_hash.h"

#include <stdlib.h>

#include "crc32c.h"
#include "etcd_history.h"

/* One step hashes at most this many entries and bytes, so that it does not hold up the loop. */
#define ENTRIES_PER_STEP 512u
#define BYTES_PER_STEP ((size_t)512 << 10)

struct etcd_hasher {
    struct etcd_history history;
    struct kv_walk search;
    bool is_searching, has_key, is_over;
    size_t left; /* the bytes of the present entry that are not hashed yet */
    struct crc32c crc;
};

enum kv_error etcd_hasher_new(const struct kv *kv, int64_t revision,
                              struct etcd_hasher **ret_hasher)
{
    struct kv_walk walk;
    enum kv_error error = kv_walk_init(&walk, kv, revision);
    struct etcd_hasher *hasher = error == KV_OK ? calloc(1, sizeof(*hasher)) : NULL;

    *ret_hasher = hasher;
    if (hasher == NULL)
        return error;
    hasher->history.walk = hasher->search = walk;
    /* `etcdutl snapshot restore --bump-revision` leaves a change without a key, which etcd counts
     * as a key. */
    hasher->has_key = walk.keyless != 0;
    hasher->is_searching = !hasher->has_key && walk.compacted > 0;
    crc32c_init(&hasher->crc);
    crc32c_add(&hasher->crc, (const uint8_t *)"key", 3);
    kv_pin(kv);
    return KV_OK;
}

static void search_some(struct etcd_hasher *hasher)
{
    struct kv_change change;

    for (unsigned i = 0; i < ENTRIES_PER_STEP && hasher->is_searching; i++) {
        bool has_change = kv_walk_next_head(&hasher->search, &change);

        hasher->has_key = has_change && !change.deleted &&
                          kv_walk_is_current(&hasher->search, change.pair.key);
        hasher->is_searching = has_change && !hasher->has_key;
    }
}

static bool is_hashed(const struct etcd_hasher *hasher, const struct kv_change *change)
{
    const struct kv_walk *walk = &hasher->history.walk;

    if (change->pair.mod_revision > walk->compacted || hasher->history.is_at_keyless)
        return true;
    if (change->deleted)
        return false;
    return hasher->has_key ? kv_walk_is_current(walk, change->pair.key)
                           : kv_walk_is_kept(walk, change->pair.key);
}

static void hash_entry(struct etcd_hasher *hasher, const struct etcd_entry *entry, size_t *budget)
{
    if (hasher->left > 0 && hasher->left == entry->bytes && entry->bytes <= *budget) {
        for (size_t i = 0; i < sizeof(entry->parts) / sizeof(entry->parts[0]); i++)
            if (entry->parts[i].size > 0)
                crc32c_add(&hasher->crc, entry->parts[i].data, entry->parts[i].size);
        *budget -= entry->bytes;
        hasher->left = 0;
    }
    while (hasher->left > 0 && *budget > 0) {
        struct kv_bytes part = etcd_entry_part(entry, entry->bytes - hasher->left, *budget);

        crc32c_add(&hasher->crc, part.data, part.size);
        hasher->left -= part.size;
        *budget -= part.size;
    }
}

static void hash_entries(struct etcd_hasher *hasher)
{
    size_t budget = BYTES_PER_STEP;
    struct etcd_entry entry;

    if (hasher->left > 0) {
        etcd_history_again(&hasher->history, &entry);
        hash_entry(hasher, &entry, &budget);
    }
    for (unsigned i = 0; i < ENTRIES_PER_STEP && budget > 0 && !hasher->is_over; i++) {
        hasher->is_over = !etcd_history_next(&hasher->history, &entry);
        hasher->left = !hasher->is_over && is_hashed(hasher, &entry.change) ? entry.bytes : 0;
        if (hasher->left > 0)
            etcd_history_add_value(&hasher->history, &entry);
        hash_entry(hasher, &entry, &budget);
    }
}

bool etcd_hasher_step(struct etcd_hasher *hasher)
{
    if (!kv_walk_is_ready(&hasher->history.walk))
        return true;
    search_some(hasher);
    if (!hasher->is_searching)
        hash_entries(hasher);
    return !hasher->is_over;
}

uint32_t etcd_hasher_sum(const struct etcd_hasher *hasher)
{
    assert(hasher->is_over);
    return hasher->crc.sum;
}

void etcd_hasher_free(struct etcd_hasher *hasher)
{
    if (hasher == NULL)
        return;
    kv_unpin(hasher->history.walk.kv);
    free(hasher);
}
