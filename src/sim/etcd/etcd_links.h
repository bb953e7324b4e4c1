/* SPDX-License-Identifier: MIT */
/* etcd_links.h -- the connections between simulated members, which can die without any error.
 *
 * A member has two connections to each peer, as with the tcp transport. They are the two lanes
 * of network.h. A dead connection loses all packets, as if a firewall had forgotten it. It stays
 * dead even after the run's faults have ended. It is replaced only when one of the two processes
 * ends, or when the real code of link_silence.h notices the silence.
 */
#ifndef DECREE_SIM_ETCD_LINKS_H
#define DECREE_SIM_ETCD_LINKS_H

#include "link_silence.h"
#include "sim_cluster.h"

struct etcd_connection {
    /* This is the sum of both nodes' counters `life` when the connection was made. It changes if
     * either restarts. */
    uint64_t lives;
    struct link_silence silence;
};

struct etcd_links {
    struct sim_cluster *cluster;
    struct prng prng;
    bool are_spared; /* No further connection is killed. */
    /* This is indexed by sender, receiver and lane. */
    struct etcd_connection all[SIM_NODES_MAX + 1][SIM_NODES_MAX + 1][2];
};

/* If the option dead_link is set, connections begin to die, and the members begin to check them.
 * `cluster` is borrowed. */
void etcd_links_start(struct etcd_links *links, struct sim_cluster *cluster);

/* Returns true if no connection between these nodes is dead. */
bool etcd_links_work(const struct etcd_links *links, unsigned nodes);

#endif
