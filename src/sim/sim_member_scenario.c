/* SPDX-License-Identifier: MIT */
/* sim_member_scenario.c -- scripts in which members leave, return, differ, or come with a wrong folder. After each
 * one, the operator makes all nodes voters again. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "folder_damage.h"
#include "fs_util.h"
#include "random_range.h"
#include "sim_scenario_inside.h"

#define LIMIT_ELECTIONS 20u
/* Packets of this size are enough for the messages of registers, but not for a roster. */
#define SMALL_PACKET_BYTES 120u
#define FIRST_THREE (NODE(1) | NODE(2) | NODE(3))

void scenario_prepare_roster(struct sim_options *options)
{
    options->roster = 1;
    options->clients = options->register_clients = 2;
    options->think = options->heartbeat;
    options->timeout = options->election;
}

void scenario_prepare_six(struct sim_options *options)
{
    scenario_prepare_roster(options);
    options->nodes = 6;
    options->founders = 3;
    options->value_bytes = 1;
    options->checkpoint_bytes = options->segment_bytes = UINT64_C(16) * 1024;
}

/* ---- steps ---- */

static uint64_t script_limit(const struct sim_run *run)
{
    return LIMIT_ELECTIONS * run->options.election;
}

/* Runs until the nodes of the set serve all clients under one leader. The clients keep working. */
static void script_serve(struct sim_run *run, unsigned set)
{
    workload_start(&run->workload, set);
    register_liveness_settle(&run->registers, set);
    liveness_settle(&run->workload, set, run->options.election, script_limit(run));
}

static void script_drain(struct sim_run *run, unsigned set)
{
    workload_stop(&run->workload);
    register_liveness_drain(&run->registers);
    liveness_drain(&run->workload, set, 0, script_limit(run));
    sim_run_for(run, run->options.election);
}

/* Asks a node for the change, and runs until it is complete or refused. */
static void script_change(struct sim_run *run, unsigned asked, const struct roster_change *change,
                          enum roster_refusal expected)
{
    struct admin *admin = &run->faults.admin;
    uint64_t until_ns = run->world.now_ns + script_limit(run);

    admin->refusal = ROSTER_REFUSED_BUSY;
    admin_ask(admin, sim_cluster_node(&run->cluster, asked), change);
    while (!run->world.stopped &&
           (admin_waits(admin) || !roster_is_at_rest(&run->cluster.roster))) {
        admin_start_newcomers(admin);
        sim_run_for(run, run->options.heartbeat);
        sim_run_expect(run, run->world.now_ns < until_ns, "that the change is completed");
    }
    sim_run_expect(run, admin->refusal == expected, "answer %u to the change, not %u", expected,
                   admin->refusal);
}

static void script_set(struct sim_run *run, unsigned asked, unsigned set)
{
    struct roster_change change;

    admin_draft_set(set, (struct roster_quorums){0, 0}, &change);
    script_change(run, asked, &change, ROSTER_ACCEPTED);
    if (!run->world.stopped)
        script_serve(run, set);
}

static void script_begin(struct sim_run *run)
{
    script_serve(run, ((1u << run->cluster.roster.founders) - 1) << 1);
    if (run->cluster.roster.founders != 3)
        script_set(run, 1, FIRST_THREE);
}

static void script_expect_fate(struct sim_run *run, const struct sim_node *node,
                               enum engine_fate fate)
{
    sim_run_for(run, 2 * run->options.election);
    sim_run_expect(run, node->member.fate == fate, "fate %u at node %u, not %u", fate, node->id,
                   node->member.fate);
}

/* ---- files that are lost while their node runs ---- */

#define LISTED_FILES_MAX 64u

struct file_list {
    char paths[LISTED_FILES_MAX][FS_NAME_MAX + sizeof(SIM_FOLDER)];
    unsigned count;
};

static int file_list_add(void *context, const char *name)
{
    struct file_list *list = context;

    assert(list->count < LISTED_FILES_MAX);
    (void)snprintf(list->paths[list->count++], sizeof(list->paths[0]), SIM_FOLDER "/%s", name);
    return 0;
}

void scenario_prepare_lost_file(struct sim_options *options)
{
    scenario_prepare_cuts(options);
    options->nodes = 3;
    options->spare_bytes = 2 * options->segment_bytes;
    options->files = options->seconds; /* In a scenario, this only turns the checks on. */
}

/* Harms one file of the node, or all of them. Returns true if the node has to get over that. */
static bool script_harm_files(const struct sim_run *run, struct sim_node *node)
{
    struct fs *fs = disk_fs(node->disk);
    struct file_list list = {.count = 0};
    uint64_t chosen;

    (void)fs->ops->list(fs, SIM_FOLDER, file_list_add, &list);
    chosen = run->options.seed / DISK_PUT_COPY % (list.count + 1);
    for (unsigned i = 0; i < list.count; i++)
        if (chosen == i || chosen == list.count)
            disk_harm(node->disk, list.paths[i],
                      (enum disk_harm)(1 + run->options.seed % DISK_PUT_COPY));
    return 1 + run->options.seed % DISK_PUT_COPY == DISK_PUT_COPY ||
           (chosen < list.count && strstr(list.paths[chosen], ".journal") == NULL);
}

/* Either the node stops counting for its peers, or a restart finds all that it needs. The other
 * nodes rename, reuse and delete their own files meanwhile, and must not raise an alarm. */
void scenario_script_lost_file(struct sim_run *run)
{
    struct sim_node *nodes = run->cluster.nodes, *node = &nodes[1 + run->options.seed % 3];
    const struct sim_node *peer = &nodes[1 + node->id % 3];
    bool can_renew, is_counted;

    script_begin(run);
    sim_run_for(run, 10 * run->options.election);
    script_drain(run, FIRST_THREE);
    can_renew = script_harm_files(run, node);
    sim_run_for(run, 3 * run->options.election);
    is_counted = engine_progress(peer->engine, node->member.id).heard;
    sim_run_expect(run, is_counted || !can_renew, "that the node writes its files again");
    sim_run_expect(run, is_counted != sim_journal_has_lost_file(&node->journal),
                   "that a node is silent exactly if it has lost a file");
    if (!is_counted)
        script_serve(run, FIRST_THREE & ~NODE(node->id));
    for (unsigned id = 1; id <= 3; id++)
        sim_run_expect(run, id == node->id || !sim_journal_has_lost_file(&nodes[id].journal),
                       "no alarm at node %u", id);
    sim_node_crash(node, false);
    if (!is_counted)
        sim_member_wipe(node);
    sim_node_restart(node);
    sim_run_restore_roster(run);
    script_serve(run, FIRST_THREE);
}

static void script_expect_losses(struct sim_run *run, unsigned lost, unsigned dispensable)
{
    sim_run_for(run, 4 * SIM_SECOND + 6 * run->options.election);
    for (unsigned id = 1; id <= 3; id++) {
        const struct sim_node *node = &run->cluster.nodes[id];

        sim_run_expect(run,
                       sim_journal_has_lost_file(&node->journal) == ((lost & NODE(id)) != 0) &&
                           engine_is_dispensable(node->engine) == ((dispensable & NODE(id)) != 0),
                       "losses at %#x, of which %#x may end; node %u differs", lost >> 1,
                       dispensable >> 1, id);
    }
}

/* Copies replace all files of all nodes under load, and a loss of power shows what they hold. Then
 * the folders vanish for a while. A node may end only if the others go on without it. */
void scenario_script_moved_files(struct sim_run *run)
{
    struct sim_node *nodes = run->cluster.nodes;
    unsigned first = 1 + (unsigned)(run->options.seed % 3), lost = 0;

    script_begin(run);
    for (unsigned id = 1; id <= 3; id++) {
        struct fs *fs = disk_fs(nodes[id].disk);
        struct file_list list = {.count = 0};

        (void)fs->ops->list(fs, SIM_FOLDER, file_list_add, &list);
        for (unsigned i = 0; i < list.count; i++)
            disk_harm(nodes[id].disk, list.paths[i], DISK_PUT_COPY);
    }
    sim_run_for(run, 2 * run->options.heartbeat);
    for (unsigned id = 1; id <= 3; id++) {
        sim_node_crash(&nodes[id], true);
        sim_node_restart(&nodes[id]);
    }
    script_serve(run, FIRST_THREE);
    script_drain(run, FIRST_THREE);
    for (unsigned count = 0; count < 3 && !run->world.stopped; count++) {
        lost |= NODE(1 + (first - 1 + count) % 3);
        for (unsigned id = 1; id <= 3; id++)
            if ((lost & NODE(id)) != 0)
                disk_hide(nodes[id].disk);
        script_expect_losses(run, lost, count == 0 ? lost : 0);
        for (unsigned id = 1; id <= 3; id++)
            disk_put_back(nodes[id].disk);
        script_expect_losses(run, 0, 0);
    }
    script_serve(run, FIRST_THREE);
}

/* ---- wrong folders ---- */

/* Nodes 1 and 2 decide while node 3 is cut off; then both stop. Returns the last decided slot. */
static decree_slot script_leave_behind(struct sim_run *run)
{
    struct sim_cluster *cluster = &run->cluster;

    script_begin(run);
    network_cut_both(&cluster->network, 3, 1, NETWORK_CUT_SCRIPT);
    network_cut_both(&cluster->network, 3, 2, NETWORK_CUT_SCRIPT);
    script_serve(run, NODE(1) | NODE(2));
    sim_node_crash(&cluster->nodes[1], false);
    sim_node_crash(&cluster->nodes[2], false);
    sim_run_for(run, run->options.heartbeat);

    network_mend_all(&cluster->network, NETWORK_CUT_SCRIPT);
    workload_start(&run->workload, FIRST_THREE);
    register_clients_start(&run->registers, FIRST_THREE);
    return cluster->agreement.highest;
}

static void script_lose_segment(struct sim_run *run, struct sim_node *node)
{
    sim_node_crash(node, false);
    folder_damage(node->disk, FOLDER_SEGMENT_DELETED, &run->faults.prng);
    node->member.folder = SIM_FOLDER_DAMAGED;
    sim_node_restart(node);
}

void scenario_script_repair_waits(struct sim_run *run)
{
    (void)script_leave_behind(run);
    script_lose_segment(run, &run->cluster.nodes[2]);
    sim_run_for(run, 6 * run->options.election);
    sim_run_expect(run, run->cluster.nodes[2].member.needs_repair, "no repair without node 1");
}

void scenario_script_wiped_disk(struct sim_run *run)
{
    struct sim_cluster *cluster = &run->cluster;
    struct sim_node *wiped = &cluster->nodes[2];
    decree_slot decided = script_leave_behind(run);

    sim_member_wipe(wiped);
    sim_node_restart(wiped);
    script_expect_fate(run, wiped, ENGINE_FATE_EMPTIED);
    sim_run_expect(run, cluster->agreement.highest == decided, "no decision without node 1");
    sim_run_restore_roster(run);
    script_serve(run, FIRST_THREE);
}

/* Prepares a cluster in which each node is a prepare quorum by itself, so a read of a register
 * needs no peer. */
void scenario_prepare_wiped_alone(struct sim_options *options)
{
    scenario_prepare_roster(options);
    options->prepare_quorum = 1;
    options->vote_quorum = 3;
    options->register_clients = 6;
}

void scenario_script_wiped_alone(struct sim_run *run)
{
    struct sim_node *wiped = &run->cluster.nodes[2];

    script_begin(run);
    /* This sets majority quorums, which differ from those in the founders' settings. */
    script_set(run, 1, FIRST_THREE);
    sim_node_crash(wiped, false);
    sim_member_wipe(wiped);
    network_cut_both(&run->cluster.network, 2, 1, NETWORK_CUT_SCRIPT);
    network_cut_both(&run->cluster.network, 2, 3, NETWORK_CUT_SCRIPT);
    sim_node_restart(wiped);
    register_clients_start(&run->registers, NODE(2));
    sim_run_for(run, 4 * run->options.election);
    register_clients_start(&run->registers, FIRST_THREE);
}

/* ---- founders without data ---- */

/* Lets the clients try these nodes for a while. They must get nothing decided, and read nothing. */
static void script_expect_no_founding(struct sim_run *run, unsigned set)
{
    decree_slot decided = run->cluster.agreement.highest;

    workload_start(&run->workload, set);
    register_clients_start(&run->registers, set);
    sim_run_for(run, 6 * run->options.election);
    sim_run_expect(run,
                   run->cluster.agreement.highest == decided &&
                       sim_cluster_top_leader(&run->cluster) == 0,
                   "no leader and no decision without the other founder");
}

void scenario_prepare_founders_wait(struct sim_options *options)
{
    scenario_prepare_roster(options);
    options->late_founder = 1;
}

/* Two founders wait for the third. One of them begins again on another folder meanwhile, which its
 * peer does not hold against it. */
void scenario_script_founders_wait(struct sim_run *run)
{
    struct sim_node *nodes = run->cluster.nodes;

    script_expect_no_founding(run, NODE(1) | NODE(2));
    sim_member_assign(&nodes[2], 2);
    sim_node_restart(&nodes[2]);
    script_expect_no_founding(run, NODE(1) | NODE(2));
    sim_node_restart(&nodes[3]);
    script_serve(run, FIRST_THREE);
}

/* Nodes 2 and 3 start without their folders, while node 1 is down. The power fails as soon as node 1
 * has voted, so that for some seeds it has no decided roster yet. */
void scenario_script_founders_wiped(struct sim_run *run)
{
    struct sim_node *nodes = run->cluster.nodes;
    struct disk *kept[] = {nodes[2].copy, nodes[3].copy};

    workload_start(&run->workload, FIRST_THREE);
    while (!run->world.stopped && sim_node_status(&nodes[1]).accepted <= run->options.seed % 3 * 10)
        sim_run_for(run, run->options.sync_time);
    sim_node_crash(&nodes[1], true);
    for (unsigned id = 2; id <= 3; id++) {
        sim_node_crash(&nodes[id], true);
        disk_copy(kept[id - 2], nodes[id].disk);
        sim_member_wipe(&nodes[id]);
        sim_node_restart(&nodes[id]);
    }
    script_expect_no_founding(run, NODE(2) | NODE(3));
    sim_node_restart(&nodes[1]);
    for (unsigned id = 2; id <= 3; id++)
        script_expect_fate(run, &nodes[id], ENGINE_FATE_EMPTIED);
    for (unsigned id = 2; id <= 3 && !run->world.stopped; id++) { /* The mounts are back. */
        disk_copy(nodes[id].disk, kept[id - 2]);
        nodes[id].member.folder = SIM_FOLDER_WHOLE;
        sim_node_restart(&nodes[id]);
    }
    script_serve(run, FIRST_THREE);
}

void scenario_prepare_sole_founder(struct sim_options *options)
{
    scenario_prepare_roster(options);
    options->founders = 1;
}

/* A cluster of one has grown. Its founder loses its folder, and starts with a list of itself alone. */
void scenario_script_sole_founder(struct sim_run *run)
{
    struct sim_node *founder = &run->cluster.nodes[1];

    script_begin(run);
    script_drain(run, FIRST_THREE);
    sim_node_crash(founder, true);
    sim_member_wipe(founder);
    founder->member.keeps_flags = true;
    sim_node_restart(founder);
    script_expect_fate(run, founder, ENGINE_FATE_EMPTIED);
    founder->member.keeps_flags = false;
    sim_run_restore_roster(run);
    script_serve(run, FIRST_THREE);
}

/* Replaces the node's data folder with that of the same node in another cluster with the same
 * settings. */
static void script_take_foreign_folder(const struct sim_run *run, struct sim_node *node)
{
    struct sim_run *other = malloc(sizeof(*other));
    struct sim_options options = run->options;
    struct sim_trace silent;

    assert(other != NULL);
    options.seed = ~options.seed;
    options.broadcast = 0;
    sim_trace_init(&silent, NULL, SIM_TRACE_NOTHING, (unsigned)options.nodes);
    sim_run_open(other, &options, &silent);
    script_begin(other);
    disk_copy(node->disk, other->cluster.nodes[node->id].disk);
    node->member.folder = SIM_FOLDER_FOREIGN;
    sim_run_close(other);
    free(other);
}

void scenario_script_foreign_folder(struct sim_run *run)
{
    struct sim_node *node = &run->cluster.nodes[3];

    script_begin(run);
    sim_node_crash(node, false);
    script_take_foreign_folder(run, node);
    sim_node_restart(node);
    script_expect_fate(run, node, ENGINE_FATE_FOREIGN);
    script_serve(run, NODE(1) | NODE(2));
}

/* ---- old copies ---- */

void scenario_prepare_old_folder(struct sim_options *options)
{
    scenario_prepare_roster(options);
    /* Scenarios have no random faults. But the option old_copy also makes each start begin its
     * counters at random values (struct engine_numbers). A start on an old copy needs that, or it
     * would reuse the numbers of commands and ballots from the starts that the copy lacks. */
    options->old_copy = options->seconds;
    options->value_bytes = 1;
    if (options->seed % 2 == 0)
        options->checkpoint_bytes = options->segment_bytes = UINT64_C(16) * 1024;
}

static void script_restart(struct sim_run *run, struct sim_node *node, bool power_lost)
{
    sim_node_crash(node, power_lost);
    sim_node_restart(node);
    sim_run_for(run, run->options.heartbeat);
}

static void script_expect_repair(struct sim_run *run, struct sim_node *node, unsigned set)
{
    script_expect_fate(run, node, ENGINE_FATE_OUTDATED);
    network_mend_all(&run->cluster.network, NETWORK_CUT_SCRIPT);
    sim_node_restart(node);
    sim_run_for(run, run->options.election);
    /* The node may have ended again before its disk recorded that it needs a repair. If it is still
     * up, this call does nothing. */
    sim_node_restart(node);
    script_serve(run, set);
    sim_run_expect(run, run->cluster.counts.repairs == 1, "that the next start repairs the node");
}

/* Node 3 returns on an old copy of its disk. The seed selects three things: whether node 3 has
 * restarted since the copy was made, whether its peers restart, and how often node 3 starts on
 * the copy while its peers are frozen. */
void scenario_script_old_folder(struct sim_run *run)
{
    struct sim_node *nodes = run->cluster.nodes, *node = &nodes[3];
    uint64_t seed = run->options.seed;

    script_begin(run);
    sim_member_copy(node);
    if (seed / 2 % 2 == 0)
        script_restart(run, node, false);
    sim_run_for(run, 6 * run->options.election);
    sim_member_return_copy(node);
    for (unsigned id = 1; id <= 2; id++) {
        if (seed / 4 % 2 == 0)
            script_restart(run, &nodes[id], true);
        sim_node_freeze(&nodes[id]);
    }
    for (uint64_t starts = 1 + seed % 3 * 20; starts > 0; starts--)
        script_restart(run, node, false);
    sim_node_thaw(&nodes[1]);
    sim_node_thaw(&nodes[2]);
    script_expect_repair(run, node, FIRST_THREE);
}

/* Node 3 returns on an old copy of its disk. A peer can detect that only if it has seen node 3
 * further ahead than the copy (rollback_check.h). The first peer that answers is node 1, which has
 * not, because it has been down since before the copy was made. Node 2 has, but answers later. */
void scenario_script_late_witness(struct sim_run *run)
{
    struct sim_node *nodes = run->cluster.nodes, *node = &nodes[3];

    script_begin(run);
    sim_node_crash(&nodes[1], false);
    script_serve(run, NODE(2) | NODE(3));
    sim_member_copy(node);
    /* Wait for a few decisions, which prove that the node has voted since the copy. Votes and the
     * members' occasional greetings both show how far their sender's journal has come. Usually no
     * greeting comes in this time, so node 2 must learn that from the votes alone. */
    for (decree_slot slot = run->cluster.agreement.highest + 3;
         !run->world.stopped && engine_applied(nodes[2].engine) < slot;)
        sim_run_for(run, run->options.heartbeat / 4);
    sim_member_return_copy(node);
    sim_node_freeze(&nodes[2]);
    sim_node_restart(&nodes[1]);
    sim_node_restart(node);
    sim_run_for(run, run->options.election / 3);
    sim_node_thaw(&nodes[2]);
    script_expect_repair(run, node, FIRST_THREE);
}

void scenario_prepare_no_witness(struct sim_options *options)
{
    scenario_prepare_old_folder(options);
    options->nodes = 5;
    options->clients = 10;
}

/* A node is restarted after a copy of its disk was made. Later it returns on that copy, and can
 * reach only one follower. That follower was cut off from the node during the restart, so it knows
 * nothing newer than the copy, and cannot detect that the copy is old. It forwards the node's
 * requests to the leader. */
void scenario_script_no_witness(struct sim_run *run)
{
    struct sim_cluster *cluster = &run->cluster;
    unsigned everyone = sim_cluster_everyone(cluster), relay;
    struct sim_node *node;

    script_serve(run, everyone);
    relay = sim_cluster_top_leader(cluster) % 5 + 1;
    node = &cluster->nodes[relay % 5 + 1];
    network_cut_both(&cluster->network, node->id, relay, NETWORK_CUT_SCRIPT);
    sim_run_for(run, run->options.heartbeat);
    sim_member_copy(node);
    script_restart(run, node, false);
    sim_run_for(run, 6 * run->options.election);
    sim_member_return_copy(node);
    node->member.lacks_witness = true;
    for (unsigned id = 1; id <= 5; id++)
        network_cut_both(&cluster->network, node->id, id, NETWORK_CUT_SCRIPT);
    sim_run_for(run, run->options.heartbeat);
    network_mend_both(&cluster->network, node->id, relay, NETWORK_CUT_SCRIPT);
    sim_node_restart(node);
    script_expect_repair(run, node, everyone);
}

/* ---- members that leave, come late or differ ---- */

/* Prepares five nodes with slow syncs. If the leader has to begin a new ballot, syncing its own
 * promise then takes so long that a follower whose timer fires early could take the lead. */
void scenario_prepare_follower_removed(struct sim_options *options)
{
    scenario_prepare_roster(options);
    options->nodes = 5;
    options->sync_time = options->heartbeat / 2;
}

static void script_expect_leader(struct sim_run *run, unsigned leader)
{
    unsigned now = sim_cluster_top_leader(&run->cluster);

    sim_run_expect(run, now == leader, "that node %u stays the leader, not node %u", leader, now);
}

void scenario_script_follower_removed(struct sim_run *run)
{
    struct sim_cluster *cluster = &run->cluster;
    unsigned set = sim_cluster_everyone(cluster), leader;

    script_serve(run, set);
    leader = sim_cluster_top_leader(cluster);
    for (unsigned id = 1; id <= cluster->node_count && !run->world.stopped; id++) {
        if (id == leader)
            continue;
        set &= ~NODE(id);
        script_set(run, leader, set);
        script_expect_leader(run, leader);
    }
    if (run->world.stopped)
        return;
    sim_run_restore_roster(run);
    script_expect_leader(run, leader);
}

void scenario_prepare_cuts(struct sim_options *options)
{
    scenario_prepare_six(options);
    options->nodes = 4;
    options->value_bytes = 1000;
    options->log_bytes_max = 4096;
    options->tail_bytes = 0;
}

void scenario_prepare_late_founder(struct sim_options *options)
{
    scenario_prepare_cuts(options);
    options->late_founder = options->by_quorum = 1;
}

/* Runs until each node of the set has written a further checkpoint of its own. */
static void script_expect_cuts(struct sim_run *run, unsigned set)
{
    uint64_t until_ns = run->world.now_ns + script_limit(run);

    for (unsigned id = 1; id <= run->cluster.node_count && !run->world.stopped; id++) {
        struct engine_counters before, now;

        if ((set & NODE(id)) == 0)
            continue;
        engine_counters(run->cluster.nodes[id].engine, &before);
        do {
            sim_run_for(run, run->options.heartbeat);
            engine_counters(run->cluster.nodes[id].engine, &now);
            sim_run_expect(run, run->world.now_ns < until_ns, "that node %u cuts its journal", id);
        } while (!run->world.stopped && now.checkpoints == before.checkpoints);
    }
}

void scenario_script_late_founder(struct sim_run *run)
{
    struct sim_cluster *cluster = &run->cluster;
    unsigned first = NODE(1) | NODE(2);

    script_serve(run, first);
    script_expect_cuts(run, first);
    script_expect_cuts(run, first);
    if (run->world.stopped)
        return;
    sim_node_restart(&cluster->nodes[3]);
    script_serve(run, FIRST_THREE);
    script_drain(run, FIRST_THREE);
    sim_run_expect(run, cluster->transfers > 0, "that node 3 loads a checkpoint");
}

/* Checks that a new member writes checkpoints even if it has never heard from one of its peers.
 * A node normally replaces old journal records with a checkpoint only after every member has
 * said that it can load one (abilities.h). Node 4 joins while node 3 is down, so it never hears
 * that from node 3. All journals are still complete when node 4 joins, so it must write its
 * first checkpoint without having loaded one from a peer. */
void scenario_script_unheard_member(struct sim_run *run)
{
    struct roster_change change;

    sim_run_for(run, 4 * run->options.election);
    sim_node_crash(&run->cluster.nodes[3], false);
    admin_draft_set(FIRST_THREE | NODE(4), (struct roster_quorums){0, 0}, &change);
    script_change(run, 1, &change, ROSTER_ACCEPTED);
    if (run->world.stopped)
        return;
    script_serve(run, NODE(1) | NODE(2) | NODE(4));
    script_expect_cuts(run, NODE(4));
}

void scenario_script_slow_heartbeats(struct sim_run *run)
{
    struct sim_node *slow = &run->cluster.nodes[1];
    uint64_t adopted;

    script_begin(run);
    sim_node_crash(slow, false);
    slow->slowness = (unsigned)(2 * run->options.election / run->options.heartbeat);
    sim_node_restart(slow);
    script_serve(run, NODE(2) | NODE(3));
    /* Wait for the restarted node's first greetings, which may take this long. */
    sim_run_for(run, 6 * run->options.election);
    liveness_hand_over(&run->workload, FIRST_THREE, 1, script_limit(run));
    /* Stop the clients, because their reads would cause extra heartbeats. */
    workload_stop(&run->workload);
    adopted = run->cluster.ballots.adopted;
    sim_run_for(run, 10 * run->options.election);
    sim_run_expect(run, run->cluster.ballots.adopted == adopted, "that node 1 stays the leader");
    sim_node_crash(slow, false);
    slow->slowness = 0;
    sim_node_restart(slow);
}

/* ---- members that differ ---- */

void scenario_prepare_wrong_voter(struct sim_options *options)
{
    scenario_prepare_six(options);
    options->nodes = 4;
    options->compare = 1;
    options->log_slots_max = 64;
    options->tail_bytes = 0;
    options->exchange = options->seed / 12 % 2 == 0 ? RANDOM_MILLION : 0;
}

/* Node 2 needs a checkpoint before it can vote, and node 3 has a wrong state. Node 2 must get no
 * copy of either side, even while the other side is silent. */
static void script_begin_dispute(struct sim_run *run, unsigned leader)
{
    struct sim_node *nodes = run->cluster.nodes;
    decree_slot far;

    script_begin(run);
    sim_node_crash(&nodes[2], false);
    far = run->cluster.agreement.highest + 8 * run->options.log_slots_max;
    while (!run->world.stopped && run->cluster.agreement.highest < far)
        script_serve(run, NODE(1) | NODE(3));
    script_drain(run, NODE(1) | NODE(3));
    if (run->world.stopped || nodes[3].state == SIM_NODE_DOWN)
        return;
    sim_tally_spoil(&nodes[3], TALLY_FLIP);
    sim_run_for(run, 4 * run->options.election);
    sim_node_restart(&nodes[2]);
    sim_node_freeze(&nodes[1]);
    sim_run_for(run, 6 * run->options.election);
    sim_node_thaw(&nodes[1]);
    sim_run_for(run, 4 * run->options.election);
    if (sim_cluster_top_leader(&run->cluster) != leader)
        liveness_hand_over(&run->workload, NODE(1) | NODE(3), leader, script_limit(run));
    sim_run_expect(run, sim_node_status(&nodes[2]).decided < far, "that node 2 stays behind");
}

/* The operator gets rid of node 3. The seed selects the leader and the change, and whether node 3
 * is stopped before. */
void scenario_script_wrong_voter(struct sim_run *run)
{
    struct sim_cluster *cluster = &run->cluster;
    uint64_t seed = run->options.seed, wrong;
    struct roster_change change = {.kind = seed % 3 == 0 ? ROSTER_REPLACE : ROSTER_REMOVE};
    const struct roster_member *member;

    script_begin_dispute(run, seed % 2 == 0 ? 1 : 3);
    member = roster_find(&cluster->roster, cluster->nodes[3].member.id);
    if (run->world.stopped || member == NULL)
        return;
    change.target = wrong = member->public_id;
    if (seed % 3 == 2)
        admin_draft_set(NODE(1) | NODE(2) | NODE(4), (struct roster_quorums){0, 0}, &change);
    if (seed % 5 != 0 || change.kind == ROSTER_SET)
        sim_node_crash(&cluster->nodes[3], false);
    sim_run_for(run, seed % 7 * 2 * run->options.election);
    admin_start(&run->faults.admin);
    run->faults.admin.hurries = true;
    /* The request may time out while node 2 catches up, but it must take effect. */
    admin_ask(&run->faults.admin, &cluster->nodes[1], &change);
    sim_run_for(run, script_limit(run));
    sim_run_expect(run,
                   roster_find_public(&cluster->roster, wrong) == NULL &&
                       roster_is_at_rest(&cluster->roster),
                   "that the wrong member is gone");
    script_serve(run, NODE(1) | NODE(2));
    sim_run_expect(run, !cluster->has_spread, "that no node has copied the wrong state");
}

/* ---- members that return ---- */

void scenario_script_removed_returns(struct sim_run *run)
{
    struct sim_node *node = &run->cluster.nodes[3];
    uint64_t leaders;

    script_begin(run);
    sim_node_crash(node, true);
    script_set(run, 1, NODE(1) | NODE(2));
    leaders = run->cluster.ballots.adopted;
    for (unsigned starts = 0; starts < 2; starts++) {
        sim_node_restart(node);
        script_expect_fate(run, node, ENGINE_FATE_REMOVED);
    }
    sim_run_expect(run, run->cluster.ballots.adopted == leaders, "that the leader stays");
}

void scenario_script_all_others_replaced(struct sim_run *run)
{
    unsigned others = NODE(4) | NODE(5) | NODE(6);
    struct sim_cluster *cluster = &run->cluster;
    struct roster_change change;

    script_begin(run);
    sim_node_crash(&cluster->nodes[3], true);
    admin_draft_set(NODE(3) | others, (struct roster_quorums){0, 0}, &change);
    script_change(run, 1, &change, ROSTER_ACCEPTED);
    if (run->world.stopped)
        return;
    script_serve(run, others);
    script_expect_fate(run, &cluster->nodes[1], ENGINE_FATE_REMOVED);
    sim_node_crash(&cluster->nodes[6], true); /* Now the cluster needs node 3 for a quorum. */
    sim_node_restart(&cluster->nodes[3]);
    script_serve(run, NODE(3) | NODE(4) | NODE(5));
}

/* Node 3 misses a change of members. According to its old roster, it forms a quorum with node 2.
 * At the same time, the three new members form a quorum of the new roster. */
void scenario_script_stale_roster(struct sim_run *run)
{
    unsigned stayed = NODE(2) | NODE(3), added = NODE(4) | NODE(5) | NODE(6);
    struct network *network = &run->cluster.network;
    struct roster_change change;

    script_begin(run);
    liveness_hand_over(&run->workload, FIRST_THREE, 1, script_limit(run));
    for (unsigned from = 1; from <= network->node_count; from++)
        network->links[from][3].weather.size_max = SMALL_PACKET_BYTES;
    admin_draft_set(stayed | added, (struct roster_quorums){0, 0}, &change);
    script_change(run, 1, &change, ROSTER_ACCEPTED);
    for (unsigned id = 4; id <= 6; id++) {
        network_cut_both(network, 2, id, NETWORK_CUT_SCRIPT);
        network_cut_both(network, 3, id, NETWORK_CUT_SCRIPT);
    }
    register_clients_start(&run->registers, NODE(3) | NODE(4));
    sim_run_for(run, 6 * run->options.election);
}

/* Node 1 makes a new cluster, as after `decree recover`. The survivor has all decisions, so the
 * checkers can demand that nothing is lost. */
void scenario_script_recovery(struct sim_run *run)
{
    struct sim_cluster *cluster = &run->cluster;

    script_begin(run);
    script_drain(run, FIRST_THREE);
    for (unsigned id = 1; id <= 3; id++)
        sim_node_crash(&cluster->nodes[id], true);
    cluster->nodes[1].member.recovers = cluster->configurations.is_forced = true;
    sim_node_restart(&cluster->nodes[1]);
    script_serve(run, NODE(1));
    sim_node_restart(&cluster->nodes[2]);
    sim_node_restart(&cluster->nodes[3]);
    script_expect_fate(run, &cluster->nodes[2], ENGINE_FATE_SUPERSEDED);
    script_expect_fate(run, &cluster->nodes[3], ENGINE_FATE_SUPERSEDED);
}

void scenario_script_last_member(struct sim_run *run)
{
    struct roster_change change = {.kind = ROSTER_REMOVE, .strict = true};
    struct sim_node *node = &run->cluster.nodes[2];
    unsigned leader, last;

    script_begin(run);
    script_set(run, 1, NODE(1) | NODE(2));
    script_lose_segment(run, node);
    script_serve(run, NODE(1) | NODE(2));
    sim_run_expect(run, run->cluster.counts.repairs == 1, "a repair from the other member");
    if (run->world.stopped)
        return;
    leader = sim_cluster_top_leader(&run->cluster);
    last = leader == 1 ? 2 : 1;
    change.target = leader;
    script_change(run, last, &change, ROSTER_ACCEPTED);
    script_expect_fate(run, &run->cluster.nodes[leader], ENGINE_FATE_REMOVED);
    script_serve(run, NODE(last));
    change.target = last;
    script_change(run, last, &change, ROSTER_REFUSED_LAST_VOTER);
}
