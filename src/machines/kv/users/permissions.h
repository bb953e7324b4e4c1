/* SPDX-License-Identifier: MIT */
/* permissions.h -- the permissions of one role, as they were granted and as intervals of keys.
 *
 *     granted    READ [a, c)   READ_WRITE [b, e)   WRITE x
 *     readable   [a, e)
 *     writable   [b, e)   [x, x\0)
 *
 * The intervals are sorted and do not touch, so a check is one binary search. A grant merges its
 * neighbours, and a revocation builds one interval again. The other intervals only move.
 */
#ifndef DECREE_KV_PERMISSIONS_H
#define DECREE_KV_PERMISSIONS_H

#include "allocator.h"
#include "command.h"

struct key_interval {
    struct kv_bytes key, end; /* an empty end is above all keys */
};

struct key_intervals {
    struct key_interval *all;
    size_t count, capacity;
};

struct permissions {             /* all zero: none */
    struct auth_permission *all; /* sorted by key, then by end */
    size_t count, capacity;
    /* The ranges that may be read and written. Their keys point into `all`. */
    struct key_intervals readable, writable;
};

/* Returns true if a range_end means "from the key on". */
static inline bool range_end_is_open(struct kv_bytes range_end)
{
    return range_end.size == 1 && range_end.data[0] == 0;
}

bool permission_is_valid(const struct auth_permission *permission);
int permission_compare(const struct auth_permission *a, const struct auth_permission *b);

/* These functions identify a permission by its key and range_end. permissions_grant() copies it, or
 * replaces the access of an existing one. permissions_revoke() returns false if it is missing. */
bool permissions_have(const struct permissions *permissions, const struct auth_permission *wanted);
void permissions_grant(struct permissions *permissions, struct allocator *allocator,
                       const struct auth_permission *granted);
bool permissions_revoke(struct permissions *permissions, struct allocator *allocator,
                        const struct auth_permission *revoked);

void permissions_release(struct permissions *permissions, struct allocator *allocator);

/* Returns the interval that contains the key, or NULL. access is AUTH_READ or AUTH_WRITE. */
const struct key_interval *permissions_around(const struct permissions *permissions,
                                              enum auth_access access, struct kv_bytes key);

#endif
