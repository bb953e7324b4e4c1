/* SPDX-License-Identifier: MIT */
/* sim_register_scenario.c -- scenarios with load on the registers.
 *
 * killed_in_turn: minorities of the nodes crash or hang, one after another, on a healthy
 * network. Registers have no leader, so no operation at another node may take longer than one
 * retransmission interval.
 *
 * busy_disk: the disk of each node in turn is stuck, while the log and the registers take turns
 * in appending to its journal. The engine can track only a limited number of switches between
 * these two writers (lsn_map.h). When that limit is reached, the registers must wait. They must
 * continue when the disk works again.
 */
#include "sim_scenario_inside.h"

#include <assert.h>
#include <inttypes.h>

#define BUSY_THINK_NS (SIM_MILLISECOND / 2)
#define ROUNDS 12u
#define DOWN_NS (700 * SIM_MILLISECOND)
#define EVERY_NS SIM_SECOND

/* --- busy_disk --- */

void scenario_prepare_busy_disk(struct sim_options *options)
{
    options->clients = options->register_clients = SIM_CLIENTS_MAX;
    options->think = BUSY_THINK_NS;
    options->keys = REGISTER_KEYS_MAX;
}

void scenario_script_busy_disk(struct sim_run *run)
{
    unsigned everyone = sim_cluster_everyone(&run->cluster);
    uint64_t election_ns = run->options.election;

    workload_start(&run->workload, everyone);
    register_liveness_settle(&run->registers, everyone);
    liveness_settle(&run->workload, everyone, election_ns, 20 * election_ns);
    for (unsigned id = 1; id <= run->cluster.node_count; id++) {
        sim_trace_put(run->trace, run->world.now_ns, id, "DISK STALLS");
        sim_journal_stall(&sim_cluster_node(&run->cluster, id)->journal,
                          run->world.now_ns + 3 * election_ns / 2);
        sim_run_for(run, 2 * election_ns);
    }
    register_liveness_settle(&run->registers, everyone);
    liveness_settle(&run->workload, everyone, election_ns, 20 * election_ns);
}

/* --- killed_in_turn --- */

/* Returns true if the node is in the minority that is down in this round. That minority begins with
 * another node in each round. */
static bool is_victim(const struct sim_run *run, unsigned round, unsigned id)
{
    unsigned nodes = run->cluster.node_count, victims = (nodes - 1) / 2;

    assert(id >= 1 && id <= nodes);
    return (id - 1 + nodes - round % nodes) % nodes < victims;
}

/* Crashes the minority of this round. In every second round it freezes the minority instead. The
 * clients of those nodes move to the other nodes. Returns the set of the other nodes. */
static unsigned kill_minority(struct sim_run *run, unsigned round)
{
    unsigned left = sim_cluster_everyone(&run->cluster);

    for (unsigned id = 1; id <= run->cluster.node_count; id++) {
        struct sim_node *node = sim_cluster_node(&run->cluster, id);

        if (!is_victim(run, round, id))
            continue;
        left &= ~(1u << id);
        if (round % 2 == 0) {
            sim_node_crash(node, true);
            continue;
        }
        sim_node_freeze(node);
        register_clients_leave(&run->registers, id);
    }
    return left;
}

static void revive_all(struct sim_run *run)
{
    for (unsigned id = 1; id <= run->cluster.node_count; id++) {
        struct sim_node *node = sim_cluster_node(&run->cluster, id);

        sim_node_thaw(node);
        sim_node_restart(node);
    }
}

static void expect_no_wait(struct sim_run *run)
{
    const struct register_clients *clients = &run->registers;
    uint64_t limit_ns = sim_cluster_retry_ns(&run->cluster);

    if (clients->longest_wait_ns <= limit_ns && clients->longest_gap_ns <= limit_ns)
        return;
    verdict_fail(&run->verdict, "register-gap", run->world.now_ns,
                 "an operation took %" PRIu64 " us, and between two answers were %" PRIu64
                 " us; expected at most one retransmission interval, %" PRIu64 " us",
                 clients->longest_wait_ns / 1000, clients->longest_gap_ns / 1000, limit_ns / 1000);
    world_stop(&run->world);
}

static void script(struct sim_run *run)
{
    run->registers.calls_limit = UINT64_MAX;
    register_clients_start(&run->registers, sim_cluster_everyone(&run->cluster));
    faults_start(&run->faults);
    sim_run_for(run, EVERY_NS);
    for (unsigned round = 0; round < ROUNDS && !run->world.stopped; round++) {
        register_clients_start(&run->registers, kill_minority(run, round));
        sim_run_for(run, DOWN_NS);
        revive_all(run);
        sim_run_for(run, EVERY_NS - DOWN_NS);
    }
    register_liveness_drain(&run->registers);
    expect_no_wait(run);
}

static void prepare(struct sim_options *options)
{
    options->nodes = 5;
    options->clients = 10;
    options->think = 10 * SIM_MILLISECOND;
    options->keys = REGISTER_KEYS_MAX;
}

const struct sim_scenario *sim_register_scenario(void)
{
    static const struct sim_scenario scenario = {
        .name = "killed_in_turn",
        .text = "with --registers: minorities crash or freeze in turn, and no client waits",
        .prepare = prepare,
        .script = script};

    return &scenario;
}
