/* SPDX-License-Identifier: MIT */
/* insight_port.h -- what the service decree.v1.Insight needs of its driver: the figures of the node, and a place for
 * the member's events. */
#ifndef DECREE_ETCD_INSIGHT_PORT_H
#define DECREE_ETCD_INSIGHT_PORT_H

#include "roster.h"

#define NODE_LONG_SYNC_MS 256u

struct backend;
struct chronicle;

struct node_figures { /* sums since the start */
    uint64_t syncs, sync_ns, long_syncs;
    uint64_t durable;    /* the number of the last durable record */
    bool waits_for_disk; /* a vote or promise does */
    uint64_t leader_changes;
    struct link_figures {
        uint64_t received_bytes, round_trips, round_trip_ns;
    } links[ROSTER_SEATS];
};

struct insight_port {
    /* Returns false if there is no node now. NULL: the member does not have the service. */
    bool (*read_node)(struct backend *backend, struct node_figures *ret_figures);
    /* Other threads add to the chronicle too, so it is used only between these two, which never wait for a disk.
     * NULL: the service keeps a chronicle of its own, in memory. */
    struct chronicle *(*lock)(void *context);
    void (*unlock)(void *context);
    void *context;
};

#endif
