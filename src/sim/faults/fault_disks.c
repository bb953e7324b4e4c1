/* SPDX-License-Identifier: MIT */
/* fault_disks.c -- disks that are slow, full, or fail. */
#include "fault_kinds.h"

void fault_stall(struct faults *faults)
{
    struct sim_node *node = faults_pick_node(faults);

    sim_trace_put(faults->cluster->trace, faults_now(faults), node->id, "DISK STALLS");
    sim_journal_stall(&node->journal,
                      faults_now(faults) +
                          faults_time(faults, faults->cluster->options->stall_time));
}

static void on_space(void *context, uint64_t number, void *memory)
{
    struct sim_node *node = context;

    (void)number;
    (void)memory;
    disk_faults(node->disk)->full = false;
}

void faults_fill_disk(struct faults *faults, struct sim_node *node)
{
    uint64_t full_ns = faults_time(faults, faults->cluster->options->disk_full_time);

    disk_faults(node->disk)->full = true;
    world_at(faults->cluster->world, faults_now(faults) + full_ns, on_space, node, 0, NULL);
}

void fault_disk_full(struct faults *faults)
{
    faults_fill_disk(faults, faults_pick_node(faults));
}

void faults_set_disks(struct faults *faults, bool calm)
{
    const struct sim_options *options = faults->cluster->options;
    struct disk_faults moods = {.full = false};

    if (!calm) {
        moods.write_fails = (uint32_t)options->write_fails;
        moods.write_short = (uint32_t)options->write_short;
        moods.sync_fails = (uint32_t)options->sync_fails;
        moods.medium_fails = (uint32_t)options->medium_fails;
    }
    for (unsigned id = 1; id <= faults->cluster->node_count; id++)
        *disk_faults(sim_cluster_node(faults->cluster, id)->disk) = moods;
}
