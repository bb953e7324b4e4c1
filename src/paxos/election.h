/* SPDX-License-Identifier: MIT */
/* election.h -- detects a failed leader, and decides when a node may "scout", that is, run phase 1
 * to become leader. The method is election by quorum connection (OmniPaxos, EuroSys 2023,
 * section 5).
 *
 * Every member sends heartbeats to all others and answers theirs, so a node knows which members it
 * reaches in both directions. A heartbeat also names the ballot of a working leader. A leader
 * names its own ballot only while it reaches a vote quorum. Another node names that ballot only if
 * it has heard it from the leader itself, and age_ns says how long ago that was. Therefore:
 *
 *     - A leader that loses its quorum or its journal stops naming itself, and is replaced.
 *     - A node that is cut off from the leader, but hears members that are not, follows the leader
 *       through them and does not depose it.
 *     - A node without a quorum never scouts. So when it returns, it has no high ballot that would
 *       depose a leader. It also leaves the others time to name their leader.
 *
 * Two quorums share a member, so every node that could lead hears of a working leader, over two
 * hops at most. A node uses the ballot in a heartbeat only to postpone its own phase 1, and to
 * know where to forward requests. Safety never depends on it.
 *
 * The election timeout counts from when the leader sent its heartbeat, not from when the news
 * arrived. A random delay is added, so that nodes do not scout at the same time.
 */
#ifndef DECREE_PAXOS_ELECTION_H
#define DECREE_PAXOS_ELECTION_H

#include "outbox.h"

struct election {
    /* The highest ballot that is known to lead; all zero if none is known. */
    struct decree_ballot leader;
    uint64_t followed_ns; /* when this node first heard of the ballot `leader` */
    /* When the leader last sent a heartbeat to any node, as far as is known. 0 means never. */
    uint64_t heard_ns;
    uint64_t direct_ns; /* When this node last heard from the leader itself. 0 means never. */
    decree_node_id via; /* the member that last reported the leader */
    uint32_t detour;    /* index of the member that election_detour() returned last */
    /* The leader's ballot, as each member's latest heartbeat has reported it. It is all zero if
     * that heartbeat reported no leader. */
    struct decree_ballot named[DECREE_MEMBERS_MAX];
    uint64_t named_ns[DECREE_MEMBERS_MAX];
    uint64_t round; /* the round of the last heartbeat that this node has sent */
    uint64_t heard_round[DECREE_MEMBERS_MAX]; /* the round of each member's latest heartbeat */
    uint64_t acked_round[DECREE_MEMBERS_MAX];
    uint64_t acked_ns[DECREE_MEMBERS_MAX];
    /* A member's answer can arrive before its heartbeat, and only the heartbeat names a leader. If
     * such an answer gives this node its quorum back, `awaited` is that member. The node then
     * starts no phase 1 until the member's heartbeat arrives, or until awaited_until_ns. */
    decree_node_id awaited;
    uint64_t awaited_until_ns;
    /* The wait before this node next tries to become leader. It doubles, up to a limit, each time
     * that this node stops leading or gives up phase 1. */
    uint64_t backoff_ns;
    /* The highest ballot round that this node has seen in a heartbeat, in the answer to a
     * heartbeat, or in a call of election_back_off(). */
    uint64_t highest_round;
    /* Another node is running phase 1, and has until this time to become leader. It is 0 if this
     * node waits for no other. */
    uint64_t yield_until_ns;
    /* Another node that runs phase 1 gets this much time to become leader. The time grows whenever
     * it turns out to be too short. */
    uint64_t yield_ns;
    /* The last leader that has resigned, or whose process the host reported as gone. */
    struct decree_ballot lost;
    /* When this node stopped following the leader `lost`. Other members' reports of that leader
     * are ignored if they are from before this time. */
    uint64_t lost_ns;
};

void election_start(struct election *election, uint64_t incarnation, struct outbox *outbox);

/* Sends a heartbeat to each peer. `leading` is the ballot in which this node leads, or all zero. */
void election_send_heartbeats(struct election *election, struct decree_ballot leading,
                              decree_slot decided, struct outbox *outbox);
/* Answers a heartbeat with the ballot `promised`, which is acceptor.durable. Returns the answer,
 * which is in the outbox. */
struct decree_message *election_on_heartbeat(struct election *election,
                                             const struct decree_message *message,
                                             struct decree_ballot promised, struct outbox *outbox);
void election_on_heartbeat_ack(struct election *election, const struct decree_message *message,
                               struct outbox *outbox);
void election_on_unreachable(struct election *election, decree_node_id node, struct outbox *outbox);

/* Delays this node's next attempt to become leader, because it has lost its ballot. The delay is
 * longer each time. */
void election_back_off(struct election *election, struct decree_ballot higher,
                       struct outbox *outbox);

/* Returns the latest heartbeat round that a read quorum has answered. This node counts as having
 * answered. */
uint64_t election_confirmed_round(const struct election *election, const struct outbox *outbox);

/* Returns the set of this node and all members that have answered a heartbeat within the election
 * timeout. */
uint32_t election_reached(const struct election *election, const struct outbox *outbox);

/* Returns true if the members that this node reaches are a quorum for both phases. */
bool election_can_lead(const struct election *election, const struct outbox *outbox);

/* Returns true if a leader was heard of within the election timeout. */
bool election_hears_leader(const struct election *election, const struct outbox *outbox);

/* Sets the timer at which this node tries to become leader. It fires at the end of the leader's
 * election timeout, or at the next heartbeat if no leader is heard. */
void election_wait(struct election *election, struct outbox *outbox);

/* Postpones this node's attempt to become leader, because another node is running phase 1. That
 * node repeats its p1a at least once per heartbeat. */
void election_yield(struct election *election, struct outbox *outbox);

/* Notes that this node begins phase 1. If it has waited in vain for another candidate, that wait
 * may have been too short: the candidate may have won, but been slow to say so. So the next such
 * wait is twice as long, up to the election timeout. The wait is reset when one leader has
 * lasted for an election timeout. */
void election_scout(struct election *election, const struct outbox *outbox);

/* Stops following another leader, because this node leads now. */
void election_lead(struct election *election, struct outbox *outbox);

/* Stops following the leader, because the leader is not a voter in the next configuration. */
void election_end_leader(struct election *election, struct outbox *outbox);

/* Reorders the arrays that are indexed by member, after a change of members. before[i] is the old
 * index of the member that gets index i, or DECREE_MEMBERS_MAX for a new member. */
void election_move(struct election *election, const uint32_t before[DECREE_MEMBERS_MAX]);

/* Forgets a leader that has been silent too long. */
void election_forget_silent(struct election *election, struct outbox *outbox);

/* Returns the node to which requests are forwarded: the leader if this node hears it, otherwise a
 * member that does. Returns 0 without a leader. */
decree_node_id election_route(const struct election *election, const struct outbox *outbox);

/* Returns another member that hears the leader, or 0. Successive calls rotate through such
 * members. */
decree_node_id election_detour(struct election *election, const struct outbox *outbox);

#endif
