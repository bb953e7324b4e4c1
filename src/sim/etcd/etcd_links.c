/* SPDX-License-Identifier: MIT */
/* etcd_links.c -- kills and replaces the connections between simulated members; see
 * etcd_links.h. */
#include "etcd_links.h"

#include "give_way.h"
#include "random_range.h"
#include "sim_node_inside.h"

/* A connection is checked LINK_CHECKS times within this many election timeouts. */
#define TIMEOUT_ELECTIONS 2u

static void links_renew(struct etcd_links *links, unsigned from, unsigned to, bool is_urgent)
{
    struct sim_cluster *cluster = links->cluster;

    cluster->network.links[from][to].lanes[is_urgent].is_dead = false;
    links->all[from][to][is_urgent] = (struct etcd_connection){.lives = cluster->nodes[from].life +
                                                                        cluster->nodes[to].life};
}

/* Checks a connection as its sender would (link_silence.h). The peer's acknowledgement arrives if
 * the connection is alive, neither direction is cut, and the peer is not frozen. */
static void links_check(struct etcd_links *links, unsigned from, unsigned to, bool is_urgent)
{
    struct sim_cluster *cluster = links->cluster;
    const struct network *network = &cluster->network;
    struct sim_node *node = &cluster->nodes[from], *peer = &cluster->nodes[to];
    struct etcd_connection *connection = &links->all[from][to][is_urgent];
    struct link_facts facts = {
        .is_urgent = is_urgent,
        .is_peer_answering = link_silence_is_short(&links->all[from][to][true].silence)};

    if (connection->lives != node->life + peer->life)
        links_renew(links, from, to, is_urgent);
    if (node->state != SIM_NODE_UP || peer->state == SIM_NODE_DOWN)
        return;
    if (!network->links[from][to].lanes[is_urgent].is_dead && peer->state == SIM_NODE_UP &&
        !network_is_cut(network, from, to) && !network_is_cut(network, to, from))
        connection->silence = (struct link_silence){.checks = 0};
    if (!link_silence_check(&connection->silence, facts) || network_is_cut(network, from, to) ||
        network_is_cut(network, to, from))
        return;
    sim_trace_put(cluster->trace, cluster->world->now_ns, from, "reconnects to n%u", to);
    links_renew(links, from, to, is_urgent);
    if (is_urgent)
        return;
    sim_node_set_now(node);
    paxos_on_link_failure(engine_log_core(node->engine), peer->member.id);
    sim_node_turn_soon(node);
}

static void links_on_check(void *context, uint64_t number, void *)
{
    struct etcd_links *links = context;
    struct sim_cluster *cluster = links->cluster;

    for (unsigned from = 1; from <= cluster->node_count; from++)
        for (unsigned to = 1; to <= cluster->node_count; to++)
            for (unsigned lane = 0; lane < 2 && from != to; lane++)
                links_check(links, from, to, lane != 0);
    world_at(cluster->world,
             cluster->world->now_ns + TIMEOUT_ELECTIONS * cluster->options->election / LINK_CHECKS,
             links_on_check, links, number, NULL);
}

/* Kills a random connection. Of a member's two connections to a peer, the one for urgent messages
 * dies less often. It always carries heartbeats, and a firewall forgets idle connections first. */
static void links_kill(struct etcd_links *links)
{
    struct sim_cluster *cluster = links->cluster;
    unsigned from = (unsigned)random_between(&links->prng, 1, cluster->node_count);
    unsigned to = 1 + (from + (unsigned)prng_below(&links->prng, cluster->node_count - 1)) %
                          cluster->node_count;
    bool is_urgent = prng_below(&links->prng, 4) == 0;

    if (cluster->network.links[from][to].lanes[is_urgent].is_dead)
        return;
    links_renew(links, from, to, is_urgent);
    cluster->network.links[from][to].lanes[is_urgent].is_dead = true;
    sim_trace_put(cluster->trace, cluster->world->now_ns, from, "%s to n%u DIES",
                  is_urgent ? "urgent link" : "link", to);
}

static void links_on_fault(void *context, uint64_t kills, void *)
{
    struct etcd_links *links = context;
    struct world *world = links->cluster->world;

    if (links->are_spared)
        return;
    if (kills != 0)
        links_kill(links);
    world_at(world,
             world->now_ns +
                 random_between(&links->prng, 0, 2 * links->cluster->options->dead_link),
             links_on_fault, links, 1, NULL);
}

void etcd_links_start(struct etcd_links *links, struct sim_cluster *cluster)
{
    *links = (struct etcd_links){.cluster = cluster};
    prng_init(&links->prng, world_seed(cluster->world, "links", 0));
    if (cluster->options->dead_link == 0 || cluster->node_count < 2)
        return;
    links_on_check(links, 0, NULL);
    links_on_fault(links, 0, NULL);
}

bool etcd_links_work(const struct etcd_links *links, unsigned nodes)
{
    const struct network *network = &links->cluster->network;

    for (unsigned from = 1; from <= network->node_count; from++)
        for (unsigned to = 1; to <= network->node_count; to++)
            if ((nodes >> from & nodes >> to & 1) != 0 &&
                (network->links[from][to].lanes[0].is_dead ||
                 network->links[from][to].lanes[1].is_dead))
                return false;
    return true;
}
