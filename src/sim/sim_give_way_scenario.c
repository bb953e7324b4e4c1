/* SPDX-License-Identifier: MIT */
/* sim_give_way_scenario.c -- scenarios with links that carry heartbeats, but lose the larger
 * packets with commands. A leader must give up the lead if another leader would do better, and
 * only then. */
#include "sim_scenario_inside.h"

#define PACKET_BYTES_MAX 1400u
#define RESUME_NS (10 * SIM_SECOND)

enum direction { SENT = 1, RECEIVED };

/* Prepares three nodes for odd seeds, and five for even seeds. The option `roster` stays off, so
 * the members are fixed. Giving up the lead must work without the engine's management of members
 * too. */
void scenario_prepare_small_packets(struct sim_options *options)
{
    options->nodes = options->seed % 2 == 1 ? 3 : 5;
    options->heartbeat = 100 * SIM_MILLISECOND;
    options->election = SIM_SECOND;
    options->clients = 2;
    options->think = 200 * SIM_MILLISECOND;
    options->timeout = SIM_SECOND;
    options->reads = 0;
    options->value_bytes = 20 * PACKET_BYTES_MAX;
}

/* Limits the size of the packets that the node sends, or receives. A size_max of 0 removes the
 * limit. */
static void limit_packets(struct sim_run *run, unsigned node, enum direction direction,
                          uint32_t size_max)
{
    struct network *network = &run->cluster.network;

    sim_trace_put(run->trace, run->world.now_ns, node, "%s %s packets",
                  direction == SENT ? "sends" : "gets", size_max != 0 ? "only small" : "all");
    for (unsigned other = 1; other <= run->cluster.node_count; other++)
        (direction == SENT ? &network->links[node][other] : &network->links[other][node])
            ->weather.size_max = size_max;
}

/* Runs until the cluster has a steady leader, and returns it. */
static unsigned script_settle(struct sim_run *run)
{
    unsigned everyone = sim_cluster_everyone(&run->cluster), leader;

    liveness_settle(&run->workload, everyone, 6 * run->options.election,
                    30 * run->options.election);
    leader = sim_cluster_leader(&run->cluster, everyone);
    return leader != 0 ? leader : 1;
}

static unsigned script_start(struct sim_run *run)
{
    workload_start(&run->workload, sim_cluster_everyone(&run->cluster));
    return script_settle(run);
}

static unsigned node_after(const struct sim_run *run, unsigned node, unsigned steps)
{
    return (node - 1 + steps) % run->cluster.node_count + 1;
}

static void pin_both(struct sim_run *run, unsigned first, unsigned second)
{
    workload_pin(&run->workload, 1, first);
    workload_pin(&run->workload, 2, second);
}

static void expect_no_election(struct sim_run *run, uint64_t ns, const char *when)
{
    struct decree_ballot before[SIM_NODES_MAX + 1] = {{0}};

    for (unsigned id = 1; id <= run->cluster.node_count; id++)
        before[id] = sim_node_status(&run->cluster.nodes[id]).promised;
    sim_run_for(run, ns);
    for (unsigned id = 1; id <= run->cluster.node_count; id++)
        sim_run_expect(run,
                       sim_node_status(&run->cluster.nodes[id]).promised.round == before[id].round,
                       "no election %s", when);
}

/* Expects that the second client completes ten operations in five seconds, without an election.
 * Most commands are larger than PACKET_BYTES_MAX, above which a faulty link loses packets. So the
 * few small ones cannot make this check pass while writes still depend on that link. */
static void expect_writes(struct sim_run *run, const char *when)
{
    uint64_t completed = run->workload.clients[2].completed;

    expect_no_election(run, 5 * SIM_SECOND, when);
    sim_run_expect(run, run->workload.clients[2].completed >= completed + 10, "writes %s", when);
}

/* Makes the leader's links lose large packets, and expects that it gives up the lead. All
 * clients use the same follower, so this must work even if only one member has commands that are
 * stuck. */
static void script_leader_loses_large(struct sim_run *run, enum direction direction)
{
    unsigned leader = script_start(run);

    pin_both(run, node_after(run, leader, 1), node_after(run, leader, 1));
    sim_run_for(run, SIM_SECOND);
    limit_packets(run, leader, direction, PACKET_BYTES_MAX);
    sim_run_for(run, RESUME_NS);
    expect_writes(run, "ten seconds after the leader's links have failed");
    expect_no_election(run, 90 * SIM_SECOND, "after the leader has given way");
    limit_packets(run, leader, direction, 0);
}

void scenario_script_leader_sends_small(struct sim_run *run)
{
    script_leader_loses_large(run, SENT);
}

void scenario_script_leader_gets_small(struct sim_run *run)
{
    script_leader_loses_large(run, RECEIVED);
}

void scenario_prepare_first_sends_small(struct sim_options *options)
{
    scenario_prepare_small_packets(options);
    options->roster = options->ranks = 1;
}

void scenario_script_first_sends_small(struct sim_run *run)
{
    sim_run_expect(run, script_start(run) == 1, "that the first site leads");
    pin_both(run, 1, 1);
    limit_packets(run, 1, SENT, PACKET_BYTES_MAX);
    sim_run_for(run, 2 * SIM_SECOND);
    pin_both(run, 1, 2);
    /* The last node, which has the lowest rank, may win the election. It then hands the lead over
     * to a node of a higher rank (preference.h). The four extra election timeouts are for that. */
    sim_run_for(run, RESUME_NS + 4 * run->options.election);
    expect_writes(run, "at the second site");
    expect_no_election(run, 120 * SIM_SECOND, "while the commands of the first site are stuck");
    limit_packets(run, 1, SENT, 0);
    sim_run_for(run, RESUME_NS);
    sim_run_expect(run, script_settle(run) == 1, "that the lead returns when the links are mended");
}

void scenario_script_no_better_leader(struct sim_run *run)
{
    unsigned majority = run->cluster.node_count / 2 + 1, leader, follower;
    uint64_t value_bytes = run->options.value_bytes;

    /* A leader waits longer before it gives up the lead if commands are large (give_way.h). Small
     * commands keep that delay from hiding a wrong election while the disks are stuck. */
    run->options.value_bytes = 1;
    leader = script_start(run);
    follower = node_after(run, leader, 1);
    for (unsigned i = 1; i <= majority; i++)
        sim_journal_stall(&run->cluster.nodes[node_after(run, leader, i)].journal,
                          run->world.now_ns + 20 * SIM_SECOND);
    expect_no_election(run, 25 * SIM_SECOND, "when the disks of most members are stuck");

    run->options.value_bytes = value_bytes;
    pin_both(run, follower, leader);
    limit_packets(run, follower, SENT, PACKET_BYTES_MAX);
    expect_no_election(run, 20 * SIM_SECOND, "when only a follower cannot send");
    limit_packets(run, follower, SENT, 0);
    expect_no_election(run, 5 * SIM_SECOND, "when that follower can send again");

    pin_both(run, leader, leader);
    for (unsigned i = 1; i < majority; i++)
        sim_node_freeze(&run->cluster.nodes[node_after(run, leader, i)]);
    limit_packets(run, leader, SENT, PACKET_BYTES_MAX);
    expect_no_election(run, 20 * SIM_SECOND, "when the others are no majority without the leader");
    limit_packets(run, leader, SENT, 0);
    sim_run_for(run, 3 * SIM_SECOND);
    expect_writes(run, "when the leader can send again");
    for (unsigned i = 1; i < majority; i++)
        sim_node_thaw(&run->cluster.nodes[node_after(run, leader, i)]);
}

void scenario_prepare_crawling_links(struct sim_options *options)
{
    scenario_prepare_small_packets(options);
    options->nodes = 3;
    options->value_bytes = options->message_bytes_max = 200 * 1024;
    options->segment_bytes = 4 * 1024 * 1024;
    options->log_bytes_max = options->proposal_bytes_max = 16 * 1024 * 1024;
    options->timeout = 600 * SIM_SECOND;
}

static void limit_bandwidth(struct sim_run *run, uint64_t bytes_per_second)
{
    for (unsigned from = 1; from <= run->cluster.node_count; from++)
        for (unsigned to = 1; to <= run->cluster.node_count; to++)
            run->cluster.network.links[from][to].weather.bandwidth = bytes_per_second;
}

/* Expects no election on links so slow that the largest commands take most of a minute. */
void scenario_script_crawling_links(struct sim_run *run)
{
    unsigned leader = script_start(run);
    uint64_t acknowledged = run->workload.acknowledged;

    pin_both(run, leader, node_after(run, leader, 1));
    limit_bandwidth(run, 4500);
    expect_no_election(run, 300 * SIM_SECOND, "while large commands are on their way");
    sim_run_expect(run, run->workload.acknowledged > acknowledged + 2, "writes on slow links");
    limit_bandwidth(run, 0);
    workload_stop(&run->workload);
    sim_run_for(run, 150 * SIM_SECOND); /* The links deliver the packets that are under way. */
    workload_start(&run->workload, sim_cluster_everyone(&run->cluster));
}
