/* SPDX-License-Identifier: MIT */
/* greet.c -- sends greetings, and checks those of the peers; see peers.h. */
#include "peers.h"

#define NO_SUCH_FOLDER UINT64_MAX

/* ---- sending ---- */

/* Returns the id of the data directory that the peer must have, or 0 if any will do.
 *
 * It returns NO_SUCH_FOLDER, which refuses the peer, if this cluster is new but the peer's data
 * seem to come from an earlier release. A new member without a roster cannot tell whether the
 * cluster really is new. So it refuses such peers until they have a roster.
 */
static uint64_t greet_expected_folder(const struct peers *peers, const struct peer *peer)
{
    const struct greeting *greeting = &peer->greeting;
    const struct standing *standing = &peers->view->standing;
    bool is_fresh = standing->roster.identity == 0 ? standing->fresh
                                                   : (standing->roster.flags & ROSTER_FRESH) != 0;

    if (peer->folder == 0 && is_fresh && greeting->identity == 0 && greeting->folder != 0 &&
        greeting->applied > 0 && !greeting->is_fresh && !greeting->is_volatile)
        return NO_SUCH_FOLDER;
    return peer->folder;
}

static void greet_peer(struct peers *peers, struct peer *peer, const struct greeting *own,
                       bool asks)
{
    const struct roster *roster = &peers->view->standing.roster;
    bool is_behind = peer->heard_ns != 0 && peer->greeting.epoch < roster->epoch;
    struct greeting greeting = *own;
    struct decree_value *bytes;

    greeting.asks = asks;
    greeting.recognises = peer->state == PEER_RECOGNISED;
    greeting.your_run = peer->greeting.mark.run;
    greeting.your_folder = greet_expected_folder(peers, peer);
    greeting.your_mark = marks_of_peer(peers->marks, peer->id).mark;
    bytes = greeting_encode(&greeting, is_behind ? roster : NULL);
    if (bytes == NULL)
        return;
    effects_send(peers->out, note_pack(peer->id, bytes));
    peer->needs_answer = false;
    peer->greeted_ns = peers->view->now_ns;
}

/* Returns the time between two greetings to this peer. They are frequent only while something waits
 * for them. */
static uint64_t greet_interval_ns(const struct peers *peers, const struct peer *peer)
{
    const struct roster *roster = &peers->view->standing.roster;
    bool is_waited_for = (roster->flags & ROSTER_MOVING) != 0 || roster->next_version != 0 ||
                         !view_takes_part(peers->view) ||
                         (peer->heard_ns > peer->greeted_ns &&
                          (peer->greeting.doubt != 0 ||
                           peer->greeting.applied_epoch != roster->epoch));

    if (peer->state == PEER_UNKNOWN || (peer->state == PEER_RECOGNISED && is_waited_for))
        return peers->view->heartbeat_ns;
    return peers->view->election_ns;
}

void greet_turn(struct peers *peers, const struct greeting *own)
{
    for (uint32_t i = 0; i < peers->count; i++) {
        struct peer *peer = &peers->all[i];
        bool is_time = peers->view->now_ns - peer->greeted_ns >= greet_interval_ns(peers, peer);

        if (is_time || (peers->out->wants & WANT_GREETINGS) != 0)
            greet_peer(peers, peer, own, peer->state != PEER_RECOGNISED);
        else if (peer->needs_answer)
            greet_peer(peers, peer, own, false);
    }
    peers->out->wants &= ~(uint32_t)WANT_GREETINGS;
}

/* ---- receiving ---- */

/* Stores the peer's greeting. The greeting has a mark, which says how far the peer's journal has
 * come.
 *
 * A mark should be recorded only from a start that has passed the check for an old data
 * directory (marks.h). A peer of release 0.2.0 does not report whether it has passed. So its last
 * mark is recorded only when its next start sends a greeting.
 */
static void greet_remember(struct peers *peers, struct peer *peer, const struct greeting *greeting)
{
    const struct greeting *last = &peer->greeting;

    if (last->mark.run != greeting->mark.run) {
        peer->needs_answer = true;
        if (last->folder == peer->folder && last->level < FEATURES_0_3)
            marks_witness(peers->marks, (struct peer_mark){peer->id, last->mark, false});
    }
    if (greeting->asks)
        peer->needs_answer = true;
    peer->greeting = *greeting;
    peer->heard_ns = peers->view->now_ns;
    peer->applied = greeting->applied;
    peers->out->wants |= WANT_TURN;
}

/* Notes that a peer belongs to another cluster, or refuses this node's data directory. The fault
 * may lie with that peer. So this node gives up only when most voters contradict it in this way. */
static void greet_on_foreign(struct peers *peers, struct peer *peer)
{
    const struct roster *roster = &peers->view->standing.roster;
    uint32_t voters = roster_set(roster, ROSTER_VOTER), foreign = 0;

    if (peer->state != PEER_FOREIGN)
        effects_report(peers->out, ENGINE_EVENT_PEER_FOREIGN, peer->id, 0);
    peer->state = PEER_FOREIGN;
    for (uint32_t i = 0; i < roster->count; i++) {
        const struct peer *other = peers_find(peers, roster->members[i].id);

        foreign |= (other != NULL && other->state == PEER_FOREIGN ? 1u : 0u) << i;
    }
    if (2 * membership_size(foreign & voters) > membership_size(voters))
        effects_end(peers->out, ENGINE_FATE_FOREIGN, peer->id);
}

/* Returns true if the peer's cluster was recovered from this node's cluster.
 *
 * A founder with data that knows no identity yet assumes this of every recovered cluster. Such a
 * node cannot belong to the recovered cluster, whose only founder knows that cluster's identity.
 */
static bool greet_is_from_successor(const struct peers *peers, const struct greeting *greeting,
                                    bool is_blank)
{
    uint64_t identity = peers->view->standing.roster.identity;

    if (identity != 0)
        return greeting->former == identity;
    return greeting->former != 0 && roster_added_in(peers->view->self) == 0 && !is_blank;
}

/* Returns true if the peer and this node belong to the same cluster. They do not if their
 * identities differ. Nor do they if the peer has applied a later roster than this node without
 * having applied more slots, because their logs must then differ. */
static bool greet_check_cluster(struct peers *peers, struct peer *peer, bool is_blank)
{
    const struct greeting *greeting = &peer->greeting;
    uint64_t identity = peers->view->standing.roster.identity;

    if (greet_is_from_successor(peers, greeting, is_blank))
        effects_end(peers->out, ENGINE_FATE_SUPERSEDED, peer->id);
    else if ((identity != 0 && greeting->identity != 0 && greeting->identity != identity) ||
             (peers->view->applied >= greeting->applied &&
              peers->view->applied_epoch < greeting->applied_epoch))
        greet_on_foreign(peers, peer);
    else
        return true;
    return false;
}

/* Returns true if the peer accepts this node's data directory. `roster` is the peer's. */
static bool greet_check_own_folder(struct peers *peers, struct peer *peer,
                                   const struct roster *roster, bool is_blank)
{
    uint64_t expected = peer->greeting.your_folder;
    bool is_refused = expected != 0 && expected != peers->view->folder;
    bool is_gone = roster->count > 0 && peers->view->standing.roster.identity == 0 &&
                   roster_has_dismissed(roster, peers->view->self);

    if (peers->view->is_volatile ? is_refused : (is_refused || is_gone) && is_blank)
        effects_end(peers->out, ENGINE_FATE_EMPTIED, peer->id);
    else if (is_refused)
        greet_on_foreign(peers, peer);
    else
        return true;
    return false;
}

static bool greet_check_peer_folder(struct peers *peers, struct peer *peer)
{
    uint64_t expected = greet_expected_folder(peers, peer);

    if (expected == 0 || expected == peer->greeting.folder) {
        peer->folder = peer->greeting.folder;
        return true;
    }
    if (peer->state != PEER_EMPTIED)
        effects_report(peers->out, ENGINE_EVENT_PEER_EMPTIED, peer->id, 0);
    peer->state = PEER_EMPTIED;
    return false;
}

struct peer *greet_receive(struct peers *peers, decree_node_id from,
                           const struct greeting *greeting, const struct roster *roster,
                           bool is_blank)
{
    struct peer *peer = peers_meet(peers, from);

    if (peer == NULL)
        return NULL;
    greet_remember(peers, peer, greeting);
    /* A peer's greeting echoes the random id of this node's start. One with another id may have
     * been sent before this node started. */
    if (greeting->your_run != peers->view->run) {
        if (peer->folder != 0 && greeting->identity == 0)
            (void)greet_check_peer_folder(peers, peer);
        return NULL;
    }
    if (!greet_check_cluster(peers, peer, is_blank) ||
        !greet_check_own_folder(peers, peer, roster, is_blank))
        return NULL;
    return peer;
}

bool greet_recognise(struct peers *peers, struct peer *peer)
{
    const struct greeting *greeting = &peer->greeting;

    if (!greet_check_peer_folder(peers, peer) ||
        !marks_compare(peers->marks, peer->id, greeting->your_mark))
        return false;
    if (greeting->recognises)
        marks_witness(peers->marks, (struct peer_mark){peer->id, greeting->mark, true});
    /* Greet the peer again, so that it can record how far this node's journal has come. */
    if (peer->state != PEER_RECOGNISED && peers->marks->gives_marks)
        peer->needs_answer = true;
    peer->state = PEER_RECOGNISED;
    return true;
}
