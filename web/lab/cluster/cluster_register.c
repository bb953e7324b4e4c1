/* SPDX-License-Identifier: MIT */
/* cluster_register.c -- reports the state and the steps of a node's acceptor and proposer for one
 * register. */
#include <string.h>

#include "ballot.h"
#include "engine_registers.h"
#include "lab_cluster.h"
#include "operation.h"

static const struct cell *shown_cell(const struct sim_node *node, const char *key)
{
    struct decree_register_key name = {(const uint8_t *)key, (uint32_t)strlen(key)};
    struct cell *cell = engine_register_core(node->engine)->newest_cell;

    while (cell != NULL && !cell_has_name(cell, name))
        cell = cell->next;
    return cell;
}

static struct decree_register_key shown_key(const struct cell *cell)
{
    return (struct decree_register_key){cell->name->data, cell->name->size};
}

static void shown_acceptor(struct lab_cluster *cluster, const struct cell *cell,
                           struct lab_node_state *state)
{
    state->acceptor.promised = cluster_register_ballot(cluster, cell->promised);
    for (uint32_t i = cell->count > LAB_VOTES_MAX ? cell->count - LAB_VOTES_MAX : 0;
         i < cell->count; i++) {
        const struct cell_version *version = &cell->versions[cell->start + i];
        struct lab_vote *vote = &state->acceptor.votes[state->acceptor.vote_count];

        if (version->value == NULL)
            continue;
        *vote = cluster_register_vote(cluster, shown_key(cell), version->version, version->voted,
                                      version->value);
        vote->decided = version->decided;
        state->acceptor.vote_count++;
    }
}

static void shown_proposer(struct lab_cluster *cluster, const struct membership *members,
                           const struct operation *operation, struct lab_node_state *state)
{
    const struct round *round = &operation->round;
    struct lab_vote vote = cluster_register_vote(
        cluster, shown_key(operation->cell), 0, round->ballot,
        round->phase == ROUND_ACCEPT ? round->best.value : operation->value);

    memcpy(state->proposer.value, vote.value, sizeof(vote.value));
    state->proposer.ballot = vote.ballot;
    if (round->phase == ROUND_PREPARE) {
        state->proposer.phase = "phase1";
        state->proposer.promises = cluster_homes(cluster, members,
                                                 round->answered & members->voters);
    } else if (round->phase == ROUND_ACCEPT) {
        state->proposer.phase = "phase2";
        state->proposer.votes = cluster_homes(cluster, members, round->agreed & members->voters);
    }
}

/* Reports a step of a register's proposer. The registers' core has no trace, so the step is derived
 * from the change of its round. */
static void shown_note_round(struct lab_cluster *cluster, unsigned id,
                             const struct operation *operation)
{
    const struct round *round = &operation->round;
    struct cluster_node *shown = &cluster->nodes[id];
    struct lab_note note = {.node = id, .ballot = cluster_register_ballot(cluster, round->ballot)};
    bool is_same = ballot_equal(round->ballot, shown->noted_ballot);

    if (round->phase == ROUND_PREPARE && !is_same) {
        note.step = "scouting";
    } else if (round->phase == ROUND_ACCEPT && is_same && shown->noted_phase == ROUND_PREPARE) {
        note.step = "adopted";
    } else if (round->phase == ROUND_PAUSE && shown->noted_phase != ROUND_PAUSE &&
               ballot_compare(operation->cell->highest, round->ballot) > 0) {
        note.step = "preempted";
        note.ballot = cluster_register_ballot(cluster, operation->cell->highest);
    }
    shown->noted_ballot = round->ballot;
    shown->noted_phase = round->phase;
    if (note.step != NULL)
        lab_report_note(cluster->lab, &note);
}

/* Reports the versions that the node has learned as decided. They are read from its state, because
 * a proposer writes no record of its own decision. */
static void shown_note_decisions(struct lab_cluster *cluster, const struct sim_node *node,
                                 const struct lab_node_state *state)
{
    uint64_t *noted = &cluster->nodes[node->id].noted_version, latest = 0;

    for (unsigned i = 0; i < state->acceptor.vote_count; i++) {
        const struct lab_vote *vote = &state->acceptor.votes[i];
        struct lab_note note = {
            .node = node->id, .step = "decided", .ballot = vote->ballot, .slot = vote->slot};

        if (!vote->decided)
            continue;
        latest = vote->slot;
        if (latest > *noted)
            lab_report_note(cluster->lab, &note);
        cluster_chosen_on_decision(cluster, node, vote);
    }
    *noted = latest;
}

void cluster_register_state(struct lab_cluster *cluster, const struct sim_node *node,
                            struct lab_node_state *state)
{
    const struct cell *cell = shown_cell(node, cluster->nodes[node->id].key);
    const struct operation *operation;

    if (cell != NULL)
        shown_acceptor(cluster, cell, state);
    shown_note_decisions(cluster, node, state);
    if (cell == NULL)
        return;
    operation = cell->appends.head != NULL ? cell->appends.head : cell->others.head;
    if (operation == NULL)
        return;
    shown_proposer(cluster, &engine_register_core(node->engine)->outbox.members, operation, state);
    if (operation->round.timer.place != 0)
        state->timer = lab_timer_until(operation->round.timer.at_ns,
                                       engine_register_core(node->engine)->now_ns);
    if (!cluster->is_seeded)
        shown_note_round(cluster, node->id, operation);
}
