/* SPDX-License-Identifier: MIT */
/* margin.c -- see margin.h. */
#include "margin.h"

#include <assert.h>

/* The search tries each subset of the voters that have cut links. That takes exponential time, so
 * it is done for at most this many such voters. */
#define SEARCHED_MAX 14u

/* Returns true if a voter of the set reaches a quorum within it. reaches[i] is the set of voters that voter i reaches in
 * both directions, itself included. */
static bool set_can_decide(const uint32_t *reaches, uint32_t set, uint32_t needed)
{
    for (uint32_t i = 0; i < MARGIN_MEMBERS_MAX; i++)
        if ((set >> i & 1) != 0 && margin_count(reaches[i] & set) >= needed)
            return true;
    return false;
}

/* Returns the size of the largest set of voters that could not decide if only they were left.
 * Any set that is smaller than a quorum cannot. Among the other sets, only those are searched in
 * which every voter has a cut link, because a voter without one would reach the whole set. */
static uint32_t largest_stopped_set(const uint32_t *reaches, uint32_t voters, uint32_t needed)
{
    uint32_t largest = needed - 1, with_cuts = 0, cuts_most = 0;

    for (uint32_t i = 0; i < MARGIN_MEMBERS_MAX; i++) {
        uint32_t cuts = (voters >> i & 1) != 0 ? margin_count(voters & ~reaches[i]) : 0;

        with_cuts |= (uint32_t)(cuts > 0) << i;
        cuts_most = cuts > cuts_most ? cuts : cuts_most;
    }
    if (margin_count(with_cuts) > SEARCHED_MAX)
        return largest + cuts_most;
    for (uint32_t set = with_cuts; set != 0; set = (set - 1) & with_cuts)
        if (margin_count(set) > largest && !set_can_decide(reaches, set, needed))
            largest = margin_count(set);
    return largest;
}

struct margin margin_of(const struct margin_links *links)
{
    uint32_t reaches[MARGIN_MEMBERS_MAX] = {0}, voters = links->voters, led = 0, stopped;
    struct margin margin = {.works = false};

    assert(links->needed > 0);
    for (uint32_t i = 0; i < MARGIN_MEMBERS_MAX; i++) {
        for (uint32_t j = 0; j < MARGIN_MEMBERS_MAX && (voters >> i & 1) != 0; j++)
            if (i == j || (links->hears[i] >> j & links->hears[j] >> i & 1) != 0)
                reaches[i] |= voters & UINT32_C(1) << j;
        if (margin_count(reaches[i]) > margin.running)
            margin.running = margin_count(reaches[i]);
        if (margin_count(reaches[i]) >= links->needed)
            led |= reaches[i];
    }
    if (led == 0)
        return margin;
    margin.works = true;
    margin.running = margin_count(led);
    stopped = largest_stopped_set(reaches, voters, links->needed);
    margin.survives = margin_count(voters) > stopped ? margin_count(voters) - stopped - 1 : 0;
    for (uint32_t i = 0; i < MARGIN_MEMBERS_MAX; i++)
        if (!set_can_decide(reaches, voters & ~(UINT32_C(1) << i), links->needed))
            margin.critical |= UINT32_C(1) << i;
    return margin;
}
