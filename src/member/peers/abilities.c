/* SPDX-License-Identifier: MIT */
/* abilities.c -- tracks what each member can do; see abilities.h. */
#include "abilities.h"

static void abilities_report(struct abilities *abilities, enum engine_difference kind,
                             decree_node_id peer)
{
    effects_add(abilities->out, (struct effect){EFFECT_DIFFERENCE, {.difference = {kind, peer}}});
}

void abilities_on_heartbeat(struct abilities *abilities, decree_node_id from,
                            struct peer_extra extra, const struct peer *peer)
{
    uint32_t bit = roster_seat_bit(from);

    /* Forget members that have left, because their seats are reused. */
    abilities->unable &= abilities->view->seats;
    abilities->without_registers &= abilities->view->seats;
    if (peer == NULL || peer->state != PEER_RECOGNISED || peer->greeting.has_registers) {
        abilities->without_registers &= ~bit;
    } else if ((abilities->without_registers & bit) == 0) {
        abilities->without_registers |= bit;
        abilities_report(abilities, ENGINE_PEER_WITHOUT_REGISTERS, from);
    }
    if (extra.can_load) {
        abilities->loading |= bit;
        abilities->unable &= ~bit;
        abilities->peer_has_checkpoint |= extra.has_checkpoint;
        return;
    }
    if ((abilities->unable & bit) == 0 && extra.greets && abilities->view->can_load)
        abilities_report(abilities, ENGINE_PEER_CANNOT_LOAD, from);
    abilities->loading &= ~bit;
    abilities->unable |= bit;
}

bool abilities_permit_cut(const struct abilities *abilities)
{
    const struct roster *roster = &abilities->view->standing.roster;
    uint32_t silent = abilities->view->seats & ~abilities->loading;

    if (abilities->loading == abilities->view->seats)
        return true;
    if (roster->identity == 0 || (silent & abilities->unable) != 0)
        return false;
    if (abilities->peer_has_checkpoint)
        return true;
    return (roster_set_of_seats(roster, silent) & roster_set(roster, ROSTER_STARTED)) == 0;
}

bool abilities_delay_cut(const struct abilities *abilities)
{
    return (abilities->unable & abilities->view->seats) != 0;
}

bool abilities_lack_registers(const struct abilities *abilities,
                              enum decree_register_operation operation)
{
    const struct roster *roster = &abilities->view->standing.roster;
    struct roster_quorums sizes;
    uint32_t voters, serving;

    if (abilities->without_registers == 0)
        return false;
    voters = roster_set(roster, ROSTER_VOTER);
    sizes = roster_quorum_sizes(roster->quorums, membership_size(voters));
    serving = membership_size(voters & ~roster_set_of_seats(roster, abilities->without_registers));
    return serving < sizes.prepare || (serving < sizes.vote && (operation == DECREE_REGISTER_SET ||
                                                                operation == DECREE_REGISTER_CAS));
}
