/* SPDX-License-Identifier: MIT */
/* etcd_recovery.c -- simulates `decree recover`: all nodes stop, and one survivor makes a new
 * cluster of itself; see etcd_run.h.
 *
 * The survivor has all decisions, so the model stays valid. The other nodes then come back with
 * their old folders, all at once. They may be a quorum of the old cluster. But they can reach
 * the survivor, so they must notice the new cluster, and end without accepting any write.
 * Finally the operator adds them to the new cluster, or empties their folders for --auto-join.
 */
#include "etcd_run.h"

/* After the recovery, the other members of the old cluster start again, and are offered writes for
 * this many election timeouts. They must accept none. */
#define OLD_MEMBER_ELECTIONS 3u

/* Draws the node that survives. It must have no damaged slab file, because it could not repair that
 * without peers. Returns 0 if all nodes have one. */
static unsigned recovery_draw_survivor(struct etcd_run *etcd)
{
    struct sim_cluster *cluster = &etcd->run.cluster;
    unsigned set = 0;

    for (unsigned id = 1; id <= cluster->node_count; id++)
        if (!cluster->nodes[id].member.has_rot && cluster->nodes[id].state == SIM_NODE_UP &&
            engine_applied(cluster->nodes[id].engine) == cluster->agreement.highest)
            set |= 1u << id;
    return set != 0 ? sim_cluster_draw_used(cluster, set, &etcd->members.prng) : 0;
}

static void recovery_expect_writes(struct etcd_run *etcd, unsigned survivor)
{
    if (!etcd_run_takes_writes(etcd, 1u << survivor, etcd_run_limit_ns(etcd)) &&
        !etcd->run.world.stopped)
        etcd_checks_fail(&etcd->checks, "recovery",
                         "node %u takes no write; expected that the recovered cluster serves",
                         survivor);
}

static void recovery_return_old_members(struct etcd_run *etcd, unsigned survivor)
{
    struct sim_cluster *cluster = &etcd->run.cluster;

    for (unsigned id = 1; id <= cluster->node_count && !etcd->run.world.stopped; id++)
        sim_node_restart(&cluster->nodes[id]);
    etcd_run_check_recovered_replica(etcd, survivor);
    if (etcd_run_takes_writes(etcd, sim_cluster_everyone(cluster) & ~(1u << survivor),
                              OLD_MEMBER_ELECTIONS * etcd->run.options.election))
        etcd_checks_fail(&etcd->checks, "recovery",
                         "the old members take a write; expected that only node %u does", survivor);
    for (unsigned id = 1; id <= cluster->node_count && !etcd->run.world.stopped; id++)
        if (id != survivor && cluster->nodes[id].member.fate == ENGINE_FATE_NONE)
            etcd_checks_fail(&etcd->checks, "recovery",
                             "node %u runs on beside the recovered cluster; expected that it ends",
                             id);
}

static void recovery_grow(struct etcd_run *etcd, unsigned survivor)
{
    if (etcd->run.options.auto_join == 0) {
        sim_run_restore_roster(&etcd->run);
        return;
    }
    for (unsigned id = 1; id <= etcd->run.cluster.node_count; id++)
        if (id != survivor)
            sim_member_assign(&etcd->run.cluster.nodes[id], 0);
    etcd_run_check_recovered_replica(etcd, survivor);
    etcd_run_rejoin(etcd);
}

/* A leap to a clock, one by a number, or none. A run with a drill has none. */
static uint64_t recovery_draw_leap(const struct sim_options *options)
{
    constexpr uint64_t WALL_MS = UINT64_C(1800000000000);
    struct prng prng;
    uint64_t kind;

    prng_init(&prng, ~options->seed);
    kind = options->drill != 0 ? 0 : prng_below(&prng, 4);
    return kind == 0 ? 0 : kind == 1 ? 1 + prng_below(&prng, 1000) : kv_leap_to_clock(WALL_MS);
}

void etcd_run_recovery(struct etcd_run *etcd)
{
    struct sim_cluster *cluster = &etcd->run.cluster;
    unsigned survivor = recovery_draw_survivor(etcd);
    int64_t revision = model_now(&etcd->checks.model)->revision;
    uint64_t leap = recovery_draw_leap(&etcd->run.options);

    if (survivor == 0)
        return;
    sim_trace_put(cluster->trace, cluster->world->now_ns, survivor, "RECOVERS");
    sim_journal_close(&cluster->nodes[survivor].journal);
    for (unsigned id = 1; id <= cluster->node_count; id++)
        sim_node_crash(&cluster->nodes[id], id != survivor);
    cluster->nodes[survivor].member.recovers = cluster->configurations.is_forced = true;
    cluster->nodes[survivor].member.leap = leap;
    sim_node_restart(&cluster->nodes[survivor]);
    recovery_expect_writes(etcd, survivor);
    if (leap != 0 && !etcd->run.world.stopped &&
        model_now(&etcd->checks.model)->compacted <= revision)
        etcd_checks_fail(&etcd->checks, "recovery",
                         "node %u takes writes without a leap; expected one", survivor);
    etcd_run_check_recovered_replica(etcd, survivor);
    recovery_return_old_members(etcd, survivor);
    if (!etcd->run.world.stopped)
        recovery_grow(etcd, survivor);
    recovery_expect_writes(etcd, survivor);
}
