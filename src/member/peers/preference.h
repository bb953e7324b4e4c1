/* SPDX-License-Identifier: MIT */
/* preference.h -- moves the lead to the members that should have it. Safety never depends on this.
 *
 * Each member has a rank, and names it in its greetings. Two rules follow from the ranks:
 *
 *     - Without a leader, a member lets those of a higher rank run for leader first. It only waits for a while, so it
 *       still becomes the leader if they cannot.
 *     - A leader hands over to a voter of a higher rank that has been steady for three election timeouts. Steady means
 *       heard, caught up, not restarted, and not declining the lead.
 *
 * These rules keep the lead from moving back and forth:
 *
 *     - The time for which a voter must be steady doubles whenever it loses the lead to a lower rank again, or fails to
 *       take the lead. Every member keeps this count, because any of them may be the next leader.
 *     - A leader that has handed over to a lower rank gets the lead back only after a minute, or after its restart.
 *     - If somebody has asked for that very member of lower rank to lead, all members of a higher rank must wait likewise.
 *     - A member that has given up the lead because it got nothing decided is not steady (give_way.h).
 */
#ifndef DECREE_MEMBER_PREFERENCE_H
#define DECREE_MEMBER_PREFERENCE_H

#include "log_core.h"
#include "peers.h"

struct candidate { /* a peer, as a possible leader */
    decree_node_id id;
    uint64_t run;
    /* The time since which the peer has been reachable and caught up, without a restart. It is 0
     * while the peer is unreachable or behind. */
    uint64_t steady_ns;
    /* The peer has given the lead away, and does not get it back before this time. */
    uint64_t rests_until_ns;
    /* How often the peer has lost the lead. The count is reset when the peer has been stable for
     * FORGIVEN_ELECTIONS election timeouts. */
    uint32_t losses;
    uint32_t offers; /* how often the peer was offered the lead since it last had it */
};

struct preference {
    const struct view *view;
    struct effects *out;
    const struct peers *peers;
    struct log_core *log;

    enum engine_rank rank;
    /* This node began its last hand-over because a caller wanted that particular member to lead. */
    bool is_requested;
    decree_node_id leader;                           /* the last known leader */
    struct candidate candidates[DECREE_MEMBERS_MAX]; /* indexed by seat */

    /* A caller has asked for this particular node to lead. chosen_at is the node's promised ballot
     * at that time. The flag is reset when another node leads later. */
    bool is_chosen;
    struct decree_ballot chosen_at;
    /* A hand-over that this node has begun may take effect until this time. */
    uint64_t handing_until_ns;
};

/* Tracks how stable the peers are, and hands the lead to one of higher rank when that is due. Call
 * this once in each heartbeat. */
void preference_tick(struct preference *preference);

enum engine_rank preference_rank_of(const struct preference *preference, decree_node_id id);

/* Asks the member `to` to take over as leader. Set is_requested if a caller of engine_hand_over()
 * has chosen that member. It then does not pass the lead straight on to one of higher priority. */
void preference_hand_over(struct preference *preference, decree_node_id to, bool is_requested);

/* Handles the leader's request that this node take over. */
void preference_on_hand_over(struct preference *preference, decree_node_id from, bool is_requested);

/* Records that a caller wants this node, which leads already, to stay the leader; see
 * engine_choose_own_lead(). */
bool preference_choose_own_lead(struct preference *preference);

/* Records that somebody wants this node to lead, whatever its rank. */
void preference_keep_lead(struct preference *preference);

#endif
