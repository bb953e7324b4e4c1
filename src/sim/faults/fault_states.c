/* SPDX-License-Identifier: MIT */
/* fault_states.c -- the state of one node becomes wrong, if the others can repair it; see sim_tally.h. */
#include "fault_kinds.h"

#include "random_range.h"

void fault_diverge(struct faults *faults)
{
    struct sim_node *node = faults_pick_node(faults);
    enum tally_fault fault = (enum tally_fault)random_between(&faults->prng, TALLY_WRONG_APPLY,
                                                              TALLY_OTHER_COMMANDS);

    if (sim_tally_has_suspects(faults->cluster) || node->state == SIM_NODE_DOWN ||
        node->member.folder != SIM_FOLDER_WHOLE || node->member.fate != ENGINE_FATE_NONE ||
        !node->member.can_repair || !admin_survives_loss(&faults->admin, node))
        return;
    sim_tally_spoil(node, fault);
    if (fault == TALLY_OTHER_COMMANDS)
        faults_crash_node(faults, node, faults->cluster->options->heartbeat);
}
