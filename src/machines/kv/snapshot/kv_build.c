/* SPDX-License-Identifier: MIT */
/* kv_build.c -- see kv_build.h. */
#include "kv_build.h"

#include "key_merge.h"
#include "kv_inside.h"

static const char CONTINUES_NONE[] = "a record continues one that is missing";
static const char CONTRADICTS[] = "a record contradicts the one before it of the same key";

void kv_build_begin(struct kv *kv, int64_t revision, int64_t compacted)
{
    assert(compacted >= -1 && compacted <= revision);
    kv->revision = revision;
    kv->compacted = kv->forgotten = kv->loose_until = compacted;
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
    struct lease *lease = leases_change(&kv->leases, id);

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

/* Adds the first record of a key. If the record is newer than the compacted revision, it must be
 * the put that creates the key. Otherwise a compaction may have removed that put. */
static const char *add_first(struct kv *kv, struct index_cursor *cursor,
                             const struct record *record)
{
    bool created = record->version == 1 && !record->tombstone;

    if (!created && record->revision.main > kv->compacted)
        return CONTINUES_NONE;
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
        return CONTRADICTS;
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

/* A record that the file's compaction should have removed is treated like any compacted one: no
 * reader sees it, and kv_tidy() removes it. */
const char *kv_build_loose_change(struct kv *kv, const struct kv_change *change)
{
    struct record record = record_of(change);
    struct index_cursor cursor;

    if (record.revision.main > kv->compacted)
        return kv_build_change(kv, change);
    /* This change may add a record that the compaction should have removed. The notes on
     * compactions do not account for it, so drop them. */
    kv->note_count = 0;
    kv->loose_until = kv->compacted;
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

/* ---- records in bulk ---- */

/* A key_merge carries one number with each record, in the field `lease`. This file uses that
 * field for other data: it packs a put's create_revision and version into it. The version has
 * the low VERSION_BITS bits. */
#define VERSION_BITS 24u
#define VERSION_END (INT64_C(1) << VERSION_BITS)
#define CREATED_END (INT64_C(1) << (63 - VERSION_BITS))

static int64_t numbers_of(const struct record *record)
{
    return record->tombstone ? 0 : record->create_revision * VERSION_END + record->version;
}

/* A tombstone at or before the compacted revision cannot be added in bulk, because only the
 * index can show whether it must be kept. */
bool kv_build_bulk_change(struct kv *kv, const struct kv_change *change)
{
    struct record record = record_of(change);

    assert(kv->index.root == NULL);
    if (record.tombstone ? record.revision.main <= kv->compacted
                         : record.version < 1 || record.version >= VERSION_END ||
                               record.create_revision < 0 || record.create_revision >= CREATED_END)
        return false;
    if (record.revision.main <= kv->compacted)
        kv->note_count = 0;
    /* Memory grows only when a new slab begins, so only then check whether slabs should move to
     * a file. A new slab's first record has the offset 0. */
    if ((uint32_t)store_append(&kv->store, &record) == 0)
        kv_move_slab(kv);
    return true;
}

/* Returns true if the record can follow the previous one of its key. `before` is the result of
 * numbers_of() for that previous record, or 0 if there is none. */
static bool may_follow(int64_t before, const struct merged_record *record)
{
    if (record->tombstone)
        return before != 0;
    return before != 0 ? record->lease == before + 1 : record->lease % VERSION_END == 1;
}

static struct key_merge *sort_records(struct kv *kv)
{
    struct key_merge *merge = kv_reindex_begin(kv, kv->store.slab_count);
    struct record record;

    for (uint64_t next = 0, position; store_next_head(&kv->store, &next, &record, &position);) {
        record.lease = numbers_of(&record);
        key_merge_add(merge, &record, position);
    }
    key_merge_close_batch(merge);
    return merge;
}

const char *kv_build_end_bulk(struct kv *kv, int64_t *ret_revision)
{
    const struct merged_record *record;
    struct key_merge *merge;
    struct record head;
    uint64_t compacted_end;

    if (kv->store.record_count == 0)
        return NULL;
    compacted_end = kv->compacted > 0 ? store_seek(&kv->store, kv->compacted + 1) : 0;
    merge = sort_records(kv);
    for (int64_t before = 0; (record = key_merge_next(merge)) != NULL; before = record->lease) {
        bool is_first = kv_reindex_add(kv, record, 0);

        if (record->position < compacted_end) {
            kv->trimmed = is_first ? kv->trimmed : -1;
        } else if (!may_follow(is_first ? 0 : before, record)) {
            store_read_head(&kv->store, record->position, &head);
            *ret_revision = head.revision.main;
            return is_first ? CONTINUES_NONE : CONTRADICTS;
        }
    }
    kv_reindex_end(kv);
    return NULL;
}

/* ---- records without an index ---- */

struct key_states *kv_build_new_states(const struct kv *kv, struct key_states_memory memory)
{
    return key_states_new(memory, kv->leases.table.seed);
}

/* Adds a step that makes the same check as may_follow(). The state of a key is the result of
 * numbers_of() for its last record. A put at or before the compacted revision must be the first
 * record of its key, because the compaction would have removed any earlier one. */
void kv_build_note_change(const struct kv *kv, struct key_states *states,
                          const struct kv_change *change)
{
    struct record record = record_of(change);
    struct key_step step = {.before = KEY_STATE_ANY, .after = (uint64_t)numbers_of(&record)};

    if (!record.tombstone) {
        bool is_first = record.version == 1 || record.revision.main <= kv->compacted;

        step.before = is_first ? 0 : step.after - 1;
        step.is_last_forbidden = record.lease != 0 &&
                                 leases_find(&kv->leases, record.lease) == NULL;
    }
    key_states_add(states, record.key, step);
}

bool kv_build_skip_index(struct kv *kv, struct key_states *states)
{
    assert(kv->index.root == NULL);
    kv->is_incomplete = kv->skips_index = key_states_confirm(states);
    return kv->skips_index;
}

bool kv_build_skipped_index(struct kv *kv)
{
    while (kv->skips_index && kv_reindex_some(kv)) {}
    kv->skips_index = false;
    return !kv->is_incomplete;
}

/* ---- after the records ---- */

void kv_build_keyless(struct kv *kv, int64_t revision)
{
    if (revision > kv->keyless && revision <= kv->compacted)
        kv->keyless = revision;
}

uint64_t kv_build_attach_leases(struct kv *kv, int64_t stand_in_seconds)
{
    return kv_build_attach_leases_from(kv, 0, stand_in_seconds);
}

uint64_t kv_build_attach_leases_from(struct kv *kv, int64_t revision, int64_t stand_in_seconds)
{
    static const uint8_t lowest[] = {0};
    uint64_t first = revision > 0 ? store_seek(&kv->store, revision) : 0;
    struct index_cursor cursor;
    struct key_index *key_index;
    struct record record;
    uint64_t missing = 0;

    (void)index_seek(&kv->index, (struct kv_bytes){lowest, 1}, &cursor);
    for (; (key_index = index_at(&kv->index, &cursor)) != NULL; index_next(&cursor)) {
        if (!key_index_alive(*key_index) || key_index_last(*key_index) < first)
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
