/* SPDX-License-Identifier: MIT */
/* snapshot_load.c -- builds a store from the parts that the reader returns.
 *
 * The records come in the order in which the store keeps them. Each is compared with the record
 * before it of the same key, because a store that contradicts itself would fail an assert later. At
 * the end, the last record of each key says to which lease the key belongs.
 */
#include <stdlib.h>

#include "kv_inside.h"
#include "snapshot.h"

struct snapshot_loader {
    struct snapshot_reader *reader;
    struct kv *kv;
    const char *reason; /* of an error that only the complete store shows; else NULL */
};

static const char *take_header(void *context, const struct snapshot_header *header)
{
    struct kv *kv = ((struct snapshot_loader *)context)->kv;

    kv->revision = header->revision;
    kv->compacted = header->compacted;
    kv->trimmed = header->compacted + 1;
    kv->lease_stamp = header->lease_stamp;
    kv->leases_begun = header->leases_begun;
    kv->accounts.revision = header->auth_revision;
    return NULL;
}

static const char *take_auth(void *context, const struct command_auth *change, uint64_t since)
{
    struct accounts *accounts = &((struct snapshot_loader *)context)->kv->accounts;
    uint64_t revision = accounts->revision;

    if (accounts_change(accounts, change) != KV_OK)
        return "the users and roles contradict each other, or exceed a limit";
    accounts->revision = revision;
    if (change->action == AUTH_USER_ADD)
        ((struct account *)name_table_get(&accounts->users, change->user))->since = since;
    return NULL;
}

static const char *take_member(void *context, const struct command_member *member)
{
    struct kv *kv = ((struct snapshot_loader *)context)->kv;

    members_set(&kv->members, member);
    return NULL;
}

static const char *take_alarm(void *context, const struct kv_alarm *alarm)
{
    struct kv *kv = ((struct snapshot_loader *)context)->kv;
    struct command_alarm raised = {.member = alarm->member, .type = alarm->type, .activate = true};
    size_t count = kv->alarm_count;

    (void)kv_set_alarm(kv, &raised);
    return kv->alarm_count == count + 1 ? NULL : "an alarm appears twice";
}

static const char *take_lease(void *context, const struct snapshot_lease *lease)
{
    struct kv *kv = ((struct snapshot_loader *)context)->kv;
    struct lease *added = leases_add(&kv->leases, lease->id, lease->granted);

    added->remaining = lease->remaining;
    added->stamp = lease->stamp;
    return NULL;
}

/* ---- records ---- */

static struct record record_of(const struct kv_change *change)
{
    return (struct record){.revision = {.main = change->pair.mod_revision, .sub = change->sub},
                           .key = change->pair.key,
                           .value = change->pair.value,
                           .create_revision = change->pair.create_revision,
                           .version = change->pair.version,
                           .lease = change->pair.lease,
                           .tombstone = change->deleted};
}

/* The first record of its key in the snapshot. Compaction may have removed earlier ones, but none
 * after the compacted revision. */
static const char *add_first(struct kv *kv, struct index_cursor *cursor,
                             const struct record *record)
{
    bool created = record->version == 1 && !record->tombstone;

    if (!created && record->revision.main > kv->compacted)
        return "a record continues one that is missing";
    if (record->tombstone && record->revision.main < kv->compacted)
        return "a record is one that compaction removes";
    index_insert(&kv->index, cursor, record->key, key_index_make(store_append(&kv->store, record)));
    if (record->tombstone) {
        (void)index_seek(&kv->index, record->key, cursor);
        key_index_bury(index_at(&kv->index, cursor));
        index_died(&kv->index, cursor);
    }
    return NULL;
}

static const char *add_next(struct kv *kv, struct index_cursor *cursor, const struct record *record)
{
    struct key_index *key_index = index_at(&kv->index, cursor);
    bool alive = key_index_alive(*key_index);
    struct record before = {0};

    if (record->revision.main <= kv->compacted)
        return "a record is one that compaction removes";
    if (alive)
        store_read(&kv->store, key_index_last(*key_index), &before);
    if (record->tombstone ? !alive
                          : record->version != before.version + 1 ||
                                (alive && record->create_revision != before.create_revision))
        return "a record contradicts the one before it of the same key";
    key_index_append(key_index, &kv->allocator, store_append(&kv->store, record),
                     record->tombstone);
    if (alive && record->tombstone)
        index_died(&kv->index, cursor);
    if (!alive)
        index_revived(&kv->index, cursor);
    return NULL;
}

static const char *take_change(void *context, const struct kv_change *change)
{
    struct kv *kv = ((struct snapshot_loader *)context)->kv;
    struct record record = record_of(change);
    struct index_cursor cursor;

    kv_move_slab(kv);
    return index_seek(&kv->index, record.key, &cursor) ? add_next(kv, &cursor, &record)
                                                       : add_first(kv, &cursor, &record);
}

/* ---- the complete store ---- */

/* Gives each lease its keys. Returns false if a key's lease is missing. */
static bool attach_leases(struct kv *kv)
{
    static const uint8_t lowest[] = {0};
    struct index_cursor cursor;
    struct key_index *key_index;
    struct record record;

    (void)index_seek(&kv->index, (struct kv_bytes){lowest, 1}, &cursor);
    for (; (key_index = index_at(&kv->index, &cursor)) != NULL; index_next(&cursor)) {
        struct lease *lease;

        if (!key_index_alive(*key_index))
            continue;
        index_prefetch(&kv->index, &cursor);
        store_read(&kv->store, key_index_last(*key_index), &record);
        lease = record.lease != 0 ? leases_find(&kv->leases, record.lease) : NULL;
        if (record.lease != 0 && lease == NULL)
            return false;
        if (lease != NULL)
            lease_keys_add(&lease->keys, &kv->allocator, record.key);
    }
    return true;
}

struct snapshot_loader *snapshot_loader_new(const struct kv_options *options)
{
    struct snapshot_loader *loader = calloc(1, sizeof(*loader));
    struct snapshot_visitor visitor = {loader,     take_header, take_member, take_alarm,
                                       take_lease, take_change, take_auth};

    if (loader == NULL)
        return NULL;
    loader->reader = snapshot_reader_new(&visitor);
    loader->kv = kv_new(options);
    if (loader->reader == NULL || loader->kv == NULL) {
        snapshot_loader_free(loader);
        return NULL;
    }
    return loader;
}

void snapshot_loader_free(struct snapshot_loader *loader)
{
    if (loader == NULL)
        return;
    snapshot_reader_free(loader->reader);
    kv_free(loader->kv);
    free(loader);
}

enum snapshot_error snapshot_loader_add(struct snapshot_loader *loader, const uint8_t *data,
                                        size_t size)
{
    return snapshot_reader_add(loader->reader, data, size);
}

enum snapshot_error snapshot_loader_finish(struct snapshot_loader *loader, struct kv **ret_kv)
{
    enum snapshot_error error = snapshot_reader_finish(loader->reader);

    assert(loader->kv != NULL);
    if (error != SNAPSHOT_OK)
        return error;
    if (!attach_leases(loader->kv)) {
        loader->reason = "a key belongs to a lease that is missing";
        return SNAPSHOT_DAMAGED;
    }
    *ret_kv = loader->kv;
    loader->kv = NULL;
    return SNAPSHOT_OK;
}

const char *snapshot_loader_reason(const struct snapshot_loader *loader, uint64_t *ret_offset)
{
    const char *reason = snapshot_reader_reason(loader->reader, ret_offset);

    return loader->reason != NULL ? loader->reason : reason;
}

const struct snapshot_header *snapshot_loader_header(const struct snapshot_loader *loader)
{
    return snapshot_reader_header(loader->reader);
}
