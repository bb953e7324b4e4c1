/* SPDX-License-Identifier: MIT */
/* leadership.h -- makes a node leader, and ends its lead. It coordinates scout.h (phase 1),
 * leader.h, election.h and reads.h. "The paper" below is "Paxos Made Moderately Complex".
 *
 *     follows -- timer or campaign: scout --> scouts -- prepare quorum promised: adopt --> leads
 *        ^                                        |                                          |
 *        +-- preempted by a higher ballot, or resigned: no quorum, no journal, no progress --+
 *
 * The paper's messages to the leader are function calls here: adopted(b) is leadership_adopt(), and
 * preempted(b') is leadership_check_preempted(). After a preemption the paper's leader starts its
 * next scout at once, in a ballot above b'. Here it waits for a random time first, longer after
 * each ballot that it loses (election_back_off), and does not scout while another node leads.
 */
#ifndef DECREE_PAXOS_LEADERSHIP_H
#define DECREE_PAXOS_LEADERSHIP_H

#include "core.h"

/* Returns this node's ballot while it leads and reaches a vote quorum, and otherwise the zero
 * ballot. */
struct decree_ballot leadership_ballot(const struct decree_paxos *paxos);

/* Sends a round of heartbeats, if there is room for the messages. */
void leadership_heartbeat(struct decree_paxos *paxos);

/* Returns true if no leader is heard, and this node may start phase 1. */
bool leadership_may_scout(const struct decree_paxos *paxos);

/* Starts phase 1, in a ballot above all that this node has heard of. */
void leadership_scout(struct decree_paxos *paxos);

/* Makes this node the leader, after a prepare quorum has promised the scout's ballot. This is the
 * paper's message "adopted". */
void leadership_adopt(struct decree_paxos *paxos);

/* Stops phase 1, and stops leading. The next attempt comes after a delay, in a ballot above
 * `higher`. */
void leadership_stop(struct decree_paxos *paxos, struct decree_ballot higher);

/* Starts phase 1 at once after a change of members, for a leader that is still a voter. `last`
 * is the result of leadership_ballot() at the end of the old configuration.
 *
 * During this phase 1, the node's heartbeats go on naming the ballot `last`. Otherwise the
 * followers would start phase 1 too, and one of them could win. Naming the old ballot is safe,
 * because a delayed heartbeat would do the same.
 */
void leadership_succeed(struct decree_paxos *paxos, struct decree_ballot last);

/* Starts that phase 1 at once, if it has waited for the answer to a heartbeat that has just come. */
void leadership_on_ack(struct decree_paxos *paxos);

/* Stops scouting and leading if a message or this node's acceptor names a higher ballot. This is
 * the paper's message "preempted". */
void leadership_check_preempted(struct decree_paxos *paxos, struct decree_ballot seen);

/* Makes unfinished proposals and reads go to the new leader, after the leader has changed. */
void leadership_changed(struct decree_paxos *paxos);

/* Sends this node's proposals again, because the leader has decided none of them for a while.
 * The link to the leader may be losing large messages although heartbeats get through. So every
 * second retry goes through a peer that hears the leader. */
void leadership_retry_proposals(struct decree_paxos *paxos);

/* Starts phase 1 on request, even if another node leads. */
void leadership_campaign(struct decree_paxos *paxos);

/* Asks a peer to lead instead, if this node leads and there is room for the message. This node
 * leads until the peer's p1a arrives. */
void leadership_hand_over(struct decree_paxos *paxos, decree_node_id to);

#endif
