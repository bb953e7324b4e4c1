/* SPDX-License-Identifier: MIT */
/* delta_switch.c -- puts the checked records of a delta into the index, and then makes the new
 * state visible.
 *
 * Readers must see the keys of the old leases until the switch ends. So each new lease at first
 * shares its set of keys with the old lease of the same id. The set is copied when a record of
 * the delta changes it.
 */
#include "delta_inside.h"

#include "kv_extension.h"

#define SWAP(type, a, b)  \
    do {                  \
        type other = (a); \
        (a) = (b);        \
        (b) = other;      \
    } while (0)

/* ---- leases ---- */

static bool leases_share_keys(const struct lease *lease, const struct lease *other)
{
    return other != NULL && lease->keys.blocks != NULL && lease->keys.blocks == other->keys.blocks;
}

/* Begins the switch from `kv` to the new state `rest`. Both stores share one heap, so `kv` can
 * count the memory of the new leases, users and members as its own. */
static void switch_begin(struct kv *kv, struct kv *rest)
{
    size_t empty_bytes = sizeof(*rest) + kv_extension_state_bytes();
    struct lease *lease, *old;

    kv->allocator.bytes += rest->allocator.bytes - empty_bytes;
    rest->allocator.bytes = empty_bytes;
    rest->leases.allocator = rest->accounts.allocator = rest->members.allocator = &kv->allocator;
    for (size_t at = 0; (lease = leases_next(&rest->leases, &at)) != NULL;)
        if ((old = leases_find(&kv->leases, lease->id)) != NULL)
            lease->keys = old->keys;
    kv->shown.is_switching = true;
}

/* Returns the lease's own keys in the new state, and copies them first if they are still shared.
 * Returns NULL if the new state does not have the lease. */
static struct lease_keys *switch_keys_of(struct kv *kv, struct kv *rest, int64_t id)
{
    struct lease *lease = id == 0 ? NULL : leases_find(&rest->leases, id);
    const struct lease *old = lease == NULL ? NULL : leases_find(&kv->leases, id);
    struct lease_keys_place place = {0};
    struct kv_bytes key;

    if (lease == NULL)
        return NULL;
    if (!leases_share_keys(lease, old))
        return &lease->keys;
    lease->keys = (struct lease_keys){0};
    while (lease_keys_next(&old->keys, &place, &key))
        (void)lease_keys_append(&lease->keys, &kv->allocator, key);
    return &lease->keys;
}

/* ---- records ---- */

static void switch_index_record(struct kv *kv, struct kv *rest, const struct delta_walk *walk)
{
    const struct record *record = &walk->record;
    struct record before = {.lease = 0};
    struct index_cursor cursor;
    struct lease_keys *keys;
    bool was_alive = true;

    if (index_seek(&kv->index, record->key, &cursor)) {
        struct key_index *key_index = index_at(&kv->index, &cursor);

        was_alive = key_index_alive(*key_index);
        if (was_alive)
            store_read_head(&kv->store, key_index_last(*key_index), &before);
        key_index_append(key_index, &kv->allocator, walk->place, record->tombstone);
    } else {
        index_insert(&kv->index, &cursor, record->key, key_index_make(walk->place));
        if (record->tombstone) {
            index_find(&kv->index, record->key, &cursor);
            key_index_bury(index_at(&kv->index, &cursor));
        }
    }
    if (was_alive && record->tombstone)
        index_died(&kv->index, &cursor);
    if (!was_alive && !record->tombstone)
        index_revived(&kv->index, &cursor);
    if (before.lease == record->lease)
        return;
    if ((keys = switch_keys_of(kv, rest, before.lease)) != NULL)
        (void)lease_keys_remove(keys, &kv->allocator, record->key);
    if ((keys = switch_keys_of(kv, rest, record->lease)) != NULL)
        lease_keys_add(keys, &kv->allocator, record->key);
}

/* ---- the end ---- */

static void switch_end(struct kv *kv, struct kv *rest)
{
    struct lease *old;

    for (size_t at = 0; (old = leases_next(&kv->leases, &at)) != NULL;)
        if (leases_share_keys(old, leases_find(&rest->leases, old->id)))
            old->keys = (struct lease_keys){0};
    SWAP(struct leases, kv->leases, rest->leases);
    SWAP(struct accounts, kv->accounts, rest->accounts);
    SWAP(struct members, kv->members, rest->members);
    allocator_free(&kv->allocator, kv->alarms, kv->alarm_capacity * sizeof(kv->alarms[0]));
    kv->alarms = rest->alarms;
    kv->alarm_count = rest->alarm_count;
    kv->alarm_capacity = rest->alarm_capacity;
    rest->alarms = NULL;
    kv->lease_stamp = rest->lease_stamp;
    kv->leases_begun = rest->leases_begun;
    kv->keyless = rest->keyless;
    kv->revision = rest->revision;
    kv->compacted = kv->loose_until = rest->compacted;
    /* Drop the compaction notes (struct compaction_note). They rely on the sum of all records
     * that the store has ever had, and that sum lacks the records that the delta has left out. */
    kv->note_count = 0;
    kv_forget(kv);
    kv->shown = (struct kv_shown){.end = 0};
}

bool delta_switch_some(struct delta_switch *state, struct kv *kv)
{
    if (!state->has_begun)
        switch_begin(kv, state->rest);
    state->has_begun = true;
    for (uint32_t i = 0; i < kv->keys_per_step; i++) {
        if (!delta_walk_next(&state->walk, kv, INT64_MAX)) {
            switch_end(kv, state->rest);
            return false;
        }
        switch_index_record(kv, state->rest, &state->walk);
    }
    return true;
}
