/* SPDX-License-Identifier: MIT */
/* founding.c -- see founding.h, which also has the numbered rules that the comments here refer
 * to. */
#include "founding.h"

/* Returns true if the peer on this route has confirmed that this founder cannot have lost data of
 * the group. The peer says so in a message, or its census, a Bloom filter of the groups on its
 * disk, lacks the group. This is rule 2 of founding.h. */
static bool route_has_cleared(const struct route *route)
{
    return route != NULL &&
           (route->has_cleared || (route->has_census && !route->tenant->is_in_census));
}

struct founding founding_judge(const struct tenant *tenant, const struct roster *roster)
{
    const struct roster_member *self = roster_find(roster, tenant->self);
    struct founding founding = {.is_unproved = self != NULL && roster_added_in(self->id) == 0 &&
                                               (self->flags & ROSTER_STARTED) == 0};

    if (!founding.is_unproved)
        return founding;
    for (uint32_t i = 0; i < roster->count && founding.waits_for == 0; i++) {
        const struct roster_member *member = &roster->members[i];
        const struct route *route = tenant_route(tenant, member->id);

        if (member == self || (member->flags & ROSTER_REPLACED) != 0)
            continue;
        if ((tenant->is_in_doubt && !route_has_cleared(route)) ||
            (tenant->waits_for_founders &&
             (route == NULL || !route->is_met))) /* rule 3 of founding.h */
            founding.waits_for = member->id;
    }
    return founding;
}

/* A founder that may have lost data (is_unproved) can use a route only under two conditions. It
 * waits for no member's answer, and the peer has durably recorded the number of this process's
 * disk. founding.h gives the reasons. */
bool founding_admits(struct founding founding, const struct route *route)
{
    return !founding.is_unproved ||
           (founding.waits_for == 0 && route != NULL && route->has_noted_disk);
}
