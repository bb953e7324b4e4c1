/* SPDX-License-Identifier: MIT */
/* etcd_tail.h -- counts the writes that are in etcd's Raft log, but missing from its database.
 *
 * The log has requests, not results. Many of them change nothing: logins, txns whose compares fail,
 * puts with a lease that has ended. And etcd 3.4 records its position only with changes of keys and
 * users. So even after a clean stop, the log continues beyond that position.
 *
 * A database is the state after some entry. So the first write that it lacks is one that would
 * change just this state. Each request is therefore tried on the store, without an effect. From the
 * first write on, the state is unknown, and all requests count that can write.
 *
 * Some outcomes depend on more than the store shows, such as the order of alarms. These requests
 * count as writes too. But after the position of etcd 3.4 they would count for ever. So if nothing
 * shows a crash, a committed request there is ignored in two cases: it surely fails on this state,
 * or the member has started again since, and has thereby applied it.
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

/* Returns true if counting may look for keys in the store. */
bool etcd_tail_needs_keys(const struct etcd_tail_options *options);

/* Counts the missing writes. Errors: NOMEM, and those of payloads.read(). */
int etcd_tail_count(const struct etcd_tail_options *options, struct etcd_tail *ret_tail);

#endif
