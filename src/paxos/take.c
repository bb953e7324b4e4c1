/* SPDX-License-Identifier: MIT */
/* take.c -- hands out the effects: proposes waiting commands, sends reads, delivers decisions, and
 * writes the messages that are due. */
#include <assert.h>

#include "core.h"
#include "leadership.h"
#include "reconfigure.h"
#include "timers.h"

/* Proposes the commands of this node's clients, or sends them to the leader. Returns false if there
 * was no room for all messages. */
static bool core_pump_proposals(struct decree_paxos *paxos)
{
    struct leader *leader = &paxos->leader;
    decree_node_id route;
    const struct decree_pvalue *next;

    if (!leader->active) {
        route = election_route(&paxos->election, &paxos->outbox);
        if (route != 0 && paxos->replica.detour != 0)
            route = paxos->replica.detour;
        return route == 0 || paxos->numbers.holds_proposals ||
               replica_forward(&paxos->replica, route, &paxos->outbox);
    }
    assert(ballot_equal(leader->ballot, paxos->acceptor.promised));
    assert(ballot_equal(leader->ballot, leader->commander.ballot));
    if (!leader_inherit(leader, &paxos->outbox))
        /* The log is full. The leader continues when decisions have made room. */
        return true;
    if (paxos->numbers.holds_proposals)
        return true;
    while ((next = replica_next_proposal(&paxos->replica)) != NULL) {
        if (!leader_propose(leader, &next->command, &paxos->outbox))
            return true;
        paxos->replica.sent++;
    }
    return true;
}

/* Sends the open batch of reads. A leader sends a round of heartbeats for it, and any other node
 * sends it to the leader. The batch's number contains the incarnation, which must be durable first.
 * Otherwise an earlier start may have used the same number, and an answer to that start would
 * confirm the new reads at an old slot. */
static void core_pump_reads(struct decree_paxos *paxos)
{
    struct outbox *outbox = &paxos->outbox;
    struct reads *reads = &paxos->reads;
    decree_node_id route = election_route(&paxos->election, outbox);

    if (!paxos->speaking || !reads_wait(reads) || paxos->numbers.holds_reads ||
        !numbers_have_round(paxos) || !outbox_has_messages(outbox, OUTBOX_STEP_MESSAGES))
        return;
    if (leader_is_current(&paxos->leader)) {
        if (reads->round_count == READ_ROUNDS_MAX)
            return;
        leadership_heartbeat(paxos);
        reads_expect(reads, paxos->election.round, reads_close_batch(reads), paxos->log.decided);
        if (membership_is_read_quorum(&outbox->members, 1u << outbox->members.self))
            reads_on_round(reads, paxos->election.round);
    } else if (!paxos->leader.active && route != 0) {
        struct decree_message *message = outbox_message(outbox, DECREE_READ, route);

        message->round = reads_close_batch(reads);
        message->decided = paxos->log.decided;
    } else {
        return;
    }
    if (outbox->timers_ns[TIMER_READ] == UINT64_MAX)
        timers_watch_reads(paxos);
}

static void core_record_decided(struct decree_paxos *paxos)
{
    struct decree_pvalue decided = {.slot = paxos->log.decided};

    if (paxos->log.recorded == paxos->log.decided ||
        paxos->outbox.record_count == paxos->outbox.records_max)
        return;
    assert(paxos->log.settled <= paxos->log.recorded);
    assert(paxos->log.recorded < paxos->log.decided);
    outbox_record(&paxos->outbox, DECREE_RECORD_DECIDE, &decided);
    paxos->log.recorded = paxos->log.decided;
    paxos->recorded_lsn = paxos->outbox.appended;
    if (paxos->decide_lsn == 0) {
        paxos->decide_lsn = paxos->outbox.appended;
        paxos->decide_slot = paxos->log.decided;
    }
}

/* Adds the replies whose records are durable to the outgoing messages. Returns false if there was
 * no room for all of them. */
static bool core_put_replies(struct decree_paxos *paxos)
{
    struct outbox *outbox = &paxos->outbox;
    const struct held *held;

    while (outbox_has_messages(outbox, 1)) {
        struct decree_message reply;

        held = outbox_next_leaving(outbox);
        if (held == NULL)
            return true;
        if (acceptor_answer(&paxos->acceptor, held, outbox, &reply))
            *outbox_message(outbox, reply.type, reply.to) = reply;
    }
    return false;
}

static bool core_put_messages(struct decree_paxos *paxos)
{
    bool done = core_put_replies(paxos);

    if (paxos->leader.active)
        done = commander_flush(&paxos->leader.commander, &paxos->outbox) && done;
    catchup_flush(&paxos->catchup, &paxos->outbox);
    return done;
}

static decree_lsn core_sync_lsn(const struct decree_paxos *paxos)
{
    const struct outbox *outbox = &paxos->outbox;

    if (outbox_waiting_bytes(outbox) > paxos->config.log_bytes_max ||
        outbox_waiting_bytes(outbox) > paxos->config.proposal_bytes_max)
        /* Sync now, because the records' values take memory until they are durable. */
        return outbox->appended;
    if (paxos->numbers.recorded_lsn > outbox->persisted)
        return outbox->appended;
    if (outbox->held_released < outbox->held_end)
        return outbox->held[(outbox->held_end - 1) & (OUTBOX_HELD_MAX - 1)].lsn;
    return paxos->replica.boot_lsn > outbox->persisted ? paxos->replica.boot_lsn : 0;
}

static uint64_t core_next_wake(const struct outbox *outbox, bool done)
{
    uint64_t wake_at_ns = done ? UINT64_MAX : outbox->now_ns;

    for (int i = 0; i < TIMERS; i++)
        if (outbox->timers_ns[i] < wake_at_ns)
            wake_at_ns = outbox->timers_ns[i];
    return wake_at_ns;
}

/* Delivers the decided slots. After a change of configuration, more slots may become decided, and
 * these are delivered too. Returns false if there was no room for all decisions. */
static bool core_deliver(struct decree_paxos *paxos)
{
    while (replica_deliver(&paxos->replica, &paxos->outbox)) {
        if (!reconfigure_if_due(paxos) || !replica_decide(&paxos->replica, &paxos->outbox))
            return true;
    }
    return false;
}

void decree_paxos_take(struct decree_paxos *paxos, struct decree_effects *ret_effects)
{
    struct outbox *outbox = &paxos->outbox;
    struct decree_ballot ballot = {0};
    bool done = true;

    outbox_begin(outbox);
    log_trim(&paxos->log, paxos->config.log_bytes_max);
    done = core_deliver(paxos);
    if (paxos->started) {
        core_record_decided(paxos);
        numbers_extend(paxos);
        done = core_pump_proposals(paxos) && done;
        core_settle(paxos);
        core_pump_reads(paxos);
        if (paxos->leader.active)
            ballot = paxos->leader.ballot;
        done = reads_release(&paxos->reads, paxos->log.delivered, ballot, outbox) && done;
        done = core_put_messages(paxos) && done;
    }
    outbox->taken = true;
    *ret_effects = (struct decree_effects){.records = outbox->records,
                                           .messages = outbox->messages,
                                           .decisions = outbox->decisions,
                                           .reads = outbox->reads,
                                           .fetches = outbox->fetches,
                                           .record_count = outbox->record_count,
                                           .message_count = outbox->message_count,
                                           .decision_count = outbox->decision_count,
                                           .read_count = outbox->read_count,
                                           .fetch_count = outbox->fetch_count,
                                           .sync_lsn = core_sync_lsn(paxos),
                                           .wake_at_ns = core_next_wake(outbox, done)};
}
