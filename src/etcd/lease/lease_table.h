/* SPDX-License-Identifier: MIT */
/* lease_table.h -- keeps the deadline and state of each lease, in a hash table by id.
 *
 * An entry does not move until it is removed, so its deadline may be linked into a timer wheel.
 */
#ifndef DECREE_ETCD_LEASE_TABLE_H
#define DECREE_ETCD_LEASE_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "deadline_wheel.h"

struct lease_entry {
    struct lease_entry *next; /* in the same bucket */
    /* The time at which the lease is checked next. It is linked into the timer wheel or, once the
     * lease has ended, into the list of ended leases. */
    struct deadline deadline;
    int64_t id;
    uint64_t ends_ms;
    /* The value of lessor.event_count after the last command about this lease. */
    uint64_t last_event;
    /* A LeaseTimeToLive call at this member is waiting. The next command about this lease lets
     * it answer. */
    bool has_question;
    bool has_ended;  /* The lease's time is up. */
    bool is_revoked; /* The command that revokes the ended lease was proposed. */
};

struct lease_table { /* empty if all but the seed is zero */
    uint64_t seed;   /* the seed of the hash (random_seed.h); set it before the first entry */
    struct lease_entry **buckets;
    size_t bucket_count, count; /* bucket_count is a power of two, or 0 */
};

/* Returns the entry of a lease, or NULL if it has none. */
struct lease_entry *lease_table_find(const struct lease_table *table, int64_t id);

/* Adds an entry for an id that has none. Returns NULL when out of memory. */
struct lease_entry *lease_table_add(struct lease_table *table, int64_t id);

/* Removes and frees an entry. Its deadline must not be armed. */
void lease_table_remove(struct lease_table *table, struct lease_entry *entry);

/* Frees all entries, also those with armed deadlines. */
void lease_table_release(struct lease_table *table);

#endif
