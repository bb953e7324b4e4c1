/* SPDX-License-Identifier: MIT */
/* kv_lease.c -- the commands on leases, and the queries about them.
 *
 * Grants and renewals are numbered, and such a number is called a stamp. A command that expires a
 * lease, or records its remaining time, carries the last stamp that its proposer had seen. The
 * command has no effect if a client or a new leader has renewed the lease since.
 */
#include <assert.h>

#include "kv_inside.h"

enum kv_error kv_lease_grant(struct kv *kv, const struct command_lease_grant *grant)
{
    if (grant->id == 0)
        return KV_MALFORMED;
    if (leases_find(&kv->leases, grant->id) != NULL)
        return KV_LEASE_EXISTS;
    leases_add(&kv->leases, grant->id, (int64_t)grant->seconds)->stamp = ++kv->lease_stamp;
    return KV_OK;
}

/* Returns the key's entry in the index, or NULL if the key is deleted. A lease may still list keys
 * that a large deletion has deleted. */
static struct key_index *find_alive(const struct kv *kv, struct kv_bytes key,
                                    struct index_cursor *ret_cursor)
{
    struct key_index *key_index;

    index_find(&kv->index, key, ret_cursor);
    key_index = index_at(&kv->index, ret_cursor);
    return key_index_alive(*key_index) ? key_index : NULL;
}

bool kv_lease_key_exists(const struct kv *kv, struct kv_bytes key)
{
    struct index_cursor cursor;

    return kv->deletions == NULL || find_alive(kv, key, &cursor) != NULL;
}

static uint64_t delete_keys_now(struct kv *kv, const struct lease *lease)
{
    struct lease_keys_place place = {0};
    struct index_cursor cursor;
    struct kv_bytes key;
    uint64_t count = 0;

    while (lease_keys_next(&lease->keys, &place, &key)) {
        struct key_index *key_index = find_alive(kv, key, &cursor);

        if (key_index == NULL)
            continue;
        kv_delete_at(kv, &cursor, key_index, key);
        count++;
    }
    return count;
}

enum kv_error kv_lease_revoke(struct kv *kv, int64_t id, uint64_t *ret_deleted)
{
    struct lease *lease = leases_find(&kv->leases, id);

    assert(kv->sub == 0);
    if (lease == NULL)
        return KV_LEASE_NOT_FOUND;
    *ret_deleted = lease->keys.count > kv->deletes_at_once ? kv_delete_lease_keys(kv, lease)
                                                           : delete_keys_now(kv, lease);
    assert(*ret_deleted == (uint64_t)kv->sub); /* each deleted key has a revision */
    leases_remove(&kv->leases, lease);
    return KV_OK;
}

/* Gives the lease its full time again. The id 0 renews all leases, which a new leader does
 * first. */
enum kv_error kv_lease_renew(struct kv *kv, int64_t id)
{
    struct lease *lease;

    if (id == 0) {
        kv->leases_begun = ++kv->lease_stamp;
        return KV_OK;
    }
    lease = leases_change(&kv->leases, id);
    if (lease == NULL)
        return KV_LEASE_NOT_FOUND;
    lease->stamp = ++kv->lease_stamp;
    lease->remaining = 0;
    return KV_OK;
}

void kv_lease_renewals(struct kv *kv, const struct command_ids *ids)
{
    struct reader reader;

    reader_init(&reader, ids->items.data, ids->items.size);
    for (size_t i = 0; i < ids->id_count; i++) {
        int64_t id = command_read_id(&reader);

        if (id != 0)
            (void)kv_lease_renew(kv, id);
    }
}

/* Returns true if the member that proposed a command with this stamp had seen every renewal of the
 * lease. */
static bool is_known(const struct kv *kv, const struct lease *lease, uint64_t stamp)
{
    return lease->stamp <= stamp && kv->leases_begun <= stamp;
}

enum kv_error kv_lease_expire(struct kv *kv, const struct command_lease_expire *expire,
                              uint64_t *ret_deleted)
{
    const struct lease *lease = leases_find(&kv->leases, expire->id);

    if (lease != NULL && !is_known(kv, lease, expire->stamp))
        return KV_OK;
    return kv_lease_revoke(kv, expire->id, ret_deleted);
}

uint64_t kv_lease_stamp(const struct kv *kv)
{
    return kv->lease_stamp;
}

uint64_t kv_leases_begun(const struct kv *kv)
{
    return kv->leases_begun;
}

/* Records the remaining time of leases. It skips leases that do not exist, and those with renewals
 * that the proposer had not seen, because a newer leader may have renewed them without the log. */
void kv_lease_checkpoint(struct kv *kv, const struct command_checkpoint *checkpoint)
{
    struct reader reader;

    reader_init(&reader, checkpoint->items.data, checkpoint->items.size);
    for (size_t i = 0; i < checkpoint->lease_count; i++) {
        struct command_lease_grant written = command_read_lease(&reader);
        struct lease *lease = leases_change(&kv->leases, written.id);

        if (lease != NULL && is_known(kv, lease, checkpoint->stamp))
            lease->remaining = (int64_t)written.seconds;
    }
}

bool kv_lease(const struct kv *kv, int64_t id, struct kv_lease *ret_lease)
{
    const struct lease *lease = leases_find(&kv->leases, id);

    if (lease != NULL)
        *ret_lease = lease_describe(lease);
    return lease != NULL;
}

void kv_lease_keys(const struct kv *kv, int64_t id,
                   void (*visit)(void *context, struct kv_bytes key), void *context)
{
    const struct lease *lease = leases_find(&kv->leases, id);
    struct lease_keys_place place = {0};
    struct kv_bytes key;

    while (lease != NULL && lease_keys_next(&lease->keys, &place, &key))
        if (kv_lease_key_exists(kv, key))
            visit(context, key);
}

bool kv_lease_has_keys(const struct kv *kv, int64_t id)
{
    const struct lease *lease = leases_find(&kv->leases, id);

    return lease != NULL && lease->keys.count > 0;
}

bool kv_next_lease(const struct kv *kv, size_t *at, struct kv_lease *ret_lease)
{
    const struct lease *lease = leases_next(&kv->leases, at);

    if (lease != NULL)
        *ret_lease = lease_describe(lease);
    return lease != NULL;
}

/* Like a pin, a walk changes nothing that a reader of the store can see. */
struct lease_walk *kv_lease_walk(const struct kv *kv,
                                 void (*visit)(void *context, const struct kv_lease *lease),
                                 void *context)
{
    return leases_walk(&((struct kv *)(uintptr_t)kv)->leases, visit, context);
}
