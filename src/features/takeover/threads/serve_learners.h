/* SPDX-License-Identifier: MIT */
/* serve_learners.h -- adds the learners of an etcd to the cluster that has taken it over. Founders are always voters, so this
 * takes a change of members for each. Every founder requests these changes in its first run, and
 * the cluster refuses the duplicates. */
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
