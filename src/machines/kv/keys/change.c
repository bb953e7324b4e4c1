/* SPDX-License-Identifier: MIT */
/* change.c -- puts and deletions of keys, one by one, as parts of a command.
 *
 * A change writes a record to the store, and updates the index and the keys of leases. The changes
 * of one command have the revisions <main, 0>, <main, 1>, ...; kv.c ends the command.
 */
#include <assert.h>

#include "kv_inside.h"

/* After a call of kv_expect_previous(), puts prefetch the values that they replace for this many
 * revisions. */
#define EXPECTED_REVISIONS 4096

void kv_keep_pair(struct kv *kv, const struct kv_pair *pair)
{
    if (kv->pair_count == kv->pair_capacity)
        kv->pairs = allocator_grow(&kv->allocator, kv->pairs, &kv->pair_capacity, sizeof(*pair));
    kv->pairs[kv->pair_count++] = *pair;
}

static void keep_record(struct kv *kv, const struct record *record)
{
    struct kv_pair pair = kv_pair_of(record);

    kv_keep_pair(kv, &pair);
}

int64_t kv_revision_within(const struct kv *kv)
{
    return kv->sub > 0 ? kv->revision + 1 : kv->revision;
}

/* Writes the record with the next revision and returns its position. */
static uint64_t append(struct kv *kv, struct record *record)
{
    record->revision = (struct revision){.main = kv->revision + 1, .sub = kv->sub++};
    if (record->version == 1)
        record->create_revision = record->revision.main;
    return store_append(&kv->store, record);
}

/* Moves the key from one lease to another. An id of 0 means no lease. */
static void change_lease(struct kv *kv, struct kv_bytes key, int64_t before, int64_t after)
{
    if (before == after)
        return;
    if (before != 0)
        kv_leave_lease(kv, key, before);
    if (after != 0)
        lease_keys_add(&leases_find(&kv->leases, after)->keys, &kv->allocator, key);
}

/* ---- puts ---- */

/* Reads a key's current record. `cursor` and `found` are the results of index_seek() for the
 * key. Errors: KEY_NOT_FOUND; DAMAGED, in which case *ret_record is still set. */
static enum kv_error read_present(const struct kv *kv, struct index_cursor *cursor, bool found,
                                  bool needs_value, struct record *ret_record)
{
    const struct key_index *key_index = found ? index_at(&kv->index, cursor) : NULL;

    if (key_index == NULL || !key_index_alive(*key_index))
        return KV_KEY_NOT_FOUND;
    if (needs_value)
        return store_read(&kv->store, key_index_last(*key_index), ret_record) ||
                       kv->damage_use == DAMAGE_COUNTS
                   ? KV_OK
                   : KV_DAMAGED;
    store_read_head(&kv->store, key_index_last(*key_index), ret_record);
    return KV_OK;
}

enum kv_error kv_check_lease(const struct kv *kv, const struct command_put *put)
{
    return put->lease != 0 && leases_find(&kv->leases, put->lease) == NULL ? KV_LEASE_NOT_FOUND
                                                                           : KV_OK;
}

enum kv_error kv_check_key(const struct kv *kv, const struct command_put *put)
{
    struct index_cursor cursor;
    struct record before;

    if (!put->ignore_value && !put->ignore_lease)
        return KV_OK;
    return read_present(kv, &cursor, index_seek(&kv->index, put->key, &cursor), put->ignore_value,
                        &before);
}

/* Detaches a key from its old lease, if a large deletion has deleted it but not yet written its
 * tombstone. The deletion would detach it later, which is too late if the key is put again now. */
static void leave_old_lease(struct kv *kv, struct index_cursor *cursor)
{
    struct key_index *key_index = index_at(&kv->index, cursor);
    struct record record;

    if (!key_index_is_doomed(*key_index))
        return;
    store_read_head(&kv->store, key_index_last(*key_index), &record);
    if (record.lease != 0)
        kv_leave_lease(kv, record.key, record.lease);
}

/* Adds a put to a key that the index has, perhaps as a deleted one. */
static void put_again(struct kv *kv, struct index_cursor *cursor, struct record *record)
{
    struct key_index *key_index = index_at(&kv->index, cursor);
    bool alive = key_index_alive(*key_index);

    assert(!record->tombstone);
    leaf_learn(cursor->leaf, cursor->at, record->key);
    key_index_append(key_index, &kv->allocator, append(kv, record), false);
    if (!alive)
        index_revived(&kv->index, cursor);
}

/* The callers are readers, which have only a const store. Casting the const away is safe,
 * because no answer depends on this field. */
void kv_expect_previous(const struct kv *kv)
{
    ((struct kv *)(uintptr_t)kv)->expects_previous_until = kv->revision + EXPECTED_REVISIONS;
}

void kv_put(struct kv *kv, const struct command_put *put)
{
    struct record record = {
        .key = put->key, .value = put->value, .lease = put->lease, .version = 1};
    struct record before = {0};
    struct index_cursor cursor;
    bool found = index_seek(&kv->index, put->key, &cursor);

    assert(!put->ignore_value || put->value.size == 0); /* command_decode() has checked both */
    assert(!put->ignore_lease || put->lease == 0);
    if (read_present(kv, &cursor, found, put->prev_kv || put->ignore_value, &before) !=
        KV_KEY_NOT_FOUND) {
        record.create_revision = before.create_revision;
        record.version = before.version + 1;
        if (put->prev_kv)
            keep_record(kv, &before);
        else if (kv->revision < kv->expects_previous_until)
            store_expect(&kv->store, key_index_last(*index_at(&kv->index, &cursor)));
    }
    if (put->ignore_value)
        record.value = before.value;
    if (put->ignore_lease)
        record.lease = before.lease;
    kv->counters.puts++;
    kv->counters.put_bytes += put->key.size + record.value.size;
    if (found)
        leave_old_lease(kv, &cursor);
    change_lease(kv, put->key, before.lease, record.lease);
    if (found)
        put_again(kv, &cursor, &record);
    else
        index_insert(&kv->index, &cursor, put->key, key_index_make(append(kv, &record)));
}

/* ---- deletions ---- */

void kv_delete_at(struct kv *kv, struct index_cursor *cursor, struct key_index *key_index,
                  struct kv_bytes key)
{
    struct record record = {.key = key, .tombstone = true};

    assert(key_index == &leaf_key_indexes(cursor->leaf)[cursor->at]);
    assert(key_index_alive(*key_index));
    key_index_append(key_index, &kv->allocator, append(kv, &record), true);
    index_died(&kv->index, cursor);
}

/* Deletes the first `count` live keys of the span. Returns the total size of their keys and
 * values. */
static uint64_t delete_now(struct kv *kv, struct span *span, uint64_t count, bool prev_kv)
{
    struct key_index *key_index;
    struct record record;
    uint64_t bytes = 0;

    assert(count <= kv->deletes_at_once);
    for (; count > 0 && (key_index = span_at(kv, span)) != NULL; index_next(&span->from)) {
        if (!key_index_alive(*key_index))
            continue;
        index_prefetch(&kv->index, &span->from);
        store_read_head(&kv->store, key_index_last(*key_index), &record);
        if (prev_kv) {
            (void)store_read_value(&kv->store, key_index_last(*key_index), &record);
            keep_record(kv, &record);
        }
        bytes += record.key.size + record.value.size;
        change_lease(kv, record.key, record.lease, 0);
        kv_delete_at(kv, &span->from, key_index, record.key);
        count--;
    }
    return bytes;
}

uint64_t kv_delete_range(struct kv *kv, const struct command_delete_range *delete_range,
                         uint64_t *ret_unread)
{
    size_t first_pair = kv->pair_count;
    uint64_t moment = store_end(&kv->store);
    bool is_large;
    struct span span;
    uint64_t count;

    *ret_unread = 0;
    kv->counters.deletes++;
    if (!span_find(kv, delete_range->key, delete_range->range_end, &span))
        return 0;
    count = span_count(kv, &span);
    is_large = count > kv->deletes_at_once;
    if (is_large)
        kv_delete_span(kv, delete_range, &span, count);
    else if (delete_now(kv, &span, count, delete_range->prev_kv) > KV_STEP_BYTES && count > 1)
        is_large = true;
    if (is_large && delete_range->prev_kv) {
        kv->pair_count = first_pair;
        *ret_unread = moment;
    }
    return count;
}
