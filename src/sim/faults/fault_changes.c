/* SPDX-License-Identifier: MIT */
/* fault_changes.c -- operators who ask any node for any change of the roster. */
#include "fault_kinds.h"

#include "random_range.h"

/* Returns a node that the latest roster does not use; 0: none. */
static unsigned changes_draw_unused(struct faults *faults)
{
    const struct sim_cluster *cluster = faults->cluster;
    unsigned set = sim_cluster_everyone(cluster), id = 0;

    for (uint32_t i = 0; i < cluster->roster.count; i++)
        set &= ~(1u << cluster->roster.members[i].contact.port);
    while (set != 0 && (set >> id & 1) == 0)
        id = (unsigned)random_between(&faults->prng, 1, cluster->node_count);
    return id;
}

/* Any set but the empty one, with any quorums that fit. Large sets are more likely: they bear faults. */
static void changes_draw_set(struct faults *faults, struct roster_change *change)
{
    struct roster_quorums quorums = {0, 0};
    unsigned set = 0;

    while (set == 0 || prng_below(&faults->prng, 3) != 0)
        set |= (unsigned)prng_next(&faults->prng) & sim_cluster_everyone(faults->cluster);
    if (prng_below(&faults->prng, 4) == 0) {
        quorums.vote = (uint32_t)random_between(&faults->prng, 1, membership_size(set));
        quorums.prepare = membership_size(set) + 1 - quorums.vote;
    }
    admin_draft_set(set, quorums, change);
}

static void changes_draw(struct faults *faults, struct roster_change *change)
{
    const struct roster_member *target = roster_find(&faults->cluster->roster,
                                                     faults_pick_node(faults)->member.id);
    unsigned unused = changes_draw_unused(faults);
    uint64_t choice = prng_below(&faults->prng, 8);

    *change = (struct roster_change){.target = target == NULL ? 0 : target->public_id,
                                     .count = unused != 0};
    change->strict = prng_below(&faults->prng, 2) == 0;
    change->contacts[0] = sim_member_contact(unused);
    if (target != NULL && (target->flags & ROSTER_VOTER) == 0 && choice < 5) {
        change->kind = ROSTER_PROMOTE;
    } else if (unused != 0 && choice < 3) {
        change->kind = ROSTER_ADD;
        change->learner = choice == 1;
        change->auto_promote = choice == 2;
    } else if (target == NULL || choice < 2 || choice == 7) {
        changes_draw_set(faults, change);
    } else if (choice % 3 == 2) {
        change->kind = ROSTER_REMOVE;
    } else {
        change->kind = ROSTER_REPLACE;
        change->count = unused != 0 && choice != 3;
    }
}

/* Sometimes two operators ask at the same time. */
void fault_change(struct faults *faults)
{
    struct sim_cluster *cluster = faults->cluster;

    for (unsigned count = prng_below(&faults->prng, 4) == 0 ? 2 : 1; count > 0; count--) {
        unsigned asked = sim_cluster_draw_used(cluster, sim_cluster_everyone(cluster),
                                               &faults->prng);
        struct roster_change change;

        changes_draw(faults, &change);
        if (admin_survives_change(&faults->admin, &change))
            admin_ask(&faults->admin, sim_cluster_node(cluster, asked), &change);
    }
}
