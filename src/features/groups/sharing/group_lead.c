/* SPDX-License-Identifier: MIT */
/* group_lead.c -- see group_lead.h. */
#include "group_lead.h"

#include "engine_members.h"
#include "give_way.h"

static bool engine_leads(const struct engine *engine)
{
    struct decree_status status;

    engine_status(engine, &status);
    return status.leading;
}

static bool lead_may_move(const struct engine *engine, const struct route *route)
{
    const struct roster *roster = engine_roster(engine);
    const struct roster_member *member = roster_find(roster, route->member);
    struct engine_progress progress = engine_progress(engine, route->member);

    return !engine_lead_is_chosen(engine) && roster->identity != 0 && roster_is_at_rest(roster) &&
           member != NULL && (member->flags & ROSTER_VOTER) != 0 && route->is_up &&
           !route->is_absent && progress.caught_up && !progress.declines_lead &&
           progress.rank == engine_progress(engine, route->local->self).rank &&
           !paxos_has_given_way(engine_log_core(engine), route->member);
}

void group_lead_begin_turn(struct group_lead *lead, struct engine *engine,
                           const struct local_group *local)
{
    const struct route *route = lead->successor == 0 ? NULL
                                                     : local_group_route(local, lead->successor);

    lead->successor = 0;
    lead->hands_over = route != NULL && engine_leads(engine) && lead_may_move(engine, route);
    if (lead->hands_over)
        engine_resign(engine, route->member);
}

/* Detects that the group's engine has begun to hand over its leadership on its own. The process
 * then declines to lead further groups for a while (rule 4 of lead_spread.h). A hand-over to a
 * member with a higher priority for leading (`rank`) is ignored, because it is no sign of trouble
 * in this process. */
void group_lead_on_send(const struct group_lead *lead, struct sharing *sharing,
                        const struct engine *engine, const struct peer_message *message)
{
    const struct decree_message *paxos = message->protocol == PEER_PAXOS ? message->u.paxos : NULL;
    uint64_t now_ns;

    if (paxos == NULL || paxos->type != DECREE_HAND_OVER || lead->hands_over ||
        message->extra.is_requested ||
        engine_progress(engine, paxos->to).rank > engine_progress(engine, paxos->from).rank)
        return;
    now_ns = sharing->executor->now_ns(sharing);
    sharing_lock(sharing);
    lead_spread_decline(&sharing->spread, &sharing->links, now_ns);
    sharing_unlock(sharing);
}

void group_lead_end_turn(struct group_lead *lead, struct sharing *sharing,
                         const struct engine *engine, struct local_group *local, bool falls_asleep,
                         uint64_t now_ns)
{
    bool leads;

    if (now_ns < lead->publish_ns && !falls_asleep)
        return;
    lead->publish_ns = now_ns + sharing->limits.links.heartbeat_ns / 2;
    leads = engine_leads(engine);
    sharing_lock(sharing);
    lead_spread_count(&sharing->links, local, leads);
    for (struct route *route = local->routes; route != NULL; route = route->next)
        route->may_lead = leads && lead_may_move(engine, route);
    sharing_unlock(sharing);
}
