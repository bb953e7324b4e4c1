/* SPDX-License-Identifier: MIT */
/* founding.c -- see founding.h, which also has the numbered rules that the comments here refer
 * to. */
#include "founding.h"

/* Returns true if the peer on this route knows of no data that this founder could have lost. This
 * is rule 2 of founding.h. There are two ways to learn that:
 *
 * The peer has said so in a message about this group, which sets has_cleared.
 *
 * Or the peer has sent its census, a Bloom filter of the groups on its disk, and no census has this
 * group. A peer that lacks the group cannot have shared it with a disk that this process has
 * lost. */
static bool route_has_cleared(const struct route *route)
{
    return route != NULL &&
           (route->has_cleared || (route->has_census && !route->local->is_in_census));
}

struct founding founding_judge(const struct local_group *local, const struct roster *roster)
{
    const struct roster_member *self = roster_find(roster, local->self);
    struct founding founding = {.is_unproved = self != NULL && roster_added_in(self->id) == 0 &&
                                               (self->flags & ROSTER_STARTED) == 0};

    if (!founding.is_unproved)
        return founding;
    for (uint32_t i = 0; i < roster->count && founding.waits_for == 0; i++) {
        const struct roster_member *member = &roster->members[i];
        const struct route *route = local_group_route(local, member->id);

        if (member == self || (member->flags & ROSTER_REPLACED) != 0)
            continue;
        if ((local->may_have_lost_disk && !route_has_cleared(route)) || route == NULL ||
            !route->is_met)
            founding.waits_for = member->id;
    }
    return founding;
}

/* A founder that may have lost data (is_unproved) may talk to the peer on `route` only if two
 * conditions hold. First, the founder is not waiting for any member's answer. Second, the peer has
 * durably recorded the random number that identifies this process's disk (disk_notes.h). founding.h
 * gives the reasons. */
bool founding_admits(struct founding founding, const struct route *route)
{
    return !founding.is_unproved ||
           (founding.waits_for == 0 && route != NULL && route->has_noted_disk);
}
