/* SPDX-License-Identifier: MIT */
/* paxos.c -- receives the core's events, and passes each to the role that it concerns.
 *
 *   step     takes in one event: receive.c, restore.c, timers.c, leadership.c or a role
 *   settle   after each step: gives the durable replies of this node's acceptor to its scout and
 *            commander, and ends the node's ballot if a higher one was promised
 *   take     returns the effects: take.c
 *   save     what a snapshot of the state machine needs: save.c
 *
 * The roles do not call each other. These files connect them. A node answers others, but sends
 * nothing of its own before its BOOT record is durable, so that it uses no number twice (numbers.h).
 *
 * The protocol is that of van Renesse and Altinbuken, "Paxos Made Moderately Complex" (PMMC, 2015).
 * Where each part of the paper is:
 *
 *   Acceptor
 *     receive p1a                    acceptor.c: acceptor_on_p1a
 *     receive p2a                    acceptor.c: acceptor_on_p2a
 *     send p1b, p2b                  acceptor.c: acceptor_answer (when the record is durable)
 *     ballot_num, accepted           acceptor.h: promised; log.h: pvalues
 *   Scout
 *     spawn                          leadership.c: leadership_scout
 *     send p1a                       scout.c: scout_send_p1a
 *     receive p1b                    scout.c: scout_on_p1b
 *     send adopted                   leadership.c: leadership_adopt
 *     send preempted                 leadership.c: leadership_check_preempted
 *     waitfor                        scout.h: promised (the complement)
 *     pvalues                        scout.h: pvalues
 *   Commander
 *     spawn                          leader.c: leader_propose_next
 *     send p2a                       commander.c: commander_send_p2a
 *     receive p2b                    commander.c: commander_on_p2b
 *     send decision                  commander.c: commander_decide, commander_announce
 *     send preempted                 leadership.c: leadership_check_preempted
 *     waitfor                        commander.h: votes (the complement)
 *   Leader
 *     receive propose                leader.c: leader_propose
 *     receive adopted                leader.c: leader_adopt
 *     receive preempted              leadership.c: leadership_stop; timers.c: timers_on_scout
 *     pmax, update                   scout.c: scout_pmax; leader.c: leader_inherit
 *     ballot_num, active             leader.h: ballot, active
 *     proposals                      log.h: pvalues (the leader's own acceptor accepts first)
 *   Replica
 *     receive request                replica.c: replica_propose
 *     propose                        replica.c: replica_forward; leader.c: leader_propose_next
 *     receive decision               receive.c: receive_decision; replica.c: replica_decide
 *     perform                        replica.c: replica_perform
 *     state, send response           member/engine/engine.c: engine_apply
 *     slot_in, slot_out              commander.h: next; log.h: delivered (slot_out - 1)
 *     requests, proposals            replica.h: proposals
 *     decisions                      log.h: decided (pvalues up to it)
 *     WINDOW                         log.h: window; log.c: log_fits
 *     leaders, reconfiguration       reconfigure.c: reconfigure_if_due
 *   Invariants (invariants.c: invariants_cluster checks them)
 *     A1                             acceptor.c: acceptor_promise
 *     A2                             acceptor.c: acceptor_on_p2a
 *     A3                             log.c: log_accept
 *     A4, C1                         leader.c: leader_propose_next
 *     A5, C2, R1                     leader.c: leader_inherit
 *     R2, R3                         replica.c: replica_deliver
 *     R4                             log.c: log_decide, log_deliver
 *     R5                             log.c: log_fits
 *   Practice (the paper's sections 3 and 4)
 *     liveness, timeouts             election.c: election_hears_leader, election_back_off
 *     lost messages                  timers.c: timers_wake (has them sent again)
 *     state on disk                  outbox.c: outbox_record, outbox_hold; restore.c: core_restore
 *     state reduction                log.c: log_accept; acceptor.c: acceptor_fill_p1b
 *     garbage collection             log.c: log_trim; catchup.c: catchup_give (to late nodes); save.c
 *     colocation                     leader.c: leader_propose_next; take.c: core_pump_proposals
 *     read-only commands             take.c: core_pump_reads; reads.c: reads_on_round (no leases)
 */
#include <assert.h>

#include "ballot.h"
#include "configuration.h"
#include "core.h"
#include "leadership.h"
#include "message.h"
#include "receive.h"
#include "repair.h"
#include "restore.h"
#include "save.h"
#include "timers.h"

void core_settle(struct decree_paxos *paxos)
{
    struct outbox *outbox = &paxos->outbox;
    const struct held *held;

    if (!paxos->speaking && outbox->persisted >= paxos->replica.boot_lsn) {
        paxos->speaking = true;
        election_start(&paxos->election, paxos->replica.incarnation, outbox);
        paxos->election.round += paxos->numbers.skipped_rounds;
    }
    leadership_check_preempted(paxos, paxos->acceptor.promised);
    while ((held = outbox_next_released(outbox)) != NULL) {
        struct decree_message reply;

        acceptor_on_durable(&paxos->acceptor, held);
        if (held->to == paxos->config.self &&
            acceptor_answer(&paxos->acceptor, held, outbox, &reply))
            receive_own(paxos, &reply);
    }
    if (paxos->traced < paxos->log.decided) {
        paxos->traced = paxos->log.decided;
        outbox_trace(outbox, DECREE_TRACE_DECIDED, 0, (struct decree_ballot){0}, paxos->traced, 0);
    }
}

/* Returns the largest number of pvalues that a message can add to the journal. A proposal counts as
 * 0, because the leader takes only as many of its commands as fit. */
static uint32_t core_records_of(const struct decree_message *message)
{
    return message->type == DECREE_P2A || message->type == DECREE_DECISION ? message->pvalue_count
                                                                           : 0;
}

/* Returns true if a p2a does not fit into the log now, but will fit once the caller has fetched the
 * latest decisions with decree_paxos_take(). If the acceptor dropped that p2a, the leader would
 * have to repeat it after a timeout. */
static bool core_needs_take_for(const struct log *log, const struct decree_message *message)
{
    decree_slot last = message->slot + message->pvalue_count - 1;

    return message->type == DECREE_P2A && !log_fits(log, last) &&
           last <= log->decided + log->window;
}

static int core_step_message(struct decree_paxos *paxos, const struct decree_message *message)
{
    struct outbox *outbox = &paxos->outbox;

    if (!message_is_sane(message, paxos->log.window, outbox) ||
        !peer_settings_admit(&paxos->peer_settings, message, outbox)) {
        outbox->dropped_messages++;
        outbox_trace(outbox, DECREE_TRACE_DROPPED, message->from, message->ballot, message->slot,
                     0);
        return 0;
    }
    if (!outbox_has_room(outbox, core_records_of(message)) ||
        core_needs_take_for(&paxos->log, message))
        return DECREE_FULL;
    catchup_note(&paxos->catchup, message, outbox);
    receive_message(paxos, message);
    catchup_on_progress(&paxos->catchup,
                        message->type == DECREE_DECISION && message->pvalue_count > 0, outbox);
    return 0;
}

static void core_start(struct decree_paxos *paxos)
{
    struct outbox *outbox = &paxos->outbox;
    struct decree_pvalue boot = {.command.incarnation = numbers_next_incarnation(paxos)};

    assert(!paxos->leader.active && !paxos->scout.running);
    assert(outbox->persisted == outbox->appended);
    assert(paxos->replica.first == paxos->replica.next);
    paxos->started = true;
    paxos->replica.incarnation = boot.command.incarnation;
    outbox_record(outbox, DECREE_RECORD_BOOT, &boot);
    paxos->replica.boot_lsn = outbox->appended;
    numbers_start(paxos);
    outbox_trace(outbox, DECREE_TRACE_BOOTED, 0, (struct decree_ballot){0}, 0,
                 boot.command.incarnation);
}

static int core_step_fetched(struct decree_paxos *paxos, const struct decree_event *event)
{
    struct outbox *outbox = &paxos->outbox;
    const struct decree_pvalue *kept;
    struct decree_message *message;

    if (event->u.fetched.count == 0)
        return 0;
    if (!outbox_has_room(outbox, 0))
        return DECREE_FULL;
    kept = outbox_keep(outbox, event->u.fetched.pvalues, event->u.fetched.count);
    if (kept == NULL)
        return DECREE_FULL;
    message = outbox_message(outbox, DECREE_DECISION, event->u.fetched.to);
    message->decided = paxos->log.decided;
    message->pvalues = kept;
    message->pvalue_count = event->u.fetched.count;
    message->again = catchup_is_again(&paxos->catchup, message->to, outbox);
    return 0;
}

static int core_step_configure(struct decree_paxos *paxos, struct decree_value *value)
{
    struct decree_members members;
    struct membership next;
    int error = configuration_decode(value->data, value->size, &members);

    if (error != 0)
        return DECREE_INVALID;
    error = configuration_check(&members, paxos->config.self, &next);
    return error != 0 ? error
                      : replica_propose(&paxos->replica, value, DECREE_CONFIGURES, &paxos->outbox);
}

/* Advances log.settled, which is the slot of the last durable DECIDE record. Slots up to it can
 * be read back from the journal.
 *
 * Two records are checked. One is an earlier record (decide_lsn), because under load the latest
 * record is never durable yet. The other is the latest record (recorded_lsn). Its check cannot wait
 * for the next decision, because that decision may need the vote of a peer that is waiting for
 * these slots.
 */
static void core_settle_decided(struct decree_paxos *paxos)
{
    if (paxos->recorded_lsn <= paxos->outbox.persisted) {
        assert(paxos->log.recorded >= paxos->log.settled);
        paxos->log.settled = paxos->log.recorded;
        paxos->decide_lsn = 0;
    }
    if (paxos->decide_lsn == 0 || paxos->decide_lsn > paxos->outbox.persisted)
        return;
    assert(paxos->decide_slot >= paxos->log.settled);
    assert(paxos->decide_slot <= paxos->log.recorded);
    paxos->log.settled = paxos->decide_slot;
    paxos->decide_lsn = 0;
}

static int core_step_event(struct decree_paxos *paxos, const struct decree_event *event)
{
    switch (event->type) {
    case DECREE_EVENT_RESTORE:
        return paxos->started ? DECREE_MISUSE : core_restore(paxos, &event->u.restore);
    case DECREE_EVENT_START:
        if (paxos->started)
            return DECREE_MISUSE;
        core_start(paxos);
        return 0;
    case DECREE_EVENT_MESSAGE:
        return paxos->started ? core_step_message(paxos, &event->u.message) : DECREE_MISUSE;
    case DECREE_EVENT_PROPOSE:
    case DECREE_EVENT_PROPOSE_WRAPPED:
        if (!paxos->started || event->u.propose == NULL)
            return DECREE_MISUSE;
        return replica_propose(&paxos->replica, event->u.propose,
                               event->type == DECREE_EVENT_PROPOSE ? 0 : DECREE_WRAPPED,
                               &paxos->outbox);
    case DECREE_EVENT_CONFIGURE:
        return paxos->started && event->u.configure != NULL
                   ? core_step_configure(paxos, event->u.configure)
                   : DECREE_MISUSE;
    case DECREE_EVENT_READ:
        return paxos->started ? reads_add(&paxos->reads, event->u.read, 0) : DECREE_MISUSE;
    case DECREE_EVENT_PERSISTED:
        if (event->u.persisted > paxos->outbox.appended)
            return DECREE_MISUSE;
        outbox_persisted(&paxos->outbox, event->u.persisted);
        core_settle_decided(paxos);
        return 0;
    case DECREE_EVENT_FETCHED:
        return paxos->started ? core_step_fetched(paxos, event) : DECREE_MISUSE;
    case DECREE_EVENT_UNREACHABLE:
        election_on_unreachable(&paxos->election, event->u.unreachable, &paxos->outbox);
        return 0;
    case DECREE_EVENT_CAMPAIGN:
        leadership_campaign(paxos);
        return 0;
    case DECREE_EVENT_HAND_OVER:
        leadership_hand_over(paxos, event->u.hand_over);
        return 0;
    case DECREE_EVENT_WAKE:
        timers_wake(paxos);
        return 0;
    case DECREE_EVENT_LOAD:
        return core_load(paxos, event->u.load.data, event->u.load.size);
    case DECREE_EVENT_REWRITE:
        return paxos->started ? core_rewrite(paxos) : DECREE_MISUSE;
    case DECREE_EVENT_LEARN:
        return paxos->started ? core_learn(paxos, event->u.fetched.pvalues, event->u.fetched.count)
                              : DECREE_MISUSE;
    case DECREE_EVENT_ADOPT:
        return paxos->started ? core_adopt(paxos, event->u.fetched.pvalues, event->u.fetched.count)
                              : DECREE_MISUSE;
    }
    return DECREE_MISUSE;
}

int decree_paxos_step(struct decree_paxos *paxos, const struct decree_event *event)
{
    uint64_t before_ns = paxos->outbox.now_ns;
    int error;

    if (event->now_ns < before_ns)
        return DECREE_MISUSE;
    outbox_begin(&paxos->outbox);
    paxos->outbox.now_ns = event->now_ns;
    error = core_step_event(paxos, event);
    if (error != 0)
        paxos->outbox.now_ns = before_ns;
    else if (paxos->started)
        core_settle(paxos);
    return error;
}

uint64_t decree_paxos_last_sequence(const struct decree_paxos *paxos)
{
    return paxos->replica.next - 1;
}

void decree_paxos_status(const struct decree_paxos *paxos, struct decree_status *ret_status)
{
    const struct outbox *outbox = &paxos->outbox;
    struct decree_ballot own = leadership_ballot(paxos);
    struct decree_ballot leader = paxos->leader.active ? own : paxos->election.leader;

    *ret_status = (struct decree_status){
        .leader = leader.node,
        .leader_ballot = leader,
        .promised = paxos->acceptor.promised,
        .leading = !ballot_is_bottom(own),
        .quorum_connected = election_can_lead(&paxos->election, outbox),
        .incarnation = paxos->replica.incarnation,
        .decided = paxos->log.delivered,
        .accepted = paxos->log.last,
        .log_first = paxos->log.first,
        .proposals = (uint32_t)(paxos->replica.next - paxos->replica.first),
        .appended = outbox->appended,
        .persisted = outbox->persisted,
        .held = outbox->held_end - outbox->held_released,
        .dropped_messages = outbox->dropped_messages};
}
