/* SPDX-License-Identifier: MIT */
/* cluster_states.c -- reads a node's state and steps from its Paxos cores, and reports them. */
#include <string.h>

#include "configuration.h"
#include "core.h"
#include "lab_cluster.h"

/* ---- the log ---- */

void cluster_on_trace(void *context, struct sim_node *node, const struct decree_trace *trace)
{
    static const unsigned steps = 1u << DECREE_TRACE_SCOUTING | 1u << DECREE_TRACE_PROMISED |
                                  1u << DECREE_TRACE_ADOPTED | 1u << DECREE_TRACE_PREEMPTED |
                                  1u << DECREE_TRACE_RESIGNED | 1u << DECREE_TRACE_FOLLOWING |
                                  1u << DECREE_TRACE_ACCEPTED | 1u << DECREE_TRACE_DECIDED;
    struct lab_cluster *cluster = context;
    struct lab_note note = {.node = node->id,
                            .step = decree_trace_name(trace->type),
                            .ballot = cluster_ballot(cluster, trace->ballot),
                            .slot = trace->slot};

    if (trace->type == DECREE_TRACE_SCOUTING)
        cluster->nodes[node->id].campaign_until_ns = 0;
    if (!cluster->shows_registers && (steps >> trace->type & 1) != 0)
        lab_report_note(cluster->lab, &note);
}

static void states_log_acceptor(struct lab_cluster *cluster, const struct decree_paxos *paxos,
                                struct lab_node_state *state)
{
    const struct log *log = &paxos->log;
    decree_slot first = log->last > LAB_VOTES_MAX ? log->last - LAB_VOTES_MAX + 1 : 1;

    state->acceptor.promised = cluster_ballot(cluster, paxos->acceptor.promised);
    for (decree_slot slot = first; slot <= log->last; slot++) {
        struct lab_vote *vote = &state->acceptor.votes[state->acceptor.vote_count];

        if (!log_has(log, slot))
            continue;
        *vote = cluster_log_vote(cluster, log_at(log, slot));
        vote->decided = slot <= log->decided;
        state->acceptor.vote_count++;
    }
}

/* Fills in the state of the log's proposer. The votes and the value are those of the leader's first
 * undecided slot. */
static void states_log_proposer(struct lab_cluster *cluster, const struct decree_paxos *paxos,
                                struct lab_node_state *state)
{
    const struct membership *members = &paxos->outbox.members;
    const struct commander *commander = &paxos->leader.commander;
    decree_slot slot = paxos->log.decided + 1;
    struct lab_vote vote;

    if (!paxos->scout.running && !paxos->leader.active)
        return;
    state->proposer.phase = paxos->leader.active ? "phase2" : "phase1";
    state->proposer.ballot = cluster_ballot(cluster, paxos->scout.ballot);
    state->proposer.promises = cluster_homes(cluster, members,
                                             paxos->scout.promised & members->voters);
    if (!paxos->leader.active || slot < commander->first || slot >= commander->next)
        return;
    state->proposer.votes = cluster_homes(
        cluster, members, commander->votes[slot & (paxos->log.capacity - 1)] & members->voters);
    vote = cluster_log_vote(cluster, log_at(&paxos->log, slot));
    if (vote.special == NULL)
        memcpy(state->proposer.value, vote.value, sizeof(vote.value));
}

static void states_log(struct lab_cluster *cluster, const struct sim_node *node,
                       struct lab_node_state *state)
{
    const struct decree_paxos *paxos = engine_log_core(node->engine);
    struct decree_status status = sim_node_status(node);

    states_log_acceptor(cluster, paxos, state);
    states_log_proposer(cluster, paxos, state);
    state->replica.slot_in = paxos->leader.active ? paxos->leader.commander.next
                                                  : paxos->log.last + 1;
    state->replica.slot_out = paxos->log.delivered + 1;
    state->replica.leader = cluster_home(cluster, status.leader);
    state->replica.reaches_quorum = status.quorum_connected;
    if (membership_votes(&paxos->outbox.members))
        state->timer = lab_timer_until(paxos->outbox.timers_ns[TIMER_SCOUT], paxos->outbox.now_ns);
}

/* ---- nodes and members ---- */

static const char *states_member(const struct sim_node *node)
{
    const struct decree_members *members = &node->cluster->configurations.members;

    for (uint32_t i = 0; i < members->count; i++) {
        if (members->ids[i] != node->member.id)
            continue;
        if (sim_member_is_lost(&node->member))
            return "emptied";
        return (members->learners >> i & 1) != 0 || node->member.needs_repair ? "learner" : "voter";
    }
    return "outside";
}

static const char *states_disk(const struct lab_cluster *cluster, const struct sim_node *node)
{
    if (node->journal.stalled_until_ns > cluster->run.world.now_ns)
        return "stalled";
    if (node->member.folder == SIM_FOLDER_EMPTIED)
        return "wiped";
    return cluster_is_syncing(cluster, node) ? "syncing" : "idle";
}

static void states_down(const struct lab_cluster *cluster, const struct sim_node *node,
                        struct lab_node_state *state)
{
    const struct cluster_node *shown = &cluster->nodes[node->id];

    state->process = LAB_DOWN;
    state->replica.slot_in = state->replica.slot_out = 1;
    if (node->member.id != shown->member || sim_member_is_lost(&node->member))
        return;
    state->acceptor = shown->on_disk.acceptor;
    for (unsigned i = 0; i < state->acceptor.vote_count; i++) {
        state->replica.slot_in = state->acceptor.votes[i].slot + 1;
        if (state->acceptor.votes[i].decided)
            state->replica.slot_out = state->replica.slot_in;
    }
}

/* Updates the node's stamp, a few numbers that change whenever its state may have changed. One
 * of them is the core's `turn`, which grows when the engine takes its output. Returns false if the stamp is the
 * same as before, so that the node need not be reported again. */
static bool states_renew_stamp(struct lab_cluster *cluster, const struct sim_node *node)
{
    uint64_t *stamp = cluster->nodes[node->id].stamp;
    uint64_t parts[CLUSTER_STAMP_PARTS] = {
        node->state,
        node->life,
        node->member.folder,
        node->cluster->configurations.members.epoch,
        node->journal.stalled_until_ns > cluster->run.world.now_ns,
        cluster_is_syncing(cluster, node),
        node->engine != NULL ? engine_log_core(node->engine)->outbox.turn : 0};

    if (memcmp(stamp, parts, sizeof(parts)) == 0)
        return false;
    memcpy(stamp, parts, sizeof(parts));
    return true;
}

static void states_report(struct lab_cluster *cluster, const struct sim_node *node)
{
    struct lab_node_state state = {.id = node->id,
                                   .process = node->state == SIM_NODE_FROZEN ? LAB_FROZEN : LAB_UP,
                                   .disk = states_disk(cluster, node),
                                   .member = states_member(node),
                                   .proposer.phase = "idle",
                                   .replica.exists = !cluster->shows_registers};

    if (node->state == SIM_NODE_DOWN)
        states_down(cluster, node, &state);
    else if (cluster->shows_registers)
        cluster_register_state(cluster, node, &state);
    else
        states_log(cluster, node, &state);
    lab_report_node(cluster->lab, &state);
}

void cluster_report_node(struct lab_cluster *cluster, const struct sim_node *node)
{
    if (states_renew_stamp(cluster, node))
        states_report(cluster, node);
}

/* Reports the nodes whatever their stamps say. A core decides as soon as it gets an input, but its
 * stamp changes only later, and a run may end in between. */
void cluster_report_all_nodes(struct lab_cluster *cluster)
{
    for (unsigned id = 1; id <= cluster->run.cluster.node_count; id++)
        states_report(cluster, &cluster->run.cluster.nodes[id]);
}

/* Reports the latest members that any node has applied, if they have changed. */
void cluster_report_members(struct lab_cluster *cluster)
{
    const struct sim_cluster *simulated = &cluster->run.cluster;
    const struct decree_members *latest = &simulated->configurations.members;
    struct membership members;
    struct lab_members shown;

    if (latest->epoch < cluster->next_epoch)
        return;
    cluster->next_epoch = latest->epoch + 1;
    if (latest->epoch == 0 || configuration_check(latest, latest->ids[0], &members) != 0)
        roster_membership(&simulated->roster, 0, &members);
    shown = cluster_members(cluster, &members);
    lab_report_members(cluster->lab, &shown);
}
