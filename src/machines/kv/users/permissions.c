/* SPDX-License-Identifier: MIT */
/* permissions.c -- see permissions.h.
 *
 * A permission's bytes are stored in one block: its key, a zero byte, and its range_end. The key
 * followed by that zero is the next possible key. So for a permission on a single key, the block
 * also provides the end of the interval.
 */
#include "permissions.h"

#include "index_leaf.h"

/* ---- intervals ---- */

static struct key_interval interval_of(const struct auth_permission *permission)
{
    struct key_interval interval = {permission->key, permission->range_end};

    if (permission->range_end.size == 0)
        interval.end = (struct kv_bytes){permission->key.data, permission->key.size + 1};
    else if (range_end_is_open(permission->range_end))
        interval.end.size = 0;
    return interval;
}

/* Appends an interval, or merges it with the last one. No existing interval may begin after it. */
static void intervals_append(struct key_intervals *intervals, struct allocator *allocator,
                             struct key_interval added)
{
    if (intervals->count > 0) {
        struct key_interval *last = &intervals->all[intervals->count - 1];

        if (last->end.size == 0)
            return;
        if (key_compare(added.key, last->end) <= 0) {
            if (added.end.size == 0 || key_compare(added.end, last->end) > 0)
                last->end = added.end;
            return;
        }
    }
    if (intervals->count == intervals->capacity)
        intervals->all = allocator_grow(allocator, intervals->all, &intervals->capacity,
                                        sizeof(added));
    intervals->all[intervals->count++] = added;
}

/* Adds the permissions with the index `first` and above to the intervals. If `first` is 0, the
 * intervals are cleared beforehand. */
static void permissions_join(struct permissions *permissions, struct allocator *allocator,
                             size_t first)
{
    if (first == 0)
        permissions->readable.count = permissions->writable.count = 0;
    for (size_t i = first; i < permissions->count; i++) {
        const struct auth_permission *permission = &permissions->all[i];

        if (permission->access != AUTH_WRITE)
            intervals_append(&permissions->readable, allocator, interval_of(permission));
        if (permission->access != AUTH_READ)
            intervals_append(&permissions->writable, allocator, interval_of(permission));
    }
}

const struct key_interval *permissions_around(const struct permissions *permissions,
                                              enum auth_access access, struct kv_bytes key)
{
    const struct key_intervals *intervals = access == AUTH_READ ? &permissions->readable
                                                                : &permissions->writable;
    size_t low = 0, high = intervals->count;

    assert(access == AUTH_READ || access == AUTH_WRITE);
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        const struct key_interval *interval = &intervals->all[middle];

        if (key_compare(key, interval->key) < 0)
            high = middle;
        else if (interval->end.size > 0 && key_compare(key, interval->end) >= 0)
            low = middle + 1;
        else
            return interval;
    }
    return NULL;
}

/* ---- as they were granted ---- */

bool permission_is_valid(const struct auth_permission *permission)
{
    return permission->access >= AUTH_READ && permission->access <= AUTH_READ_WRITE &&
           permission->key.size > 0 &&
           (permission->range_end.size == 0 || range_end_is_open(permission->range_end) ||
            key_compare(permission->key, permission->range_end) < 0);
}

static int permission_compare(const struct auth_permission *a, const struct auth_permission *b)
{
    int order = key_compare(a->key, b->key);

    return order != 0 ? order : key_compare(a->range_end, b->range_end);
}

/* Returns true if the permission exists. Sets *at to the index where it is, or would be. */
static bool permissions_seek(const struct permissions *permissions,
                             const struct auth_permission *wanted, size_t *at)
{
    size_t low = 0, high = permissions->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (permission_compare(&permissions->all[middle], wanted) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    *at = low;
    return low < permissions->count && permission_compare(&permissions->all[low], wanted) == 0;
}

static struct auth_permission permission_copy(struct allocator *allocator,
                                              const struct auth_permission *permission)
{
    struct auth_permission copy = *permission;
    uint8_t *bytes = allocator_new(allocator, copy.key.size + 1 + copy.range_end.size);

    memcpy(bytes, copy.key.data, copy.key.size);
    bytes[copy.key.size] = 0;
    if (copy.range_end.size > 0)
        memcpy(bytes + copy.key.size + 1, copy.range_end.data, copy.range_end.size);
    copy.key.data = bytes;
    copy.range_end.data = bytes + copy.key.size + 1;
    return copy;
}

static void permission_free(struct allocator *allocator, const struct auth_permission *permission)
{
    allocator_free(allocator, (void *)(uintptr_t)permission->key.data,
                   permission->key.size + 1 + permission->range_end.size);
}

bool permissions_have(const struct permissions *permissions, const struct auth_permission *wanted)
{
    size_t at;

    return permissions_seek(permissions, wanted, &at);
}

void permissions_grant(struct permissions *permissions, struct allocator *allocator,
                       const struct auth_permission *granted)
{
    size_t at;

    assert(permission_is_valid(granted));
    if (permissions_seek(permissions, granted, &at)) {
        permissions->all[at].access = granted->access;
        permissions_join(permissions, allocator, 0);
        return;
    }
    if (permissions->count == permissions->capacity)
        permissions->all = allocator_grow(allocator, permissions->all, &permissions->capacity,
                                          sizeof(*granted));
    memmove(permissions->all + at + 1, permissions->all + at,
            (permissions->count - at) * sizeof(*granted));
    permissions->all[at] = permission_copy(allocator, granted);
    permissions->count++;
    permissions_join(permissions, allocator, at + 1 == permissions->count ? at : 0);
}

static void intervals_release(struct key_intervals *intervals, struct allocator *allocator)
{
    allocator_free(allocator, intervals->all, intervals->capacity * sizeof(intervals->all[0]));
    *intervals = (struct key_intervals){0};
}

/* Halves the capacity of the array. The limits on permissions count only those that exist, so they
 * bound the memory only if the space of revoked permissions is freed. */
static void permissions_shrink(struct permissions *permissions, struct allocator *allocator)
{
    size_t bytes = permissions->capacity * sizeof(permissions->all[0]);

    permissions->all = allocator_resize(allocator, permissions->all, bytes, bytes / 2);
    permissions->capacity /= 2;
    intervals_release(&permissions->readable, allocator);
    intervals_release(&permissions->writable, allocator);
}

bool permissions_revoke(struct permissions *permissions, struct allocator *allocator,
                        const struct auth_permission *revoked)
{
    size_t at;

    if (!permissions_seek(permissions, revoked, &at))
        return false;
    permission_free(allocator, &permissions->all[at]);
    permissions->count--;
    memmove(permissions->all + at, permissions->all + at + 1,
            (permissions->count - at) * sizeof(*revoked));
    if (permissions->count < permissions->capacity / 4)
        permissions_shrink(permissions, allocator);
    permissions_join(permissions, allocator, 0);
    return true;
}

void permissions_release(struct permissions *permissions, struct allocator *allocator)
{
    for (size_t i = 0; i < permissions->count; i++)
        permission_free(allocator, &permissions->all[i]);
    allocator_free(allocator, permissions->all,
                   permissions->capacity * sizeof(permissions->all[0]));
    intervals_release(&permissions->readable, allocator);
    intervals_release(&permissions->writable, allocator);
    *permissions = (struct permissions){0};
}
