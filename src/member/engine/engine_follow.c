/* SPDX-License-Identifier: MIT */
/* engine_follow.c -- fetches decided slots where the core cannot.
 *
 * The core talks only to the members of the last slot that it has applied. A newcomer is not among these, a
 * member that was away for long may know none of the present ones, and the core of a node in doubt is silent.
 * The present members know all of them, and answer their catch_up as usual.
 */
#include "engine_inside.h"

#define DOUBLINGS_MAX 4u /* of the time between two requests for the same slot */

bool follow_lacks_base(const struct engine_members *members, decree_node_id id, decree_slot slot)
{
    if (slot != 1 || (members->standing.roster.flags & ROSTER_HAS_BASE) == 0)
        return false;
    if (roster_added_in(id) != 0)
        return true;
    for (uint32_t i = 0; i < members->peer_count; i++)
        if (members->peers[i].id == id)
            return (members->peers[i].greeting.flags & GREETING_LACKS_BASE) != 0;
    return members->config.lacks_base;
}

void follow_on_decision(struct engine *engine, const struct decree_message *message)
{
    struct decree_event event = {.type = DECREE_EVENT_LEARN};

    if (message->pvalue_count == 0 ||
        follow_lacks_base(engine->members, engine->self, engine->applied + 1))
        return;
    event.u.fetched.count = message->pvalue_count;
    event.u.fetched.pvalues = message->pvalues;
    if (engine_step(engine, &event) == 0)
        engine->members->follow.answered = engine->members->due = true;
}

static bool follow_can_ask(const struct engine *engine, const struct engine_peer *peer)
{
    const struct engine_members *members = engine->members;

    return peers_is_partner(members, peer) && peer->applied > engine->applied &&
           (!members_takes_part(members) || !membership_has(&members->applied, peer->id)) &&
           engine_progress(engine, peer->id).heard;
}

/* The same peer while it answers, otherwise the next one. NULL: none is ahead. */
static const struct engine_peer *follow_choose(struct engine *engine, bool repeats)
{
    struct engine_members *members = engine->members;

    for (uint32_t i = 0; i < members->peer_count; i++) {
        uint32_t turn = (members->follow.turn + i + (repeats ? 1 : 0)) % members->peer_count;

        if (follow_can_ask(engine, &members->peers[turn])) {
            members->follow.turn = turn;
            return &members->peers[turn];
        }
    }
    return NULL;
}

void follow_turn(struct engine *engine)
{
    struct engine_follow *follow = &engine->members->follow;
    struct decree_message message = {.type = DECREE_CATCH_UP,
                                     .slot = engine->applied + 1,
                                     .last = INT64_MAX,
                                     .decided = engine->applied};
    bool repeats = message.slot == follow->asked;
    const struct engine_peer *peer;

    if (engine_transfer_is_moving(engine) ||
        ((repeats || !follow->answered) && engine->now_ns < follow->again_ns))
        return;
    peer = follow_choose(engine, repeats);
    if (peer == NULL)
        return;
    if (!repeats)
        follow->doublings = 0;
    else if (follow->doublings < DOUBLINGS_MAX)
        follow->doublings++;
    follow->asked = message.slot;
    follow->answered = false;
    follow->again_ns = engine->now_ns + (engine->members->heartbeat_ns << follow->doublings);
    message.to = peer->id;
    message.count = repeats;
    engine_send_now(engine, &message);
}
