/* SPDX-License-Identifier: MIT */
/* check_proposals.h -- what nodes with registers may say at all: no ballot of a key is used in two
 * runs, and one ballot has one value for a version.
 *
 * Looks at every message that is sent, and remembers.
 */
#ifndef DECREE_SIM_CHECK_PROPOSALS_H
#define DECREE_SIM_CHECK_PROPOSALS_H

#include <decree/register.h>

#include "message_table.h"
#include "verdict.h"

struct proposals { /* all zero, but for verdict: nothing said yet */
    struct verdict *verdict;
    struct message_table
        facts; /* the run of a key and ballot; the value of a key, version and ballot */
    uint64_t ballots;
    uint64_t runs, runs_completed; /* of a node's own values; of another node's, after a prepare */
};

void proposals_release(struct proposals *proposals);

/* run: names the node's life. */
void proposals_on_message(struct proposals *proposals, uint64_t now_ns, uint64_t run,
                          const struct decree_register_message *message);

#endif
