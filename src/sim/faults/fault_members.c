/* SPDX-License-Identifier: MIT */
/* fault_members.c -- an operator who changes the members that vote, and the sizes of quorums. All nodes stay
 * members, so the others are learners. */
#include "fault_kinds.h"

#include "random_range.h"

/* Any set but the empty one, in any order, with any quorums that fit. */
static void draw_members(struct faults *faults, struct decree_members *members)
{
    uint32_t count = faults->cluster->node_count, voters = 0;
    uint32_t all = (1u << count) - 1;

    *members = (struct decree_members){.count = count};
    for (uint32_t i = 0; i < count; i++) {
        uint32_t place = (uint32_t)random_between(&faults->prng, 0, i);

        members->ids[i] = members->ids[place];
        members->ids[place] = i + 1;
    }
    while (voters == 0)
        voters = (uint32_t)prng_next(&faults->prng) & all;
    members->learners = all & ~voters;
    if (prng_below(&faults->prng, 2) == 0)
        return;
    count = (uint32_t)__builtin_popcount(voters);
    members->vote_quorum = (uint32_t)random_between(&faults->prng, 1, count);
    members->prepare_quorum = count + 1 - members->vote_quorum;
}

/* Sometimes two operators ask at the same time. */
void fault_members(struct faults *faults)
{
    uint64_t count = prng_below(&faults->prng, 3) == 0 ? 2 : 1;

    for (; count > 0; count--) {
        struct decree_members members;

        draw_members(faults, &members);
        sim_node_configure(faults_pick_node(faults), &members);
    }
}
