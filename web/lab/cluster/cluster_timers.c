/* SPDX-License-Identifier: MIT */
/* cluster_timers.c -- holds back the timers of the Paxos cores, and lets them expire at the
 * player's action "timeout".
 *
 * That is safe, because it changes only when things happen, and the safety of Paxos does not
 * depend on timing. The timers for heartbeats and for announcing decisions are not held.
 */
#include "ballot.h"
#include "core.h"
#include "engine_registers.h"
#include "lab_cluster.h"
#include "operation.h"

#define TIMER_EXPIRED UINT64_C(1)
#define TIMER_HELD (UINT64_MAX / 2)
/* This many heartbeats after its start, a node knows whether it reaches a quorum. */
#define GREETING_HEARTBEATS 3u

/* ---- registers ---- */

static bool timers_move_rounds(struct decree_registers *registers,
                               const struct operation_list *list, uint64_t at_ns)
{
    bool found = false;

    for (struct operation *operation = list->head; operation != NULL; operation = operation->next) {
        struct timer_node *timer = &operation->round.timer;

        if (timer->place == 0)
            continue;
        if (timer->at_ns != TIMER_EXPIRED && timer->at_ns != at_ns)
            timer_set(&registers->timers, timer, at_ns);
        found = true;
    }
    return found;
}

/* Sets the timers of all register rounds that wait to at_ns. Returns false if no round waits. */
static bool timers_move_registers(const struct sim_node *node, uint64_t at_ns)
{
    struct decree_registers *registers = engine_register_core(node->engine);
    bool found = false;

    for (const struct cell *cell = registers->newest_cell; cell != NULL; cell = cell->next) {
        found = timers_move_rounds(registers, &cell->appends, at_ns) || found;
        found = timers_move_rounds(registers, &cell->others, at_ns) || found;
    }
    return found;
}

/* ---- the log ---- */

static void timers_move(struct decree_paxos *paxos, enum timer timer, uint64_t at_ns)
{
    uint64_t before_ns = paxos->outbox.timers_ns[timer];

    if (before_ns != UINT64_MAX && before_ns != TIMER_EXPIRED)
        outbox_timer(&paxos->outbox, timer, at_ns);
}

/* Makes all timers that repeat messages expire at at_ns. The timer for catching up is moved only
 * after the first request was sent, because that first request is no repetition. */
static void timers_move_repetitions(struct decree_paxos *paxos, uint64_t at_ns)
{
    timers_move(paxos, TIMER_PREPARE, at_ns);
    timers_move(paxos, TIMER_VOTE, at_ns);
    timers_move(paxos, TIMER_PROPOSE, at_ns);
    timers_move(paxos, TIMER_READ, at_ns);
    if (paxos->catchup.asked != 0)
        timers_move(paxos, TIMER_CATCH_UP, at_ns);
}

/* Performs the action "timeout" for the log. A leader with undecided slots sends them again, and
 * any other voter begins a new ballot. Returns NULL, or the reason for a refusal. */
static const char *timers_expire_log(struct lab_cluster *cluster, const struct sim_node *node)
{
    struct decree_paxos *paxos = engine_log_core(node->engine);
    struct commander *commander = &paxos->leader.commander;
    uint64_t now_ns = cluster->run.world.now_ns;
    uint64_t greeting_ns = GREETING_HEARTBEATS * cluster->run.options.heartbeat;

    if (paxos->leader.active && paxos->log.decided + 1 < commander->next) {
        commander->overdue = commander->sent;
    } else if (membership_votes(&paxos->outbox.members)) {
        if (!sim_node_status(node).quorum_connected && now_ns > node->boot_ns + greeting_ns)
            return "no-quorum";
        paxos->scout.moved_ns = 0;
        cluster->nodes[node->id].campaign_until_ns = now_ns + greeting_ns;
    }
    timers_move_repetitions(paxos, TIMER_EXPIRED);
    return NULL;
}

const char *cluster_timeout(struct lab_cluster *cluster, struct sim_node *node)
{
    const char *refusal;

    if (sim_member_is_lost(&node->member))
        return "member-emptied";
    if (cluster->shows_registers)
        refusal = timers_move_registers(node, TIMER_EXPIRED) ? NULL : "nothing-to-retry";
    else
        refusal = timers_expire_log(cluster, node);
    if (refusal == NULL)
        sim_node_wake(node);
    return refusal;
}

static bool timers_scout_is_held(const struct lab_cluster *cluster, const struct sim_node *node,
                                 const struct scout *scout)
{
    struct decree_message p1a = {.type = DECREE_P1A, .ballot = scout->ballot};
    struct peer_message message = {.protocol = PEER_PAXOS, .u.paxos = &p1a};

    for (unsigned to = 1; to <= node->cluster->node_count; to++)
        if (lab_holds(cluster->lab, cluster_topic(node->id, to, &message)))
            return true;
    return false;
}

/* Keeps all nodes from beginning another ballot while this node's phase 1 waits for the player. */
static void timers_wait_for_player(const struct sim_node *node, struct decree_paxos *paxos)
{
    paxos->scout.moved_ns = paxos->outbox.now_ns;
    for (unsigned id = 1; id <= node->cluster->node_count; id++) {
        struct decree_paxos *other;

        if (id == node->id || node->cluster->nodes[id].state != SIM_NODE_UP)
            continue;
        other = engine_log_core(node->cluster->nodes[id].engine);
        election_yield(&other->election, &other->outbox);
    }
}

/* Returns true if this node must campaign for the log by itself, in a lab that shows only a
 * register. Wipes and changes of members need a leader of the log, and the player cannot start
 * an election that is not shown. */
static bool timers_starts_unseen_log(const struct lab_cluster *cluster, const struct sim_node *node)
{
    return cluster->setup->protocol == LAB_REGISTER && node->member.id == 1 && node->boot_ns == 0 &&
           ballot_is_bottom(engine_log_core(node->engine)->acceptor.promised);
}

void cluster_timers_observe(struct lab_cluster *cluster, struct sim_node *node)
{
    struct decree_paxos *paxos = engine_log_core(node->engine);
    uint64_t *campaign_until_ns = &cluster->nodes[node->id].campaign_until_ns;
    bool campaigns = cluster->run.world.now_ns < *campaign_until_ns ||
                     timers_starts_unseen_log(cluster, node);

    if (campaigns && paxos->speaking && !paxos->scout.running &&
        sim_node_status(node).quorum_connected) {
        *campaign_until_ns = 0;
        sim_node_campaign(node);
    }
    if (cluster->setup->hold_timers && cluster->shows_registers) {
        (void)timers_move_registers(node, TIMER_HELD);
    } else if (cluster->setup->hold_timers) {
        timers_move(paxos, TIMER_SCOUT, TIMER_HELD);
        timers_move_repetitions(paxos, TIMER_HELD);
    } else if (cluster->setup->hold_messages && !campaigns && paxos->scout.running &&
               timers_scout_is_held(cluster, node, &paxos->scout)) {
        timers_wait_for_player(node, paxos);
    }
}
