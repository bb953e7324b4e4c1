/* SPDX-License-Identifier: MIT */
/* migration_copy.c -- the steps that copy etcd's changes, leases and users into the store; see migration.h.
 *
 * If a step fails, the items before the bad one stay applied, on all members alike. The mover then
 * reads from the store how far the copy has come.
 */
#include "kv_build.h"
#include "migration_inside.h"

#define NUMBER_MAX (UINT64_C(1) << 61)

/* ---- changes ---- */

/* Returns true if the change may follow the last one that was copied. A snapshot has gaps where etcd has compacted, but
 * none above the compacted revision. */
static bool comes_next(struct kv *kv, const struct kv_change *change)
{
    const struct migration *migration = state_of(kv);
    uint64_t main = (uint64_t)change->pair.mod_revision, sub = (uint64_t)change->sub;

    if (migration->phase == MIGRATION_COPYING && change->pair.mod_revision <= kv->compacted)
        return main > migration->last_main ||
               (main == migration->last_main && sub > migration->last_sub);
    if (change->pair.mod_revision == kv->revision)
        return migration->is_partial != 0 && kv->revision > kv->compacted &&
               main == migration->last_main && sub == migration->last_sub + 1;
    return change->pair.mod_revision == kv->revision + 1 && sub == 0;
}

static bool read_present_record(const struct kv *kv, struct kv_bytes key, struct record *ret_record)
{
    struct index_cursor cursor;

    if (!index_seek(&kv->index, key, &cursor) || !key_index_alive(*index_at(&kv->index, &cursor)))
        return false;
    store_read_head(&kv->store, key_index_last(*index_at(&kv->index, &cursor)), ret_record);
    return true;
}

/* Adds one of etcd's changes to the store. If it names an unknown lease, that is created, and does
 * not expire until a later step brings its TTL. */
static bool copy_change(struct kv *kv, const struct kv_change *change)
{
    const struct kv_pair *pair = &change->pair;
    struct record before = {0};
    bool exists = read_present_record(kv, pair->key, &before);

    if (!comes_next(kv, change) || (exists && !change->deleted && pair->version == 1) ||
        kv_build_loose_change(kv, change) != NULL)
        return false;
    if (before.lease != 0 && before.lease != pair->lease)
        kv_leave_lease(kv, pair->key, before.lease);
    if (pair->lease != 0 && pair->lease != before.lease) {
        (void)kv_build_lease(kv, pair->lease, MIGRATION_ENDLESS_SECONDS);
        lease_keys_add(&leases_find(&kv->leases, pair->lease)->keys, &kv->allocator, pair->key);
    }
    if (pair->mod_revision > kv->revision)
        kv->revision = pair->mod_revision;
    state_of(kv)->last_main = (uint64_t)pair->mod_revision;
    state_of(kv)->last_sub = (uint64_t)change->sub;
    state_of(kv)->is_partial = true;
    return true;
}

enum kv_error migration_copy_changes(struct kv *kv, const struct command_extension *step)
{
    struct kv_change change;
    struct reader reader;

    reader_init(&reader, step->data.data, step->data.size);
    while (reader_left(&reader) > 0)
        if (!kv_change_read(&reader, &change) || !copy_change(kv, &change))
            return KV_FUTURE_REVISION;
    if (step->data.size > 0 && step->numbers[0] == 0)
        state_of(kv)->is_partial = false;
    return KV_OK;
}

/* ---- leases ---- */

/* Applies the step LEASES, which adds, updates and removes leases. A lease that has ended in
 * etcd stays here until the deletions of its keys arrive. Meanwhile it has an endless TTL. That
 * matches etcd, where a key whose lease is missing never expires. */
enum kv_error migration_copy_leases(struct kv *kv, const struct command_extension *step)
{
    struct reader reader;

    reader_init(&reader, step->data.data, step->data.size);
    while (reader_left(&reader) > 0) {
        struct command_lease_grant grant = command_read_lease(&reader);
        struct lease *lease = leases_find(&kv->leases, grant.id);

        if (reader.failed || grant.id == 0 || grant.seconds > (uint64_t)MIGRATION_ENDLESS_SECONDS)
            return KV_LEASE_NOT_FOUND;
        if (lease == NULL && grant.seconds > 0)
            (void)kv_build_lease(kv, grant.id, (int64_t)grant.seconds);
        else if (lease != NULL && grant.seconds == 0 && lease->keys.count == 0)
            leases_remove(&kv->leases, lease);
        else if (lease != NULL)
            lease->granted = grant.seconds > 0 ? (int64_t)grant.seconds : MIGRATION_ENDLESS_SECONDS;
    }
    return KV_OK;
}

/* ---- users ---- */

/* Applies the step USERS, which changes users and roles. The step names etcd's auth revision, and
 * each of its changes is recorded with that revision. Each user's `since` is the auth revision at
 * which its password was last set. For a user that the store had before this migration, that may be
 * above etcd's revision, so `since` is lowered to etcd's. */
enum kv_error migration_copy_users(struct kv *kv, const struct command_extension *step)
{
    uint64_t revision = step->numbers[0] > 2 ? step->numbers[0] : 2;
    enum kv_error error = revision < NUMBER_MAX ? KV_OK : KV_AUTH_MANAGEMENT;
    struct command command;
    struct reader reader;

    if (error != KV_OK)
        return error;
    state_of(kv)->users_mark = 0;
    for (size_t i = 0; i < kv->accounts.users.count; i++) {
        struct account *user = kv->accounts.users.values[i];

        user->since = user->since < revision ? user->since : revision;
    }
    reader_init(&reader, step->data.data, step->data.size);
    while (error == KV_OK && reader_left(&reader) > 0) {
        struct kv_bytes bytes = read_sized_bytes(&reader);

        kv->accounts.revision = revision - 1;
        error = command_decode(bytes.data, bytes.size, &command) && command.op == COMMAND_AUTH
                    ? accounts_change(&kv->accounts, &command.u.auth)
                    : KV_AUTH_MANAGEMENT;
    }
    kv->accounts.revision = step->numbers[0] < 2 && kv->accounts.users.count == 0 &&
                                    kv->accounts.roles.count == 0
                                ? 1
                                : revision;
    if (error == KV_OK && step->numbers[1] != 0) {
        state_of(kv)->users_mark = step->numbers[1];
        state_of(kv)->has_users = true;
    }
    return error;
}
