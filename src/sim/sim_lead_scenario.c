/* SPDX-License-Identifier: MIT */
/* sim_lead_scenario.c -- scenarios about preferred leaders. Nodes 1 and 2 are at the two main
 * sites, and node 3 is a third voter. Node 1 should lead. Node 3 should lead only if no other
 * node can. */
#include "sim_scenario_inside.h"

#define ALL (NODE(1) | NODE(2) | NODE(3))
#define FLAPS 6u

void scenario_prepare_two_sites(struct sim_options *options)
{
    scenario_prepare_roster(options);
    options->register_clients = 0;
    options->think = options->election / 2;
    options->ranks = 1;
}

/* Runs until the nodes in `set` follow `leader`, but for at most the given number of election
 * timeouts. */
static void script_await_leader(struct sim_run *run, unsigned set, unsigned leader,
                                unsigned elections, const char *expected)
{
    uint64_t until_ns = run->world.now_ns + elections * run->options.election;

    while (!run->world.stopped && run->world.now_ns < until_ns &&
           sim_cluster_leader(&run->cluster, set) != leader)
        sim_run_for(run, run->options.heartbeat);
    sim_run_expect(run, sim_cluster_leader(&run->cluster, set) == leader, "%s", expected);
}

/* Starts the clients, and waits until node 1 leads. It lets some time pass first. A new cluster
 * decides its first list of members, and the leader then begins a new ballot. The scripts count
 * ballots as changes of leader, so that one must be over before they begin. */
static void script_begin_with(struct sim_run *run, unsigned set)
{
    workload_start(&run->workload, set);
    sim_run_for(run, 2 * run->options.election);
    script_await_leader(run, set, 1, 6, "that the first site leads");
}

/* Expects that no node begins to lead in this time, not even the same one in a new ballot. */
static void script_expect_calm(struct sim_run *run, unsigned elections, const char *expected)
{
    uint64_t adopted = run->cluster.ballots.adopted;

    sim_run_for(run, elections * run->options.election);
    sim_run_expect(run, run->cluster.ballots.adopted == adopted, "%s", expected);
}

static void script_isolate(struct sim_run *run, unsigned id, unsigned elections)
{
    for (unsigned other = 1; other <= 3; other++)
        if (other != id)
            network_cut_both(&run->cluster.network, id, other, NETWORK_CUT_SCRIPT);
    sim_run_for(run, elections * run->options.election);
    network_mend_all(&run->cluster.network, NETWORK_CUT_SCRIPT);
}

static void script_lose_site(struct sim_run *run)
{
    uint64_t adopted = run->cluster.ballots.adopted;

    sim_node_crash(&run->cluster.nodes[1], true);
    script_await_leader(run, NODE(2) | NODE(3), 2, 2, "that the second site takes over");
    sim_node_restart(&run->cluster.nodes[1]);
    script_await_leader(run, ALL, 1, 6, "that the lead returns to the first site");
    sim_run_expect(run, run->cluster.ballots.adopted == adopted + 2, "two changes of the leader");
}

void scenario_script_two_sites(struct sim_run *run)
{
    script_begin_with(run, ALL);
    script_expect_calm(run, 5, "that the first site keeps the lead");
    script_lose_site(run);

    liveness_hand_over(&run->workload, ALL, 2, 3 * run->options.election);
    script_expect_calm(run, 15, "that the lead stays where the operator has put it");
    sim_node_crash(&run->cluster.nodes[1], false);
    sim_node_restart(&run->cluster.nodes[1]);
    script_await_leader(run, ALL, 1, 10, "that the lead returns after the restart");

    liveness_hand_over(&run->workload, ALL, 3, 3 * run->options.election);
    script_await_leader(run, ALL, 3, 1, "that the third place leads when it is asked to");
    script_expect_calm(run, 15, "that the second site does not take the lead from there");
}

void scenario_script_flapping_site(struct sim_run *run)
{
    uint64_t adopted;

    script_begin_with(run, ALL);
    adopted = run->cluster.ballots.adopted;
    for (unsigned flap = 0; flap < FLAPS; flap++) {
        script_isolate(run, 1, 2);
        sim_run_for(run, 5 * run->options.election);
    }
    sim_run_expect(run, run->cluster.ballots.adopted <= adopted + 3,
                   "that the lead returns to a flapping site once at most");
    script_await_leader(run, ALL, 1, 10, "that the lead returns when the link is steady");
}

/* Prepares a scenario with five nodes, in which only node 5 reaches a quorum. */
void scenario_prepare_last_resort(struct sim_options *options)
{
    scenario_prepare_two_sites(options);
    options->nodes = 5;
}

void scenario_script_last_resort(struct sim_run *run)
{
    unsigned all = ALL | NODE(4) | NODE(5);

    script_begin_with(run, all);
    for (unsigned a = 1; a <= 4; a++)
        for (unsigned b = a + 1; b <= 4; b++)
            network_cut_both(&run->cluster.network, a, b, NETWORK_CUT_SCRIPT);
    script_await_leader(run, all, 5, 6, "that the last node leads, since no other can");
    script_expect_calm(run, 10, "that offers to nodes without a quorum change nothing");
    network_mend_all(&run->cluster.network, NETWORK_CUT_SCRIPT);
    script_await_leader(run, all, 1, 30, "that the lead returns to the first site");
}
