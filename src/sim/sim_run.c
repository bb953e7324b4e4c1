/* SPDX-License-Identifier: MIT */
/* sim_run.c -- runs the phases of one simulation; see sim_run.h. */
#include "sim_run.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine_machine.h"
#include "random_range.h"

/* A leader counts as steady when it has stayed for this many election timeouts. */
#define RUN_STEADY_ELECTIONS 4u
#define RUN_COPY_LIMITS_MAX 4u
/* The cluster must recover within this many election timeouts. */
#define RUN_LIMIT_ELECTIONS 80u
/* Each client makes this many operations in a burst. */
#define RUN_BURST_OPERATIONS 3u

/* A run with a second state machine (sim_app.h) gets this much more time. That machine may refuse
 * to save its state, and the engine then tries again only once a second. */
#define RUN_GUEST_NS (60 * SIM_SECOND)

void sim_run_for(struct sim_run *run, uint64_t ns)
{
    world_run_until(&run->world, run->world.now_ns + ns);
}

void sim_run_expect(struct sim_run *run, bool condition, const char *format, ...)
{
    char text[VERDICT_TEXT_MAX];
    va_list arguments;

    if (condition || run->world.stopped)
        return;
    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    verdict_fail(&run->verdict, "scenario", run->world.now_ns, "expected %s", text);
    world_stop(&run->world);
}

void sim_run_open(struct sim_run *run, const struct sim_options *options, struct sim_trace *trace)
{
    memset(run, 0, sizeof(*run));
    run->options = *options;
    if (options->roster != 0)
        run->options.members = 0;
    else
        run->options.change = run->options.wipe = run->options.damage = 0;
    if (options->roster == 0 || options->compare == 0)
        run->options.compare = run->options.diverge = run->options.changed_apply = 0;
    if (options->changed_apply != 0) /* The note of a wrong state would need an operator. */
        run->options.diverge = 0;
    run->trace = trace;
    world_init(&run->world, options->seed);
    sim_cluster_init(&run->cluster, &run->world, &run->options, &run->verdict, trace);
    workload_init(&run->workload, &run->cluster);
    register_clients_init(&run->registers, &run->cluster);
    faults_init(&run->faults, &run->cluster);
}

void sim_run_close(struct sim_run *run)
{
    sim_cluster_release(&run->cluster);
    workload_release(&run->workload);
    register_clients_release(&run->registers);
    world_release(&run->world);
}

static uint64_t quorum_or_majority(uint64_t quorum, uint64_t nodes)
{
    return quorum != 0 ? quorum : nodes / 2 + 1;
}

static unsigned draw_member(struct prng *prng, unsigned set)
{
    unsigned id;

    assert(set != 0);
    do
        id = (unsigned)random_between(prng, 1, SIM_NODES_MAX);
    while ((set >> id & 1) == 0);
    return id;
}

/* Draws the set of nodes that are healed after the faults. It has all nodes, or just enough for the
 * quorums, or something in between. */
static unsigned run_draw_survivors(struct sim_run *run, struct prng *prng)
{
    const struct sim_options *options = &run->options;
    uint64_t prepare = quorum_or_majority(options->prepare_quorum, options->nodes);
    uint64_t vote = quorum_or_majority(options->vote_quorum, options->nodes);
    uint64_t least = prepare > vote ? prepare : vote;
    uint64_t count = prng_below(prng, 2) == 0 ? options->nodes
                                              : random_between(prng, least, options->nodes);
    unsigned set = sim_cluster_everyone(&run->cluster);

    for (uint64_t left = options->nodes; left > count; left--)
        set &= ~(1u << draw_member(prng, set));
    return set;
}

static uint64_t run_limit(const struct sim_run *run)
{
    return RUN_LIMIT_ELECTIONS * run->options.election + 4 * run->options.stall_time +
           2 * run->options.timeout + (run->options.app != NULL ? RUN_GUEST_NS : 0);
}

static void run_restart_all(struct sim_run *run)
{
    for (unsigned id = 1; id <= run->cluster.node_count && !run->world.stopped; id++)
        sim_node_crash(sim_cluster_node(&run->cluster, id), true);
    for (unsigned id = 1; id <= run->cluster.node_count && !run->world.stopped; id++)
        sim_node_restart(sim_cluster_node(&run->cluster, id));
}

/* Runs until nobody waits for anything at these nodes, and all have the same log. */
static void run_drain(struct sim_run *run, unsigned nodes, decree_slot slot)
{
    workload_stop(&run->workload);
    register_liveness_drain(&run->registers);
    liveness_drain(&run->workload, nodes, slot, run_limit(run));
}

/*
 * Heals all nodes, and restarts them after a loss of power. They must still have everything that
 * was acknowledged.
 */
static void run_judge(struct sim_run *run)
{
    unsigned everyone = sim_cluster_everyone(&run->cluster);

    workload_stop(&run->workload);
    faults_end(&run->faults, everyone);
    run_drain(run, everyone, run->cluster.agreement.highest);
    broadcasts_check_validity(&run->cluster.broadcasts, everyone);
    register_convergence_await(&run->registers);
    register_liveness_sweep(&run->registers, 1);
    run_restart_all(run);
    register_liveness_sweep(&run->registers, run->cluster.node_count);
    run_drain(run, everyone, run->cluster.agreement.highest);
    for (unsigned id = 1; id <= run->cluster.node_count && !run->verdict.failed; id++)
        durability_finish(&run->cluster.durability, run->world.now_ns, id);
    broadcasts_finish(&run->cluster.broadcasts);
    workload_check(&run->workload);
    register_clients_check(&run->registers);
}

/* Begins the run's first phase, in which faults happen. It starts the clients and the faults. The
 * option `operations` says how many requests the clients make in this phase, in equal shares. */
static void run_begin(struct sim_run *run)
{
    const struct sim_options *options = &run->options;
    unsigned everyone = sim_cluster_everyone(&run->cluster);
    uint64_t each = options->operations / (options->clients + options->register_clients);

    run->workload.operations_limit = each * options->clients;
    run->registers.calls_limit = each * options->register_clients;
    workload_start(&run->workload, everyone);
    register_clients_start(&run->registers, everyone);
    faults_start(&run->faults);
}

static bool run_is_changing(const struct sim_run *run)
{
    for (unsigned id = 1; id <= run->cluster.node_count; id++)
        if (run->cluster.nodes[id].member.needs_repair)
            return true;
    return !roster_is_at_rest(&run->cluster.roster) || admin_waits(&run->faults.admin);
}

/* Runs the phase with faults, in a run with a roster. The clients' operations come in bursts.
 * That spreads them over the whole phase, and still lets them compete with each other. Bursts
 * are four times as frequent during changes of members and repairs. At its end, this function
 * sets a light load for the later phases. */
static void run_in_bursts(struct sim_run *run)
{
    struct sim_options *options = &run->options;
    uint64_t clients = options->clients + options->register_clients,
             burst = RUN_BURST_OPERATIONS * clients;
    uint64_t every_ns = options->seconds * burst / (options->operations + 1), earned_ns = every_ns;
    struct broadcasts *broadcasts = &run->cluster.broadcasts;

    while (!run->world.stopped && run->world.now_ns < options->seconds) {
        if (earned_ns >= every_ns) {
            earned_ns -= every_ns;
            workload_allow(&run->workload, RUN_BURST_OPERATIONS);
            register_clients_allow(&run->registers, RUN_BURST_OPERATIONS);
            broadcasts->limit = broadcasts->numbers + burst * BROADCASTS_PERCENT / 100;
        }
        sim_run_for(run, options->heartbeat);
        earned_ns += run_is_changing(run) ? 2 * options->heartbeat : options->heartbeat / 2;
    }
    options->think = options->heartbeat * (1 + clients / 2);
}

static uint64_t latest_epoch(const struct sim_run *run)
{
    uint64_t latest = 0;

    for (unsigned id = 1; id <= run->cluster.node_count; id++) {
        struct decree_members now = {.epoch = 0};

        if (run->cluster.nodes[id].state == SIM_NODE_UP)
            engine_members(run->cluster.nodes[id].engine, &now);
        latest = now.epoch > latest ? now.epoch : latest;
    }
    return latest;
}

/* Returns true if all nodes have a configuration that is newer than this epoch, and has the
 * members that the options give. */
static bool has_first_members(const struct sim_run *run, uint64_t epoch)
{
    for (unsigned id = 1; id <= run->cluster.node_count; id++) {
        struct decree_members now;

        if (run->cluster.nodes[id].state != SIM_NODE_UP)
            return false;
        engine_members(run->cluster.nodes[id].engine, &now);
        if (now.epoch <= epoch || now.learners != 0 ||
            now.prepare_quorum != run->options.prepare_quorum ||
            now.vote_quorum != run->options.vote_quorum)
            return false;
    }
    return true;
}

/* Heals all nodes, and restores the members and quorums that the options give, because the next
 * phases rely on them. It proposes that configuration again and again, until all nodes have it.
 *
 * The proposal goes straight to the leader. A leader whose log is full drops forwarded commands, so
 * with a log of few slots, a proposal through another node could take long.
 *
 * A new configuration is decided even if the members are right already. Its higher number (epoch)
 * keeps earlier requests from taking effect later. */
static void run_restore_members(struct sim_run *run)
{
    uint64_t until_ns = run->world.now_ns + run_limit(run);
    uint64_t epoch;

    faults_end(&run->faults, sim_cluster_everyone(&run->cluster));
    epoch = latest_epoch(run);
    while (!run->world.stopped && !has_first_members(run, epoch)) {
        struct decree_members members = {.count = run->cluster.node_count,
                                         .prepare_quorum = (uint32_t)run->options.prepare_quorum,
                                         .vote_quorum = (uint32_t)run->options.vote_quorum};
        unsigned leader = sim_cluster_top_leader(&run->cluster);

        for (uint32_t i = 0; i < members.count; i++)
            members.ids[i] = i + 1;
        sim_node_configure(sim_cluster_node(&run->cluster, leader != 0 ? leader : 1), &members);
        sim_run_for(run, run->options.election);
        sim_run_expect(run, run->world.now_ns < until_ns,
                       "all nodes to have the first members again");
    }
}

/* Returns run_limit(), plus the time for `pages` messages ("pages") that copy registers to other
 * members. Each page takes a round trip, and some seeds limit a page to a few bytes. The extra time
 * has an upper bound, so that a copy that restarts for ever still fails the run. */
static uint64_t run_limit_with_copy(const struct sim_run *run, uint64_t pages)
{
    uint64_t copy_ns = pages * 2 * (run->options.delay + run->options.delay_spread);
    uint64_t most_ns = RUN_COPY_LIMITS_MAX * run_limit(run);

    return run_limit(run) + (copy_ns < most_ns ? copy_ns : most_ns);
}

/* Takes a step towards a healthy cluster in which all nodes vote, and returns true when that is
 * reached. Nodes with a wrong state are repaired before the quorums of the options are restored,
 * because those quorums may make a repair impossible. */
static bool run_is_restored(struct sim_run *run, const char **ret_expected)
{
    *ret_expected = "all nodes have the same state";
    run->faults.admin.hurries = true;
    if (!sim_tally_settle(&run->cluster))
        return false;
    *ret_expected = "all machines have a state";
    for (unsigned id = 1; id <= run->cluster.node_count; id++)
        if (run->cluster.nodes[id].engine != NULL &&
            engine_lacks_state(run->cluster.nodes[id].engine))
            return false;
    *ret_expected = "all nodes are voters of a roster at rest";
    return admin_restore(&run->faults.admin);
}

void sim_run_restore_roster(struct sim_run *run)
{
    uint64_t began_ns = run->world.now_ns, pages_before = run->cluster.register_pages;
    const char *expected;

    faults_end(&run->faults, sim_cluster_everyone(&run->cluster));
    while (!run->world.stopped && !run_is_restored(run, &expected)) {
        uint64_t limit_ns = run_limit_with_copy(run, run->cluster.register_pages - pages_before);

        if (run->world.now_ns >= began_ns + limit_ns)
            liveness_fail(&run->workload, limit_ns, expected);
        sim_run_for(run, run->options.heartbeat);
    }
    run->faults.admin.tends = false;
}

static void run_phases(struct sim_run *run)
{
    struct prng prng;
    unsigned survivors;

    prng_init(&prng, world_seed(&run->world, "survivors", 0));
    run_begin(run);
    if (run->options.roster != 0)
        run_in_bursts(run);
    else
        sim_run_for(run, run->options.seconds);
    if (run->options.members != 0)
        run_restore_members(run);
    if (run->options.roster != 0)
        sim_run_restore_roster(run);
    if (run->world.stopped)
        return;
    survivors = run_draw_survivors(run, &prng);
    faults_end(&run->faults, survivors);
    run->workload.operations_limit = WORKLOAD_OPERATIONS_MAX;
    workload_start(&run->workload, survivors);
    register_liveness_settle(&run->registers, survivors);
    register_liveness_drain(&run->registers);
    liveness_settle(&run->workload, survivors, RUN_STEADY_ELECTIONS * run->options.election,
                    run_limit(run));
    liveness_hand_over(&run->workload, survivors, draw_member(&prng, survivors), run_limit(run));
    run_drain(run, survivors, 0);
    broadcasts_check_validity(&run->cluster.broadcasts, survivors);
    run_judge(run);
}

void sim_run_result(const struct sim_run *run, struct sim_result *ret_result)
{
    *ret_result = (struct sim_result){
        .verdict = run->verdict,
        .digest = run->world.digest,
        .events = run->world.happened,
        .virtual_ns = run->world.now_ns,
        .packets = run->cluster.network.delivered,
        .crashes = run->cluster.crashes,
        .partitions = run->faults.partitions,
        .disk_errors = run->cluster.disk_errors,
        .transfers = run->cluster.transfers,
        .unfit_programs = run->cluster.unfit_programs,
        .members = run->cluster.counts,
        .operations = run->workload.count + run->registers.count,
        .acknowledged = run->workload.acknowledged + run->registers.acknowledged,
        .slots = run->cluster.agreement.highest,
        .leaders = run->cluster.ballots.adopted,
        .versions = register_clients_versions(&run->registers),
        .ballots = run->cluster.proposals.ballots,
        .runs = run->cluster.proposals.runs,
        .runs_completed = run->cluster.proposals.runs_completed,
        .longest_wait_ns = run->registers.longest_wait_ns,
        .longest_gap_ns = run->registers.longest_gap_ns,
        .retry_ns = sim_cluster_retry_ns(&run->cluster),
    };
}

void sim_run_play(struct sim_run *run, const struct sim_scenario *scenario)
{
    if (scenario == NULL) {
        run_phases(run);
        return;
    }
    scenario->script(run);
    if (!run->world.stopped && run->options.roster != 0)
        sim_run_restore_roster(run);
    if (!run->world.stopped)
        run_judge(run);
}

void sim_run(const struct sim_options *options, const struct sim_scenario *scenario,
             struct sim_trace *trace, struct sim_result *ret_result)
{
    struct sim_run *run = malloc(sizeof(*run));

    assert(run != NULL);
    sim_run_open(run, options, trace);
    sim_run_play(run, scenario);
    sim_run_result(run, ret_result);
    sim_trace_flush(trace);
    sim_run_close(run);
    free(run);
}
