/* SPDX-License-Identifier: MIT */
/* fault_copies.c -- an operator copies the disk of a running node, and later puts the copy back.
 *
 * The copy returns only when each other member has seen a later state, because a copy and members that were away
 * may be a quorum that no protocol can stop (member/peers/marks.h). Then the others may lose power or
 * freeze, and the copy may start many times before it meets one of them.
 */
#include "fault_kinds.h"

#include "random_range.h"

#define LONELY_STARTS_MAX 40u /* more than a lineage lists */

/* A copy of a node that is a quorum by itself would ask no witness. */
static bool copy_needs_peers(const struct sim_node *node)
{
    return node->member.can_repair && node->member.kept_epoch == node->cluster->roster.epoch;
}

static bool copy_is_refuted_by(const struct sim_node *node, const struct sim_node *other)
{
    const struct sim_member *member = &node->member;
    struct engine_witness seen;

    if (other->state == SIM_NODE_DOWN || other->member.folder != SIM_FOLDER_WHOLE ||
        roster_find(&node->cluster->roster, other->member.id) == NULL)
        return false;
    seen = engine_witness(other->engine, member->id);
    return seen.is_durable && seen.incarnation == sim_node_status(node).incarnation &&
           (seen.incarnation > member->copy_incarnation || seen.lsn > member->copy_lsn);
}

static bool copy_may_return(const struct faults *faults, const struct sim_node *node)
{
    const struct sim_cluster *cluster = faults->cluster;
    uint32_t witnesses = 0;

    if (node->member.copy_incarnation == 0 || !node->member.can_repair ||
        !roster_is_at_rest(&cluster->roster) || !admin_survives_loss(&faults->admin, node))
        return false;
    for (unsigned i = 0; i < ADMIN_REQUESTS_MAX; i++)
        if (admin_is_pending(&faults->admin, &faults->admin.requests[i]))
            return false;
    for (unsigned id = 1; id <= cluster->node_count; id++) {
        const struct sim_node *other = &cluster->nodes[id];

        if (other == node || other->member.id == 0)
            continue;
        if (!copy_is_refuted_by(node, other))
            return false;
        witnesses++;
    }
    return witnesses > 0 && witnesses + 1 == cluster->roster.count;
}

static void copy_return(struct faults *faults, struct sim_node *node)
{
    uint64_t starts = prng_below(&faults->prng, 2) == 0
                          ? random_magnitude(&faults->prng, 1, LONELY_STARTS_MAX)
                          : 0;

    sim_member_return_copy(node);
    for (; starts > 0; starts--) {
        sim_node_restart(node);
        if (node->state != SIM_NODE_DOWN)
            sim_journal_close(&node->journal);
        sim_node_crash(node, false);
    }
    if (prng_below(&faults->prng, 2) == 0)
        fault_power(faults);
    else if (prng_below(&faults->prng, 2) == 0)
        fault_pause(faults);
    faults_crash_node(faults, node, faults->cluster->options->heartbeat);
}

void fault_old_copy(struct faults *faults)
{
    struct sim_node *node = faults_pick_node(faults);

    if (node->state == SIM_NODE_DOWN || node->member.folder != SIM_FOLDER_WHOLE ||
        node->member.fate != ENGINE_FATE_NONE || sim_tally_has_suspects(faults->cluster))
        return;
    if (copy_may_return(faults, node))
        copy_return(faults, node);
    else if (copy_needs_peers(node) &&
             (node->member.copy_incarnation == 0 || prng_below(&faults->prng, 8) == 0))
        sim_member_copy(node);
}
