/* SPDX-License-Identifier: MIT */
/* etcd_tail.h -- counts the writes that are in etcd's Raft log, but missing from its database.
 *
 * The database records the index of the last entry that it has applied: its "position". Entries
 * after the position need not be missing writes, and they exist even after a clean stop. The log has
 * requests, not results, and many requests change nothing: logins, txns whose compares fail, puts
 * with a lease that has ended. Also, etcd 3.4 records its position only with changes of keys and users.
 *
 * So each request after the position is tried on a store with the database's contents, as a dry run.
 * The first request that would change the store is the first missing write. The state after that
 * write is unknown, so every later request that can write counts as missing too.
 *
 * Some outcomes depend on more than the store shows, such as the order of alarms. Requests with an
 * unknown outcome count as writes. With etcd 3.4 they would count for ever, because applying them
 * need not advance the position. So for a database of 3.4 that shows no sign of a crash, a committed
 * request is ignored in two cases:
 *
 * - It surely fails on the database's state.
 * - The member has restarted since the request, and has therefore applied it.
 */
#ifndef DECREE_ETCD_ETCD_TAIL_H
#define DECREE_ETCD_ETCD_TAIL_H

#include "etcd_position.h"
#include "etcd_wal.h"
#include "kv.h"

struct etcd_tail_options {
    const struct etcd_wal *wal;
    struct etcd_payloads payloads;
    /* Nothing shows that etcd has crashed. That is no proof of a clean stop. */
    bool seems_closed;
    struct etcd_position position;
    const struct kv *kv; /* a store with the contents of the database */
};

struct etcd_tail {
    uint64_t first, last; /* the Raft indexes of the first and last missing write, or 0 */
    uint64_t count;
    uint64_t committed; /* how many of the missing writes were committed */
};

/* Returns true if etcd_tail_count() may look up keys in options->kv. */
bool etcd_tail_needs_keys(const struct etcd_tail_options *options);

/* Counts the writes that etcd's Raft log has, but its database lacks. Errors: NOMEM, and those of
 * payloads.read(). */
[[nodiscard]] int etcd_tail_count(const struct etcd_tail_options *options,
                                  struct etcd_tail *ret_tail);

#endif
