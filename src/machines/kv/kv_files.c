/* SPDX-License-Identifier: MIT */
/* kv_files.c -- see kv_files.h. */
#include "kv_files.h"

#include "arithmetic.h"
#include "index_inner.h"
#include "kv_inside.h"

/* A record takes at most this many more bytes in a file than in memory. */
#define FILED_RECORD_BYTES 24u
#define LISTED_LEASE_BYTES 64u

/* In a file, a tombstone takes about this many bytes more than its key. */
#define FILED_TOMBSTONE_BYTES 32u

/* The average size of a key is estimated from this many keys. Each may cost a read of the disk. */
#define SAMPLED_KEYS 64u

uint64_t kv_files_disk_bytes(const struct kv *kv)
{
    const struct slab_folder *folder = kv->store.folder;
    const struct slab_file *file = NULL;
    uint64_t bytes = 0;

    while (folder != NULL && (file = slab_folder_next(folder, file)) != NULL)
        bytes += file->disk_bytes;
    return bytes;
}

uint64_t kv_files_checkpoint_bytes(const struct kv_stats *stats)
{
    uint64_t bytes = min_u64(stats->slab_bytes, stats->record_bytes);
    uint64_t usual_bytes = max_u64(stats->record_bytes / max_u64(stats->changes, 1), 1);

    return bytes + bytes / usual_bytes * FILED_RECORD_BYTES + stats->changes / 8 +
           stats->leases * LISTED_LEASE_BYTES;
}

uint64_t kv_files_tombstone_bytes_max(const struct kv_stats *stats)
{
    return stats->record_bytes + stats->keys * FILED_TOMBSTONE_BYTES;
}

/* Returns the size of the live key with the index `rank`, counted from 0 in the order of keys. */
static size_t key_size_at(const struct kv *kv, uint64_t rank)
{
    void *node = kv->index.root;

    for (unsigned level = 0; level < kv->index.height; level++) {
        const struct inner *inner = node;
        unsigned at = 0;

        while (rank >= inner->alive[at])
            rank -= inner->alive[at++];
        node = inner->children[at];
    }
    for (const struct key_index *key = leaf_key_indexes(node);; key++)
        if (key_index_alive(*key) && rank-- == 0)
            return store_key(&kv->store, key_index_last(*key)).size;
}

uint64_t kv_files_sample_tombstone_bytes(const struct kv *kv)
{
    uint64_t keys = kv->index.alive, count = min_u64(keys, SAMPLED_KEYS), bytes = 0;

    if (count == 0 || kv->is_incomplete || kv->shown.end != 0)
        return 0;
    for (uint64_t i = 0; i < count; i++)
        bytes += key_size_at(kv, (2 * i + 1) * keys / (2 * count));
    return bytes / count + FILED_TOMBSTONE_BYTES;
}

/* The caller asks this before a checkpoint, to avoid one that would fail again. Even a failed
 * checkpoint closes a slab, and appends the registers to the journal once more. So repeated
 * attempts would fill the memory and the disk. */
bool kv_files_lag(struct kv *kv)
{
    struct store *store = &kv->store;

    if (store->folder == NULL || !store->folder->has_failed)
        return false;
    for (uint32_t i = 0; i < store->gap_end; i++) {
        if (store->slabs[i].bytes != NULL && store->slabs[i].waste < store->slabs[i].used) {
            store->needed_end = store->gap_end;
            store->folder->has_work = true;
            return true;
        }
    }
    return false;
}

void kv_files_abandon(struct kv *kv)
{
    kv->store.needed_end = 0;
}

uint64_t kv_files_write_rate(const struct kv *kv)
{
    return kv->store.folder == NULL
               ? UINT64_MAX
               : slab_folder_write_rate(kv->store.folder, kv->store.memory_bytes);
}

static bool has_damaged_value(const struct kv *kv, struct kv_bytes key, struct kv_bytes range_end)
{
    struct key_index *key_index;
    struct record record;
    struct span span;
    uint64_t position;

    if (!span_find(kv, key, range_end, &span))
        return false;
    for (; (key_index = span_at(kv, &span)) != NULL; index_next(&span.from))
        if (kv_present_put(kv, *key_index, &position) && !store_read(&kv->store, position, &record))
            return true;
    return false;
}

bool kv_files_meets_damage(const struct kv *kv, const struct command *command, bool counts_equality)
{
    const struct command_txn *txn = &command->u.txn;

    if (kv->store.mapped_bytes == 0)
        return false;
    if (command->op == COMMAND_PUT)
        return command->u.put.ignore_value && kv_check_key(kv, &command->u.put) == KV_DAMAGED;
    if (command->op != COMMAND_TXN)
        return false;
    for (size_t i = 0; i < txn->compare_count; i++)
        if (txn->compares[i].target == COMPARE_VALUE &&
            (counts_equality || (txn->compares[i].result != COMPARE_EQUAL &&
                                 txn->compares[i].result != COMPARE_NOT_EQUAL)) &&
            has_damaged_value(kv, txn->compares[i].key, txn->compares[i].range_end))
            return true;
    for (size_t i = 0; i < txn->success_count; i++)
        if (kv_files_meets_damage(kv, &txn->success[i], counts_equality))
            return true;
    for (size_t i = 0; i < txn->failure_count; i++)
        if (kv_files_meets_damage(kv, &txn->failure[i], counts_equality))
            return true;
    return false;
}

bool kv_files_decoded_meets_damage(const struct kv *kv, const struct command *command)
{
    const struct command_txn_body *txn = &command->u.txn_body;
    struct reader reader;

    if (command->op != COMMAND_TXN)
        return kv_files_meets_damage(kv, command, false);
    reader_init(&reader, txn->items.data, txn->items.size);
    for (size_t i = 0; i < txn->compare_count; i++) {
        const struct command_compare compare = command_read_compare(&reader);
        const struct command alone = {.op = COMMAND_TXN,
                                      .u.txn = {.compares = &compare, .compare_count = 1}};

        if (kv_files_meets_damage(kv, &alone, false))
            return true;
    }
    for (size_t i = 0; i < txn->success_count + txn->failure_count; i++) {
        const struct command op = command_read_op(&reader);

        if (kv_files_decoded_meets_damage(kv, &op))
            return true;
    }
    return false;
}
