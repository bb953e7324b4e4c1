/* SPDX-License-Identifier: MIT */
/* check_proposals.h -- checks two rules for the messages of the registers. A node never reuses a
 * key's ballot after a restart. And one ballot has only one value for each version.
 *
 * The checker sees every message that is sent.
 */
#ifndef DECREE_SIM_CHECK_PROPOSALS_H
#define DECREE_SIM_CHECK_PROPOSALS_H

#include <decree/register.h>

#include "message_table.h"
#include "verdict.h"

struct proposals { /* The checker's state begins all zero, except for `verdict`. */
    struct verdict *verdict;
    /* For each key and ballot, this records during which of its starts the node has used the
     * ballot. For each key, version and ballot, it has a checksum of the value. */
    struct message_table facts;
    uint64_t ballots;
    /* These count the batches of versions ("runs") that nodes have proposed. `runs` have the node's
     * own values. `runs_completed` have another node's values, found by a prepare. */
    uint64_t runs, runs_completed;
};

void proposals_release(struct proposals *proposals);

/* Checks a message that is sent. `run` identifies the sender's present start. */
void proposals_on_message(struct proposals *proposals, uint64_t now_ns, uint64_t run,
                          const struct decree_register_message *message);

#endif
