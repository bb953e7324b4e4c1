/* SPDX-License-Identifier: MIT */
/* peers.h -- tracks the nodes that a member talks to. Two nodes work together only when each has
 * recognised the other.
 *
 *     this node                                        a peer
 *     "run 7, folder F, cluster I" ------------------> compares them with what it knows
 *     <--------------- "your run is 7, your folder F, and your last run got this far"
 *
 * A run is one start of a node, and has a random id. After a start, a node exchanges only greetings
 * with a peer, until the peer has echoed that id and has not contradicted the node
 * (rollback_check.h). A node's data directory can only be replaced between two runs. So a node with
 * an emptied, foreign or outdated directory never exchanges votes with a peer that remembers its
 * real directory. succession.h says when a new run of a peer replaces the one before.
 */
#ifndef DECREE_MEMBER_PEERS_H
#define DECREE_MEMBER_PEERS_H

#include "rollback_check.h"
#include "roster_change.h"
#include "succession.h"

#define PEERS_MAX (2 * DECREE_MEMBERS_MAX)

enum peer_state {
    PEER_UNKNOWN = 1, /* The peer has not answered a greeting since this node's start. */
    PEER_RECOGNISED,
    PEER_OLD_RELEASE, /* The peer's protocol is too old, so it counts as down. */
    /* The peer has another cluster's identity, or refuses this node's data directory. */
    PEER_FOREIGN,
    PEER_EMPTIED /* This node refuses the peer's data directory. */
};

struct peer {
    decree_node_id id;
    enum peer_state state;
    /* The peer is a member of the cluster. The code calls other peers "strangers". */
    bool is_member;
    uint64_t until_ns; /* A peer that is no member is forgotten at this time. */
    bool needs_answer;
    /* The peer's last answer to a heartbeat said that it would not take the lead now. */
    bool declines_lead;
    /* An answer that the peer cannot vote holds until this time. It has to expire, because a peer
     * that gets no heartbeats is still heard, but cannot take that answer back. */
    uint64_t cannot_vote_until_ns;
    bool says_emptied; /* see engine_note_emptied() */
    /* The latest roster lists the peer as a founder that has never started. */
    bool is_unstarted_founder;
    uint64_t heard_ns; /* when it was last heard; 0 if its port has refused a connection since */
    uint64_t greeted_ns;
    /* The id of the peer's data directory, from the roster or else from its first greeting. */
    uint64_t folder;
    decree_slot applied;
    /* The peer's last greeting. Before the first one, only `contact` is set. */
    struct greeting greeting;
    uint64_t greeting_ns; /* when it came */
    struct stamp checked; /* see struct greeting */
    struct claim claim;
};

struct peers {
    const struct view *view;
    struct effects *out;
    struct rollback_check *rollback_check;

    /* The highest slot that any running member had applied at this node's last two periodic checks,
     * the later one first. A member counts as caught up if it has reached recent[1]. */
    decree_slot recent[2];
    uint64_t sampled_ns;
    uint64_t stale_until_ns; /* see peers_are_stale() */
    uint32_t count;
    struct peer all[PEERS_MAX];
};

/* Returns the node's index in peers->all, or peers->count if it is unknown. */
static inline uint32_t peers_index(const struct peers *peers, decree_node_id id)
{
    uint32_t i = 0;

    while (i < peers->count && peers->all[i].id != id)
        i++;
    return i;
}

/* Returns NULL if the node is unknown. */
static inline const struct peer *peers_find(const struct peers *peers, decree_node_id id)
{
    uint32_t i = peers_index(peers, id);

    return i < peers->count ? &peers->all[i] : NULL;
}

/* Returns true if the peer has given no answer that counts since this node's start. */
static inline bool peer_is_unheard(const struct peer *peer)
{
    return peer->state == PEER_UNKNOWN || peer->state == PEER_OLD_RELEASE;
}

/* Returns true if the peer can run the machine's version. While a switch is still pending, only a
 * founder that has never started must support the new version; see switcher.h. */
static inline bool peers_can_run_version(const struct peers *peers, const struct peer *peer)
{
    const struct roster *roster = &peers->view->metadata.roster;
    uint32_t newest = peer->greeting.versions.newest;

    if (newest < roster->next_version && peer->is_unstarted_founder)
        return false;
    return newest >= roster->machine_version &&
           (roster->next_version == 0 || newest >= peers->view->versions.oldest);
}

/* Returns true if this node may exchange more than greetings with the peer, which may be NULL. */
static inline bool peers_is_partner(const struct peers *peers, const struct peer *peer)
{
    return peer != NULL && peer->is_member && peers_can_run_version(peers, peer) &&
           peer->state == PEER_RECOGNISED &&
           peer->greeting.protocol >= peers->view->metadata.roster.protocol;
}

/* Returns true if the stamp is from another run of the peer than the one that counts. */
static inline bool peer_disowns(const struct peer *peer, struct stamp stamp)
{
    return stamp.run != stamp_of_position(peer->greeting.position).run;
}

/* ---- the table ---- */

/* Updates the table of peers from the latest roster. Returns the peers that are members, as a set
 * of roster_seat_bit(). */
uint32_t peers_follow_roster(struct peers *peers);

/* Returns a member that is not known to have PROTOCOL_0_7, or 0. Its last greeting counts, and otherwise the roster. A member
 * that has never run has no old release. */
decree_node_id peers_find_old(const struct peers *peers);

/* Does the periodic work on the table of peers. Call this once in each heartbeat. */
void peers_tick(struct peers *peers);

/* Reports to rollback_check_hear() whether any peer has answered this node's greetings since its
 * start, and whether all have. */
void peers_hear(struct peers *peers);

void peers_on_heartbeat(struct peers *peers, const struct decree_message *heartbeat, bool greets);
void peers_on_ack(struct peers *peers, decree_node_id id, bool declines_lead, bool cannot_vote);
void peers_on_unreachable(struct peers *peers, decree_node_id id);

/* See engine_note_emptied(). */
bool peers_on_emptied(struct peers *peers, decree_node_id id);

/* Returns the progress of a peer or of this node, without the field `side`. */
struct engine_progress peers_progress(const struct peers *peers, decree_node_id member);
struct roster_health peers_health(const struct peers *peers);

/* Returns true if this node has taken a greeting from each member, in this start or an earlier one.
 * only_started leaves out the members that have never started. */
bool peers_have_greeted(const struct peers *peers, bool only_started);

/* ---- the greetings ---- */

/* Asks all peers for new answers, which are then held against the roster's data directories. Call
 * this when view->lacks_founders ends. */
void peers_greet_anew(struct peers *peers);

/* Greets the peers that are due. `own` is what this node reports of itself to each. */
void greet_turn(struct peers *peers, const struct greeting *own);

/* Handles a greeting, and the roster that came with it. Returns the sender if it belongs to this
 * cluster and accepts this node's data directory, else NULL. is_blank means that this node has
 * never promised or voted. */
struct peer *greet_receive(struct peers *peers, decree_node_id from,
                           const struct greeting *greeting, const struct roster *roster,
                           bool is_blank);

/* Decides whether this node accepts the sender of a greeting as a member, and returns true if so.
 * Call it after greet_receive(), once the engine has learned the roster that came with the
 * greeting. */
bool greet_recognise(struct peers *peers, struct peer *peer);

/* Returns true if this node has just started, or has just been stalled. A peer may then seem silent
 * only because its heartbeats were not read yet. */
bool peers_are_stale(const struct peers *peers);

#endif
