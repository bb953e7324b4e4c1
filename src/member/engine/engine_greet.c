/* SPDX-License-Identifier: MIT */
/* engine_greet.c -- two nodes work together only when each has recognised the other.
 *
 *     this node                                        a peer
 *     "run 7, folder F, cluster I" ------------------> compares them with what it knows
 *     <--------------- "your run is 7, your folder F, and your last run got this far"
 *
 * After a start, a node exchanges nothing else with a peer until that peer has repeated its run and has not
 * contradicted it (engine_marks.h). A folder can only change between two runs. So a node with an emptied, foreign or outdated
 * folder never gives a vote to, or counts a vote of, a peer that knows better.
 */
#include "engine_inside.h"
#include "engine_repair.h"

#define NO_SUCH_FOLDER UINT64_MAX

/* ---- sending ---- */

void greet_describe(const struct engine *engine, struct greeting *ret_greeting)
{
    const struct engine_members *members = engine->members;
    const struct standing *standing = &members->standing;

    *ret_greeting = (struct greeting){
        .flags = (engine_can_load(engine) ? GREETING_LOADS : 0u) |
                 (engine->registers != NULL ? GREETING_REGISTERS : 0u) |
                 (members->config.lacks_base ? GREETING_LACKS_BASE : 0u) |
                 (members->config.is_volatile ? GREETING_VOLATILE : 0u) |
                 (standing->fresh ? GREETING_FRESH : 0u) |
                 (repair_wants_renewal(engine) ? GREETING_RENEW : 0u) | GREETING_USERS |
                 GREETING_RUNS | GREETING_RELEASE_3,
        .identity = standing->roster.identity,
        .former = standing->roster.former,
        .epoch = standing->roster.epoch,
        .applied_epoch = members->applied_epoch,
        .applied = engine->applied,
        .moved_era = members->moved_era,
        .folder = members->config.folder,
        .doubt = standing->doubt,
        .mark = marks_own(engine),
        .contact = members->contact};
}

/* The folder that the peer must have; 0: any. Data of an earlier release cannot be of a cluster that has
 * never had one. A new folder without a roster cannot know that, so it waits until the others have one. */
static uint64_t greet_expected_folder(const struct engine_members *members,
                                      const struct engine_peer *peer)
{
    const struct greeting *greeting = &peer->greeting;
    const struct standing *standing = &members->standing;
    bool is_fresh = standing->roster.identity == 0 ? standing->fresh
                                                   : (standing->roster.flags & ROSTER_FRESH) != 0;

    if (peer->folder == 0 && is_fresh && greeting->identity == 0 && greeting->folder != 0 &&
        greeting->applied > 0 && (greeting->flags & (GREETING_FRESH | GREETING_VOLATILE)) == 0)
        return NO_SUCH_FOLDER;
    return peer->folder;
}

static void greet_peer(struct engine *engine, struct engine_peer *peer, bool asks)
{
    const struct roster *roster = engine_roster(engine);
    bool is_behind = peer->heard_ns != 0 && peer->greeting.epoch < roster->epoch;
    struct decree_value *bytes;
    struct greeting greeting;

    greet_describe(engine, &greeting);
    greeting.flags |= asks ? GREETING_ASKS : 0u;
    greeting.flags |= peer->state == PEER_RECOGNISED ? GREETING_RECOGNISES : 0u;
    greeting.your_run = peer->greeting.mark.run;
    greeting.your_folder = greet_expected_folder(engine->members, peer);
    greeting.your_mark = marks_of_peer(engine, peer->id);
    bytes = greeting_encode(&greeting, is_behind ? roster : NULL);
    if (bytes == NULL)
        return;
    engine_send_note(engine, peer->id, bytes);
    decree_value_unref(bytes);
    peer->needs_answer = false;
    peer->greeted_ns = engine->now_ns;
}

/* Greetings are frequent only while something waits for them. */
static uint64_t greet_interval_ns(const struct engine_members *members,
                                  const struct engine_peer *peer)
{
    const struct roster *roster = &members->standing.roster;
    bool is_waited_for = (roster->flags & ROSTER_MOVING) != 0 || !members_takes_part(members) ||
                         (peer->heard_ns > peer->greeted_ns &&
                          (peer->greeting.doubt != 0 ||
                           peer->greeting.applied_epoch != roster->epoch));

    if (peer->state == PEER_UNKNOWN || (peer->state == PEER_RECOGNISED && is_waited_for))
        return members->heartbeat_ns;
    return members->election_ns;
}

void greet_turn(struct engine *engine)
{
    struct engine_members *members = engine->members;

    for (uint32_t i = 0; i < members->peer_count; i++) {
        struct engine_peer *peer = &members->peers[i];
        bool is_time = engine->now_ns - peer->greeted_ns >= greet_interval_ns(members, peer);

        if (is_time || members->has_news)
            greet_peer(engine, peer, peer->state != PEER_RECOGNISED);
        else if (peer->needs_answer)
            greet_peer(engine, peer, false);
    }
    members->has_news = false;
}

/* ---- receiving ---- */

/* 0.2.0 does not say when it has compared a mark. So the mark of its run counts when the next run greets. */
static void greet_remember(struct engine *engine, struct engine_peer *peer,
                           const struct greeting *greeting)
{
    const struct greeting *last = &peer->greeting;

    if (last->mark.run != greeting->mark.run) {
        peer->needs_answer = true;
        if (last->folder == peer->folder && (last->flags & GREETING_RELEASE_3) == 0)
            marks_witness(engine, peer->id, last->mark, false);
    }
    if ((greeting->flags & GREETING_ASKS) != 0)
        peer->needs_answer = true;
    peer->greeting = *greeting;
    peer->heard_ns = engine->now_ns;
    peer->applied = greeting->applied;
    engine->members->due = true;
}

/* One peer may be the one that is wrong. So this node gives up only when most voters contradict it. */
static void greet_on_foreign(struct engine *engine, struct engine_peer *peer)
{
    const struct roster *roster = engine_roster(engine);
    uint32_t voters = roster_set(roster, ROSTER_VOTER), foreign = 0;

    if (peer->state != PEER_FOREIGN)
        members_report(engine, ENGINE_EVENT_PEER_FOREIGN, peer->id, 0);
    peer->state = PEER_FOREIGN;
    for (uint32_t i = 0; i < roster->count; i++) {
        const struct engine_peer *other = peers_find(engine->members, roster->members[i].id);

        foreign |= (other != NULL && other->state == PEER_FOREIGN ? 1u : 0u) << i;
    }
    if (2 * membership_size(foreign & voters) > membership_size(voters))
        members_end(engine, ENGINE_FATE_FOREIGN, peer->id);
}

/* A founder with data but no identity cannot be of a recovered cluster: its only founder has made it. */
static bool greet_is_from_successor(const struct engine *engine, const struct greeting *greeting)
{
    uint64_t identity = engine_roster(engine)->identity;

    if (identity != 0)
        return greeting->former == identity;
    return greeting->former != 0 && roster_added_in(engine->self) == 0 && !engine_is_blank(engine);
}

/* Returns true if the peer and this node are of the same cluster. A log that is as long as the peer's has
 * all of its rosters. */
static bool greet_check_cluster(struct engine *engine, struct engine_peer *peer)
{
    const struct greeting *greeting = &peer->greeting;
    uint64_t identity = engine_roster(engine)->identity;

    if (greet_is_from_successor(engine, greeting))
        members_end(engine, ENGINE_FATE_SUPERSEDED, peer->id);
    else if ((identity != 0 && greeting->identity != 0 && greeting->identity != identity) ||
             (engine->applied >= greeting->applied &&
              engine->members->applied_epoch < greeting->applied_epoch))
        greet_on_foreign(engine, peer);
    else
        return true;
    return false;
}

/* Returns true if the peer accepts this node's folder. roster: the peer's. */
static bool greet_check_own_folder(struct engine *engine, struct engine_peer *peer,
                                   const struct roster *roster)
{
    const struct engine_members *members = engine->members;
    uint64_t expected = peer->greeting.your_folder;
    bool is_refused = expected != 0 && expected != members->config.folder;
    bool is_gone = roster->count > 0 && engine_roster(engine)->identity == 0 &&
                   roster_has_dismissed(roster, engine->self);

    if (members->config.is_volatile ? is_refused
                                    : (is_refused || is_gone) && engine_is_blank(engine))
        members_end(engine, ENGINE_FATE_EMPTIED, peer->id);
    else if (is_refused)
        greet_on_foreign(engine, peer);
    else
        return true;
    return false;
}

static bool greet_check_peer_folder(struct engine *engine, struct engine_peer *peer)
{
    uint64_t expected = greet_expected_folder(engine->members, peer);

    if (expected == 0 || expected == peer->greeting.folder) {
        peer->folder = peer->greeting.folder;
        return true;
    }
    if (peer->state != PEER_EMPTIED)
        members_report(engine, ENGINE_EVENT_PEER_EMPTIED, peer->id, 0);
    peer->state = PEER_EMPTIED;
    return false;
}

void greet_on_message(struct engine *engine, const struct decree_message *message)
{
    struct engine_members *members = engine->members;
    struct engine_peer *peer = peers_find(members, message->from);
    const struct roster *roster = &members->scratch;
    struct greeting greeting;

    if (!greeting_decode(message->pvalues[0].command.value, &greeting, &members->scratch))
        return;
    if (peer == NULL && (peer = peers_add_stranger(engine, message->from)) == NULL)
        return;
    greet_remember(engine, peer, &greeting);
    if (greeting.your_run != members->run) { /* it may be older than this run */
        if (peer->folder != 0 && greeting.identity == 0)
            (void)greet_check_peer_folder(engine, peer);
        return;
    }
    if (!greet_check_cluster(engine, peer) || !greet_check_own_folder(engine, peer, roster))
        return;
    if (roster->count > 0)
        members_learn(engine, roster);
    if (!greet_check_peer_folder(engine, peer) || !marks_compare(engine, peer))
        return;
    if ((greeting.flags & GREETING_RECOGNISES) != 0)
        marks_witness(engine, peer->id, greeting.mark, true);
    if (peer->state != PEER_RECOGNISED && members->marks.gives_marks)
        peer->needs_answer = true; /* the peer may keep this node's mark from now on */
    peer->state = PEER_RECOGNISED;
    if ((greeting.flags & GREETING_LOADS) != 0 && peer->is_member)
        engine->loading_peers |= engine_member_bit(peer->id);
}
