/* SPDX-License-Identifier: MIT */
/* roster.c -- looks up members and quorums in a roster; see roster.h. */
#include "roster.h"

#include <assert.h>
#include <string.h>

void roster_init(struct roster *roster, uint32_t founders, struct roster_quorums quorums)
{
    uint32_t majority = founders / 2 + 1;

    assert(founders >= 1 && founders <= DECREE_MEMBERS_MAX);
    quorums = roster_quorum_sizes(quorums, founders);
    if (quorums.prepare == majority && quorums.vote == majority)
        quorums = (struct roster_quorums){0, 0};
    memset(roster, 0, offsetof(struct roster, members));
    roster->count = roster->founders = founders;
    roster->first_quorums = roster->quorums = roster->next_quorums = quorums;
    for (uint32_t i = 0; i < founders; i++)
        roster->members[i] = (struct roster_member){
            .id = i + 1, .flags = ROSTER_VOTER, .public_id = i + 1};
}

void roster_copy(struct roster *roster, const struct roster *from)
{
    assert(from->count <= DECREE_MEMBERS_MAX);
    memmove(roster, from, offsetof(struct roster, members) + from->count * sizeof(*from->members));
}

const struct roster_member *roster_find(const struct roster *roster, decree_node_id id)
{
    for (uint32_t i = 0; i < roster->count; i++)
        if (roster->members[i].id == id)
            return &roster->members[i];
    return NULL;
}

const struct roster_member *roster_find_public(const struct roster *roster, uint64_t public_id)
{
    for (uint32_t i = 0; i < roster->count; i++)
        if (roster->members[i].public_id == public_id &&
            (roster->members[i].flags & ROSTER_REMOVED) == 0)
            return &roster->members[i];
    return NULL;
}

uint32_t roster_set(const struct roster *roster, uint32_t flags)
{
    uint32_t set = 0;

    for (uint32_t i = 0; i < roster->count; i++)
        if ((roster->members[i].flags & flags) != 0)
            set |= 1u << i;
    return set;
}

bool roster_has_dismissed(const struct roster *roster, decree_node_id id)
{
    const struct roster_member *member = roster_find(roster, id);

    if (member == NULL)
        return roster_added_in(id) <= roster->epoch;
    return (member->flags & ROSTER_REPLACED) != 0;
}

bool roster_is_at_rest(const struct roster *roster)
{
    return (roster->flags & ROSTER_MOVING) == 0 &&
           roster_set(roster, ROSTER_JOINING | ROSTER_LEAVING) == 0 &&
           roster->next_quorums.prepare == roster->quorums.prepare &&
           roster->next_quorums.vote == roster->quorums.vote;
}

struct roster_quorums roster_quorum_sizes(struct roster_quorums quorums, uint32_t voters)
{
    uint32_t majority = voters / 2 + 1;

    return (struct roster_quorums){quorums.prepare == 0 ? majority : quorums.prepare,
                                   quorums.vote == 0 ? majority : quorums.vote};
}

bool roster_quorums_fit(struct roster_quorums quorums, uint32_t voters)
{
    struct membership members = {.voters = (1u << voters) - 1};

    assert(voters <= DECREE_MEMBERS_MAX);
    return membership_set_quorums(&members, quorums.prepare, quorums.vote);
}

uint32_t roster_quorums_need(struct roster_quorums quorums, uint32_t voters)
{
    struct roster_quorums sizes = roster_quorum_sizes(quorums, voters);

    return sizes.prepare > sizes.vote ? sizes.prepare : sizes.vote;
}

void roster_membership(const struct roster *roster, decree_node_id self,
                       struct membership *ret_membership)
{
    struct membership members = {.count = roster->count,
                                 .voters = roster_set(roster, ROSTER_VOTER)};
    bool fit = membership_set_quorums(&members, roster->quorums.prepare, roster->quorums.vote);

    assert(fit);
    for (uint32_t i = 0; i < roster->count; i++)
        members.ids[i] = roster->members[i].id;
    members.self = membership_index(&members, self);
    *ret_membership = members;
}
