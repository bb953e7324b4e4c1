/* SPDX-License-Identifier: MIT */
/* peers.c -- keeps the table of the nodes that a member talks to, with their progress; see
 * peers.h. */
#include "peers.h"

#include "arithmetic.h"

#define STRANGERS_MAX 8u
/* A node outside the roster gets greetings for this many election timeouts. */
#define STRANGER_ELECTIONS 3u

static struct peer *peers_add(struct peers *peers, decree_node_id id)
{
    struct peer *peer = &peers->all[peers->count];

    assert(peers->count < PEERS_MAX);
    peers->count++;
    peers->out->wants |= WANT_PEERS;
    *peer = (struct peer){.id = id, .state = PEER_UNKNOWN};
    return peer;
}

static uint64_t peers_stranger_until(const struct peers *peers)
{
    return peers->view->now_ns + STRANGER_ELECTIONS * peers->view->election_ns;
}

/* Returns the entry of a node. An unknown node is added as a stranger, which is a peer outside the
 * roster. Returns NULL if there are too many strangers. */
static struct peer *peers_meet(struct peers *peers, decree_node_id id)
{
    uint32_t index = peers_index(peers, id);

    if (index < peers->count)
        return &peers->all[index];
    if (peers->count >= peers->view->metadata.roster.count + STRANGERS_MAX ||
        id == peers->view->self || id > INT32_MAX || roster_seat(id) == 0)
        return NULL;
    peers_add(peers, id)->until_ns = peers_stranger_until(peers);
    return &peers->all[index];
}

static void peers_forget_strangers(struct peers *peers, uint64_t now_ns)
{
    for (uint32_t i = peers->count; i-- > 0;) {
        if (peers->all[i].is_member || peers->all[i].until_ns > now_ns)
            continue;
        peers->all[i] = peers->all[--peers->count];
        peers->out->wants |= WANT_PEERS;
    }
}

static void peers_admit(struct peers *peers, const struct roster_member *member)
{
    uint32_t index = peers_index(peers, member->id);
    bool is_new = index == peers->count;
    struct peer *peer;

    if (is_new && peers->count == PEERS_MAX)
        peers_forget_strangers(peers, UINT64_MAX);
    peer = is_new ? peers_add(peers, member->id) : &peers->all[index];
    peer->is_member = true;
    peer->is_unstarted_founder = roster_added_in(member->id) == 0 &&
                                 (member->flags & ROSTER_STARTED) == 0;
    if (member->folder == 0)
        return;
    peer->folder = member->folder;
    if (peer->state == PEER_RECOGNISED && peer->greeting.folder != member->folder)
        peer->state = PEER_UNKNOWN;
}

/* A removed member that still runs stays in the table for a while, so that it learns of its
 * removal. */
uint32_t peers_follow_roster(struct peers *peers)
{
    const struct roster *roster = &peers->view->metadata.roster;
    uint32_t seats = 0;

    for (uint32_t i = 0; i < peers->count; i++) {
        struct peer *peer = &peers->all[i];

        if (peer->is_member)
            peer->until_ns = peers_progress(peers, peer->id).heard ? peers_stranger_until(peers)
                                                                   : 0;
        peer->is_member = false;
    }
    for (uint32_t i = 0; i < roster->count; i++) {
        const struct roster_member *member = &roster->members[i];

        if (member->id == peers->view->self || (member->flags & ROSTER_REPLACED) != 0)
            continue;
        peers_admit(peers, member);
        seats |= roster_seat_bit(member->id);
    }
    peers_forget_strangers(peers, peers->view->now_ns);
    peers->out->wants |= WANT_PEERS; /* an address may have changed */
    return seats;
}

/* Returns true if this node's loop has stalled. peers_tick() normally updates sampled_ns every half
 * election timeout, and at most one heartbeat late. */
static bool peers_missed_ticks(const struct peers *peers)
{
    const struct view *view = peers->view;

    return view->now_ns - peers->sampled_ns >
           view->election_ns / 2 + max_u64(view->election_ns / 2, 4 * view->heartbeat_ns);
}

void peers_tick(struct peers *peers)
{
    peers_forget_strangers(peers, peers->view->now_ns);
    if (peers->view->now_ns - peers->sampled_ns < peers->view->election_ns / 2)
        return;
    if (peers->sampled_ns != 0 && peers_missed_ticks(peers))
        peers->stale_until_ns = peers->view->now_ns + peers->view->election_ns / 2;
    peers->sampled_ns = peers->view->now_ns;
    peers->recent[1] = peers->recent[0];
    peers->recent[0] = peers->view->applied;
    for (uint32_t i = 0; i < peers->count; i++) {
        struct engine_progress progress = peers_progress(peers, peers->all[i].id);

        if (progress.heard && progress.applied > peers->recent[0])
            peers->recent[0] = progress.applied;
    }
}

bool peers_are_stale(const struct peers *peers)
{
    const struct view *view = peers->view;

    return view->now_ns - view->started_ns < view->election_ns || peers_missed_ticks(peers) ||
           view->now_ns < peers->stale_until_ns;
}

decree_node_id peers_find_old(const struct peers *peers)
{
    const struct roster *roster = &peers->view->metadata.roster;
    bool knows_starts = (roster->identity != 0 || peers->view->is_volatile) &&
                        !peers_are_stale(peers);

    for (uint32_t i = 0; i < roster->count; i++) {
        const struct roster_member *member = &roster->members[i];
        const struct peer *peer = peers_find(peers, member->id);
        uint32_t protocol = peer != NULL ? peer->greeting.protocol : 0;

        if (member->id == peers->view->self || (member->flags & ROSTER_REPLACED) != 0)
            continue;
        if (protocol != 0 ? protocol < PROTOCOL_0_7
                          : (member->flags & ROSTER_HAS_0_7) == 0 &&
                                ((member->flags & ROSTER_STARTED) != 0 || !knows_starts))
            return member->id;
    }
    return 0;
}

void peers_hear(struct peers *peers)
{
    bool all = true, any = false;

    for (uint32_t i = 0; i < peers->count; i++) {
        const struct peer *peer = &peers->all[i];

        all = all && !(peer->is_member && peer_is_unheard(peer));
        any = any || peer->state == PEER_RECOGNISED;
    }
    rollback_check_hear(peers->rollback_check, any, all);
}

/* Shuts out a peer whose release is too old, and reports that once. */
static void peers_refuse_release(struct peers *peers, struct peer *peer)
{
    if (peer->state != PEER_OLD_RELEASE)
        effects_report(peers->out, ENGINE_EVENT_PEER_OLD_RELEASE, peer->id, 0);
    peer->state = PEER_OLD_RELEASE;
}

void peers_on_heartbeat(struct peers *peers, const struct decree_message *heartbeat, bool greets)
{
    uint32_t index = peers_index(peers, heartbeat->from);
    struct peer *peer = &peers->all[index];

    if (index == peers->count)
        return;
    peer->heard_ns = peers->view->now_ns;
    peer->applied = heartbeat->decided;
    peer->says_emptied = false;
    if (!greets)
        peers_refuse_release(peers, peer);
}

void peers_on_ack(struct peers *peers, decree_node_id id, bool declines_lead, bool cannot_vote)
{
    uint32_t index = peers_index(peers, id);

    if (index >= peers->count)
        return;
    peers->all[index].declines_lead = declines_lead;
    peers->all[index].cannot_vote_until_ns = cannot_vote
                                                 ? peers->view->now_ns + peers->view->election_ns
                                                 : 0;
}

void peers_on_unreachable(struct peers *peers, decree_node_id id)
{
    uint32_t index = peers_index(peers, id);

    if (index < peers->count)
        peers->all[index].heard_ns = 0;
}

bool peers_on_emptied(struct peers *peers, decree_node_id id)
{
    uint32_t index = peers_index(peers, id);

    if (index == peers->count || peers->all[index].says_emptied)
        return false;
    peers->all[index].says_emptied = true;
    return peers_progress(peers, id).emptied;
}

/* A member counts as caught up if it has applied all slots that any running member had applied a
 * short while ago, at most an election timeout. */
struct engine_progress peers_progress(const struct peers *peers, decree_node_id member)
{
    const struct peer *peer = peers_find(peers, member);
    struct engine_progress progress = {.heard = false};

    if (member == peers->view->self)
        return (struct engine_progress){
            .heard = true,
            .caught_up = view_takes_part(peers->view) && peers->view->applied >= peers->recent[1],
            .needs_repair = peers->view->metadata.repair_incarnation != 0,
            .run = peers->view->run,
            .applied = peers->view->applied};
    if (peer == NULL)
        return progress;
    progress.emptied = peer->state == PEER_EMPTIED || peer->says_emptied;
    progress.is_old_release = peer->state == PEER_OLD_RELEASE;
    if (!peers_is_partner(peers, peer))
        return progress;
    progress.heard = peer->heard_ns != 0 &&
                     peers->view->now_ns - peer->heard_ns < peers->view->election_ns;
    progress.emptied = progress.emptied && !progress.heard;
    progress.lacks_part = peer->greeting.lacks_part;
    progress.cannot_leap = peer->greeting.protocol == PROTOCOL_0_6;
    progress.has_open_port = peer->greeting.has_open_port;
    progress.run = peer->greeting.position.run;
    progress.needs_repair = peer->greeting.repair_incarnation != 0;
    progress.declines_lead = progress.heard && peer->declines_lead;
    progress.cannot_vote = progress.heard && peers->view->now_ns < peer->cannot_vote_until_ns;
    progress.applied = peer->applied;
    progress.caught_up = progress.heard && !progress.needs_repair &&
                         peer->greeting.applied_epoch >= roster_added_in(member) &&
                         peer->applied >= peers->recent[1];
    return progress;
}

struct roster_health peers_health(const struct peers *peers)
{
    const struct roster *roster = &peers->view->metadata.roster;
    struct roster_health health = {0, 0};

    for (uint32_t i = 0; i < roster->count; i++) {
        struct engine_progress progress = peers_progress(peers, roster->members[i].id);
        uint32_t seat = roster_seat_bit(roster->members[i].id);

        health.running |= progress.heard && !progress.needs_repair ? seat : 0;
        health.caught_up |= progress.caught_up ? seat : 0;
    }
    return health;
}

bool peers_have_greeted(const struct peers *peers, bool only_started)
{
    const struct roster *roster = &peers->view->metadata.roster;

    for (uint32_t i = 0; i < peers->count; i++) {
        const struct peer *peer = &peers->all[i];
        const struct roster_member *member = roster_find(roster, peer->id);
        bool is_unstarted = roster->identity != 0 && member != NULL &&
                            (member->flags & ROSTER_STARTED) == 0;

        if (peer->is_member && !(only_started && is_unstarted) &&
            peer->greeting.position.run == 0 &&
            rollback_check_of_peer(peers->rollback_check, peer->id).id == 0)
            return false;
    }
    return true;
}

/* ---- sending greetings ---- */

#define NO_SUCH_FOLDER UINT64_MAX

/* Returns the id of the data directory that the peer must have, or 0 if any will do.
 *
 * It returns NO_SUCH_FOLDER, which refuses the peer, if this cluster is new but the peer's data
 * seem to come from an earlier release. A new member without a roster cannot tell whether the
 * cluster really is new. So it refuses such peers until they have a roster.
 */
static uint64_t greet_expected_folder(const struct peers *peers, const struct peer *peer)
{
    const struct greeting *greeting = &peer->greeting;
    const struct member_metadata *metadata = &peers->view->metadata;
    bool is_fresh = metadata->roster.identity == 0 ? metadata->fresh
                                                   : (metadata->roster.flags & ROSTER_FRESH) != 0;

    if (peer->folder == 0 && is_fresh && greeting->identity == 0 && greeting->folder != 0 &&
        greeting->applied > 0 && !greeting->is_fresh && !greeting->is_volatile)
        return NO_SUCH_FOLDER;
    return peer->folder;
}

/* Adds what this node knows of the member to a greeting for one of its runs, and sends it. */
static void greet_send(struct peers *peers, const struct peer *peer, struct greeting *greeting,
                       bool has_roster)
{
    const struct roster *roster = &peers->view->metadata.roster;
    struct decree_value *bytes;
    struct peer_letter note;

    greeting->your_folder = greet_expected_folder(peers, peer);
    greeting->your_position = rollback_check_of_peer(peers->rollback_check, peer->id).position;
    bytes = greeting_encode(greeting, has_roster ? roster : NULL);
    if (bytes == NULL)
        return;
    note = letter_of(MEMBER_GREETING, peer->id, bytes);
    note.u.member.u.greeting = (struct greeting_fields){peer->checked, PROTOCOL_OWN};
    effects_send(peers->out, note);
}

/* Returns true if a sole founder without its data may be at the peer's address. Only the roster can tell
 * it that a later id is meant for it; see founders_overhear(). */
static bool greet_may_reach_founder(const struct peers *peers, const struct peer *peer)
{
    const struct view *view = peers->view;

    return view->metadata.roster.founders == 1 && peer->is_member &&
           roster_added_in(peer->id) != 0 &&
           (peer->greeting.position.run == 0 ||
            view->now_ns - peer->greeting_ns >= STRANGER_ELECTIONS * view->election_ns);
}

static void greet_peer(struct peers *peers, struct peer *peer, const struct greeting *own,
                       bool asks)
{
    struct greeting greeting = *own;

    greeting.asks = asks;
    greeting.recognises = peer->state == PEER_RECOGNISED;
    greeting.your_run = peer->greeting.position.run;
    greet_send(peers, peer, &greeting,
               (peer->heard_ns != 0 && peer->greeting.epoch < own->epoch) ||
                   greet_may_reach_founder(peers, peer));
    peer->needs_answer = false;
    peer->greeted_ns = peers->view->now_ns;
}

/* Heartbeats do not name their run, so the holder must also have greeted lately. */
static bool greet_holder_runs(const struct peers *peers, const struct peer *peer)
{
    return peers_progress(peers, peer->id).heard &&
           peers->view->now_ns - peer->greeting_ns <
               SUCCESSION_SILENT_ELECTIONS * peers->view->election_ns;
}

/* Sends a claimant the position that it has to check, and repeats that in each heartbeat. */
static void greet_claimant(struct peers *peers, struct peer *peer, const struct greeting *own)
{
    const struct view *view = peers->view;
    struct claim *claim = &peer->claim;
    struct greeting greeting;

    if (claim->run == 0 || view->now_ns - claim->heard_ns >= view->election_ns ||
        (claim->needs_repair && greet_holder_runs(peers, peer)) ||
        (!claim->needs_answer && view->now_ns - claim->greeted_ns < view->heartbeat_ns))
        return;
    greeting = *own;
    greeting.asks = true;
    greeting.your_run = claim->run;
    greet_send(peers, peer, &greeting, claim->epoch < own->epoch);
    claim->needs_answer = false;
    claim->greeted_ns = view->now_ns;
}

/* Returns the time between two greetings to this peer. They are frequent only while something waits
 * for them. */
static uint64_t greet_interval_ns(const struct peers *peers, const struct peer *peer)
{
    const struct roster *roster = &peers->view->metadata.roster;
    bool is_waited_for = (roster->flags & ROSTER_MOVING) != 0 || roster->next_version != 0 ||
                         !view_takes_part(peers->view) || peers->view->lacks_founders ||
                         (peer->heard_ns > peer->greeted_ns &&
                          (peer->greeting.repair_incarnation != 0 ||
                           peer->greeting.applied_epoch != roster->epoch));

    if (peer->state == PEER_UNKNOWN || (peer->state == PEER_RECOGNISED && is_waited_for))
        return peers->view->heartbeat_ns;
    return peers->view->election_ns;
}

void peers_greet_anew(struct peers *peers)
{
    for (uint32_t i = 0; i < peers->count; i++)
        if (peers->all[i].state == PEER_RECOGNISED)
            peers->all[i].state = PEER_UNKNOWN;
    (void)peers_follow_roster(peers);
    peers->out->wants |= WANT_GREETINGS;
}

void greet_turn(struct peers *peers, const struct greeting *own)
{
    for (uint32_t i = 0; i < peers->count; i++) {
        struct peer *peer = &peers->all[i];
        bool is_time = peers->view->now_ns - peer->greeted_ns >= greet_interval_ns(peers, peer);

        if (is_time || (peers->out->wants & WANT_GREETINGS) != 0)
            greet_peer(peers, peer, own,
                       peer->state != PEER_RECOGNISED || peers->view->lacks_founders);
        else if (peer->needs_answer)
            greet_peer(peers, peer, own, false);
        greet_claimant(peers, peer, own);
    }
    peers->out->wants &= ~(uint32_t)WANT_GREETINGS;
}

/* ---- receiving greetings ---- */

static void greet_remember(struct peers *peers, struct peer *peer, const struct greeting *greeting)
{
    if (greeting->asks || greeting->position.run != peer->greeting.position.run)
        peer->needs_answer = true;
    if (greeting->position.run != peer->greeting.position.run)
        peer->claim = (struct claim){.run = 0};
    peer->greeting = *greeting;
    peer->greeting_ns = peer->heard_ns = peers->view->now_ns;
    peer->applied = greeting->applied;
    peers->out->wants |= WANT_TURN;
}

/* Notes that a peer belongs to another cluster, or refuses this node's data directory. The fault
 * may lie with that peer. So this node gives up only when most voters contradict it in this way. */
static void greet_on_foreign(struct peers *peers, struct peer *peer)
{
    const struct roster *roster = &peers->view->metadata.roster;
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
    uint64_t identity = peers->view->metadata.roster.identity;

    if (identity != 0)
        return greeting->former == identity;
    return greeting->former != 0 && roster_added_in(peers->view->self) == 0 && !is_blank;
}

/* Returns true if the peer and this node belong to the same cluster. They do not if their
 * holders or their identities differ. Nor do they if the peer has applied a later roster than this node without
 * having applied more slots, because their logs must then differ. */
static bool greet_check_cluster(struct peers *peers, struct peer *peer, bool is_blank)
{
    const struct greeting *greeting = &peer->greeting;
    uint64_t identity = peers->view->metadata.roster.identity;
    enum holder holder = peers->view->metadata.holder;
    bool is_other_kind = (holder == HOLDER_SERVER && greeting->is_program) ||
                         (holder == HOLDER_PROGRAM && greeting->is_server);

    if (!is_other_kind && greet_is_from_successor(peers, greeting, is_blank))
        effects_end(peers->out, ENGINE_FATE_SUPERSEDED, peer->id);
    else if (is_other_kind ||
             (identity != 0 && greeting->identity != 0 && greeting->identity != identity) ||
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
    bool is_gone = roster->count > 0 && peers->view->metadata.roster.identity == 0 &&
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
        if (!peers->view->lacks_founders)
            peer->folder = peer->greeting.folder;
        return true;
    }
    if (peer->state != PEER_EMPTIED)
        effects_report(peers->out, ENGINE_EVENT_PEER_EMPTIED, peer->id, 0);
    peer->state = PEER_EMPTIED;
    return false;
}

static bool greet_has_other_data(const struct peers *peers, const struct peer *peer,
                                 const struct greeting *greeting)
{
    uint64_t identity = peers->view->metadata.roster.identity;

    return (peer->folder != 0 && greeting->folder != peer->folder) ||
           (identity != 0 && greeting->identity != 0 && greeting->identity != identity);
}

/* Returns true if the greeting is from a run that does not count, or not yet; see succession.h. */
static bool greet_is_claim(const struct peers *peers, const struct peer *peer,
                           const struct greeting *greeting)
{
    struct journal_position known =
        rollback_check_of_peer(peers->rollback_check, peer->id).position;
    bool has_holder = peer->state == PEER_RECOGNISED,
         echoes = greeting->your_run == peers->view->run;

    if (!peer->is_member || greeting->position.run == peer->greeting.position.run)
        return false;
    /* Wrong data have checks of their own, which need an echo unless the directory is empty. */
    if (greet_has_other_data(peers, peer, greeting))
        return has_holder && !echoes && greeting->identity != 0;
    if (succession_has_passed(greeting, known))
        return true;
    return has_holder &&
           !(echoes && succession_is_proved(greeting, known, greet_holder_runs(peers, peer)));
}

static void greet_on_claim(struct peers *peers, struct peer *peer, const struct greeting *greeting)
{
    const struct view *view = peers->view;
    struct claim_facts facts = {view->now_ns, view->election_ns, peer->greeting_ns};

    /* The claimant may refuse this node in turn, and then only its position tells why. */
    if (greeting->your_run == view->run && greeting->your_folder == view->folder &&
        !rollback_check_compare(peers->rollback_check, peer->id, greeting->your_position))
        return;
    /* The leader puts this address into the roster; see reconfigurer.c. */
    if (!greet_holder_runs(peers, peer) && !peers_are_stale(peers) &&
        !greet_has_other_data(peers, peer, greeting))
        peer->greeting.contact = greeting->contact;
    if (claim_note(&peer->claim, greeting, facts))
        effects_report(peers->out, ENGINE_EVENT_PEER_RUNS_TWICE, peer->id, greeting->position.run);
    /* Only a first greeting is answered at once, or two claimants would ask each other without a pause. */
    peer->claim.needs_answer |= greeting->asks && greeting->your_run != view->run;
    peers->out->wants |= WANT_TURN;
}

struct peer *greet_receive(struct peers *peers, decree_node_id from,
                           const struct greeting *greeting, const struct roster *roster,
                           bool is_blank)
{
    struct peer *peer = peers_meet(peers, from);

    if (peer == NULL)
        return NULL;
    /* Such a peer's start is never echoed, so it does not count on this node either. */
    if (greeting->protocol < roster_protocol(&peers->view->metadata.roster)) {
        peer->greeting.contact = greeting->contact;
        peers_refuse_release(peers, peer);
        return NULL;
    }
    if (peer->state == PEER_OLD_RELEASE)
        peer->state = PEER_UNKNOWN;
    if (greet_is_claim(peers, peer, greeting)) {
        greet_on_claim(peers, peer, greeting);
        return NULL;
    }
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
        !rollback_check_compare(peers->rollback_check, peer->id, greeting->your_position))
        return false;
    peer->checked = stamp_of_position(greeting->your_position);
    if (greeting->recognises && !peers->view->lacks_founders)
        rollback_check_witness(peers->rollback_check,
                               (struct peer_position){peer->id, greeting->position});
    /* Greet the peer again, so that it can record how far this node's journal has come. */
    if (peer->state != PEER_RECOGNISED && peers->rollback_check->gives_positions)
        peer->needs_answer = true;
    peer->state = PEER_RECOGNISED;
    return true;
}
