/* SPDX-License-Identifier: MIT */
/* reconfigure.h -- switches the core from one configuration of members to the next.
 *
 *     slots      1 ........ s-1   s        s+1 ...
 *                configuration e  change   configuration e+1
 *
 * The change is the last command of its configuration. The leader proposes nothing above it, and
 * no node decides a later slot before it has delivered the change (log.end). Then all roles go on
 * with the next members, and a leader needs a new phase 1 among them. So each slot has one
 * configuration, and each ballot has one set of voters.
 *
 * A change deposes no leader that remains a voter. If the voters and quorums stay the same, the
 * leader that has proposed the change keeps its ballot. Otherwise the followers wait while that
 * leader runs phase 1 again (leadership_succeed()).
 *
 * WHY THIS IS SAFE. Let the change be chosen in slot s, in ballot b, by a vote quorum of
 * configuration e.
 *   1. No node decides a slot above s by a quorum of e, because it decides s first.
 *   2. In e, no ballot above b proposes anything above s. The scout of such a ballot has asked a
 *      prepare quorum of e, which includes a member that has accepted the change. If that member
 *      reports its vote, the leader proposes the change again, and nothing after it. Otherwise the
 *      member knows that s is decided. Its p1b then names configuration e+1, and the scout gives up.
 *   3. All ballots of e+1 are b or higher, because their nodes have learned b together with the
 *      change, from the log or from a snapshot. So above s, the ballots of e are below those of
 *      e+1. Votes that are left from e are replaced like any pvalue of an earlier ballot.
 * So the invariants of the paper hold in each slot, as if it had had one configuration from the
 * beginning.
 *
 * An acceptor need not know who is a member. It votes for slots of e+1 even before it has learned
 * the change. The leader knows whose votes count.
 *
 * The sizes of quorums belong to the configuration, and need no relation to those of the one before.
 */
#ifndef DECREE_PAXOS_RECONFIGURE_H
#define DECREE_PAXOS_RECONFIGURE_H

#include "core.h"

/* Begins the next configuration if the last delivered slot has ended the present one. Returns true
 * if further slots may be decided now. */
bool reconfigure_if_due(struct decree_paxos *paxos);

/* Takes over the configuration of a snapshot. `value` is the command that has set it, and the core
 * takes a reference on it. */
void reconfigure_load(struct decree_paxos *paxos, const struct membership *members, uint64_t epoch,
                      struct decree_value *value);

#endif
