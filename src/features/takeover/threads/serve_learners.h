/* SPDX-License-Identifier: MIT */
/* serve_learners.h -- after a takeover of an etcd cluster, adds etcd's learners to the new
 * cluster. They cannot be founders, because founders are always voters. So each learner is added
 * by a change of members. Every founder requests these changes in its first run, and the cluster
 * refuses the duplicates. */
#ifndef DECREE_SERVER_SERVE_LEARNERS_H
#define DECREE_SERVER_SERVE_LEARNERS_H

#include "host.h"
#include "takeover_plan.h"

struct serve_learners {
    const struct takeover_view *view; /* etcd's members, borrowed; NULL: all learners were added */
    uint32_t next;
    bool is_asking;
};

/* Requests that the next learner is added, if the cluster has a leader. Call this after each turn
 * of the node. */
void serve_learners_turn(struct serve_learners *learners, struct host *host);

#endif
