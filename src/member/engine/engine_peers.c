/* SPDX-License-Identifier: MIT */
/* engine_peers.c -- the table of the nodes that an engine talks to, and how they are doing. */
#include <assert.h>

#include "engine_inside.h"

#define STRANGERS_MAX 8u
#define STRANGER_ELECTIONS 3u /* so long a stranger gets greetings */

struct engine_peer *peers_find(struct engine_members *members, decree_node_id id)
{
    for (uint32_t i = 0; i < members->peer_count; i++)
        if (members->peers[i].id == id)
            return &members->peers[i];
    return NULL;
}

static struct engine_peer *peers_add(struct engine_members *members, decree_node_id id)
{
    struct engine_peer *peer = &members->peers[members->peer_count];

    assert(members->peer_count < ENGINE_PEERS_MAX);
    members->peer_count++;
    members->new_peers = true;
    *peer = (struct engine_peer){.id = id, .state = PEER_UNKNOWN};
    return peer;
}

static uint64_t peers_stranger_until(const struct engine *engine)
{
    return engine->now_ns + STRANGER_ELECTIONS * engine->members->election_ns;
}

struct engine_peer *peers_add_stranger(struct engine *engine, decree_node_id id)
{
    struct engine_members *members = engine->members;
    struct engine_peer *peer;

    if (members->peer_count >= members->standing.roster.count + STRANGERS_MAX ||
        id == engine->self || id > INT32_MAX || roster_seat(id) == 0)
        return NULL;
    peer = peers_add(members, id);
    peer->until_ns = peers_stranger_until(engine);
    return peer;
}

static void peers_forget_strangers(struct engine_members *members, uint64_t now_ns)
{
    for (uint32_t i = members->peer_count; i-- > 0;) {
        if (members->peers[i].is_member || members->peers[i].until_ns > now_ns)
            continue;
        members->peers[i] = members->peers[--members->peer_count];
        members->new_peers = true;
    }
}

static void peers_admit(struct engine *engine, const struct roster_member *member)
{
    struct engine_members *members = engine->members;
    struct engine_peer *peer = peers_find(members, member->id);

    if (peer == NULL && members->peer_count == ENGINE_PEERS_MAX)
        peers_forget_strangers(members, UINT64_MAX);
    if (peer == NULL)
        peer = peers_add(members, member->id);
    peer->is_member = true;
    if (member->folder == 0)
        return;
    peer->folder = member->folder;
    if (peer->state == PEER_RECOGNISED && peer->greeting.folder != member->folder)
        peer->state = PEER_UNKNOWN;
}

/* A member that has left stays for a while if it runs, so that it hears of its removal. */
void peers_follow_roster(struct engine *engine)
{
    struct engine_members *members = engine->members;
    const struct roster *roster = &members->standing.roster;

    for (uint32_t i = 0; i < members->peer_count; i++) {
        struct engine_peer *peer = &members->peers[i];

        if (peer->is_member)
            peer->until_ns = engine_progress(engine, peer->id).heard ? peers_stranger_until(engine)
                                                                     : 0;
        peer->is_member = false;
    }
    engine->peers = engine_member_bit(engine->self);
    for (uint32_t i = 0; i < roster->count; i++) {
        const struct roster_member *member = &roster->members[i];

        if (member->id == engine->self || (member->flags & ROSTER_REPLACED) != 0)
            continue;
        peers_admit(engine, member);
        engine->peers |= engine_member_bit(member->id);
    }
    engine->loading_peers &= engine->peers;
    peers_forget_strangers(members, engine->now_ns);
    members->new_peers = true; /* an address may have changed */
}

void peers_tick(struct engine *engine)
{
    struct engine_members *members = engine->members;

    peers_forget_strangers(members, engine->now_ns);
    if (engine->now_ns - members->sampled_ns < members->election_ns / 2)
        return;
    members->sampled_ns = engine->now_ns;
    members->recent[1] = members->recent[0];
    members->recent[0] = engine->applied;
}

/* A release without greetings would take a roster in the log for a command of the state machine. */
bool peers_is_partner(const struct engine_members *members, const struct engine_peer *peer)
{
    if (peer == NULL || !peer->is_member)
        return false;
    return peer->state == PEER_RECOGNISED ||
           (peer->state == PEER_OLD_RELEASE && members->standing.roster.identity == 0);
}

static void peers_on_old_release(struct engine *engine, struct engine_peer *peer)
{
    struct engine_members *members = engine->members;

    peer->state = PEER_OLD_RELEASE;
    marks_hear(engine);
    if (members->standing.roster.identity != 0) {
        members_report(engine, ENGINE_EVENT_PEER_OLD_RELEASE, peer->id, 0);
    } else if (members->standing.fresh) {
        members->standing.fresh = false;
        members->unsaved = members->due = true;
    }
}

void peers_on_heartbeat(struct engine *engine, struct engine_peer *peer,
                        const struct decree_message *heartbeat)
{
    if (heartbeat->last != HEARTBEAT_GREETS && peer->state != PEER_OLD_RELEASE)
        peers_on_old_release(engine, peer);
    peer->heard_ns = engine->now_ns;
    peer->applied = heartbeat->decided;
}

void peers_on_unreachable(struct engine *engine, decree_node_id id)
{
    struct engine_peer *peer = engine->members == NULL ? NULL : peers_find(engine->members, id);

    if (peer != NULL)
        peer->heard_ns = 0;
}

decree_node_id engine_peer(const struct engine *engine, uint32_t index,
                           const struct roster_contact **ret_contact)
{
    const struct engine_members *members = engine->members;
    const struct engine_peer *peer;
    const struct roster_member *member;

    if (index >= members->peer_count)
        return 0;
    peer = &members->peers[index];
    member = roster_find(&members->standing.roster, peer->id);
    *ret_contact = member != NULL ? &member->contact : &peer->greeting.contact;
    return peer->id;
}

/* A member has caught up if it has what this node had up to an election timeout ago. */
static struct engine_progress peers_progress(const struct engine *engine, decree_node_id member)
{
    struct engine_members *members = engine->members;
    const struct engine_peer *peer = peers_find(members, member);
    struct engine_progress progress = {.heard = false};

    if (member == engine->self)
        return (struct engine_progress){.heard = true,
                                        .caught_up = members_takes_part(members),
                                        .in_doubt = members->standing.doubt != 0,
                                        .applied = engine->applied};
    if (peer == NULL)
        return progress;
    progress.emptied = peer->state == PEER_EMPTIED;
    if (!peers_is_partner(members, peer))
        return progress;
    progress.heard = peer->heard_ns != 0 && engine->now_ns - peer->heard_ns < members->election_ns;
    progress.in_doubt = peer->greeting.doubt != 0;
    progress.applied = peer->applied;
    progress.caught_up = progress.heard && !progress.in_doubt &&
                         peer->greeting.applied_epoch >= roster_added_in(member) &&
                         peer->applied >= members->recent[1];
    return progress;
}

struct engine_progress engine_progress(const struct engine *engine, decree_node_id member)
{
    return engine_catch_up_progress(engine, member, peers_progress(engine, member));
}

struct roster_health peers_health(const struct engine *engine)
{
    const struct roster *roster = engine_roster(engine);
    struct roster_health health = {0, 0};

    for (uint32_t i = 0; i < roster->count; i++) {
        struct engine_progress progress = engine_progress(engine, roster->members[i].id);
        uint32_t seat = engine_member_bit(roster->members[i].id);

        health.running |= progress.heard && !progress.in_doubt ? seat : 0;
        health.caught_up |= progress.caught_up ? seat : 0;
    }
    return health;
}

bool engine_all_know_users(const struct engine *engine, const char **ret_name)
{
    const struct roster *roster = engine_roster(engine);

    *ret_name = NULL;
    for (uint32_t i = 0; i < roster->count; i++) {
        const struct roster_member *member = &roster->members[i];
        const struct engine_peer *peer = peers_find(engine->members, member->id);
        bool has_greeted;

        if (peer == NULL || !peer->is_member)
            continue;
        has_greeted = peer->greeting.mark.run != 0;
        if ((has_greeted && (peer->greeting.flags & GREETING_USERS) == 0) ||
            (peer->state == PEER_OLD_RELEASE && roster->identity == 0)) {
            *ret_name = member->contact.name;
            return false;
        }
    }
    return roster->identity != 0;
}

/* flag: one that 0.3.0 has. */
static bool peers_all_have(const struct engine *engine, enum greeting_flag flag)
{
    const struct engine_members *members = engine->members;

    for (uint32_t i = 0; i < members->peer_count; i++) {
        const struct engine_peer *peer = &members->peers[i];
        bool has_flag = peer->greeting.mark.run != 0 ? (peer->greeting.flags & flag) != 0
                                                     : marks_saw_release_3(engine, peer->id);

        if (peer->is_member && (!has_flag || peer->state == PEER_OLD_RELEASE))
            return false;
    }
    return true;
}

bool engine_all_know_runs(const struct engine *engine)
{
    return peers_all_have(engine, GREETING_RUNS);
}

bool engine_all_have_release_3(const struct engine *engine)
{
    return peers_all_have(engine, GREETING_RELEASE_3);
}
