/* SPDX-License-Identifier: MIT */
/* serve_learners.h -- adds the learners of an etcd to the cluster that has taken it over. Founders are always voters, so this
 * takes a change of members for each. All founders ask for it in their first run, and the cluster refuses the repetitions. */
#ifndef DECREE_SERVER_SERVE_LEARNERS_H
#define DECREE_SERVER_SERVE_LEARNERS_H

#include "host.h"
#include "takeover_plan.h"

struct serve_learners {
    const struct takeover_view *view; /* borrowed; NULL: nothing is left to do */
    uint32_t next;
    bool is_asking;
};

/* Call this after each turn of the node. */
void serve_learners_turn(struct serve_learners *learners, struct host *host);

#endif
