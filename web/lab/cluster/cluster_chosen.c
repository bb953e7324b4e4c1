/* SPDX-License-Identifier: MIT */
/* cluster_chosen.c -- counts the votes on the disks, and passes each quorum to the lab's
 * checker.
 *
 * A vote belongs to a member, not to a node, and counts only if that member is a voter for the
 * vote's slot or version. The voters for a slot depend on the commands in the slots below it. So
 * if the voters may change, a slot is counted only after all lower slots are chosen.
 *
 * Until the player first asks for a change of members, a slot is counted at once, even above a
 * gap. That first change may later fill the gap, but it adds or removes at most one voter. So
 * the next phase 1 still finds the value above the gap, and keeps it in its slot.
 */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "ballot.h"
#include "checksum.h"
#include "configuration.h"
#include "core.h"
#include "lab_cluster.h"

/* The state of a vote at one node. TALLY_COPIED means that the member has only copied the vote from
 * a peer, during a repair, and has not cast it. */
enum tally_state { TALLY_WRITTEN = 1, TALLY_SYNCED, TALLY_COPIED };

struct cluster_tally { /* the votes for one value of an instance in one ballot */
    struct lab_vote vote;
    /* If the value changes the members, this is its command, and holds a reference. Otherwise it is
     * all zero. */
    struct decree_command command;
    struct {
        decree_node_id member;
        enum tally_state state;
    } nodes[SIM_NODES_MAX + 1];
    /* The number of the previous tally of the same instance; 0: none. */
    size_t previous;
    bool is_chosen;
};

void cluster_chosen_init(struct lab_cluster *cluster)
{
    roster_membership(&cluster->run.cluster.roster, 0, &cluster->chosen.members);
}

void cluster_chosen_release(struct cluster_chosen *chosen)
{
    for (size_t i = 0; i < chosen->tally_count; i++)
        decree_value_unref(chosen->tallies[i].command.value);
    free(chosen->tallies);
    message_table_release(&chosen->instances);
}

static bool chosen_ignores(struct lab_cluster *cluster, const struct sim_node *node)
{
    cluster->chosen.has_ended = cluster->chosen.has_ended || node->member.recovers;
    return cluster->chosen.has_ended || node->member.folder == SIM_FOLDER_FOREIGN;
}

/* ---- tallies ---- */

static uint64_t *chosen_last_tally(struct cluster_chosen *chosen, const char *key, uint64_t slot)
{
    struct message_name name = {
        .origin = 1, .incarnation = checksum(key, strlen(key), 0), .sequence = slot};

    return message_table_at(&chosen->instances, 0, &name);
}

/* Returns the number of the vote's tally. It creates the tally if there is none. */
static size_t chosen_tally(struct cluster_chosen *chosen, const struct lab_vote *vote)
{
    uint64_t *last = chosen_last_tally(chosen, vote->key, vote->slot);

    for (size_t number = (size_t)*last; number != 0;
         number = chosen->tallies[number - 1].previous) {
        const struct cluster_tally *tally = &chosen->tallies[number - 1];

        if (ballot_equal(tally->vote.ballot.exact, vote->ballot.exact) &&
            tally->vote.identity == vote->identity && strcmp(tally->vote.value, vote->value) == 0)
            return number;
    }
    ARRAY_EXTEND(chosen->tallies, chosen->tally_capacity, chosen->tally_count + 1);
    chosen->tallies[chosen->tally_count++] = (struct cluster_tally){.vote = *vote,
                                                                    .previous = (size_t)*last};
    *last = chosen->tally_count;
    return chosen->tally_count;
}

/* Returns the set of nodes whose members are voters and have synced this vote. Returns 0 if they
 * are fewer than a vote quorum. */
static unsigned tally_quorum(const struct cluster_tally *tally, const struct membership *members)
{
    unsigned nodes = 0;

    for (unsigned id = 1; id <= SIM_NODES_MAX; id++)
        if (tally->nodes[id].state == TALLY_SYNCED &&
            (members->voters >> membership_index(members, tally->nodes[id].member) & 1) != 0)
            nodes |= 1u << id;
    return membership_size(nodes) >= members->vote_quorum ? nodes : 0;
}

static void tally_count(struct lab_cluster *cluster, struct cluster_tally *tally,
                        const struct membership *members)
{
    struct lab_members quorum = {.voters = tally_quorum(tally, members)};

    if (tally->is_chosen || quorum.voters == 0)
        return;
    tally->is_chosen = true;
    quorum.vote_quorum = membership_size(quorum.voters);
    for (unsigned id = 1; id <= SIM_NODES_MAX; id++)
        if ((quorum.voters >> id & 1) != 0)
            lab_check_vote(cluster->lab, id, &tally->vote, &quorum);
}

/* ---- the log ---- */

/* Advances to the next slot, in which this command is chosen. If the command changes the members,
 * later slots use the new ones. */
static void chosen_pass(struct cluster_chosen *chosen, const struct decree_command *command,
                        struct decree_ballot ballot)
{
    struct membership next;

    chosen->slot++;
    if (!configuration_of(command, chosen->epoch, 0, &next))
        return;
    chosen->members = next;
    chosen->epoch++;
    chosen->configured = ballot;
    chosen->configured_slot = chosen->slot;
}

static void chosen_advance(struct lab_cluster *cluster)
{
    struct cluster_chosen *chosen = &cluster->chosen;
    uint64_t number = *chosen_last_tally(chosen, "", chosen->slot + 1);

    while (number != 0) {
        struct cluster_tally *tally = &chosen->tallies[number - 1];

        if (ballot_compare(tally->vote.ballot.exact, chosen->configured) >= 0)
            tally_count(cluster, tally, &chosen->members);
        if (tally->is_chosen)
            chosen_pass(chosen, &tally->command, tally->vote.ballot.exact);
        number = tally->is_chosen ? *chosen_last_tally(chosen, "", chosen->slot + 1)
                                  : tally->previous;
    }
}

static void chosen_count_slot(struct lab_cluster *cluster, struct cluster_tally *tally)
{
    const struct cluster_chosen *chosen = &cluster->chosen;
    bool has_these_members = tally->vote.slot > chosen->configured_slot &&
                             tally->vote.slot <= chosen->slot &&
                             ballot_compare(tally->vote.ballot.exact, chosen->configured) >= 0;

    if (has_these_members || !cluster->voters_may_change)
        tally_count(cluster, tally, &chosen->members);
    chosen_advance(cluster);
}

void cluster_chosen_observe(struct lab_cluster *cluster, const struct sim_node *node)
{
    decree_slot *checked = &cluster->nodes[node->id].checked;
    const struct log *log;

    if (chosen_ignores(cluster, node) || node->engine == NULL)
        return;
    log = &engine_log_core(node->engine)->log;
    while (*checked < log->decided) {
        const struct decree_pvalue *pvalue;
        struct lab_vote vote;

        if (!log_has(log, ++*checked))
            continue;
        pvalue = log_at(log, *checked);
        vote = cluster_log_vote(cluster, pvalue);
        lab_check_decision(cluster->lab, &vote);
        if (*checked != cluster->chosen.slot + 1)
            continue;
        chosen_pass(&cluster->chosen, &pvalue->command, pvalue->ballot);
        chosen_advance(cluster);
    }
}

/* ---- registers ---- */

/* Checks whether a register's version is chosen. While the registers move to new members, a value
 * needs a quorum of the former voters too. */
static void chosen_count_version(struct lab_cluster *cluster, struct cluster_tally *tally)
{
    const struct roster *roster = &cluster->run.cluster.roster;
    struct membership members, before;

    roster_membership(roster, 0, &members);
    before = members;
    before.voters = roster_set(roster, ROSTER_WAS_VOTER);
    before.vote_quorum = roster->quorums_before.vote;
    if ((roster->flags & ROSTER_MOVING) == 0 || tally_quorum(tally, &before) != 0)
        tally_count(cluster, tally, &members);
}

/* ---- reports of the nodes ---- */

size_t cluster_chosen_on_write(struct lab_cluster *cluster, const struct sim_node *node,
                               const struct lab_vote *vote, const struct decree_command *command)
{
    size_t number = chosen_tally(&cluster->chosen, vote);
    struct cluster_tally *tally = &cluster->chosen.tallies[number - 1];

    if (command != NULL && configuration_is(command) && tally->command.value == NULL) {
        tally->command = *command;
        decree_value_ref(command->value);
    }
    if (tally->nodes[node->id].member != node->member.id) {
        tally->nodes[node->id].member = node->member.id;
        tally->nodes[node->id].state = node->member.needs_repair ? TALLY_COPIED : TALLY_WRITTEN;
    }
    return number;
}

void cluster_chosen_on_sync(struct lab_cluster *cluster, const struct sim_node *node, size_t number)
{
    struct cluster_tally *tally = &cluster->chosen.tallies[number - 1];

    assert(number <= cluster->chosen.tally_count);
    if (chosen_ignores(cluster, node) || tally->nodes[node->id].state != TALLY_WRITTEN)
        return;
    tally->nodes[node->id].state = TALLY_SYNCED;
    if (tally->vote.key[0] == '\0')
        chosen_count_slot(cluster, tally);
    else
        chosen_count_version(cluster, tally);
}

void cluster_chosen_on_decision(struct lab_cluster *cluster, const struct sim_node *node,
                                const struct lab_vote *vote)
{
    if (!chosen_ignores(cluster, node))
        lab_check_decision(cluster->lab, vote);
}
