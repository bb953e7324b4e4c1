/* SPDX-License-Identifier: MIT */
/* roster_move.c -- the steps by which the votes pass to other members; see roster_change.h. */
#include <assert.h>

#include "roster_change.h"

uint32_t roster_set_of_seats(const struct roster *roster, uint32_t seats)
{
    uint32_t set = 0;

    for (uint32_t i = 0; i < roster->count; i++)
        set |= (seats >> roster_seat(roster->members[i].id) & 1) << i;
    return set;
}

void roster_drop(struct roster *next, uint32_t set)
{
    uint32_t kept = 0;

    assert((set & roster_set(next, ROSTER_VOTER)) == 0);
    for (uint32_t i = 0; i < next->count; i++)
        if ((set >> i & 1) == 0)
            next->members[kept++] = next->members[i];
    next->count = kept;
}

void roster_begin_move(struct roster *next)
{
    assert((next->flags & ROSTER_MOVING) == 0);
    next->flags |= ROSTER_MOVING;
    next->era++;
    next->quorums_before = roster_quorum_sizes(next->quorums,
                                               membership_size(roster_set(next, ROSTER_VOTER)));
    for (uint32_t i = 0; i < next->count; i++)
        if ((next->members[i].flags & ROSTER_VOTER) != 0)
            next->members[i].flags |= ROSTER_WAS_VOTER;
}

/* The voters after the next step, as a set; 0: no step is due. While nothing else changes, a learner does
 * not wait for slower ones. */
static uint32_t roster_due_voters(const struct roster *next, struct roster_health health)
{
    uint32_t joining = roster_set(next, ROSTER_JOINING), leaving = roster_set(next, ROSTER_LEAVING);
    uint32_t ready = joining & roster_set(next, ROSTER_STARTED) &
                     roster_set_of_seats(next, health.caught_up);
    bool only_grows = leaving == 0 && next->next_quorums.prepare == next->quorums.prepare &&
                      next->next_quorums.vote == next->quorums.vote;

    if (only_grows ? ready == 0 : ready != joining)
        return 0;
    return (roster_set(next, ROSTER_VOTER) & ~leaving) | ready;
}

static bool roster_has_enough(const struct roster *roster, struct roster_health health,
                              uint32_t voters, struct roster_quorums quorums)
{
    return membership_size(voters & roster_set_of_seats(roster, health.running)) >=
           roster_quorums_need(quorums, membership_size(voters));
}

bool roster_is_stuck(const struct roster *roster, struct roster_health health)
{
    return (roster->flags & ROSTER_MOVING) != 0 &&
           !roster_has_enough(roster, health, roster_set(roster, ROSTER_WAS_VOTER),
                              roster->quorums_before);
}

uint32_t roster_awaited(const struct roster *roster, struct roster_health health)
{
    if (!roster_is_stuck(roster, health))
        return 0;
    return roster_set(roster, ROSTER_WAS_VOTER) & ~roster_set_of_seats(roster, health.running);
}

bool roster_advance(struct roster *next, struct roster_health health)
{
    uint32_t voters = roster_due_voters(next, health), count = membership_size(voters);

    if (!roster_quorums_fit(next->next_quorums, count) ||
        !roster_has_enough(next, health, voters, next->next_quorums))
        return false;
    roster_begin_move(next);
    next->quorums = next->next_quorums;
    for (uint32_t i = 0; i < next->count; i++) {
        uint32_t *flags = &next->members[i].flags;

        if ((voters >> i & 1) != 0)
            *flags = (*flags & ~(uint32_t)ROSTER_JOINING) | ROSTER_VOTER;
        else if ((*flags & ROSTER_LEAVING) != 0)
            *flags = (*flags & ~(uint32_t)(ROSTER_LEAVING | ROSTER_VOTER)) | ROSTER_REMOVED;
    }
    return true;
}

void roster_settle(struct roster *next)
{
    assert((next->flags & ROSTER_MOVING) != 0);
    next->flags &= ~(uint32_t)ROSTER_MOVING;
    next->quorums_before = (struct roster_quorums){0, 0};
    roster_drop(next, roster_set(next, ROSTER_REMOVED));
    for (uint32_t i = 0; i < next->count; i++)
        next->members[i].flags &= ~(uint32_t)ROSTER_WAS_VOTER;
}
