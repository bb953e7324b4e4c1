/* SPDX-License-Identifier: MIT */
/* sim_etcd.c -- runs the phases of a simulation with etcd's services; see sim_etcd.h. */
#include "sim_etcd.h"

#include <stdio.h>

#include "arithmetic.h"
#include "etcd_run.h"
#include "kv_propose.h"
#include "sim_feature.h"

/* Each phase of the run must end within this many election timeouts, plus further terms such as
 * twice the longest TTL of a lease; see etcd_run_limit_ns(). */
#define LIMIT_ELECTIONS 80u
#define LIMIT_NS (20 * SIM_SECOND)
#define STEADY_NS SIM_SECOND
/* A lease may end late by SLACK_NS plus SLACK_HEARTBEATS heartbeats. That allows for a few ticks
 * of the leader's lease timer, and a few decisions. On a disk so slow that two syncs take longer
 * than a heartbeat, their time counts instead. */
#define SLACK_NS (300 * SIM_MILLISECOND)
#define SLACK_HEARTBEATS 6u

uint64_t etcd_run_limit_ns(const struct etcd_run *etcd)
{
    const struct sim_options *options = &etcd->run.options;

    return LIMIT_NS + LIMIT_ELECTIONS * options->election + 2 * options->lease_time +
           8 * options->timeout;
}

static void run_on_probe(void *argument, int error, decree_slot slot, void *)
{
    struct etcd_run *etcd = argument;

    etcd->is_probing = false;
    etcd->probed = error == 0 ? slot : 0;
}

/* Proposes a command that has no effect. Returns true if the member has accepted it. */
static bool run_offer(struct etcd_member *member, decree_done *done, void *argument)
{
    const struct command question = {.op = COMMAND_LEASE_QUESTION,
                                     .u.lease_ids = {.ids = &(int64_t){-1}, .id_count = 1}};
    bool is_taken;

    if (!etcd_member_serves(member))
        return false;
    is_taken = kv_offer(&member->backend.base, &question, done, argument) == 0;
    etcd_member_wake(member);
    return is_taken;
}

/* Proposes a test command at the leader. The cluster counts as steady only when that command is
 * decided, because a disk that had stalled may still be in its last slow sync. */
static void run_probe(struct etcd_run *etcd, struct etcd_member *leader)
{
    if (!etcd->is_probing)
        etcd->is_probing = run_offer(leader, run_on_probe, etcd);
}

static void run_on_offer(void *argument, int error, decree_slot slot, void *result)
{
    struct etcd_offer *offer = argument;

    (void)slot, (void)result;
    if (error == 0 && offer->trial > offer->run->passed_trial)
        offer->run->passed_trial = offer->trial;
    offer->trial = 0;
}

bool etcd_run_takes_writes(struct etcd_run *etcd, unsigned nodes, uint64_t within_ns)
{
    struct world *world = &etcd->run.world;
    uint64_t until_ns = world->now_ns + within_ns, trial = ++etcd->trial;

    while (!world->stopped && world->now_ns < until_ns && etcd->passed_trial != trial) {
        for (unsigned id = 1; id <= etcd->run.cluster.node_count; id++)
            if ((nodes >> id & 1) != 0 && etcd->offers[id].trial == 0 &&
                run_offer(&etcd->members.all[id], run_on_offer, &etcd->offers[id]))
                etcd->offers[id] = (struct etcd_offer){etcd, trial};
        sim_run_for(&etcd->run, etcd->run.options.heartbeat);
    }
    return etcd->passed_trial == trial;
}

/* A store notices damage only when it reads the value, so this function first hashes the whole store. Otherwise
 * a checker might be the first to read a damaged value. */
bool etcd_run_is_damaged(const struct etcd_member *member)
{
    const struct kv *kv = member->backend.stores.kv;
    struct kv_damage damage;
    uint64_t hash;

    if (member->members->options->slab_rot == 0)
        return false;
    if (kv_is_complete(kv))
        (void)kv_hash(kv, 0, &hash);
    return !kv_is_complete(kv) || kv_damage_next(kv, 0, &damage) ||
           engine_machine_slot(member->node->engine) < engine_applied(member->node->engine);
}

/* Returns true if all nodes that clients use are undamaged, and have applied the test command of
 * run_probe(). Only then does the cluster count as steady. A node can vote only within a window of
 * slots, so one that lags while it waits for a checkpoint is soon unable to vote. */
static bool run_has_caught_up(struct etcd_run *etcd)
{
    for (unsigned id = 1; id <= etcd->run.cluster.node_count; id++) {
        const struct sim_node *node = sim_cluster_node(&etcd->run.cluster, id);

        if ((etcd->clients.nodes >> id & 1) != 0 &&
            (node->state != SIM_NODE_UP || engine_applied(node->engine) < etcd->probed ||
             etcd_run_is_damaged(&etcd->members.all[id])))
            return false;
    }
    return true;
}

/* Tracks whether the cluster is steady. The cluster is steady for as long as the clients' nodes
 * have the same leader, in one ballot. */
static void run_follow_leader(struct etcd_run *etcd)
{
    const struct sim_cluster *cluster = &etcd->run.cluster;
    unsigned leader = sim_cluster_leader(cluster, etcd->clients.nodes);

    if (leader != 0 && etcd->probed == 0) {
        run_probe(etcd, &etcd->members.all[leader]);
        leader = 0;
    }
    if (!run_has_caught_up(etcd) || !etcd_links_work(&etcd->links, etcd->clients.nodes))
        leader = 0;
    if (leader == 0)
        etcd->checks.steady_ns = UINT64_MAX;
    else if (leader != etcd->leader || etcd->adopted != cluster->ballots.adopted)
        etcd->checks.steady_ns = etcd->run.world.now_ns;
    etcd->leader = leader;
    etcd->adopted = cluster->ballots.adopted;
}

static void run_until(struct etcd_run *etcd, bool (*is_done)(struct etcd_run *etcd))
{
    struct world *world = &etcd->run.world;
    uint64_t until_ns = world->now_ns + etcd_run_limit_ns(etcd);

    etcd->leader = 0;
    while (!world->stopped) {
        /* Restart nodes that are down. A member may stop itself even after the faults have
         * ended, if it has noticed before that its state differs from its peers'. */
        for (unsigned id = 1; id <= etcd->run.cluster.node_count; id++)
            if ((etcd->clients.nodes >> id & 1) != 0)
                sim_node_restart(sim_cluster_node(&etcd->run.cluster, id));
        run_follow_leader(etcd);
        (void)check_leases_end(&etcd->checks);
        if (is_done(etcd))
            break;
        if (world->now_ns >= until_ns)
            liveness_fail(&etcd->run.workload, etcd_run_limit_ns(etcd), etcd->expected);
        sim_run_for(&etcd->run, etcd->run.options.heartbeat);
    }
    etcd->checks.steady_ns = UINT64_MAX;
}

static bool run_waits_for(struct etcd_run *etcd, const char *what, unsigned client)
{
    (void)snprintf(etcd->expected, sizeof(etcd->expected), client != 0 ? "%s %u" : "%s", what,
                   client);
    return false;
}

static bool run_is_serving(struct etcd_run *etcd)
{
    if (!etcd_links_work(&etcd->links, etcd->clients.nodes))
        return run_waits_for(etcd, "all dead connections are replaced", 0);
    if (etcd->checks.steady_ns == UINT64_MAX ||
        etcd->run.world.now_ns - etcd->checks.steady_ns < STEADY_NS)
        return run_waits_for(etcd, "one leader stays", 0);
    for (unsigned i = 0; i < etcd->clients.count; i++) {
        const struct etcd_client *client = etcd->clients.all[i];

        if (client->role == &etcd_writer && client->answers < etcd->answers[i] + 2)
            return run_waits_for(etcd, "the cluster serves client", client->id);
    }
    return true;
}

static bool run_is_quiet(struct etcd_run *etcd)
{
    if (check_leases_end(&etcd->checks) > 0)
        return run_waits_for(etcd, "all leases end", 0);
    for (unsigned i = 0; i < etcd->clients.count; i++) {
        const struct etcd_client *client = etcd->clients.all[i];

        if (client->local != NULL || (client->role->waits != NULL && client->role->waits(client)))
            return run_waits_for(etcd, "nothing is left open for client", client->id);
    }
    return true;
}

/* Draws the set of nodes that are healed after the faults. In some runs with majority quorums, one
 * node is left out. */
static unsigned run_draw_survivors(struct etcd_run *etcd, struct prng *prng)
{
    const struct sim_options *options = &etcd->run.options;
    unsigned out = (unsigned)random_between(prng, 1, 2 * options->nodes);

    if (options->nodes < 3 || options->prepare_quorum != 0 || options->vote_quorum != 0 ||
        options->slab_rot != 0)
        out = 0;
    return sim_cluster_everyone(&etcd->run.cluster) & ~(1u << out);
}

static void run_steadily(struct etcd_run *etcd)
{
    struct sim_run *run = &etcd->run;
    unsigned survivors = run_draw_survivors(etcd, &etcd->members.prng);

    etcd_clients_use(&etcd->clients, survivors);
    faults_end(&run->faults, survivors);
    for (unsigned i = 0; i < etcd->clients.count; i++)
        etcd->answers[i] = etcd->clients.all[i]->answers;
    run_until(etcd, run_is_serving);
}

static bool run_has_old_lease(struct etcd_run *etcd)
{
    for (size_t i = 0; i < etcd->checks.model.lease_count; i++) {
        const struct model_lease *lease = &etcd->checks.model.leases[i];

        if (lease->end_step == 0 && lease->remaining > 0 && lease->remaining < lease->granted - 1)
            return true;
    }
    return run_is_quiet(etcd);
}

/* Runs the phases in which no new work begins. When a lease has used up a good part of its time,
 * the lead is handed over. That tests that the next leader does not give the lease its full time
 * again. */
static void run_quietly(struct etcd_run *etcd)
{
    unsigned nodes = etcd->clients.nodes;

    etcd->clients.phase = ETCD_PHASE_QUIET;
    run_until(etcd, run_has_old_lease);
    if (!etcd->run.world.stopped && check_leases_end(&etcd->checks) > 0)
        liveness_hand_over(&etcd->run.workload, nodes,
                           sim_cluster_draw_used(&etcd->run.cluster, nodes, &etcd->members.prng),
                           etcd_run_limit_ns(etcd));
    run_until(etcd, run_is_quiet);
    etcd->clients.phase = ETCD_PHASE_PROGRESS;
    run_until(etcd, run_is_quiet);
}

static void run_compare_stores(struct etcd_run *etcd)
{
    struct sim_cluster *cluster = &etcd->run.cluster;
    unsigned everyone = sim_cluster_everyone(cluster);

    if (etcd->run.world.stopped)
        return;
    faults_end(&etcd->run.faults, everyone);
    liveness_drain(&etcd->run.workload, everyone, cluster->agreement.highest,
                   etcd_run_limit_ns(etcd));
    for (unsigned id = 1; id <= cluster->node_count && !etcd->run.world.stopped; id++) {
        const struct etcd_member *member = &etcd->members.all[id];

        check_store(&etcd->checks, id, member->step, member->backend.stores.kv);
    }
}

static void run_phases(struct etcd_run *etcd)
{
    struct sim_run *run = &etcd->run;

    faults_start(&run->faults);
    etcd_members_disturb(&etcd->members, &run->faults.admin);
    etcd_links_start(&etcd->links, &run->cluster);
    sim_run_for(run, run->options.seconds);
    if (run->world.stopped)
        return;
    etcd_members_heal(&etcd->members);
    etcd->links.are_spared = true;
    sim_run_restore_roster(run);
    if (!run->world.stopped)
        run_steadily(etcd);
    run_quietly(etcd);
    run_compare_stores(etcd);
    for (unsigned id = 1; id <= run->cluster.node_count && !run->world.stopped; id++)
        sim_node_crash(sim_cluster_node(&run->cluster, id), true);
    run_compare_stores(etcd);
    if (!run->world.stopped && run->options.outage != 0 && sim_diagnosis != NULL) {
        sim_diagnosis->run_outage(etcd);
        run_compare_stores(etcd);
    }
    if (!run->world.stopped && run->options.auto_join != 0 && run->options.recover == 0) {
        etcd_run_lose_volumes(etcd);
        run_compare_stores(etcd);
    }
    if (!run->world.stopped && run->options.recover != 0) {
        etcd_run_recovery(etcd);
        run_compare_stores(etcd);
    }
    if (!run->world.stopped && run->options.drill != 0) {
        etcd_run_drill(etcd);
        run_compare_stores(etcd);
    }
}

static void run_add_clients(struct etcd_clients *clients, const struct sim_options *options)
{
    etcd_clients_add(clients, &etcd_administrator);
    for (uint64_t i = 0; i < options->clients; i++)
        etcd_clients_add(clients, &etcd_writer);
    for (uint64_t i = 0; i < options->watchers; i++)
        etcd_clients_add(clients, &etcd_watcher);
    for (uint64_t i = 0; i < options->sessions; i++) {
        etcd_clients_add(clients, &etcd_session);
        etcd_clients_add(clients, &etcd_keeper);
    }
    if (options->sessions > 1)
        etcd_clients_add(clients, &etcd_observer);
    if (options->snapshot != 0)
        etcd_clients_add(clients, &etcd_archivist);
    if (options->backup != 0 && sim_follower != NULL)
        etcd_clients_add(clients, sim_follower);
    if (options->inspect != 0) {
        etcd_clients_add(clients, &etcd_inspector);
        etcd_clients_add(clients, &etcd_registrar);
    }
}

void sim_etcd_run(const struct sim_options *options, struct sim_trace *trace,
                  struct sim_result *ret_result)
{
    struct etcd_run *etcd = calloc(1, sizeof(*etcd));
    struct sim_options of_nodes = *options;

    assert(etcd != NULL && options->etcd && options->roster != 0);
    etcd_checks_init(&etcd->checks, &etcd->run.world, &etcd->run.verdict);
    etcd->checks.skew = options->clock_skew;
    etcd->checks.slack_ns = SLACK_NS +
                            SLACK_HEARTBEATS * max_u64(options->heartbeat, 2 * options->sync_time);
    etcd_members_init(&etcd->members, &etcd->run.cluster, options, &etcd->checks);
    of_nodes.app = &etcd->members.app;
    of_nodes.clients = 0;
    sim_run_open(&etcd->run, &of_nodes, trace);
    etcd_clients_init(&etcd->clients, &etcd->members);
    run_add_clients(&etcd->clients, options);
    run_phases(etcd);
    sim_run_result(&etcd->run, ret_result);
    ret_result->operations = etcd->clients.calls;
    ret_result->acknowledged = etcd->clients.answers;
    sim_trace_flush(trace);
    sim_run_close(&etcd->run);
    etcd_clients_release(&etcd->clients);
    etcd_checks_release(&etcd->checks);
    free(etcd);
}
