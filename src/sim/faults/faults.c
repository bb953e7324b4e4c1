/* SPDX-License-Identifier: MIT */
/* faults.c -- a table of the kinds of faults, with the settings that say how often each comes.
 * fault_kinds.h has the functions. */
#include "fault_kinds.h"

#include <assert.h>
#include <stddef.h>

#include "random_range.h"

uint64_t faults_now(const struct faults *faults)
{
    return faults->cluster->world->now_ns;
}

uint64_t faults_time(struct faults *faults, uint64_t mean_ns)
{
    return random_between(&faults->prng, 0, 2 * mean_ns);
}

struct sim_node *faults_pick_node(struct faults *faults)
{
    unsigned top = sim_cluster_top_leader(faults->cluster);

    if (top != 0 && prng_below(&faults->prng, 3) == 0)
        return sim_cluster_node(faults->cluster, top);
    return sim_cluster_node(
        faults->cluster, (unsigned)random_between(&faults->prng, 1, faults->cluster->node_count));
}

typedef void fault_action(struct faults *faults);

struct fault_kind {
    fault_action *action;
    size_t every; /* offset of the mean time in the options */
};

static const struct fault_kind kinds[] = {
    {fault_crash, offsetof(struct sim_options, crash)},
    {fault_blink, offsetof(struct sim_options, crash)},
    {fault_power, offsetof(struct sim_options, power)},
    {fault_pause, offsetof(struct sim_options, pause)},
    {fault_hand_over, offsetof(struct sim_options, hand_over)},
    {fault_members, offsetof(struct sim_options, members)},
    {fault_stall, offsetof(struct sim_options, stall)},
    {fault_disk_full, offsetof(struct sim_options, disk_full)},
    {fault_partition, offsetof(struct sim_options, partition)},
    {fault_clog, offsetof(struct sim_options, clog)},
    {fault_change, offsetof(struct sim_options, change)},
    {fault_wipe, offsetof(struct sim_options, wipe)},
    {fault_damage, offsetof(struct sim_options, damage)},
    {fault_old_copy, offsetof(struct sim_options, old_copy)},
    {fault_diverge, offsetof(struct sim_options, diverge)},
};

#define KIND_COUNT (sizeof(kinds) / sizeof(kinds[0]))

static uint64_t kind_every_ns(const struct faults *faults, size_t kind)
{
    return *(const uint64_t *)(const void *)((const char *)faults->cluster->options +
                                             kinds[kind].every);
}

static void on_fault(void *context, uint64_t kind, void *memory)
{
    struct faults *faults = context;

    (void)memory;
    assert(kind < KIND_COUNT);
    if (faults->ended)
        return;
    kinds[kind].action(faults);
    world_at(faults->cluster->world,
             faults_now(faults) + faults_time(faults, kind_every_ns(faults, kind)), on_fault,
             faults, kind, NULL);
}

void faults_init(struct faults *faults, struct sim_cluster *cluster)
{
    const struct sim_options *options = cluster->options;
    struct network_weather weather = {
        .loss = (uint32_t)options->loss,
        .duplicate = (uint32_t)options->duplicate,
        .reorder = (uint32_t)options->reorder,
        .spike = (uint32_t)options->spike,
        .spike_ns = options->spike_time,
        .delay_ns = options->delay,
        .delay_spread_ns = options->delay_spread,
        .size_max = (uint32_t)options->packet_max,
        .bandwidth = options->bandwidth,
    };

    *faults = (struct faults){.cluster = cluster};
    prng_init(&faults->prng, world_seed(cluster->world, "faults", 0));
    network_set_weather(&cluster->network, &weather);
    faults_set_disks(faults, false);
    admin_init(&faults->admin, cluster);
}

void faults_start(struct faults *faults)
{
    faults_watch_nodes(faults);
    if (faults->cluster->options->roster != 0)
        admin_start(&faults->admin);
    for (size_t kind = 0; kind < KIND_COUNT; kind++)
        if (kind_every_ns(faults, kind) > 0)
            world_at(faults->cluster->world,
                     faults_now(faults) + faults_time(faults, kind_every_ns(faults, kind)),
                     on_fault, faults, kind, NULL);
}

static void faults_bench(struct faults *faults, struct sim_node *node)
{
    switch (node->state == SIM_NODE_DOWN ? 0 : prng_below(&faults->prng, 3)) {
    case 0:
        sim_node_crash(node, true); /* one that is down stops trying to start */
        return;
    case 1:
        sim_node_freeze(node);
        return;
    default:
        for (unsigned other = 1; other <= faults->cluster->node_count; other++)
            network_cut_both(&faults->cluster->network, node->id, other, NETWORK_CUT_SCRIPT);
        return;
    }
}

void faults_end(struct faults *faults, unsigned set)
{
    struct sim_cluster *cluster = faults->cluster;
    uint64_t spread_ns = cluster->options->delay_spread, well_ns = cluster->options->heartbeat / 4;
    /* On a healed network, round trips are short beside a heartbeat. */
    struct network_weather calm = {.delay_ns = cluster->options->delay,
                                   .delay_spread_ns = spread_ns < well_ns ? spread_ns : well_ns};

    faults->ended = true;
    network_set_weather(&cluster->network, &calm);
    network_mend_all(&cluster->network, NETWORK_CUT_PARTITION);
    network_mend_all(&cluster->network, NETWORK_CUT_CLOG);
    network_mend_all(&cluster->network, NETWORK_CUT_SCRIPT);
    faults_set_disks(faults, true);
    sim_trace_put(cluster->trace, faults_now(faults), 0, "HEALED %#x", set >> 1);
    for (unsigned id = 1; id <= cluster->node_count; id++) {
        struct sim_node *node = sim_cluster_node(cluster, id);

        sim_journal_stall(&node->journal, 0);
        if ((set >> id & 1) == 0) {
            faults_bench(faults, node);
            continue;
        }
        sim_node_thaw(node);
        sim_node_restart(node);
    }
}
