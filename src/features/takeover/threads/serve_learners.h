/* SPDX-License-Identifier: MIT */
/* serve_learners.h -- after a takeover of an etcd cluster, adds etcd's learners to the new
 * cluster. They cannot be founders, because founders are always voters. So each learner is added
 * by a change of members. Every founder requests these changes in its first run, and the cluster
 * refuses the duplicates.
 *
 * A founder adds nobody if the members have changed before its start. The other founders add the
 * learners then, and the operator may already have removed one. */
#ifndef DECREE_TAKEOVER_SERVE_LEARNERS_H
#define DECREE_TAKEOVER_SERVE_LEARNERS_H

#include "host.h"
#include "takeover_plan.h"

struct serve_learners {
    const struct takeover_view *view; /* etcd's members, borrowed; NULL: nothing is left to add */
    uint32_t next;
    bool is_asking;
    bool has_read;  /* A linearizable read has brought this member's roster up to date. */
    bool has_begun; /* The roster was still that of the founders after this read. */
};

/* Requests that the next learner is added, if the cluster has a leader. Call this after each turn
 * of the node. */
void serve_learners_turn(struct serve_learners *learners, struct host *host);

#endif
