/* SPDX-License-Identifier: MIT */
/* fault_folders.c -- data folders that are wiped or damaged, as far as the cluster can survive it. */
#include "fault_kinds.h"

#include "folder_damage.h"
#include "random_range.h"

#define AWAY_ELECTIONS 4u /* long enough for a renewal */

void fault_wipe(struct faults *faults)
{
    struct sim_cluster *cluster = faults->cluster;
    struct sim_node *node = faults_pick_node(faults);

    if (sim_member_is_lost(&node->member) || !sim_member_is_known(cluster, &node->member) ||
        !admin_survives_loss(&faults->admin, node))
        return;
    faults_crash_node(faults, node, cluster->options->heartbeat);
    sim_member_wipe(node);
}

/* A lost end is noticed only if the end mark was written (journal/format.h). So the power stays on, and a node
 * whose writes may have failed stops in order. */
void fault_damage(struct faults *faults)
{
    static const char *const texts[] = {"", "SEGMENT ROTS", "CHECKPOINT ROTS", "SEGMENT DELETED",
                                        "END OVERWRITTEN"};
    const struct sim_options *options = faults->cluster->options;
    struct sim_node *node = faults_pick_node(faults), *other = faults_pick_node(faults);
    enum folder_damage damage = (enum folder_damage)random_between(
        &faults->prng, FOLDER_SEGMENT_ROTS, FOLDER_END_OVERWRITTEN);

    if (node->state == SIM_NODE_DOWN || node->member.folder != SIM_FOLDER_WHOLE ||
        !node->member.can_repair || sim_journal_owes_members(&node->journal) ||
        !admin_survives_loss(&faults->admin, node))
        return;
    if (options->write_fails != 0 || options->disk_full != 0 || options->checkpoint_crash != 0)
        sim_journal_close(&node->journal);
    faults_crash_node(faults, node, options->heartbeat);
    folder_damage(node->disk, damage, &faults->prng);
    node->member.folder = SIM_FOLDER_DAMAGED;
    sim_trace_put(faults->cluster->trace, faults_now(faults), node->id, "%s", texts[damage]);
    if (other != node && prng_below(&faults->prng, 4) == 0)
        faults_crash_node(faults, other, AWAY_ELECTIONS * options->election);
}
