/* SPDX-License-Identifier: MIT */
/* receive.c -- passes each message to the role that it concerns; see receive.h. */
#include "receive.h"

#include <assert.h>

#include "ballot.h"
#include "leadership.h"

/* Returns true, and stops phase 1, if the p1b or this node's log shows that a later
 * configuration is decided. This node must switch to that configuration before it runs phase 1
 * again. */
static bool receive_later_epoch(struct decree_paxos *paxos, const struct decree_message *p1b)
{
    if (p1b->round <= paxos->outbox.epoch && paxos->log.end == 0)
        return false;
    if (paxos->scout.running)
        leadership_stop(paxos, paxos->scout.ballot);
    return true;
}

static void receive_p1b(struct decree_paxos *paxos, const struct decree_message *message)
{
    struct scout *scout = &paxos->scout;

    if (!receive_later_epoch(paxos, message) && scout_on_p1b(scout, message, &paxos->outbox))
        leadership_adopt(paxos);
}

/* Builds the next part of this node's own p1b, which comes in several pages. */
static void receive_next_page(const struct decree_paxos *paxos, struct decree_message *page)
{
    struct held question = {.type = DECREE_P1B,
                            .to = paxos->config.self,
                            .ballot = page->ballot,
                            .slot = paxos->scout.next[paxos->outbox.members.self]};
    bool is_answered;

    assert(page->from == paxos->config.self);
    assert(ballot_equal(page->ballot, paxos->scout.ballot));
    is_answered = acceptor_answer(&paxos->acceptor, &question, &paxos->outbox, page);
    assert(is_answered); /* Nothing is promised between two pages. */
}

/* Passes this node's own p1b to its scout. A p1b may have several pages of votes. The promise is
 * durable already, so all pages are read from the local acceptor at once, without messages. */
static void receive_own_p1b(struct decree_paxos *paxos, const struct decree_message *first)
{
    const struct scout *scout = &paxos->scout;
    const decree_slot *wanted = &scout->next[paxos->outbox.members.self];
    struct decree_message page = *first;

    for (;;) {
        decree_slot before = *wanted;

        receive_p1b(paxos, &page);
        if (!scout->running || scout->claimed || *wanted == before)
            return; /* the ballot is adopted, or this was the last page, or an outdated one */
        receive_next_page(paxos, &page);
    }
}

static void receive_p2b(struct decree_paxos *paxos, const struct decree_message *message)
{
    if (paxos->leader.active)
        (void)commander_on_p2b(&paxos->leader.commander, message, &paxos->outbox);
}

/* Learns from a leader's message which slots are decided. Each such message names the leader's last
 * decided slot. Up to that slot, this node's votes in the leader's ballot are for decided
 * commands. */
static void receive_hint(struct decree_paxos *paxos, const struct decree_message *message)
{
    if (message->from != message->ballot.node || ballot_is_bottom(message->ballot))
        return;
    replica_hint(&paxos->replica, message->ballot, message->decided);
    (void)replica_decide(&paxos->replica, &paxos->outbox);
}

static void receive_decision(struct decree_paxos *paxos, const struct decree_message *message)
{
    struct log *log = &paxos->log;

    for (uint32_t i = 0; i < message->pvalue_count; i++) {
        const struct decree_pvalue *pvalue = &message->pvalues[i];

        if (pvalue->slot <= log->decided)
            continue;
        if (pvalue->slot > log->decided + 1 || !log_fits(log, pvalue->slot) || log->end != 0)
            break;
        acceptor_learn(&paxos->acceptor, pvalue, &paxos->outbox);
    }
    (void)replica_decide(&paxos->replica, &paxos->outbox);
    if (paxos->leader.active)
        (void)commander_decide(&paxos->leader.commander, &paxos->outbox);
    receive_hint(paxos, message);
}

/* Handles commands that a peer has sent. If this node leads, it proposes them. Otherwise it
 * forwards them to the leader, but only if it hears the leader directly. */
static void receive_propose(struct decree_paxos *paxos, const struct decree_message *message)
{
    struct leader *leader = &paxos->leader;
    decree_node_id route = election_route(&paxos->election, &paxos->outbox);
    const struct decree_pvalue *kept;
    struct decree_message *relayed;

    if (leader->active) {
        if (!leader_inherit(leader, &paxos->outbox))
            return;
        for (uint32_t i = 0; i < message->pvalue_count; i++)
            if (!leader_propose(leader, &message->pvalues[i].command, &paxos->outbox))
                return;
        return;
    }
    if (route == 0 || route != paxos->election.leader.node || route == message->from)
        return;
    kept = outbox_keep(&paxos->outbox, message->pvalues, message->pvalue_count);
    if (kept == NULL)
        return;
    relayed = outbox_message(&paxos->outbox, DECREE_PROPOSE, route);
    relayed->decided = paxos->log.decided;
    relayed->pvalues = kept;
    relayed->pvalue_count = message->pvalue_count;
    give_way_on_relay(paxos, message);
}

static void receive_read(struct decree_paxos *paxos, const struct decree_message *message)
{
    decree_node_id route = election_route(&paxos->election, &paxos->outbox);

    if (paxos->leader.active ||
        (route != 0 && route == paxos->election.leader.node && route != message->from))
        (void)reads_add(&paxos->reads, message->round,
                        message->from); /* if the queue is full, the peer asks again */
}

static void receive_heartbeat(struct decree_paxos *paxos, const struct decree_message *message)
{
    struct decree_ballot before = paxos->election.leader;
    struct decree_message heard = *message, *ack;

    if (paxos->leader.active && ballot_compare(heard.ballot, paxos->leader.ballot) < 0)
        heard.ballot = (struct decree_ballot){0}; /* a leader does not follow a lower ballot */
    ack = election_on_heartbeat(&paxos->election, &heard, paxos->acceptor.durable, &paxos->outbox);
    leadership_check_preempted(paxos, message->ballot);
    receive_hint(paxos, message);
    if (!ballot_equal(before, paxos->election.leader))
        leadership_changed(paxos);
    give_way_on_heartbeat(paxos, message, ack);
}

static void receive_heartbeat_ack(struct decree_paxos *paxos, const struct decree_message *message)
{
    const struct outbox *outbox = &paxos->outbox;

    election_on_heartbeat_ack(&paxos->election, message, &paxos->outbox);
    leadership_on_ack(paxos);
    leadership_check_preempted(paxos, message->ballot);
    give_way_on_ack(paxos, message);
    if (paxos->leader.active)
        reads_on_round(&paxos->reads, election_confirmed_round(&paxos->election, outbox));
}

/* Handles a leader's request that this node take the lead. The request is ignored unless it
 * comes from the leader that this node follows. A repeated request does not restart a phase 1
 * that is running. */
static void receive_hand_over(struct decree_paxos *paxos, const struct decree_message *message)
{
    if (ballot_equal(message->ballot, paxos->election.leader))
        leadership_campaign(paxos);
}

void receive_own(struct decree_paxos *paxos, const struct decree_message *reply)
{
    assert(reply->from == paxos->config.self && reply->to == paxos->config.self);
    if (reply->type == DECREE_P1B)
        receive_own_p1b(paxos, reply);
    else
        receive_p2b(paxos, reply);
}

void receive_message(struct decree_paxos *paxos, const struct decree_message *message)
{
    assert(paxos->started);
    switch (message->type) {
    case DECREE_P1A:
        acceptor_on_p1a(&paxos->acceptor, message, &paxos->outbox);
        if (ballot_equal(message->ballot, paxos->acceptor.promised))
            election_yield(&paxos->election, &paxos->outbox);
        break;
    case DECREE_P1B:
        leadership_check_preempted(paxos, message->ballot);
        receive_p1b(paxos, message);
        break;
    case DECREE_P2A:
        acceptor_on_p2a(&paxos->acceptor, message, &paxos->outbox);
        receive_hint(paxos, message);
        break;
    case DECREE_P2B:
        leadership_check_preempted(paxos, message->ballot);
        receive_p2b(paxos, message);
        break;
    case DECREE_DECISION:
        receive_decision(paxos, message);
        break;
    case DECREE_CATCH_UP:
        catchup_on_catch_up(&paxos->catchup, message, &paxos->outbox);
        break;
    case DECREE_PROPOSE:
        receive_propose(paxos, message);
        break;
    case DECREE_HEARTBEAT:
        receive_heartbeat(paxos, message);
        break;
    case DECREE_HEARTBEAT_ACK:
        receive_heartbeat_ack(paxos, message);
        break;
    case DECREE_READ:
        receive_read(paxos, message);
        break;
    case DECREE_READ_OK:
        receive_hint(paxos, message);
        /* Ignore an answer to a batch that this start has not sent. Such a batch comes from an
         * earlier start that this node's journal does not know; see numbers.h. */
        if (message->round <= paxos->reads.batch)
            reads_confirm(&paxos->reads, message->round, message->slot);
        break;
    case DECREE_HAND_OVER:
        receive_hand_over(paxos, message);
        break;
    case DECREE_CHECKPOINT:
    case DECREE_CHECKPOINT_ASK:
    case DECREE_SURVEY_ASK:
    case DECREE_SURVEY:
    case DECREE_MESSAGE_NONE:
    case DECREE_MESSAGE_TYPES:
        assert(false);
    }
}
