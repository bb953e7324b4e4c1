/* SPDX-License-Identifier: MIT */
/* give_way.h -- lets a leader that gets nothing decided "give way" to another member. Safety never
 * depends on this.
 *
 * Heartbeats are small, so they can get through a network that loses commands. The leader then
 * keeps its quorum, but serves nobody. It notices this in one of two ways:
 *
 *     - It has proposed a slot, and the slot stays undecided.
 *     - A follower reports that it has forwarded another member's command to the leader, and that
 *       the command is still not applied. So two members have tried in vain to reach the leader.
 *       One member alone would prove nothing, because its own link may be the cause.
 *
 * The leader gives way when either has lasted for five seconds. That time counts only while the
 * other members could decide without the leader: enough of them answer, keep up, and can vote. So
 * slow disks or a lost majority cause no election.
 *
 * A command may also just be slow to cross the network, and an election would add to that traffic.
 * So the leader waits longer the larger the latest commands are. This extra time is dropped if the
 * transport reports that the connections which carry the commands have failed.
 *
 * A member that has given way then rests: it lets the others run phase 1 first, and is not offered
 * the lead because of its rank. The rest lasts for 60 election timeouts, and doubles each time
 * that the member gives way again. It also goes on while the member's own oldest command is stuck.
 * If the member becomes leader during its rest anyway, it waits longer before it gives way again.
 *
 * A node reports its state in the field `count` of each HEARTBEAT_ACK, as a sum of enum ack_flag.
 * Commit dd1dba91 is the first that sends these flags.
 */
#ifndef DECREE_PAXOS_GIVE_WAY_H
#define DECREE_PAXOS_GIVE_WAY_H

#include <decree/paxos.h>

enum ack_flag {
    ACK_CANNOT_VOTE = 1, /* The node's journal is stalled, or its host takes no commands. */
    /* A command that the node has forwarded to the leader for another member is stuck. The field
     * `decided` then has the last slot that the node has applied. */
    ACK_RELAYS_IN_VAIN = 2,
    ACK_HAS_GIVEN_WAY = 4,
    /* The node would ignore a request to take the lead (HAND_OVER). The engine sets and reads this
     * flag, and the core does not use it. Commit cdccaaa5 is the first that sends the flag. */
    ACK_DECLINES_LEAD = 8
};

struct give_way_peer {
    uint32_t flags;      /* the flags of the peer's latest HEARTBEAT_ACK */
    decree_slot decided; /* the last decided slot, according to its latest heartbeat */
    /* The leader's first unused slot at the time when the peer began to report a forwarded
     * command as stuck, or 0 if it reports none. If the leader had received that command, it
     * would have given it a slot before this one. */
    decree_slot horizon;
    /* The peer has applied all slots before `horizon`, and its forwarded command is still stuck. */
    bool is_witness;
    /* The connection to the peer has failed since this node began to wait for its forwarded
     * command, or, as leader, for the present slot. */
    bool has_link_failed;
};

/* Another member's command that this node has forwarded to the leader, and has not applied yet. */
struct relayed_command {
    /* This identifies the command, without its value. The origin is 0 if there is no such
     * command. */
    struct decree_command name;
    /* Identifies the origin's present start. If the origin restarts, it forgets the command, and
     * this number no longer matches. */
    uint64_t origin_start;
    /* How long the command may take to reach the leader on a slow network. */
    uint64_t transit_ns;
    uint64_t waited_ns;
};

struct give_way {
    uint64_t ticked_ns;
    /* Until this time, a slow network may still be carrying this node's earlier commands. */
    uint64_t busy_until_ns;
    struct give_way_peer peers[DECREE_MEMBERS_MAX];
    struct relayed_command relayed;

    /* While this node leads, these describe its wait for the next decision. */
    decree_slot slot;     /* the first undecided slot; 0 if no slot is proposed */
    uint64_t transit_ns;  /* how long the p2a for that slot may take on a slow line */
    uint64_t waited_ns;   /* how long `slot` has been undecided */
    decree_node_id asked; /* the member that was last asked to lead; 0: none */
    uint64_t asked_ns;

    /* These describe the last time that this node has resigned for lack of progress. */

    /* How many times this node has resigned for lack of progress. 0 means never, or only long
     * ago. */
    uint32_t times;
    uint64_t given_ns;
    /* The sequence number of this node's oldest unfinished command when the node resigned as
     * leader, or 0. */
    uint64_t stuck_sequence;
};

/* Checks whether this leader gets nothing decided. Returns the member that should be asked to lead
 * now, or 0. The core calls this once per heartbeat. */
decree_node_id give_way_tick(struct decree_paxos *paxos);

/* Notes the sender's progress, and sets this node's flags in `ack`, its answer to the heartbeat. */
void give_way_on_heartbeat(struct decree_paxos *paxos, const struct decree_message *heartbeat,
                           struct decree_message *ack);
void give_way_on_ack(struct decree_paxos *paxos, const struct decree_message *ack);
void give_way_on_relay(struct decree_paxos *paxos, const struct decree_message *propose);

/* Forgets how long commands have been stuck. Call it when the leader changes. */
void give_way_on_change(struct decree_paxos *paxos);

/* Reorders the arrays that are indexed by member, after a change of members. before[i] is the old
 * index of the member that gets index i, or DECREE_MEMBERS_MAX for a new member. */
void give_way_move(struct give_way *give_way, const uint32_t before[DECREE_MEMBERS_MAX]);

/* Notes that the transport has lost the connection that carries commands to this peer, or could
 * not make it. This is only a hint. It may be called even while the caller still uses the
 * effects of decree_paxos_take(). */
void paxos_on_link_failure(struct decree_paxos *paxos, decree_node_id peer);

/* Returns true if this node leads, and has just asked another member to lead because it gets nothing decided. */
bool paxos_is_giving_way(const struct decree_paxos *paxos);

/* Returns true if `member`, which may be this node, has lately resigned because it got nothing
 * decided. It should lead only if no other member can. */
bool paxos_has_given_way(const struct decree_paxos *paxos, decree_node_id member);

#endif
