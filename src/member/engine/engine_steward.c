/* SPDX-License-Identifier: MIT */
/* engine_steward.c -- the changes of the roster that a leader makes by itself: it gives the cluster its
 * identity, records the folders of members, promotes learners, and begins and ends moves.
 *
 * All that it needs is in the roster and in the greetings. So the next leader continues where this one stops.
 */
#include <string.h>

#include "engine_inside.h"

#define FOUNDERS_ELECTIONS 3u /* so long a new cluster waits for a founder that has not started */

/* The last greeting of a member; NULL if it is not recognised. own: that of this node. */
static const struct greeting *steward_greeting(const struct engine *engine, decree_node_id id,
                                               const struct greeting *own)
{
    const struct engine_peer *peer = peers_find(engine->members, id);

    if (id == engine->self)
        return own;
    if (peer == NULL || peer->state != PEER_RECOGNISED || peer->greeting.folder != peer->folder)
        return NULL;
    return &peer->greeting;
}

/* Returns true if the member has changed. */
static bool steward_note_member(struct roster_member *member, const struct greeting *greeting)
{
    const struct roster_contact *contact = &greeting->contact;
    bool changed = (member->flags & ROSTER_STARTED) == 0;

    if (changed) {
        member->flags |= ROSTER_STARTED;
        member->folder = greeting->folder;
        memcpy(member->contact.name, contact->name, sizeof(contact->name));
    }
    if ((member->flags & ROSTER_PINNED) != 0 || contact->port == 0 ||
        (member->contact.port == contact->port &&
         strcmp(member->contact.host, contact->host) == 0 &&
         roster_contact_is_https(&member->contact) == roster_contact_is_https(contact)))
        return changed;
    member->contact = *contact;
    return true;
}

bool steward_draft(struct engine *engine)
{
    struct engine_members *members = engine->members;
    struct roster *next = &members->scratch;
    bool changed = false, fresh = true;
    struct greeting own;

    greet_describe(engine, &own);
    roster_copy(next, &members->standing.roster);
    next->epoch++;
    for (uint32_t i = 0; i < next->count; i++) {
        const struct greeting *greeting = steward_greeting(engine, next->members[i].id, &own);

        if (greeting == NULL)
            continue;
        changed = steward_note_member(&next->members[i], greeting) || changed;
        fresh = fresh && (greeting->flags & GREETING_FRESH) != 0;
    }
    if (next->identity == 0) {
        next->identity = prng_next(&members->prng) | 1;
        next->flags |= fresh ? ROSTER_FRESH : 0u;
    }
    return changed;
}

/* The first roster locks out releases without rosters. So it waits until all founders have greeted, unless
 * the cluster is new. Volatile nodes recognise each other from memory, and use no slot for it. */
static bool steward_may_found(const struct engine *engine)
{
    const struct engine_members *members = engine->members;
    bool all = true;

    if (members->config.saves_slots && members->standing.roster.count == 1)
        return false;
    for (uint32_t i = 0; i < members->peer_count; i++) {
        const struct engine_peer *peer = &members->peers[i];

        if (peer->is_member && (peer->state == PEER_UNKNOWN || peer->state == PEER_OLD_RELEASE))
            all = false;
    }
    return !members->config.is_volatile && (all || ((members->scratch.flags & ROSTER_FRESH) != 0 &&
                                                    engine->now_ns - members->started_ns >=
                                                        FOUNDERS_ELECTIONS * members->election_ns));
}

/* Returns true if enough voters have done their part of the move. A voter without registers has no copy of
 * them, so it counts only if the registers cannot work anyway. */
static bool steward_has_moved(const struct engine *engine)
{
    const struct roster *roster = engine_roster(engine);
    uint32_t voters = roster_set(roster, ROSTER_VOTER),
             before = roster_set(roster, ROSTER_WAS_VOTER);
    uint32_t need = roster_quorums_need(roster->quorums, membership_size(voters));
    uint32_t moved = 0, applied = 0, without = 0;
    struct greeting own;

    greet_describe(engine, &own);
    for (uint32_t i = 0; i < roster->count; i++) {
        const struct greeting *greeting = steward_greeting(engine, roster->members[i].id, &own);

        if (greeting == NULL)
            continue;
        moved |= (greeting->moved_era == roster->era ? 1u : 0u) << i;
        applied |= (greeting->applied_epoch == roster->epoch ? 1u : 0u) << i;
        without |= ((greeting->flags & GREETING_REGISTERS) == 0 ? 1u : 0u) << i;
    }
    if (membership_size(voters & ~without) < need ||
        membership_size(before & ~without) < roster_quorums_need(roster->quorums_before, 0))
        return membership_size(voters & (moved | (applied & ~without))) >= need;
    return membership_size(voters & moved & ~without) >= need;
}

/* Begins a move among the same voters for members in doubt; see engine_repair.h. */
static bool steward_renew(struct engine *engine)
{
    struct roster *next = &engine->members->scratch;
    bool due = false;

    for (uint32_t i = 0; i < next->count; i++) {
        struct roster_member *member = &next->members[i];
        const struct greeting *greeting = steward_greeting(engine, member->id, NULL);

        if (greeting == NULL || (greeting->flags & GREETING_RENEW) == 0 ||
            greeting->doubt <= member->renewed)
            continue;
        member->renewed = greeting->doubt;
        member->renewed_era = next->era + 1;
        due = true;
    }
    if (due)
        roster_begin_move(next);
    return due;
}

static struct roster_health steward_health(const struct engine *engine)
{
    const struct engine_members_config *config = &engine->members->config;
    const struct roster *roster = engine_roster(engine);
    struct roster_health health = peers_health(engine);

    for (uint32_t i = 0; i < roster->count && config->may_promote != NULL; i++) {
        const struct roster_member *member = &roster->members[i];

        if ((member->flags & ROSTER_JOINING) != 0 && !config->may_promote(config->context, member))
            health.caught_up &= ~engine_member_bit(member->id);
    }
    return health;
}

bool steward_next_step(struct engine *engine)
{
    struct roster *next = &engine->members->scratch;
    bool changed = steward_draft(engine);

    if (engine_roster(engine)->identity == 0)
        return steward_may_found(engine);
    if ((next->flags & ROSTER_MOVING) == 0)
        return steward_renew(engine) || roster_advance(next, steward_health(engine)) || changed;
    if (!steward_has_moved(engine))
        return changed;
    roster_settle(next);
    return true;
}
