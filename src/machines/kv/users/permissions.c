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

static bool reaches(const struct key_interval *interval, struct kv_bytes key)
{
    return interval->end.size == 0 || key_compare(key, interval->end) <= 0;
}

/* Returns the number of intervals that end before the key, and do not touch it. */
static size_t intervals_before(const struct key_intervals *intervals, struct kv_bytes key)
{
    size_t low = 0, high = intervals->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (reaches(&intervals->all[middle], key))
            high = middle;
        else
            low = middle + 1;
    }
    return low;
}

/* Replaces the intervals from `first` to before `end` by `count` others. */
static void intervals_replace(struct key_intervals *intervals, struct allocator *allocator,
                              size_t first, size_t end, const struct key_interval *others,
                              size_t count)
{
    size_t total = intervals->count - (end - first) + count;

    while (intervals->capacity < total)
        intervals->all = allocator_grow(allocator, intervals->all, &intervals->capacity,
                                        sizeof(*others));
    memmove(intervals->all + first + count, intervals->all + end,
            (intervals->count - end) * sizeof(*others));
    if (count > 0)
        memcpy(intervals->all + first, others, count * sizeof(*others));
    intervals->count = total;
}

/* Adds an interval, and merges it with those that it touches. */
static void intervals_add(struct key_intervals *intervals, struct allocator *allocator,
                          struct key_interval added)
{
    size_t first = intervals_before(intervals, added.key), end = first;

    while (end < intervals->count && reaches(&added, intervals->all[end].key))
        end++;
    if (end > first) {
        const struct key_interval *last = &intervals->all[end - 1];

        if (key_compare(intervals->all[first].key, added.key) <= 0)
            added.key = intervals->all[first].key;
        if (added.end.size > 0 && reaches(last, added.end))
            added.end = last->end;
    }
    intervals_replace(intervals, allocator, first, end, &added, 1);
}

static void intervals_release(struct key_intervals *intervals, struct allocator *allocator)
{
    allocator_free(allocator, intervals->all, intervals->capacity * sizeof(intervals->all[0]));
    *intervals = (struct key_intervals){0};
}

static struct key_intervals *intervals_for(struct permissions *permissions, enum auth_access access)
{
    return access == AUTH_READ ? &permissions->readable : &permissions->writable;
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

int permission_compare(const struct auth_permission *a, const struct auth_permission *b)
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

/* Adds a permission's keys to the intervals of these kinds of access. */
static void permissions_join(struct permissions *permissions, struct allocator *allocator,
                             const struct auth_permission *permission, unsigned kinds)
{
    for (enum auth_access access = AUTH_READ; access <= AUTH_WRITE; access++)
        if ((kinds & access) != 0)
            intervals_add(intervals_for(permissions, access), allocator, interval_of(permission));
}

/* Builds the interval that has this key again, after a permission in it has lost this access. */
static void permissions_split(struct permissions *permissions, struct allocator *allocator,
                              struct kv_bytes key, enum auth_access access)
{
    struct key_intervals *intervals = intervals_for(permissions, access), pieces = {};
    size_t index = intervals_before(intervals, key), at;
    struct key_interval whole;

    assert(index < intervals->count);
    whole = intervals->all[index];
    (void)permissions_seek(permissions, &(struct auth_permission){.key = whole.key}, &at);
    for (; at < permissions->count && reaches(&whole, permissions->all[at].key); at++)
        if ((permissions->all[at].access & access) != 0)
            intervals_add(&pieces, allocator, interval_of(&permissions->all[at]));
    intervals_replace(intervals, allocator, index, index + 1, pieces.all, pieces.count);
    intervals_release(&pieces, allocator);
}

static void permissions_part(struct permissions *permissions, struct allocator *allocator,
                             struct kv_bytes key, unsigned kinds)
{
    for (enum auth_access access = AUTH_READ; access <= AUTH_WRITE; access++)
        if ((kinds & access) != 0)
            permissions_split(permissions, allocator, key, access);
}

void permissions_grant(struct permissions *permissions, struct allocator *allocator,
                       const struct auth_permission *granted)
{
    size_t at;

    static_assert(AUTH_READ == 1 && AUTH_WRITE == 2 && AUTH_READ_WRITE == 3, "they serve as bits");
    assert(permission_is_valid(granted));
    if (permissions_seek(permissions, granted, &at)) {
        unsigned lost = permissions->all[at].access & ~(unsigned)granted->access;

        permissions->all[at].access = granted->access;
        permissions_part(permissions, allocator, granted->key, lost);
    } else {
        if (permissions->count == permissions->capacity)
            permissions->all = allocator_grow(allocator, permissions->all, &permissions->capacity,
                                              sizeof(*granted));
        memmove(permissions->all + at + 1, permissions->all + at,
                (permissions->count - at) * sizeof(*granted));
        permissions->all[at] = permission_copy(allocator, granted);
        permissions->count++;
    }
    permissions_join(permissions, allocator, &permissions->all[at], granted->access);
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
    for (size_t i = 0; i < permissions->count; i++)
        permissions_join(permissions, allocator, &permissions->all[i], permissions->all[i].access);
}

bool permissions_revoke(struct permissions *permissions, struct allocator *allocator,
                        const struct auth_permission *revoked)
{
    struct auth_permission gone;
    size_t at;

    if (!permissions_seek(permissions, revoked, &at))
        return false;
    gone = permissions->all[at];
    permissions->count--;
    memmove(permissions->all + at, permissions->all + at + 1,
            (permissions->count - at) * sizeof(*revoked));
    permissions_part(permissions, allocator, gone.key, gone.access);
    permission_free(allocator, &gone);
    if (permissions->count < permissions->capacity / 4)
        permissions_shrink(permissions, allocator);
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
