/* SPDX-License-Identifier: MIT */
/* second_run.h -- plays a second run of a member beside the simulated node, as after the cloning of
 * its machine (member/peers/succession.h).
 *
 * The run has no engine. It repeats a greeting that the node has sent, and votes for
 * every command without storing anything. So the checkers fail if a peer counts it. It is either a
 * copy that has just started, or the run from before the node's next start.
 */
#ifndef DECREE_SIM_SECOND_RUN_H
#define DECREE_SIM_SECOND_RUN_H

#include "messages.h"
#include "sim_cluster.h"

struct second_run {
    struct sim_cluster *cluster;
    struct prng prng;
    decree_node_id member;
    uint64_t new_run; /* 0: it is the node's earlier run */
    uint64_t until_ns;
    struct greeting greeting; /* position.run is 0 until the node has sent one */
};

/* Schedules one second run after the other, if the option `clone` asks for them. The healing of the
 * other faults does not end the last one, because the cluster must work beside it. */
void second_run_start(struct second_run *second, struct sim_cluster *cluster);

/* Call this with each message that any node sends. */
void second_run_on_send(struct second_run *second, struct sim_node *sender,
                        const struct peer_message *message);

#endif
