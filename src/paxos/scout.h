/* SPDX-License-Identifier: MIT */
/* scout.h -- implements the scout, which runs phase 1 for one ballot (PMMC section 2.3, process
 * Scout).
 *
 *     1. Send p1a to this node's own acceptor. Its durable promise reserves the ballot.
 *     2. Send p1a to all others, and wait for p1b(b, accepted) from a prepare quorum. Then:
 *            pvalues := for each slot the one with the highest ballot
 *            adopted(b, pvalues)
 *
 * An acceptor answers in pages. The scout names a slot, and the page has the first run of votes at
 * or after that slot. The scout asks for further pages until it has the acceptor's last vote. After
 * its promise an acceptor accepts nothing in lower ballots, so the pages are consistent.
 *
 * Slots that any answer reports as decided need no proposal: catch-up learns them. The highest such
 * slot is `base`, and the scout keeps only the pvalues above it. It misses none of these, because
 * each acceptor reports all its votes above its own decided slot, which is at most `base`.
 *
 * In the paper the scout also sends preempted(b') when a p1b names a higher ballot b', and exits.
 * Here leadership_check_preempted() in leadership.c does both, for scouts and commanders, before a
 * message reaches them. The scout ignores answers in other ballots than its own. leadership.c also
 * starts the scout, and passes the adopted ballot to the leader.
 */
#ifndef DECREE_PAXOS_SCOUT_H
#define DECREE_PAXOS_SCOUT_H

#include "outbox.h"

struct scout {
    bool running;
    /* This node's own promise is durable, and the scout has read this node's votes. The other
     * members may now be asked. */
    bool claimed;
    bool holding;                /* The ring `pvalues` has entries. */
    decree_slot lowest, highest; /* All entries of `pvalues` lie between these slots. */
    struct decree_ballot ballot;
    decree_slot base; /* highest slot that is known to be decided */
    decree_slot last; /* the highest slot that any answer reports as accepted */
    /* For each member, the first slot of the next page of its p1b. */
    decree_slot next[DECREE_MEMBERS_MAX];
    uint32_t promised; /* the set of members whose whole p1b has arrived */
    uint64_t moved_ns; /* when the scout started, or last got a new page */
    /* The vote with the highest ballot for each slot, as a ring over (base, base + window]. */
    struct decree_pvalue *pvalues;
    uint32_t window; /* a power of two */
};

void scout_start(struct scout *scout, struct decree_ballot ballot, decree_slot decided,
                 struct outbox *outbox);
void scout_stop(struct scout *scout, struct outbox *outbox);

/* Drops the votes that phase 1 has collected, after they were proposed or the ballot was given
 * up. */
void scout_forget(struct scout *scout);

/* Processes one page of a member's p1b. Returns true if a prepare quorum has now promised the
 * ballot. */
bool scout_on_p1b(struct scout *scout, const struct decree_message *message, struct outbox *outbox);
void scout_on_timer(struct scout *scout, struct outbox *outbox);

/* Returns the pvalue whose command must be proposed for a slot above scout->base, or NULL if a
 * no-op will do. Call it after phase 1 has succeeded. */
const struct decree_pvalue *scout_pvalue(const struct scout *scout, decree_slot slot);

#endif
