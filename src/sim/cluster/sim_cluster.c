/* SPDX-License-Identifier: MIT */
/* sim_cluster.c -- creates and frees the nodes, network and checkers of a cluster; see
 * sim_cluster.h. */
#include "sim_cluster.h"

#include <assert.h>
#include <string.h>

#include "random_range.h"

static void cluster_deliver(void *context, unsigned from, unsigned to, const uint8_t *bytes,
                            size_t size)
{
    sim_node_receive(sim_cluster_node(context, to), from, bytes, size);
}

/* Returns true if this founder does not start with the others (option late_founder). The faults
 * start it, at the latest when they end. */
static bool cluster_is_late(const struct sim_cluster *cluster, unsigned id)
{
    return cluster->options->late_founder != 0 && cluster->options->roster != 0 && id >= 3 &&
           id == cluster->roster.founders;
}

void sim_cluster_init(struct sim_cluster *cluster, struct world *world,
                      const struct sim_options *options, struct verdict *verdict,
                      struct sim_trace *trace)
{
    assert(options->nodes >= 1 && options->nodes <= SIM_NODES_MAX);
    memset(cluster, 0, sizeof(*cluster));
    cluster->world = world;
    cluster->options = options;
    cluster->verdict = verdict;
    cluster->trace = trace;
    cluster->node_count = (unsigned)options->nodes;
    network_init(&cluster->network, world, cluster->node_count, cluster_deliver, cluster);
    sim_svg_watch(trace->svg, &cluster->network);
    sim_wire_init(&cluster->wire, options->wire, options->wire_ops);
    cluster->agreement.verdict = verdict;
    cluster->apply_order.verdict = verdict;
    cluster->exactly_once.verdict = verdict;
    cluster->durability.verdict = verdict;
    ballots_init(&cluster->ballots, verdict);
    sim_member_founders(cluster, &cluster->roster);
    configurations_init(&cluster->configurations, verdict, cluster->roster.count,
                        cluster->roster.quorums.vote);
    broadcasts_init(&cluster->broadcasts, cluster);
    cluster->proposals.verdict = verdict;
    for (unsigned id = 1; id <= cluster->node_count; id++)
        sim_node_init(&cluster->nodes[id], cluster, id);
    for (unsigned id = 1; id <= cluster->node_count; id++)
        if (!cluster_is_late(cluster, id))
            sim_node_restart(&cluster->nodes[id]);
}

void sim_cluster_release(struct sim_cluster *cluster)
{
    sim_trace_stop(cluster->trace);
    for (unsigned id = 1; id <= cluster->node_count; id++)
        sim_node_release(&cluster->nodes[id]);
    sim_wire_release(&cluster->wire);
    agreement_release(&cluster->agreement);
    configurations_release(&cluster->configurations);
    exactly_once_release(&cluster->exactly_once);
    durability_release(&cluster->durability);
    broadcasts_release(&cluster->broadcasts);
    proposals_release(&cluster->proposals);
}

struct sim_node *sim_cluster_node(struct sim_cluster *cluster, unsigned id)
{
    assert(id >= 1 && id <= cluster->node_count);
    return &cluster->nodes[id];
}

unsigned sim_cluster_node_of(const struct sim_cluster *cluster, decree_node_id member)
{
    for (unsigned id = 1; id <= cluster->node_count && member != 0; id++)
        if (cluster->nodes[id].member.id == member)
            return id;
    return 0;
}

unsigned sim_cluster_draw_used(const struct sim_cluster *cluster, unsigned set, struct prng *prng)
{
    unsigned id;

    do
        id = (unsigned)random_between(prng, 1, cluster->node_count);
    while ((set >> id & 1) == 0 || cluster->nodes[id].member.id == 0);
    return id;
}

unsigned sim_cluster_everyone(const struct sim_cluster *cluster)
{
    return ((1u << cluster->node_count) - 1) << 1;
}

/* The registers retransmit a message after this time. On a healed network, it is longer than a
 * round trip plus a sync of the disk. */
uint64_t sim_cluster_retry_ns(const struct sim_cluster *cluster)
{
    return 2 * cluster->options->heartbeat;
}

unsigned sim_cluster_leader(const struct sim_cluster *cluster, unsigned set)
{
    unsigned leader = 0;

    for (unsigned id = 1; id <= cluster->node_count; id++) {
        struct decree_status status = sim_node_status(&cluster->nodes[id]);

        if ((set >> id & 1) == 0)
            continue;
        if (cluster->nodes[id].state != SIM_NODE_UP || status.leader == 0)
            return 0;
        if ((leader != 0 && status.leader != leader) ||
            (status.leader == cluster->nodes[id].member.id) != status.leading)
            return 0;
        leader = status.leader;
    }
    leader = sim_cluster_node_of(cluster, leader);
    return (set >> leader & 1) != 0 ? leader : 0;
}

unsigned sim_cluster_top_leader(const struct sim_cluster *cluster)
{
    struct decree_ballot highest = {0, 0};
    unsigned leader = 0;

    for (unsigned id = 1; id <= cluster->node_count; id++) {
        struct decree_status status = sim_node_status(&cluster->nodes[id]);

        if (status.leading && decree_ballot_compare(status.leader_ballot, highest) > 0) {
            highest = status.leader_ballot;
            leader = id;
        }
    }
    return leader;
}
