/* SPDX-License-Identifier: MIT */
/* etcd_replicas.c -- simulates nodes that lose their volumes, and join again through --auto-join;
 * see etcd_run.h.
 *
 * A replica is one of the numbered servers of --auto-join, such as a pod of a StatefulSet. Replica
 * i is node i + 1. A node without data asks the other replicas in rounds, as replica_plan.h
 * describes. If it asks the leader, the leader plans its admission. Each question is answered at
 * once, or fails. The nodes with data are down for a while, which tests that a silent replica is
 * not taken for an empty one.
 *
 * The checker "replicas" fails if a second cluster is founded, or if a replica never joins. It also
 * fails if --auto-join would start the survivor of `decree recover` while other replicas still have
 * the data of its former cluster.
 */
#include "etcd_run.h"

#include "replica_plan.h"

/* The nodes with data stay down for up to this many election timeouts. Meanwhile the nodes without
 * data must wait for them, and must not found a new cluster. */
#define WAIT_ELECTIONS 3u

struct rejoining {
    struct etcd_run *etcd;
    struct sim_cluster *cluster;
    struct replicas replicas;
    struct replica_round rounds[SIM_NODES_MAX + 1]; /* by node */
};

static struct rejoining *rejoining_new(struct etcd_run *etcd)
{
    struct rejoining *rejoining = calloc(1, sizeof(*rejoining));
    struct sim_cluster *cluster = &etcd->run.cluster;

    assert(rejoining != NULL);
    rejoining->etcd = etcd;
    rejoining->cluster = cluster;
    rejoining->replicas.count = rejoining->replicas.all.count = cluster->node_count;
    for (unsigned id = 1; id <= cluster->node_count; id++) {
        struct cluster_member *entry = &rejoining->replicas.all.members[id - 1];
        struct roster_contact contact = sim_member_contact(id);

        memcpy(entry->name, contact.name, sizeof(contact.name));
        memcpy(entry->host, contact.host, sizeof(contact.host));
        entry->port = contact.port;
        rejoining->rounds[id].replicas = &rejoining->replicas;
        rejoining->rounds[id].self = id - 1;
    }
    return rejoining;
}

static void rejoining_admit(struct rejoining *rejoining, struct sim_node *leader, uint32_t number)
{
    const struct roster *roster = engine_roster(leader->engine);
    struct admin *admin = &rejoining->etcd->run.faults.admin;
    struct roster_change change;
    uint32_t heard = 0;

    for (uint32_t i = 0; i < roster->count; i++)
        if (engine_progress(leader->engine, roster->members[i].id).heard)
            heard |= roster_seat_bit(roster->members[i].id);
    if (!admin_waits(admin) &&
        replica_plan_change(&rejoining->replicas, number, roster, heard, &change))
        admin_ask(admin, leader, &change);
}

/* Lets a replica without data ask the replica with this number, and notes the answer in `round`.
 * Returns true if the asked replica is a member, and has answered. */
static bool rejoining_hear(struct rejoining *rejoining, struct replica_round *round,
                           uint32_t number, bool may_fail)
{
    struct sim_node *other = &rejoining->cluster->nodes[number + 1];
    char notice[REPLICA_NOTICE_BYTES];
    struct decree_value *roster;

    if ((other->member.id != 0 && other->state != SIM_NODE_UP) ||
        (may_fail && prng_below(&rejoining->etcd->members.prng, 8) == 0)) {
        replica_round_miss(round, number, "no answer");
    } else if (other->member.id == 0) {
        replica_round_hear(round, number, (const uint8_t *)notice,
                           replica_notice_write(&rejoining->replicas, number, notice));
    } else {
        roster = roster_encode(engine_roster(other->engine));
        assert(roster != NULL);
        replica_round_hear(round, number, roster->data, roster->size);
        decree_value_unref(roster);
        return true;
    }
    return false;
}

static void rejoining_ask(struct rejoining *rejoining, struct replica_round *round, uint32_t number)
{
    struct sim_node *other = &rejoining->cluster->nodes[number + 1];

    if (rejoining_hear(rejoining, round, number, true) && sim_node_status(other).leading)
        rejoining_admit(rejoining, other, round->self);
}

/* Starts the node as the member that the leader has admitted for it. `roster` may still list the
 * node's earlier member at the same address, so this takes the highest id with that address. */
static void rejoining_start(struct sim_node *node, const struct roster *roster)
{
    decree_node_id id = 0;

    for (uint32_t i = 0; i < roster->count; i++)
        if (roster->members[i].contact.port == node->id && roster->members[i].id > id)
            id = roster->members[i].id;
    sim_member_assign(node, id);
    sim_node_restart(node);
}

/* Lets each node without data make one round of replica_plan.h. Some node always has data. */
static void rejoining_turn(struct rejoining *rejoining)
{
    struct etcd_run *etcd = rejoining->etcd;
    char reason[SENTENCE_BYTES];

    for (unsigned id = 1; id <= rejoining->cluster->node_count && !etcd->run.world.stopped; id++) {
        struct replica_round *round = &rejoining->rounds[id];
        enum replica_step step;

        if (rejoining->cluster->nodes[id].member.id != 0)
            continue;
        for (uint32_t set = replica_round_begin(round), number = 0; set >> number != 0; number++)
            if ((set >> number & 1) != 0)
                rejoining_ask(rejoining, round, number);
        step = replica_round_decide(round, reason);
        if (step == REPLICA_JOIN)
            rejoining_start(&rejoining->cluster->nodes[id], &round->peers.latest);
        if (step == REPLICA_FOUND)
            etcd_checks_fail(
                &etcd->checks, "replicas",
                "node %u founds a cluster; expected that it waits for the one with data", id);
    }
    sim_run_for(&etcd->run, etcd->run.options.heartbeat);
}

static bool rejoining_is_complete(const struct sim_cluster *cluster)
{
    for (unsigned id = 1; id <= cluster->node_count; id++) {
        const struct roster_member *listed = roster_find(&cluster->roster,
                                                         cluster->nodes[id].member.id);

        if (listed == NULL || (listed->flags & ROSTER_VOTER) == 0)
            return false;
    }
    return roster_is_at_rest(&cluster->roster);
}

/* All nodes with data are stopped for a while first, to test that the empty nodes wait for them. */
void etcd_run_rejoin(struct etcd_run *etcd)
{
    struct rejoining *rejoining = rejoining_new(etcd);
    struct sim_cluster *cluster = rejoining->cluster;
    struct world *world = &etcd->run.world;
    uint64_t until_ns = world->now_ns + random_between(&etcd->members.prng, 0,
                                                       WAIT_ELECTIONS * etcd->run.options.election);

    for (unsigned id = 1; id <= cluster->node_count; id++)
        sim_node_crash(&cluster->nodes[id], false);
    while (!world->stopped && world->now_ns < until_ns)
        rejoining_turn(rejoining);
    for (unsigned id = 1; id <= cluster->node_count && !world->stopped; id++)
        sim_node_restart(&cluster->nodes[id]);
    until_ns = world->now_ns + etcd_run_limit_ns(etcd);
    while (!world->stopped && world->now_ns < until_ns && !rejoining_is_complete(cluster))
        rejoining_turn(rejoining);
    if (!world->stopped && !rejoining_is_complete(cluster))
        etcd_checks_fail(&etcd->checks, "replicas",
                         "a replica without data stays outside; expected that all become voters");
    free(rejoining);
}

/* The risk is that `survivor` starts its recovered cluster while other nodes still have the old
 * one. This function sets up the case in which that is most likely. The configured number of
 * replicas has been lowered so that `survivor` is the last. And `survivor` has already waited for
 * REPLICA_PATIENCE_MS, after which an ordinary start ignores replicas that do not answer. */
void etcd_run_check_recovered_replica(struct etcd_run *etcd, unsigned survivor)
{
    struct sim_cluster *cluster = &etcd->run.cluster;
    struct rejoining *rejoining;
    struct replica_round *round;
    char reason[SENTENCE_BYTES];
    bool are_empty = true, starts;

    if (etcd->run.options.auto_join == 0 || etcd->run.world.stopped ||
        cluster->nodes[survivor].state != SIM_NODE_UP)
        return;
    rejoining = rejoining_new(etcd);
    rejoining->replicas.count = survivor;
    round = &rejoining->rounds[survivor];
    round->own = engine_roster(cluster->nodes[survivor].engine);
    round->awaited = cluster->node_count;
    round->waited_ms = REPLICA_PATIENCE_MS;
    for (uint32_t set = replica_round_begin(round); set != 0; set &= set - 1)
        (void)rejoining_hear(rejoining, round, (uint32_t)__builtin_ctz(set), false);
    starts = !replica_round_is_due(round) || replica_round_decide(round, reason) == REPLICA_JOIN;
    for (unsigned id = 1; id <= cluster->node_count; id++)
        are_empty = are_empty && (id == survivor || cluster->nodes[id].member.id == 0);
    if (starts != are_empty)
        etcd_checks_fail(
            &etcd->checks, "replicas",
            "the recovered node %u %s; expected that it starts exactly when the others are empty",
            survivor, starts ? "starts" : "waits");
    free(rejoining);
}

void etcd_run_lose_volumes(struct etcd_run *etcd)
{
    struct sim_cluster *cluster = &etcd->run.cluster;
    unsigned lost = 0;

    for (unsigned tries = 0; tries < 2; tries++) {
        struct sim_node *node =
            &cluster->nodes[random_between(&etcd->members.prng, 1, cluster->node_count)];

        if ((lost >> node->id & 1) != 0 || !admin_survives_loss(&etcd->run.faults.admin, node))
            continue;
        sim_node_crash(node, false);
        sim_member_wipe(node);
        lost |= 1u << node->id;
    }
    for (unsigned id = 1; id <= cluster->node_count; id++)
        if ((lost >> id & 1) != 0)
            sim_member_become(&cluster->nodes[id], 0);
    if (lost != 0)
        etcd_run_rejoin(etcd);
}
