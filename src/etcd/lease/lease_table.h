/* SPDX-License-Identifier: MIT */
/* lease_table.h -- keeps the deadline and state of each lease, in a hash table by id.
 *
 * An entry does not move until it is removed, so its deadline may be linked into a timer wheel.
 */
#ifndef DECREE_ETCD_LEASE_TABLE_H
#define DECREE_ETCD_LEASE_TABLE_H

#include <stddef.h>
#include <stdint.h>

#include "deadline_wheel.h"
#include "id_table.h"

struct lease_entry {
    struct id_link by_id; /* must be the first field */
    /* The time at which the lease is checked next. It is linked into the timer wheel or, once the
     * lease has ended, into the list of ended leases. */
    struct deadline deadline;
    uint64_t ends_ms;
    /* The value of lessor.event_count after the last command about this lease. */
    uint64_t last_event;
    /* A LeaseTimeToLive call at this member is waiting. The next command about this lease lets
     * it answer. */
    bool has_question;
    bool has_ended;  /* The lease's time is up. */
    bool is_revoked; /* The command that revokes the ended lease was proposed. */
};

/* Returns the entry that has this link, or NULL for NULL. */
static inline struct lease_entry *lease_entry_of(struct id_link *link)
{
    return (struct lease_entry *)link;
}

/* Returns the entry of a lease, or NULL if it has none. */
static inline struct lease_entry *lease_table_find(const struct id_table *table, int64_t id)
{
    return lease_entry_of(id_table_find(table, id));
}

/* Adds an entry for an id that has none. Returns NULL when out of memory. */
struct lease_entry *lease_table_add(struct id_table *table, int64_t id);

/* Removes and frees an entry. Its deadline must not be armed. */
void lease_table_remove(struct id_table *table, struct lease_entry *entry);

/* Frees all entries, also those with armed deadlines. */
void lease_table_release(struct id_table *table);

#endif
