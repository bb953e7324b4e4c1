/* SPDX-License-Identifier: MIT */
/* kv_walk.c -- see kv_walk.h. */
#include "kv_walk.h"

#include "kv_inside.h"

enum kv_error kv_walk_init(struct kv_walk *walk, const struct kv *kv, int64_t revision)
{
    *walk = (struct kv_walk){.kv = kv,
                             .revision = revision > 0 ? revision : kv->revision,
                             .compacted = kv->compacted,
                             .keyless = kv->keyless};
    return kv_check_revision(kv, revision);
}

bool kv_walk_is_ready(const struct kv_walk *walk)
{
    assert(walk->kv->pins > 0);
    return kv_settle(walk->kv, walk->revision);
}

void kv_walk_seek(struct kv_walk *walk, int64_t revision)
{
    walk->next = store_seek(&walk->kv->store, revision);
}

bool kv_walk_next_head(struct kv_walk *walk, struct kv_change *ret_change)
{
    const struct store *store = &walk->kv->store;
    uint64_t next = walk->next, place;
    struct record record;

    if (!store_next_head(store, &next, &record, &place) || record.revision.main > walk->revision)
        return false;
    walk->place = place;
    walk->next = next;
    *ret_change = kv_change_of(&record);
    return true;
}

void kv_walk_add_value(const struct kv_walk *walk, struct kv_change *change)
{
    struct record record;

    if (change->pair.value.data != NULL || change->pair.value.size == 0)
        return;
    (void)store_read_on(&walk->kv->store, walk->place, &record);
    change->pair.value = record.value;
}

bool kv_walk_next(struct kv_walk *walk, struct kv_change *ret_change)
{
    if (!kv_walk_next_head(walk, ret_change))
        return false;
    kv_walk_add_value(walk, ret_change);
    return true;
}

void kv_walk_again(const struct kv_walk *walk, struct kv_change *ret_change)
{
    struct record record;

    store_read_again(&walk->kv->store, walk->place, &record);
    *ret_change = kv_change_of(&record);
}

bool kv_walk_is_kept(const struct kv_walk *walk, struct kv_bytes key)
{
    return kv_is_needed(walk->kv, key, walk->place, walk->compacted);
}

bool kv_walk_is_current(const struct kv_walk *walk, struct kv_bytes key)
{
    const struct kv *kv = walk->kv;
    struct horizon horizon = store_horizon(&kv->store, walk->revision);
    struct index_cursor cursor;
    uint64_t place;

    return index_seek(&kv->index, key, &cursor) &&
           key_index_get(*index_at(&kv->index, &cursor), &kv->store, &horizon, &place) &&
           place == walk->place;
}

bool kv_change_is_final(const struct kv *kv, const struct kv_change *change)
{
    struct horizon horizon = store_horizon(&kv->store, change->pair.mod_revision);
    struct index_cursor cursor;
    struct record last;
    uint64_t place;
    bool deleted;

    if (!index_seek(&kv->index, change->pair.key, &cursor) ||
        key_index_count(*index_at(&kv->index, &cursor), &kv->store, &horizon, &place, &deleted) ==
            0)
        return false;
    store_read_head(&kv->store, place, &last);
    return last.revision.sub == change->sub;
}

int64_t kv_keyless(const struct kv *kv)
{
    return kv->keyless;
}
