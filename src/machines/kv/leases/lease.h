/* SPDX-License-Identifier: MIT */
/* lease.h -- the leases that were granted, and the keys that are attached to each.
 *
 * The store has no clock. The lessor decides when a lease ends, and its revocation is a command
 * like any other. The store keeps only the times that all members must agree on after a change
 * of leader: the seconds that were granted, and those that were left at the last lease
 * checkpoint.
 *
 * The leases are in an id_table. Its seed affects only the order of leases_next() and of walks.
 */
#ifndef DECREE_KV_LEASE_H
#define DECREE_KV_LEASE_H

#include <stddef.h>
#include <stdint.h>

#include "allocator.h"
#include "id_table.h"
#include "lease_keys.h"

struct kv_lease;
struct lease_walk;

struct lease {
    struct id_link by_id; /* must be the first field */
    int64_t granted;      /* the granted TTL, in seconds */
    int64_t remaining;    /* the seconds left at the last lease checkpoint; 0 before the first */
    /* The value of kv_lease_stamp() when the lease was granted, or last renewed through the log. */
    uint64_t stamp;
    struct lease_keys keys;
};

struct leases {
    struct allocator *allocator;
    struct id_table table;
    struct lease_walk *walks; /* those that have not visited all leases yet */
};

void leases_init(struct leases *leases, struct allocator *allocator, uint64_t seed);
void leases_release(struct leases *leases);

/* Frees a slice of the leases, and returns true if more are left. *at is the progress, and must
 * be 0 for the first call. Each key and each bucket of the hash table costs 1 of `budget`. After
 * this call the table can only be released. */
bool leases_release_some(struct leases *leases, size_t *at, uint32_t budget);

/* Returns the lease with this id, or NULL. The pointer is valid until the lease is removed. A
 * caller that changes more than the lease's keys must use leases_change(), which tells the walks. */
struct lease *leases_find(const struct leases *leases, int64_t id);
struct lease *leases_change(struct leases *leases, int64_t id);

/* Adds a lease. Its id must not be in use. */
struct lease *leases_add(struct leases *leases, int64_t id, int64_t seconds);
void leases_remove(struct leases *leases, struct lease *lease);

/* Returns the next lease after *at, in arbitrary order, or NULL. *at begins at 0. */
struct lease *leases_next(const struct leases *leases, size_t *at);

struct kv_lease lease_describe(const struct lease *lease);

/* Begins a walk; see kv_lease_walk(). */
struct lease_walk *leases_walk(struct leases *leases,
                               void (*visit)(void *context, const struct kv_lease *lease),
                               void *context);

/* Completes all walks at once. Call it before the struct is moved. */
void leases_finish_walks(struct leases *leases);

#endif
