/* SPDX-License-Identifier: MIT */
/* lease.h -- the leases that were granted, and the keys that are attached to each.
 *
 * The store has no clock. The lessor decides when a lease ends, and its revocation is a command
 * like any other. The store keeps only the times that all members must agree on after a change
 * of leader: the seconds that were granted, and those that were left at the last lease
 * checkpoint.
 *
 * The leases are in a hash table by id. Clients choose the ids, so the hash has a seed.
 * Otherwise a client could make all its ids collide. The seed affects only the order of
 * leases_next().
 */
#ifndef DECREE_KV_LEASE_H
#define DECREE_KV_LEASE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "allocator.h"
#include "lease_keys.h"

struct lease {
    int64_t id;
    int64_t granted;   /* the granted TTL, in seconds */
    int64_t remaining; /* the seconds left at the last lease checkpoint; 0 before the first */
    /* The value of kv_lease_stamp() when the lease was granted, or last renewed through the log. */
    uint64_t stamp;
    struct lease_keys keys;
};

struct leases {
    struct allocator *allocator;
    uint64_t seed;
    /* the hash table; its size is a power of two, and NULL is a free place */
    struct lease **places;
    size_t place_count, count;
};

void leases_init(struct leases *leases, struct allocator *allocator, uint64_t seed);
void leases_release(struct leases *leases);

/* Frees a slice of the leases, and returns true if more are left. *at is the progress, and must
 * be 0 for the first call. Each key and each place of the hash table costs 1 of `budget`. After
 * this call the table can only be released. */
bool leases_release_some(struct leases *leases, size_t *at, uint32_t budget);

/* Returns the lease with this id, or NULL. The pointer is valid until the lease is removed. */
struct lease *leases_find(const struct leases *leases, int64_t id);

/* Adds a lease. Its id must not be in use. */
struct lease *leases_add(struct leases *leases, int64_t id, int64_t seconds);
void leases_remove(struct leases *leases, struct lease *lease);

/* Returns the next lease after *at, in arbitrary order, or NULL. *at begins at 0. */
struct lease *leases_next(const struct leases *leases, size_t *at);

#endif
