/* SPDX-License-Identifier: MIT */
/* key_merge.h -- returns the records of a store in key order, by merging sorted batches.
 *
 * A batch has some ten thousand successive records, few enough to be sorted within the
 * processor's cache. A sorted batch is stored compactly: each record takes 10 bytes, plus the
 * bytes in which its key differs from the previous key. The merge reads each batch from front to
 * back, and frees what it has read. So the slabs' tables and the batches are only read
 * sequentially, and both may be on disk.
 *
 * A batch copies only the first KEY_COPY_BYTES of a key. The rest is read from the store, so the
 * store's records must not move during the merge.
 */
#ifndef DECREE_KV_KEY_MERGE_H
#define DECREE_KV_KEY_MERGE_H

#include "store.h"

#define KEY_COPY_BYTES 255u

struct key_copy {
    uint8_t size; /* If this is KEY_COPY_BYTES, the key may be longer than its copy. */
    uint8_t bytes[KEY_COPY_BYTES];
};

struct merged_record {
    uint64_t position;
    int64_t lease;
    bool tombstone;
    struct key_copy key;
};

/* Returns the whole key of the record at this position. Its bytes are borrowed from the copy, or
 * from the store. */
static inline struct kv_bytes key_copy_whole(const struct key_copy *copy, const struct store *store,
                                             uint64_t position)
{
    return copy->size < KEY_COPY_BYTES ? (struct kv_bytes){copy->bytes, copy->size}
                                       : store_key(store, position);
}

/* Creates a merge whose batches have up to batch_records records. All memory comes from the store's
 * allocator. */
struct key_merge *key_merge_new(const struct store *store, uint32_t batch_records);
void key_merge_free(struct key_merge *merge);

/* Adds a record to the open batch. Positions must increase. The key is borrowed until the batch is
 * full, or is closed. */
void key_merge_add(struct key_merge *merge, const struct record *record, uint64_t position);
void key_merge_close_batch(struct key_merge *merge);

/* Call this after the last batch is closed. Returns the next record, which is valid until the next
 * call, or NULL at the end. The records of one key come in the order of their positions. */
const struct merged_record *key_merge_next(struct key_merge *merge);

#endif
