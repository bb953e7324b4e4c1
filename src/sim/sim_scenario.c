/* SPDX-License-Identifier: MIT */
/* sim_scenario.c -- scripts faults that have broken other systems.
 *
 * The partial partitions come from OmniPaxos (Ng et al., EuroSys 2023), from Howard and Abraham's
 * "Raft does not guarantee liveness in the face of network faults" (2020), from etcd's issue 8129,
 * and from Cloudflare's six-hour outage of 2020-11-02.
 *
 * Each script first waits for a leader. Whichever node has won then plays the leader's role in the
 * scenario.
 */
#include "sim_scenario_inside.h"

#include <assert.h>
#include <string.h>

/* OmniPaxos claims to recover from each of its cases within this many election timeouts. */
#define RECOVERY_ELECTIONS 4u
#define LARGE_PACKET_BYTES 200u
/* After a recovery, the leader must not change for this many election timeouts. */
#define CALM_ELECTIONS 20u

/* --- what scripts are made of --- */

static void begin(struct sim_run *run)
{
    unsigned everyone = sim_cluster_everyone(&run->cluster);

    workload_start(&run->workload, everyone);
    liveness_settle(&run->workload, everyone, 2 * run->options.election,
                    20 * run->options.election);
}

/* Fills ret_ids with the ids of all nodes: the leader first, and then the others in order. */
static void deal(struct sim_run *run, unsigned *ret_ids)
{
    unsigned leader = sim_cluster_leader(&run->cluster, sim_cluster_everyone(&run->cluster)),
             next = 1;

    if (leader == 0)
        leader = 1; /* there is no leader only if begin() has failed the run */
    ret_ids[0] = leader;
    for (unsigned id = 1; id <= run->cluster.node_count; id++)
        if (id != leader)
            ret_ids[next++] = id;
    sim_trace_put(run->trace, run->world.now_ns, 0, "leader: n%u", leader);
}

static void cut(struct sim_run *run, unsigned a, unsigned b)
{
    sim_trace_put(run->trace, run->world.now_ns, 0, "cut %u-%u", a, b);
    network_cut_both(&run->cluster.network, a, b, NETWORK_CUT_SCRIPT);
}

static void mend(struct sim_run *run, unsigned a, unsigned b)
{
    sim_trace_put(run->trace, run->world.now_ns, 0, "mend %u-%u", a, b);
    network_mend_both(&run->cluster.network, a, b, NETWORK_CUT_SCRIPT);
}

static void cut_all_except(struct sim_run *run, unsigned hub)
{
    for (unsigned a = 1; a <= run->cluster.node_count; a++)
        for (unsigned b = a + 1; b <= run->cluster.node_count; b++)
            if (a != hub && b != hub)
                cut(run, a, b);
}

static void isolate(struct sim_run *run, unsigned node)
{
    for (unsigned other = 1; other <= run->cluster.node_count; other++)
        if (other != node)
            cut(run, node, other);
}

static void rejoin(struct sim_run *run, unsigned node)
{
    for (unsigned other = 1; other <= run->cluster.node_count; other++)
        if (other != node)
            mend(run, node, other);
}

/* Client i talks to the i-th node of the set, and to no other. */
static void pin_clients(struct sim_run *run, unsigned set)
{
    unsigned client = 1;

    for (unsigned node = 1; node <= run->cluster.node_count; node++)
        if ((set >> node & 1) != 0 && client <= run->workload.client_count)
            workload_pin(&run->workload, client++, node);
    for (; client <= run->workload.client_count; client++)
        workload_pin(&run->workload, client, (unsigned)__builtin_ctz(set));
}

/* Expects that every client completes two operations within the next RECOVERY_ELECTIONS election
 * timeouts. */
static void expect_service(struct sim_run *run)
{
    uint64_t from_ns = run->world.now_ns, completed[SIM_CLIENTS_MAX + 1];

    for (unsigned id = 1; id <= run->workload.client_count; id++)
        completed[id] = run->workload.clients[id].completed;
    sim_run_for(run, RECOVERY_ELECTIONS * run->options.election);
    for (unsigned id = 1; id <= run->workload.client_count; id++)
        sim_run_expect(run, run->workload.clients[id].completed >= completed[id] + 2,
                       "service for client %u at n%u within %u election timeouts of %.1f ms; it "
                       "got %u operations done",
                       id, run->workload.clients[id].pinned, RECOVERY_ELECTIONS,
                       (double)from_ns / 1e6,
                       (unsigned)(run->workload.clients[id].completed - completed[id]));
}

/* Expects that the leader does not change for CALM_ELECTIONS election timeouts, and that all
 * clients are served afterwards. */
static void expect_calm(struct sim_run *run)
{
    uint64_t adopted = run->cluster.ballots.adopted;

    sim_run_for(run, CALM_ELECTIONS * run->options.election);
    sim_run_expect(run, run->cluster.ballots.adopted == adopted,
                   "no change of leader for %u election timeouts; there were %u", CALM_ELECTIONS,
                   (unsigned)(run->cluster.ballots.adopted - adopted));
    expect_service(run);
}

static unsigned bit(unsigned node)
{
    return 1u << node;
}

/* --- partial partitions --- */

static void prepare_five(struct sim_options *options)
{
    options->nodes = 5;
}

static void prepare_three(struct sim_options *options)
{
    options->nodes = 3;
}

/* All links are cut except those of one follower, the hub. The leader loses its quorum. Only the
 * hub reaches a quorum, so it must take over although it still hears the leader. */
static void script_quorum_loss(struct sim_run *run)
{
    unsigned ids[SIM_NODES_MAX], hub;

    begin(run);
    deal(run, ids);
    hub = ids[1];
    cut_all_except(run, hub);
    pin_clients(run, sim_cluster_everyone(&run->cluster));
    sim_run_for(run, RECOVERY_ELECTIONS * run->options.election);
    sim_run_expect(run, sim_node_status(sim_cluster_node(&run->cluster, hub)).leading,
                   "that n%u, which alone reaches a quorum, leads within %u election timeouts", hub,
                   RECOVERY_ELECTIONS);
    expect_calm(run);
}

/* The leader is cut off, and the other nodes can reach only one node, the hub. The hub must become
 * the leader although its log lags behind theirs. */
static void script_constrained_election(struct sim_run *run)
{
    unsigned ids[SIM_NODES_MAX], hub;

    begin(run);
    deal(run, ids);
    hub = ids[1];
    isolate(run, hub);
    sim_run_for(run, RECOVERY_ELECTIONS * run->options.election);
    for (unsigned i = 2; i < run->cluster.node_count; i++)
        mend(run, hub, ids[i]);
    cut_all_except(run, hub);
    pin_clients(run, sim_cluster_everyone(&run->cluster) & ~bit(ids[0]));
    sim_run_for(run, RECOVERY_ELECTIONS * run->options.election);
    sim_run_expect(run, sim_node_status(sim_cluster_node(&run->cluster, hub)).leading,
                   "that n%u leads within %u election timeouts though its log is behind", hub,
                   RECOVERY_ELECTIONS);
    expect_calm(run);
}

/* The link between the leader and one follower is cut. The third node still reaches both. */
static void script_chained(struct sim_run *run)
{
    unsigned ids[SIM_NODES_MAX];
    uint64_t adopted;

    begin(run);
    deal(run, ids);
    adopted = run->cluster.ballots.adopted;
    cut(run, ids[0], ids[2]);
    pin_clients(run, sim_cluster_everyone(&run->cluster));
    expect_service(run);
    sim_run_expect(run, run->cluster.ballots.adopted <= adopted + 1,
                   "one change of leader at most; there were %u",
                   (unsigned)(run->cluster.ballots.adopted - adopted));
    expect_calm(run);
}

/* Nodes 1, 2 and 3 reach each other, and node 3 leads. Node 4 reaches only node 2, and node 5 only
 * node 3. */
static void script_howard_abraham(struct sim_run *run)
{
    unsigned ids[SIM_NODES_MAX], three, one, two, four, five;

    begin(run);
    deal(run, ids);
    three = ids[0], one = ids[1], two = ids[2], four = ids[3], five = ids[4];
    cut(run, four, one);
    cut(run, four, three);
    cut(run, four, five);
    cut(run, five, one);
    cut(run, five, two);
    pin_clients(run, sim_cluster_everyone(&run->cluster));
    expect_service(run);
    expect_calm(run);
}

static void prepare_one_client(struct sim_options *options)
{
    options->nodes = 3;
    options->clients = 1;
}

/* The leader cannot reach one follower, and the only client sends all its requests to that
 * follower. */
static void script_etcd_8129(struct sim_run *run)
{
    unsigned ids[SIM_NODES_MAX];

    begin(run);
    deal(run, ids);
    cut(run, ids[0], ids[1]);
    workload_pin(&run->workload, 1, ids[1]);
    expect_service(run);
    expect_calm(run);
}

static void prepare_cloudflare(struct sim_options *options)
{
    options->nodes = 3;
    options->heartbeat = 100 * SIM_MILLISECOND;
    options->election = SIM_SECOND;
    options->clients = 3;
    options->think = 500 * SIM_MILLISECOND;
    options->timeout = 5 * SIM_SECOND;
}

static void prepare_large_packets(struct sim_options *options)
{
    prepare_cloudflare(options);
    options->value_bytes = 4 * LARGE_PACKET_BYTES;
}

/* Runs for this time, and expects that 99 % of the operations succeed, with at most two changes of
 * leader. */
static void expect_available(struct sim_run *run, uint64_t ns)
{
    uint64_t adopted = run->cluster.ballots.adopted, begun = run->workload.count;
    uint64_t acknowledged = run->workload.acknowledged;

    pin_clients(run, sim_cluster_everyone(&run->cluster));
    sim_run_for(run, ns);
    begun = run->workload.count - begun;
    acknowledged = run->workload.acknowledged - acknowledged;
    sim_run_expect(run, run->cluster.ballots.adopted <= adopted + 2,
                   "two changes of leader at most; there were %u",
                   (unsigned)(run->cluster.ballots.adopted - adopted));
    sim_run_expect(run, acknowledged * 100 >= begun * 99,
                   "99 %% of %u operations done; there were %u", (unsigned)begun,
                   (unsigned)acknowledged);
    sim_run_expect(run, begun >= ns / SIM_SECOND, "more than %u operations in that time",
                   (unsigned)begun);
}

static void script_cloudflare(struct sim_run *run)
{
    unsigned ids[SIM_NODES_MAX];

    begin(run);
    deal(run, ids);
    cut(run, ids[0], ids[2]);
    expect_available(run, 1800 * SIM_SECOND);
    expect_service(run);
}

/* One link of the leader carries only small packets: heartbeats pass, but commands do not. */
static void script_large_packets(struct sim_run *run)
{
    unsigned ids[SIM_NODES_MAX];

    begin(run);
    deal(run, ids);
    run->cluster.network.links[ids[0]][ids[2]].weather.size_max = LARGE_PACKET_BYTES;
    run->cluster.network.links[ids[2]][ids[0]].weather.size_max = LARGE_PACKET_BYTES;
    expect_available(run, 600 * SIM_SECOND);
    expect_service(run);
}

/* This models links of 10 Mbit/s and values of up to 1 MiB, both scaled down to a tenth. On an idle
 * link the largest value takes nearly an election timeout. The clients write as much as the links
 * can carry. */
static void prepare_slow_links(struct sim_options *options)
{
    prepare_cloudflare(options);
    options->bandwidth = 125000;
    options->value_bytes = 100 * 1024;
    options->message_bytes_max = 100 * 1024;
    options->segment_bytes = 1024 * 1024;
    options->log_bytes_max = 16 * 1024 * 1024;
    options->proposal_bytes_max = 16 * 1024 * 1024;
    options->think = 100 * SIM_MILLISECOND;
    options->timeout = 60 * SIM_SECOND;
}

/* Large values take long to send, but that must not depose the leader. */
static void script_slow_links(struct sim_run *run)
{
    begin(run);
    expect_available(run, 100 * SIM_SECOND);
}

/* A follower that was cut off comes back. That must not cause a change of leader. */
static void script_returning_node(struct sim_run *run)
{
    unsigned ids[SIM_NODES_MAX];
    uint64_t adopted;

    begin(run);
    deal(run, ids);
    adopted = run->cluster.ballots.adopted;
    isolate(run, ids[1]);
    sim_run_for(run, CALM_ELECTIONS * run->options.election);
    rejoin(run, ids[1]);
    expect_calm(run);
    sim_run_expect(run, run->cluster.ballots.adopted == adopted,
                   "no change of leader; there were %u",
                   (unsigned)(run->cluster.ballots.adopted - adopted));
}

/* --- slow and frozen nodes --- */

static void expect_another_leader(struct sim_run *run, unsigned old)
{
    unsigned rest = sim_cluster_everyone(&run->cluster) & ~bit(old), leader;

    pin_clients(run, rest);
    sim_run_for(run, RECOVERY_ELECTIONS * run->options.election);
    leader = sim_cluster_top_leader(&run->cluster);
    sim_run_expect(run, leader != 0 && leader != old,
                   "another leader than n%u within %u election timeouts", old, RECOVERY_ELECTIONS);
    expect_service(run);
}

static void script_frozen_leader(struct sim_run *run)
{
    unsigned ids[SIM_NODES_MAX];

    begin(run);
    for (unsigned round = 0; round < 5; round++) {
        deal(run, ids);
        sim_node_freeze(sim_cluster_node(&run->cluster, ids[0]));
        expect_another_leader(run, ids[0]);
        sim_node_thaw(sim_cluster_node(&run->cluster, ids[0]));
        pin_clients(run, sim_cluster_everyone(&run->cluster));
        expect_service(run);
        expect_calm(run);
    }
}

/* The leader's disk stalls, so the leader must step down (etcd's issues 15247 and 12528). */
static void script_slow_disk_leader(struct sim_run *run)
{
    unsigned ids[SIM_NODES_MAX];
    struct sim_node *old;

    begin(run);
    deal(run, ids);
    old = sim_cluster_node(&run->cluster, ids[0]);
    sim_trace_put(run->trace, run->world.now_ns, ids[0], "DISK STALLS");
    sim_journal_stall(&old->journal, run->world.now_ns + 10 * run->options.election);
    expect_another_leader(run, ids[0]);
    sim_run_expect(run, !sim_node_status(old).leading, "that n%u has stepped down", ids[0]);
    sim_run_for(run, 4 * run->options.election);
    pin_clients(run, sim_cluster_everyone(&run->cluster));
    expect_calm(run);
}

static void set_full(struct sim_run *run, unsigned node, bool full)
{
    disk_faults(sim_cluster_node(&run->cluster, node)->disk)->full = full;
}

static void prepare_full_disk(struct sim_options *options)
{
    options->segment_bytes = 32 * 1024; /* small, so that the journal soon needs more space */
    options->value_bytes = 2000;
}

/* First the leader's disk is full, and then all disks are. When there is space again, the cluster
 * must continue, and must have lost nothing. */
static void script_full_disk(struct sim_run *run)
{
    unsigned ids[SIM_NODES_MAX];

    begin(run);
    deal(run, ids);
    set_full(run, ids[0], true);
    sim_run_for(run, 10 * run->options.election);
    expect_another_leader(run, ids[0]);
    for (unsigned id = 1; id <= run->cluster.node_count; id++)
        set_full(run, id, true);
    sim_run_for(run, 10 * run->options.election);
    for (unsigned id = 1; id <= run->cluster.node_count; id++)
        set_full(run, id, false);
    pin_clients(run, sim_cluster_everyone(&run->cluster));
    sim_run_for(run, run->options.timeout); /* let the old operations time out */
    expect_service(run);
    expect_calm(run);
}

/* --- reads and power --- */

static void prepare_reads(struct sim_options *options)
{
    options->reads = 600000;
    options->keys = 1;
    options->think = 10 * SIM_MILLISECOND;
    options->timeout = options->election;
}

/* A node is frozen in the middle of a read while the leader changes (etcd's issue 20418). Clients
 * also read at the old leader, which is cut off and does not know it yet. The linearizability
 * checker finds any stale read. */
static void script_stale_read(struct sim_run *run)
{
    unsigned ids[SIM_NODES_MAX];

    begin(run);
    for (unsigned round = 0; round < 10 && !run->world.stopped; round++) {
        deal(run, ids);
        pin_clients(run, sim_cluster_everyone(&run->cluster));
        sim_run_for(run, 10 * SIM_MILLISECOND + round * SIM_MILLISECOND / 3);
        sim_node_freeze(sim_cluster_node(&run->cluster, ids[1]));
        isolate(run, ids[0]);
        sim_run_for(run, run->options.election / 2);
        sim_node_thaw(sim_cluster_node(&run->cluster, ids[1]));
        sim_run_for(run, RECOVERY_ELECTIONS * run->options.election);
        rejoin(run, ids[0]);
        expect_service(run);
        liveness_settle(&run->workload, sim_cluster_everyone(&run->cluster), run->options.election,
                        20 * run->options.election);
    }
}

static void prepare_power_loss(struct sim_options *options)
{
    options->nodes = 5;
    options->think = 2 * SIM_MILLISECOND;
    options->sync_time = 3 * SIM_MILLISECOND;
}

/* All nodes lose power at once, again and again, in the middle of writes. */
static void script_power_loss(struct sim_run *run)
{
    begin(run);
    for (unsigned round = 0; round < 10 && !run->world.stopped; round++) {
        sim_run_for(run, run->options.election + round * SIM_MILLISECOND / 4);
        for (unsigned id = 1; id <= run->cluster.node_count; id++)
            sim_node_crash(sim_cluster_node(&run->cluster, id), true);
        for (unsigned id = 1; id <= run->cluster.node_count; id++)
            sim_node_restart(sim_cluster_node(&run->cluster, id));
        liveness_settle(&run->workload, sim_cluster_everyone(&run->cluster), run->options.election,
                        20 * run->options.election);
    }
}

static const struct sim_scenario scenarios[] = {
    {"quorum_loss",
     "five nodes have only their links to one node, which is not the leader (OmniPaxos)",
     prepare_five, script_quorum_loss},
    {"constrained_election", "only a node that lags behind reaches a quorum (OmniPaxos)",
     prepare_five, script_constrained_election},
    {"chained", "one link of the leader is cut (OmniPaxos)", prepare_three, script_chained},
    {"howard_abraham", "two of five nodes have one link each (Howard, Abraham)", prepare_five,
     script_howard_abraham},
    {"chained_five", "one link of the leader of five is cut", prepare_five, script_chained},
    {"etcd_8129", "clients use a follower that the leader cannot reach (etcd#8129)",
     prepare_one_client, script_etcd_8129},
    {"cloudflare", "half an hour of one cut link (Cloudflare, 2020-11-02)", prepare_cloudflare,
     script_cloudflare},
    {"large_packets", "for ten minutes, one link of the leader carries small packets only",
     prepare_large_packets, script_large_packets},
    {"slow_links", "a large request takes as long on a link as an election", prepare_slow_links,
     script_slow_links},
    {"returning_node", "a node that was cut off returns, and does not depose the leader",
     prepare_five, script_returning_node},
    {"frozen_leader", "the leader freezes and continues later, five times", prepare_three,
     script_frozen_leader},
    {"slow_disk_leader", "the leader's disk is stuck (etcd#15247)", prepare_three,
     script_slow_disk_leader},
    {"full_disk", "the leader's disk is full, then all disks", prepare_full_disk, script_full_disk},
    {"stale_read", "readers are frozen and leaders cut off while others write (etcd#20418)",
     prepare_reads, script_stale_read},
    {"power_loss", "all nodes lose power together, ten times", prepare_power_loss,
     script_power_loss},
    {"busy_disk", "disks are stuck in turn while the log and the registers are busy",
     scenario_prepare_busy_disk, scenario_script_busy_disk},
    {"wiped_disk", "a wiped member meets the only member that lacks its votes",
     scenario_prepare_roster, scenario_script_wiped_disk},
    {"repair_waits", "a damaged member meets the only member that lacks its votes",
     scenario_prepare_roster, scenario_script_repair_waits},
    {"wiped_alone", "a wiped founder is a prepare quorum by its settings",
     scenario_prepare_wiped_alone, scenario_script_wiped_alone},
    {"foreign_folder", "a member starts with a folder of another cluster", scenario_prepare_roster,
     scenario_script_foreign_folder},
    {"old_folder", "a member starts with an old copy of its folder", scenario_prepare_old_folder,
     scenario_script_old_folder},
    {"late_witness", "an old copy first meets a member that has missed the later state",
     scenario_prepare_old_folder, scenario_script_late_witness},
    {"no_witness", "an old copy meets only such a member, which passes its requests on",
     scenario_prepare_no_witness, scenario_script_no_witness},
    {"removed_returns", "a member was removed while it was down, and returns",
     scenario_prepare_roster, scenario_script_removed_returns},
    {"all_others_replaced", "a member returns, and knows none of the others", scenario_prepare_six,
     scenario_script_all_others_replaced},
    {"stale_roster", "a member uses the registers, and hears of no change", scenario_prepare_six,
     scenario_script_stale_roster},
    {"recovery", "one member becomes a new cluster, and the others return", scenario_prepare_roster,
     scenario_script_recovery},
    {"last_member", "two members repair a disk; then the leader is removed",
     scenario_prepare_roster, scenario_script_last_member},
    {"wrong_voter",
     "a voter with a wrong state is replaced while another is too far behind to vote",
     scenario_prepare_wrong_voter, scenario_script_wrong_voter},
    {"follower_removed", "followers leave and return, and the leader stays",
     scenario_prepare_follower_removed, scenario_script_follower_removed},
    {"founders_wait", "two founders wait for the third, and one of them begins again",
     scenario_prepare_founders_wait, scenario_script_founders_wait},
    {"founders_wiped", "a majority of the founders starts without its folders",
     scenario_prepare_roster, scenario_script_founders_wiped},
    {"sole_founder", "the founder of a grown cluster of one starts without its folder",
     scenario_prepare_sole_founder, scenario_script_sole_founder},
    {"late_founder", "journals are cut while a founder has not started",
     scenario_prepare_late_founder, scenario_script_late_founder},
    {"unheard_member", "a new member cuts its journal, and another member is down all the time",
     scenario_prepare_cuts, scenario_script_unheard_member},
    {"slow_heartbeats", "the leader's heartbeat is longer than the election timeout of the others",
     scenario_prepare_roster, scenario_script_slow_heartbeats},
    {"two_sites", "the lead returns to the member that should have it", scenario_prepare_two_sites,
     scenario_script_two_sites},
    {"flapping_site", "the member that should lead is cut off again and again",
     scenario_prepare_two_sites, scenario_script_flapping_site},
    {"last_resort", "only the member that should not lead reaches a quorum",
     scenario_prepare_last_resort, scenario_script_last_resort},
    {"leader_sends_small", "the leader's large packets are lost, and its heartbeats pass",
     scenario_prepare_small_packets, scenario_script_leader_sends_small},
    {"leader_gets_small", "large packets for the leader are lost, and its own pass",
     scenario_prepare_small_packets, scenario_script_leader_gets_small},
    {"first_sends_small", "the large packets of the member that should lead are lost",
     scenario_prepare_first_sends_small, scenario_script_first_sends_small},
    {"no_better_leader", "commands are stuck in ways that no election would mend",
     scenario_prepare_small_packets, scenario_script_no_better_leader},
    {"crawling_links", "a large command takes most of a minute on each link",
     scenario_prepare_crawling_links, scenario_script_crawling_links},
    {"lost_file", "the seed selects a file of a running node, and how it loses its name",
     scenario_prepare_lost_file, scenario_script_lost_file},
    {"moved_files", "the files of all running nodes are copied, hidden and put back",
     scenario_prepare_lost_file, scenario_script_moved_files},
    {"damaged_records", "the bits of the seed select the damaged records of each node",
     scenario_prepare_damaged_records, scenario_script_damaged_records},
    {NULL, NULL, NULL, NULL},
};

const struct sim_scenario *sim_scenarios(void)
{
    return scenarios;
}

const struct sim_scenario *sim_scenario_find(const char *name)
{
    assert(name != NULL);
    for (const struct sim_scenario *scenario = scenarios; scenario->name != NULL; scenario++)
        if (strcmp(scenario->name, name) == 0)
            return scenario;
    return NULL;
}
