/* SPDX-License-Identifier: MIT */
/* abilities.c -- tracks what each member can do; see abilities.h. */
#include "abilities.h"

void abilities_on_heartbeat(struct abilities *abilities, decree_node_id from,
                            struct peer_extra extra)
{
    uint32_t bit = roster_seat_bit(from);

    /* Forget members that have left, because their seats are reused. */
    abilities->unable &= abilities->view->seats;
    if (extra.can_load) {
        abilities->loading |= bit;
        abilities->unable &= ~bit;
        abilities->peer_has_checkpoint |= extra.has_checkpoint;
        return;
    }
    if ((abilities->unable & bit) == 0 && extra.greets && abilities->view->can_load)
        effects_report_difference(abilities->out, ENGINE_PEER_CANNOT_LOAD, from);
    abilities->loading &= ~bit;
    abilities->unable |= bit;
}

bool abilities_permit_cut(const struct abilities *abilities)
{
    const struct roster *roster = &abilities->view->metadata.roster;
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
