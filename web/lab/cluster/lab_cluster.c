/* SPDX-License-Identifier: MIT */
/* lab_cluster.c -- the protocols "log", "register" and "sim"; see lab_cluster.h. */
#include "lab_cluster.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define CALM_HEARTBEAT_NS (50 * SIM_MILLISECOND)
#define CALM_ELECTION_NS (250 * SIM_MILLISECOND)
#define SEEDED_ENTRIES_MAX 65536u
#define SEEDED_SEGMENT_BYTES_MAX (4u << 20)

static struct lab_cluster *cluster_new(struct lab *lab, const struct lab_setup *setup,
                                       const struct sim_options *options)
{
    struct lab_cluster *cluster = calloc(1, sizeof(*cluster));

    assert(cluster != NULL);
    cluster->lab = lab;
    cluster->setup = setup;
    sim_wire_init(&cluster->wire, 0, NULL);
    sim_trace_init(&cluster->trace, NULL, SIM_TRACE_NOTHING, (unsigned)options->nodes);
    sim_run_open(&cluster->run, options, &cluster->trace);
    cluster->run.cluster.observer = (struct sim_observer){.context = cluster,
                                                          .on_trace = cluster_on_trace,
                                                          .on_record = cluster_on_record,
                                                          .takes_packet = cluster_takes_packet};
    cluster_chosen_init(cluster);
    lab_attach(lab, &cluster->run.cluster.network);
    return cluster;
}

static void cluster_close(void *context)
{
    struct lab_cluster *cluster = context;

    cluster->is_closing = true;
    sim_run_close(&cluster->run);
    for (unsigned id = 1; id <= SIM_NODES_MAX; id++)
        free(cluster->nodes[id].records);
    cluster_chosen_release(&cluster->chosen);
    sim_wire_release(&cluster->wire);
    message_table_release(&cluster->homes);
    free(cluster);
}

static const char *cluster_stall(struct sim_node *node, bool stalls)
{
    if (stalls == (node->journal.stalled_until_ns > node->cluster->world->now_ns))
        return stalls ? "disk-stalled" : "disk-not-stalled";
    sim_journal_stall(&node->journal, stalls ? UINT64_MAX : 0);
    return NULL;
}

static const char *cluster_act(void *context, const struct lab_action *action)
{
    struct lab_cluster *cluster = context;
    struct sim_node *node = sim_cluster_node(&cluster->run.cluster, action->node);

    switch (action->verb) {
    case LAB_PROPOSE:
    case LAB_READ:
        return cluster_request(cluster, node, action);
    case LAB_TIMEOUT:
        return cluster_timeout(cluster, node);
    case LAB_CRASH:
        sim_node_crash(node, true);
        break;
    case LAB_RESTART:
        if (node->member.id == 0)
            return "not-a-member";
        sim_node_restart(node);
        break;
    case LAB_FREEZE:
        sim_node_freeze(node);
        break;
    case LAB_THAW:
        sim_node_thaw(node);
        break;
    case LAB_STALL:
    case LAB_UNSTALL:
        return cluster_stall(node, action->verb == LAB_STALL);
    case LAB_WIPE:
        return cluster_wipe(cluster, node);
    case LAB_ADD:
    case LAB_REMOVE:
    case LAB_REPLACE:
        return cluster_change(cluster, node, action);
    }
    return NULL;
}

/* Returns true if this checker's failure is ignored because the player has acted. A player can
 * prevent progress, and can break all assumptions of a scenario. */
static bool cluster_is_excused(const struct lab_cluster *cluster, const char *checker)
{
    static const char *const checkers[] = {"liveness", "register-liveness", "validity", "scenario"};

    for (size_t i = 0; i < sizeof(checkers) / sizeof(checkers[0]); i++)
        if (strcmp(checker, checkers[i]) == 0 || cluster->scenario != NULL)
            return lab_has_acted(cluster->lab);
    return false;
}

static void cluster_report_verdict(struct lab_cluster *cluster)
{
    const struct verdict *verdict = &cluster->run.verdict;

    if (!verdict->failed)
        return;
    if (cluster_is_excused(cluster, verdict->checker))
        lab_report_end(cluster->lab, cluster->run.world.digest);
    else
        lab_report_violation(cluster->lab, verdict->checker, verdict->text, verdict->at_ns);
}

/* Reports all changes in the cluster. The lab's own checker reports before the simulator's
 * checkers, because its report is better: it names both values of a conflict. */
static void cluster_observe(void *context)
{
    struct lab_cluster *cluster = context;
    struct sim_cluster *simulated = &cluster->run.cluster;

    if (!cluster->is_seeded)
        cluster_tend(cluster);
    cluster_report_members(cluster);
    for (unsigned id = 1; id <= simulated->node_count; id++) {
        struct sim_node *node = &simulated->nodes[id];

        if (node->state == SIM_NODE_UP)
            cluster_timers_observe(cluster, node);
        cluster_requests_observe(cluster, node);
        cluster_report_node(cluster, node);
        cluster_records_observe(cluster, node);
        cluster_chosen_observe(cluster, node);
    }
    if (lab_has_conflict(cluster->lab))
        cluster_report_all_nodes(cluster);
    cluster_report_verdict(cluster);
}

/* ---- a calm cluster ---- */

static void calm_options(const struct lab_setup *setup, struct sim_options *options)
{
    sim_options_calm(options, setup->seed);
    options->nodes = setup->nodes;
    options->roster = 1;
    options->by_quorum = 1; /* as in the paper, so that a lesson may begin with a crash */
    options->founders = setup->founders;
    options->founders_have_quorums = true;
    options->without_catch_up = true;
    options->prepare_quorum = setup->prepare_quorum;
    options->vote_quorum = setup->vote_quorum;
    options->heartbeat = CALM_HEARTBEAT_NS;
    options->election = CALM_ELECTION_NS;
    options->sync_time = LAB_SYNC_NS + LAB_SYNC_SPREAD_NS / 2;
}

static void *calm_open(struct lab *lab, const struct lab_setup *setup)
{
    struct roster_quorums quorums = {setup->prepare_quorum, setup->vote_quorum};
    struct sim_cluster *simulated;
    struct lab_cluster *cluster;
    struct sim_options options;

    if (!roster_quorums_fit(quorums, setup->founders)) {
        lab_report_refused(lab, "quorums", NULL);
        return NULL;
    }
    calm_options(setup, &options);
    cluster = cluster_new(lab, setup, &options);
    cluster->shows_registers = setup->protocol == LAB_REGISTER;
    simulated = &cluster->run.cluster;
    simulated->configurations.verdict = &cluster->unheard;
    simulated->ballots.verdict = &cluster->unheard;
    simulated->proposals.verdict = &cluster->unheard;
    for (unsigned id = 1; id <= simulated->node_count; id++) {
        disk_faults(simulated->nodes[id].disk)->loses_all = true;
        memcpy(cluster->nodes[id].key, CLUSTER_KEY, sizeof(CLUSTER_KEY));
    }
    return cluster;
}

const struct lab_protocol lab_cluster_protocol = {.open = calm_open,
                                                  .act = cluster_act,
                                                  .observe = cluster_observe,
                                                  .describe = cluster_describe,
                                                  .close = cluster_close};

/* ---- a run of `decree sim` ---- */

static void seeded_on_event(void *context, unsigned node, const char *text)
{
    lab_report_note(context, &(struct lab_note){.node = node, .step = "simulator", .text = text});
}

/* Returns true if the options need too much memory. The options may come from a web link, and a
 * link must not be able to exhaust the browser's memory. */
static bool seeded_is_too_heavy(const struct sim_options *options)
{
    return options->log_slots_max > SEEDED_ENTRIES_MAX || options->reads_max > SEEDED_ENTRIES_MAX ||
           options->segment_bytes > SEEDED_SEGMENT_BYTES_MAX;
}

/* Parses the options of `decree sim`. Returns false after it has reported a refusal. */
static bool seeded_options(struct lab *lab, const struct lab_setup *setup,
                           struct sim_choice *choice, struct sim_options *options)
{
    const char *wrong = sim_choice_parse(choice, setup->options);

    if (wrong != NULL || choice->etcd) {
        lab_report_refused(lab, "sim-option", wrong != NULL ? wrong : "--etcd");
        return false;
    }
    wrong = sim_choice_options(choice, options);
    if (wrong != NULL)
        lab_report_refused(lab, "sim-impossible", wrong);
    else if (options->wire != 0)
        lab_report_refused(lab, "sim-wire", NULL);
    else if (seeded_is_too_heavy(options))
        lab_report_refused(lab, "sim-heavy", NULL);
    else
        return true;
    return false;
}

static void *seeded_open(struct lab *lab, const struct lab_setup *setup)
{
    struct lab_cluster *cluster;
    struct sim_options options;
    struct sim_choice choice;

    if (!seeded_options(lab, setup, &choice, &options))
        return NULL;
    cluster = cluster_new(lab, setup, &options);
    cluster->scenario = sim_choice_scenario(&choice);
    cluster->is_seeded = cluster->voters_may_change = true;
    cluster->shows_registers = choice.registers;
    cluster->trace.listener = (struct sim_trace_listener){.context = lab,
                                                          .on_event = seeded_on_event};
    return cluster;
}

static void seeded_play(void *context)
{
    struct lab_cluster *cluster = context;

    sim_run_play(&cluster->run, cluster->scenario);
    cluster_report_verdict(cluster);
    lab_report_end(cluster->lab, cluster->run.world.digest);
}

const struct lab_protocol lab_sim_protocol = {.open = seeded_open,
                                              .play = seeded_play,
                                              .act = cluster_act,
                                              .observe = cluster_observe,
                                              .describe = cluster_describe,
                                              .close = cluster_close};
