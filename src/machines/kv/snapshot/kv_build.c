/* SPDX-License-Identifier: MIT */
/* kv_build.c -- see kv_build.h. */
#include "kv_build.h"

#include "kv_inside.h"

void kv_build_begin(struct kv *kv, int64_t revision, int64_t compacted)
{
    assert(compacted >= -1 && compacted <= revision);
    kv->revision = revision;
    kv->compacted = kv->forgotten = compacted;
    kv->trimmed = compacted + 1;
}

void kv_build_set_revisions(struct kv *kv, int64_t revision, uint64_t auth_revision)
{
    assert(revision >= kv->compacted);
    kv->revision = revision;
    kv->accounts.revision = auth_revision;
}

enum kv_error kv_build_auth(struct kv *kv, const struct command_auth *change, uint64_t since)
{
    uint64_t revision = kv->accounts.revision;
    enum kv_error error = accounts_change(&kv->accounts, change);

    kv->accounts.revision = revision;
    if (error == KV_OK && change->action == AUTH_USER_ADD)
        ((struct account *)name_table_get(&kv->accounts.users, change->user))->since = since;
    return error;
}

bool kv_build_alarm(struct kv *kv, const struct kv_alarm *alarm)
{
    struct command_alarm raised = {.member = alarm->member, .type = alarm->type, .activate = true};
    size_t count = kv->alarm_count;

    (void)kv_set_alarm(kv, &raised);
    return kv->alarm_count > count;
}

bool kv_build_lease(struct kv *kv, int64_t id, int64_t seconds)
{
    if (id == 0 || leases_find(&kv->leases, id) != NULL)
        return false;
    leases_add(&kv->leases, id, seconds)->stamp = ++kv->lease_stamp;
    return true;
}

void kv_build_remaining(struct kv *kv, int64_t id, int64_t seconds)
{
    struct lease *lease = leases_find(&kv->leases, id);

    if (lease != NULL && seconds <= lease->granted)
        lease->remaining = seconds;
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

static void append(struct kv *kv, struct index_cursor *cursor, const struct record *record)
{
    struct key_index *key_index = index_at(&kv->index, cursor);
    bool alive = key_index_alive(*key_index);

    key_index_append(key_index, &kv->allocator, store_append(&kv->store, record),
                     record->tombstone);
    if (alive && record->tombstone)
        index_died(&kv->index, cursor);
    if (!alive)
        index_revived(&kv->index, cursor);
}

static const char *add_next(struct kv *kv, struct index_cursor *cursor, const struct record *record)
{
    struct key_index *key_index = index_at(&kv->index, cursor);
    bool alive = key_index_alive(*key_index);
    struct record before = {0};

    if (record->revision.main <= kv->compacted)
        return "a record is one that compaction removes";
    if (alive)
        store_read_head(&kv->store, key_index_last(*key_index), &before);
    if (record->tombstone ? !alive
                          : record->version != before.version + 1 ||
                                (alive && record->create_revision != before.create_revision))
        return "a record contradicts the one before it of the same key";
    append(kv, cursor, record);
    return NULL;
}

const char *kv_build_change(struct kv *kv, const struct kv_change *change)
{
    struct record record = record_of(change);
    struct index_cursor cursor;

    kv_move_slab(kv);
    return index_seek(&kv->index, record.key, &cursor) ? add_next(kv, &cursor, &record)
                                                       : add_first(kv, &cursor, &record);
}

/* The store keeps such a record as after a compaction of its own: no reader sees it, and kv_tidy() removes it. */
const char *kv_build_loose_change(struct kv *kv, const struct kv_change *change)
{
    struct record record = record_of(change);
    struct index_cursor cursor;

    if (record.revision.main > kv->compacted)
        return kv_build_change(kv, change);
    kv->note_count = 0; /* the compaction gets more to remove */
    kv_move_slab(kv);
    if (!index_seek(&kv->index, record.key, &cursor))
        return record.tombstone && record.revision.main < kv->compacted
                   ? NULL
                   : add_first(kv, &cursor, &record);
    if (!record.tombstone || key_index_alive(*index_at(&kv->index, &cursor)))
        append(kv, &cursor, &record);
    kv->trimmed = -1;
    return NULL;
}

void kv_build_keyless(struct kv *kv, int64_t revision)
{
    if (revision > kv->keyless && revision <= kv->compacted)
        kv->keyless = revision;
}

uint64_t kv_build_attach_leases(struct kv *kv, int64_t stand_in_seconds)
{
    static const uint8_t lowest[] = {0};
    struct index_cursor cursor;
    struct key_index *key_index;
    struct record record;
    uint64_t missing = 0;

    (void)index_seek(&kv->index, (struct kv_bytes){lowest, 1}, &cursor);
    for (; (key_index = index_at(&kv->index, &cursor)) != NULL; index_next(&cursor)) {
        if (!key_index_alive(*key_index))
            continue;
        index_prefetch(&kv->index, &cursor);
        store_read_head(&kv->store, key_index_last(*key_index), &record);
        if (record.lease == 0)
            continue;
        missing += kv_build_lease(kv, record.lease, stand_in_seconds);
        lease_keys_add(&leases_find(&kv->leases, record.lease)->keys, &kv->allocator, record.key);
    }
    return missing;
}
