/* SPDX-License-Identifier: MIT */
/* fault_links.c -- partitions, and single links that fall silent. */
#include "fault_kinds.h"

#include "random_range.h"

static void on_partition_over(void *context, uint64_t number, void *memory)
{
    struct faults *faults = context;

    (void)number;
    (void)memory;
    if (faults->ended)
        return;
    network_mend_all(&faults->cluster->network, NETWORK_CUT_PARTITION);
    sim_trace_put(faults->cluster->trace, faults_now(faults), 0, "partition over");
}

/* side: the nodes of one side. one_way: only messages from that side to the other are lost. */
static void partition_sides(struct faults *faults, unsigned side, bool one_way)
{
    struct network *network = &faults->cluster->network;

    for (unsigned from = 1; from <= network->node_count; from++) {
        for (unsigned to = 1; to <= network->node_count; to++) {
            bool out = (side >> from & 1) != 0 && (side >> to & 1) == 0;

            if (out)
                network_cut(network, from, to, NETWORK_CUT_PARTITION);
            if (out && !one_way)
                network_cut(network, to, from, NETWORK_CUT_PARTITION);
        }
    }
    sim_trace_put(faults->cluster->trace, faults_now(faults), 0, "%s %#x",
                  one_way ? "one way" : "partition", side >> 1);
}

/* Cuts each link by itself, which leaves bridges, chains and worse. */
static void partition_links(struct faults *faults, bool one_way)
{
    struct network *network = &faults->cluster->network;

    for (unsigned from = 1; from <= network->node_count; from++) {
        for (unsigned to = 1; to <= network->node_count; to++) {
            if (from == to || prng_below(&faults->prng, 4) != 0)
                continue;
            sim_trace_put(faults->cluster->trace, faults_now(faults), 0, "cut %u-%u", from, to);
            network_cut(network, from, to, NETWORK_CUT_PARTITION);
            if (!one_way)
                network_cut(network, to, from, NETWORK_CUT_PARTITION);
        }
    }
}

void faults_isolate(struct faults *faults, const struct sim_node *node)
{
    network_mend_all(&faults->cluster->network, NETWORK_CUT_PARTITION);
    partition_sides(faults, 1u << node->id, false);
}

static void end_partition_later(struct faults *faults)
{
    world_at(faults->cluster->world,
             faults_now(faults) + faults_time(faults, faults->cluster->options->partition_time),
             on_partition_over, faults, 0, NULL);
}

void faults_isolate_pair(struct faults *faults, const struct sim_node *node)
{
    unsigned other = (unsigned)random_between(&faults->prng, 1, faults->cluster->node_count);

    network_mend_all(&faults->cluster->network, NETWORK_CUT_PARTITION);
    partition_sides(faults, 1u << node->id | 1u << other, false);
    end_partition_later(faults);
}

void fault_partition(struct faults *faults)
{
    const struct sim_options *options = faults->cluster->options;
    bool one_way = prng_chance(&faults->prng, (uint32_t)options->one_way);
    unsigned everyone = sim_cluster_everyone(faults->cluster);

    network_mend_all(&faults->cluster->network, NETWORK_CUT_PARTITION);
    switch (prng_below(&faults->prng, 3)) {
    case 0:
        partition_sides(faults, 1u << faults_pick_node(faults)->id, one_way);
        break;
    case 1:
        partition_sides(faults, (unsigned)prng_next(&faults->prng) & everyone, one_way);
        break;
    default:
        partition_links(faults, one_way);
        break;
    }
    faults->partitions += faults->cluster->node_count > 1;
    end_partition_later(faults);
}

static void on_unclog(void *context, uint64_t number, void *memory)
{
    struct faults *faults = context;

    (void)memory;
    network_mend(&faults->cluster->network, (unsigned)(number / 16), (unsigned)(number % 16),
                 NETWORK_CUT_CLOG);
}

void fault_clog(struct faults *faults)
{
    struct network *network = &faults->cluster->network;
    unsigned from = (unsigned)random_between(&faults->prng, 1, network->node_count);
    unsigned to = (unsigned)random_between(&faults->prng, 1, network->node_count);

    network_cut(network, from, to, NETWORK_CUT_CLOG);
    world_at(faults->cluster->world,
             faults_now(faults) + faults_time(faults, faults->cluster->options->clog_time),
             on_unclog, faults, from * 16 + to, NULL);
}
