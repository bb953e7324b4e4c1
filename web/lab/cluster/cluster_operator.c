/* SPDX-License-Identifier: MIT */
/* cluster_operator.c -- performs the player's changes of members, and wipes of disks.
 *
 * A change is the request that `decree member` makes. The engine does all its steps.
 */
#include "lab_cluster.h"

/* A change of members has this long timeout, because a player may hold its messages. */
#define CHANGE_TIMEOUT_NS (60 * SIM_SECOND)

/* Returns true if the player may change members or wipe disks. A scenario of the simulator forbids
 * that, because it relies on its members and their disks. */
static bool operator_is_welcome(const struct lab_cluster *cluster)
{
    return cluster->run.options.roster != 0 && cluster->scenario == NULL &&
           !cluster->run.faults.ended;
}

/* Returns the member that has the node's address, or NULL. */
static const struct roster_member *operator_member_at(const struct sim_node *node)
{
    const struct roster *roster = &node->cluster->roster;

    for (uint32_t i = 0; i < roster->count; i++)
        if (roster->members[i].contact.port == node->id &&
            (roster->members[i].flags & (ROSTER_REPLACED | ROSTER_REMOVED)) == 0)
            return &roster->members[i];
    return NULL;
}

/* Returns the node that the operator asks for a change, or NULL if none runs. It prefers the
 * leader, and then any other running member. The node that the change concerns (`target`) is the
 * last choice, because it may stop before it answers. */
static struct sim_node *operator_contact(struct sim_cluster *simulated, unsigned target)
{
    unsigned leader = sim_cluster_top_leader(simulated), best_rank = 0;
    struct sim_node *best = NULL;

    for (unsigned id = 1; id <= simulated->node_count; id++) {
        struct sim_node *node = &simulated->nodes[id];
        unsigned rank = id == target                             ? 1
                        : id == leader                           ? 4
                        : sim_node_status(node).quorum_connected ? 3
                                                                 : 2;

        if (node->state != SIM_NODE_UP || sim_member_is_lost(&node->member) ||
            operator_member_at(node) == NULL || rank <= best_rank)
            continue;
        best = node;
        best_rank = rank;
    }
    return best;
}

static const char *operator_refusal(enum roster_refusal refusal)
{
    if (refusal == ROSTER_REFUSED_NOT_FOUND)
        return "not-a-member";
    if (refusal == ROSTER_REFUSED_NAME_EXISTS || refusal == ROSTER_REFUSED_ADDRESS_EXISTS)
        return "already-a-member";
    if (refusal == ROSTER_REFUSED_BUSY || refusal == ROSTER_REFUSED_TOO_MANY_LEARNERS)
        return "change-busy";
    if (refusal == ROSTER_REFUSED_UNHEALTHY || refusal == ROSTER_REFUSED_NOT_STARTED)
        return "change-unhealthy";
    if (refusal == ROSTER_REFUSED_LAST_VOTER)
        return "change-last-voter";
    return refusal == ROSTER_REFUSED_QUORUMS ? "change-quorums" : "change-refused";
}

static void operator_on_answer(void *argument, int error, const struct roster_outcome *outcome)
{
    struct lab_answer answer = {.error = NULL};

    if (error != 0)
        answer.error = "lost";
    else if (outcome->refusal != ROSTER_ACCEPTED)
        answer.error = operator_refusal(outcome->refusal);
    cluster_request_answer(argument, &answer);
}

const char *cluster_change(struct lab_cluster *cluster, struct sim_node *node,
                           const struct lab_action *action)
{
    const struct roster_member *member = operator_member_at(node);
    struct sim_node *contact = operator_contact(node->cluster, node->id);
    struct roster_change change = {.kind = ROSTER_ADD, .strict = true};

    if (!operator_is_welcome(cluster))
        return "members-fixed";
    if ((member == NULL) != (action->verb == LAB_ADD))
        return member == NULL ? "not-a-member" : "already-a-member";
    if (contact == NULL)
        return "no-member-up";
    if (member == NULL) {
        change.auto_promote = true;
        change.contacts[change.count++] = sim_member_contact(node->id);
    } else {
        change.kind = action->verb == LAB_REMOVE ? ROSTER_REMOVE : ROSTER_REPLACE;
        change.target_id = member->id;
    }
    if (sim_node_change(contact, &change, CHANGE_TIMEOUT_NS, operator_on_answer,
                        cluster_request_add(cluster, action)) != 0)
        return "too-many-requests";
    cluster->voters_may_change = true;
    return NULL;
}

/* Empties a node's disk. Returns NULL, or the reason for a refusal. The lab allows only the
 * wipes that the simulator allows, because Paxos is unsafe if an acceptor loses its state and
 * nobody notices. */
const char *cluster_wipe(struct lab_cluster *cluster, struct sim_node *node)
{
    if (!operator_is_welcome(cluster))
        return "members-fixed";
    if (roster_find(&node->cluster->roster, node->member.id) == NULL)
        return "not-a-member";
    for (unsigned id = 1; id <= node->cluster->node_count; id++)
        if (sim_member_is_lost(&node->cluster->nodes[id].member))
            return "wipe-second";
    if (!sim_member_is_known(node->cluster, &node->member))
        return "wipe-early";
    if (!admin_survives_loss(&cluster->run.faults.admin, node))
        return "wipe-fatal";
    sim_node_crash(node, true);
    sim_member_wipe(node);
    sim_journal_stall(&node->journal, 0);
    return NULL;
}

/* A removed member keeps running until it learns of its removal, unless a successor needs its
 * node. */
void cluster_tend(struct lab_cluster *cluster)
{
    struct sim_cluster *simulated = &cluster->run.cluster;

    for (unsigned id = 1; id <= simulated->node_count; id++) {
        struct sim_node *node = &simulated->nodes[id];

        if (node->member.id != 0 && roster_has_dismissed(&simulated->roster, node->member.id) &&
            (node->state == SIM_NODE_DOWN || operator_member_at(node) != NULL))
            sim_member_assign(node, 0);
    }
    admin_start_newcomers(&cluster->run.faults.admin);
}
