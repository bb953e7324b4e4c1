/* SPDX-License-Identifier: MIT */
/* etcd_position.h -- reads up to which index an etcd database has applied its member's Raft log
 * (etcd_wal.h).
 *
 *     meta      "consistent_index" -> 8 bytes, big-endian; "term", since 3.5; "storageVersion", since 3.6
 *     cluster   "clusterVersion" -> text
 */
#ifndef DECREE_ETCD_ETCD_POSITION_H
#define DECREE_ETCD_ETCD_POSITION_H

#include "bolt.h"

struct etcd_position {
    uint64_t index; /* the database has the effects of all entries up to this one */
    /* True if the database has no effect of any later entry. etcd 3.4 records the index only with
     * changes of keys and users, so its database may also have later leases, compactions and
     * alarms. */
    bool is_exact;
    /* The bucket "members" can be trusted. Before etcd 3.6 it may be wrong. */
    bool knows_members;
    bool is_blank; /* No etcd has ever served from this database. */
};

/* Finds the last Raft entry that the database has applied. It reads only a few pages. Errors: as
 * bolt_walk(). */
[[nodiscard]] int etcd_position_read(struct bolt *bolt, struct etcd_position *ret_position);

#endif
