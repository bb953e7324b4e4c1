/* SPDX-License-Identifier: MIT */
/* engine_abilities.c -- see engine_abilities.h. */
#include "engine_abilities.h"

#include "engine_inside.h"

#define HAS_CHECKPOINT 2u
#define REPORT_NS UINT64_C(10000000000)

static void abilities_report(const struct engine *engine, enum engine_difference difference,
                             decree_node_id peer)
{
    if (engine->hooks.on_difference != NULL)
        engine->hooks.on_difference(engine->hooks.context, difference, peer);
}

static bool abilities_have_identity(const struct engine *engine)
{
    return engine->members != NULL && engine_roster(engine)->identity != 0;
}

uint32_t abilities_describe(const struct engine *engine)
{
    if (!engine_can_load(engine))
        return 0;
    return engine->has_checkpoint ? HAS_CHECKPOINT : 1;
}

static void abilities_note_registers(struct engine *engine, decree_node_id id)
{
    const struct engine_peer *peer = peers_find(engine->members, id);
    uint32_t *without = &engine->abilities.without_registers, bit = engine_member_bit(id);

    if (peer == NULL || peer->state != PEER_RECOGNISED ||
        (peer->greeting.flags & GREETING_REGISTERS) != 0) {
        *without &= ~bit;
    } else if ((*without & bit) == 0) {
        *without |= bit;
        abilities_report(engine, ENGINE_PEER_WITHOUT_REGISTERS, id);
    }
}

void abilities_on_heartbeat(struct engine *engine, const struct decree_message *heartbeat)
{
    struct engine_abilities *abilities = &engine->abilities;
    uint32_t bit = engine_member_bit(heartbeat->from);

    abilities->unable &= engine->peers; /* a later member may get the seat of one that has left */
    abilities->without_registers &= engine->peers;
    if (engine->members != NULL && engine->registers != NULL)
        abilities_note_registers(engine, heartbeat->from);
    if (heartbeat->count > 0) {
        engine->loading_peers |= bit;
        abilities->unable &= ~bit;
        abilities->peer_has_checkpoint |= heartbeat->count == HAS_CHECKPOINT;
        return;
    }
    if ((abilities->unable & bit) == 0 && heartbeat->last == HEARTBEAT_GREETS &&
        engine_can_load(engine))
        abilities_report(engine, ENGINE_PEER_CANNOT_LOAD, heartbeat->from);
    engine->loading_peers &= ~bit;
    abilities->unable |= bit;
}

bool abilities_permit_cut(const struct engine *engine)
{
    uint32_t silent = engine->peers & ~engine->loading_peers;
    const struct roster *roster;

    if (engine->loading_peers == engine->peers)
        return true;
    if (!abilities_have_identity(engine) || (silent & engine->abilities.unable) != 0)
        return false;
    if (engine->abilities.peer_has_checkpoint)
        return true;
    roster = engine_roster(engine);
    return (roster_set_of_seats(roster, silent) & roster_set(roster, ROSTER_STARTED)) == 0;
}

bool abilities_delay_cut(const struct engine *engine)
{
    return (engine->abilities.unable & engine->peers) != 0 && !engine->has_checkpoint &&
           !engine->needs_checkpoint;
}

bool abilities_may_offer(const struct engine *engine, decree_node_id to)
{
    return (engine->loading_peers & engine_member_bit(to)) != 0 || abilities_have_identity(engine);
}

void abilities_report_rarely(struct engine *engine, enum engine_difference difference,
                             decree_node_id peer)
{
    if (engine->now_ns < engine->abilities.report_ns)
        return;
    engine->abilities.report_ns = engine->now_ns + REPORT_NS;
    abilities_report(engine, difference, peer);
}

bool abilities_lack_registers(const struct engine *engine, enum decree_register_operation operation)
{
    const struct roster *roster;
    struct roster_quorums sizes;
    uint32_t voters, serving;

    if (engine->abilities.without_registers == 0)
        return false;
    roster = engine_roster(engine);
    voters = roster_set(roster, ROSTER_VOTER);
    sizes = roster_quorum_sizes(roster->quorums, membership_size(voters));
    serving = membership_size(voters &
                              ~roster_set_of_seats(roster, engine->abilities.without_registers));
    return serving < sizes.prepare || (serving < sizes.vote && (operation == DECREE_REGISTER_SET ||
                                                                operation == DECREE_REGISTER_CAS));
}
