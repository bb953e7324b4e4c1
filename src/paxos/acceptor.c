/* SPDX-License-Identifier: MIT */
/* acceptor.c -- promises and votes; see acceptor.h. */
#include "acceptor.h"

#include <assert.h>

#include "ballot.h"

/* Invariant A1: a promise is only replaced by a higher one. */
static void acceptor_promise(struct acceptor *acceptor, struct decree_ballot ballot,
                             struct outbox *outbox)
{
    struct decree_pvalue record = {.ballot = ballot};

    assert(ballot_compare(ballot, acceptor->promised) > 0);
    assert(ballot_compare(acceptor->durable, acceptor->promised) <= 0);
    acceptor->promised = ballot;
    outbox_record(outbox, DECREE_RECORD_PROMISE, &record);
    outbox_trace(outbox, DECREE_TRACE_PROMISED, ballot.node, ballot, 0, 0);
}

static void acceptor_hold(const struct acceptor *acceptor, struct held *reply,
                          struct outbox *outbox)
{
    assert(ballot_compare(reply->ballot, acceptor->promised) <= 0);
    reply->promised = acceptor->promised;
    outbox_hold(outbox, reply);
}

/* Returns the epoch of the latest configuration that this node knows to be decided. */
static uint64_t acceptor_epoch(const struct acceptor *acceptor, const struct outbox *outbox)
{
    return outbox->epoch + (acceptor->log->end != 0 ? 1 : 0);
}

/* Refuses a p1a whose sender does not know the present configuration. That sender must catch up
 * first. A promise to it would only disturb the leader. */
static void acceptor_refuse_epoch(const struct acceptor *acceptor, decree_node_id to,
                                  struct outbox *outbox)
{
    struct decree_message *message = outbox_message(outbox, DECREE_P1B, to);

    message->ballot = acceptor->durable;
    message->round = acceptor_epoch(acceptor, outbox);
    message->decided = acceptor->log->decided;
}

void acceptor_on_p1a(struct acceptor *acceptor, const struct decree_message *message,
                     struct outbox *outbox)
{
    struct held reply = {
        .type = DECREE_P1B,
        .to = message->from,
        .ballot = message->ballot,
        .slot = message->slot,
        .count = message->count,
    };

    assert(message->ballot.node == message->from);
    assert(message->slot > 0);
    if (message->round < acceptor_epoch(acceptor, outbox)) {
        acceptor_refuse_epoch(acceptor, message->from, outbox);
        return;
    }
    if (ballot_compare(message->ballot, acceptor->promised) > 0)
        acceptor_promise(acceptor, message->ballot, outbox);
    acceptor_hold(acceptor, &reply, outbox);
}

static void acceptor_accept(struct acceptor *acceptor, const struct decree_pvalue *pvalue,
                            struct outbox *outbox)
{
    log_accept(acceptor->log, pvalue);
    outbox_record(outbox, DECREE_RECORD_ACCEPT, pvalue);
}

/* Votes for the message's run of slots, and stops at the first slot that does not fit into the log.
 * Returns how many slots of the run have this node's vote. */
static uint32_t acceptor_accept_run(struct acceptor *acceptor, const struct decree_message *message,
                                    struct outbox *outbox)
{
    struct log *log = acceptor->log;

    assert(message->pvalue_count > 0);
    assert(message->pvalue_count <= log->window);
    for (uint32_t i = 0; i < message->pvalue_count; i++) {
        struct decree_pvalue pvalue = {.ballot = message->ballot,
                                       .slot = message->slot + i,
                                       .command = message->pvalues[i].command};

        if (pvalue.slot <= log->decided)
            continue;
        if (!log_fits(log, pvalue.slot))
            return i;
        if (log_has(log, pvalue.slot) &&
            ballot_equal(log_at(log, pvalue.slot)->ballot, pvalue.ballot))
            continue;
        acceptor_accept(acceptor, &pvalue, outbox);
    }
    return message->pvalue_count;
}

/* Keeps invariant A2: the acceptor votes only in the ballot that it has promised. */
void acceptor_on_p2a(struct acceptor *acceptor, const struct decree_message *message,
                     struct outbox *outbox)
{
    struct held reply = {
        .type = DECREE_P2B, .to = message->from, .ballot = message->ballot, .slot = message->slot};

    assert(message->ballot.node == message->from);
    if (ballot_compare(message->ballot, acceptor->promised) >= 0) {
        if (!ballot_equal(message->ballot, acceptor->promised))
            acceptor_promise(acceptor, message->ballot, outbox);
        reply.count = acceptor_accept_run(acceptor, message, outbox);
        if (reply.count == 0)
            return;
        outbox_trace(outbox, DECREE_TRACE_ACCEPTED, message->from, message->ballot, message->slot,
                     reply.count);
    }
    acceptor_hold(acceptor, &reply, outbox);
}

void acceptor_learn(struct acceptor *acceptor, const struct decree_pvalue *pvalue,
                    struct outbox *outbox)
{
    struct log *log = acceptor->log;

    assert(pvalue->slot == log->decided + 1);
    assert(log->end == 0);
    assert(!ballot_is_bottom(pvalue->ballot));
    if (!log_has(log, pvalue->slot) ||
        ballot_compare(log_at(log, pvalue->slot)->ballot, pvalue->ballot) < 0)
        acceptor_accept(acceptor, pvalue, outbox);
    if (ballot_compare(pvalue->ballot, acceptor->promised) > 0)
        acceptor->promised = pvalue->ballot;
    log_decide(log, outbox->epoch);
}

void acceptor_adopt(struct acceptor *acceptor, const struct decree_pvalue *pvalue,
                    struct outbox *outbox)
{
    const struct log *log = acceptor->log;

    if (ballot_compare(acceptor->promised, pvalue->ballot) < 0)
        acceptor_promise(acceptor, pvalue->ballot, outbox);
    if (pvalue->slot > log->decided &&
        (!log_has(log, pvalue->slot) ||
         ballot_compare(pvalue->ballot, log_at(log, pvalue->slot)->ballot) > 0))
        acceptor_accept(acceptor, pvalue, outbox);
    assert(ballot_compare(pvalue->ballot, acceptor->promised) <= 0);
    assert(pvalue->slot <= log->last);
}

static void acceptor_fill_p1b(const struct acceptor *acceptor, const struct outbox *outbox,
                              struct decree_message *message)
{
    const struct log *log = acceptor->log;
    decree_slot slot = message->slot > log->decided ? message->slot : log->decided + 1;
    decree_slot end;

    message->last = log->last;
    while (slot < log->last && !log_has(log, slot))
        slot++;
    end = log_run(log, slot, log->last, outbox->config->message_bytes_max);
    if (end < slot)
        return;
    assert(end <= message->last);
    assert(end - slot < log->window);
    message->pvalues = log_at(log, slot);
    message->pvalue_count = (uint32_t)(end - slot + 1);
}

void acceptor_on_durable(struct acceptor *acceptor, const struct held *held)
{
    if (ballot_compare(held->promised, acceptor->durable) > 0)
        acceptor->durable = held->promised;
    assert(ballot_compare(acceptor->durable, acceptor->promised) <= 0);
}

bool acceptor_answer(const struct acceptor *acceptor, const struct held *held,
                     const struct outbox *outbox, struct decree_message *ret_message)
{
    struct decree_message answer = {.type = held->type,
                                    .from = outbox->config->self,
                                    .to = held->to,
                                    .ballot = acceptor->durable,
                                    .slot = held->slot,
                                    .decided = acceptor->log->decided};

    assert(held->type == DECREE_P1B || held->type == DECREE_P2B);
    assert(ballot_compare(acceptor->durable, acceptor->promised) <= 0);
    if (held->type == DECREE_P1B)
        answer.round = acceptor_epoch(acceptor, outbox);
    if (held->type == DECREE_P2B) {
        answer.count = held->count;
        if (held->count > 0)
            /* The vote stays valid even if a higher ballot was promised since. */
            answer.ballot = held->ballot;
    } else if (ballot_compare(acceptor->durable, held->ballot) > 0) {
        /* Slot 0 marks a refusal. The refusal names a higher ballot, and the scout may be using
         * that very ballot by the time it arrives. Without the mark, it would then look like a
         * promise. */
        answer.slot = 0;
    } else if (ballot_equal(acceptor->promised, held->ballot)) {
        answer.again = held->count > 0;
        acceptor_fill_p1b(acceptor, outbox, &answer);
    } else {
        return false;
    }
    *ret_message = answer;
    return true;
}

int acceptor_restore_promise(struct acceptor *acceptor, struct decree_ballot ballot)
{
    if (ballot_is_bottom(ballot))
        return DECREE_CORRUPT;
    if (ballot_compare(ballot, acceptor->promised) > 0)
        acceptor->promised = acceptor->durable = ballot;
    return 0;
}

int acceptor_restore(struct acceptor *acceptor, const struct decree_record *record)
{
    const struct decree_pvalue *pvalue = &record->pvalue;

    assert(record->type == DECREE_RECORD_PROMISE || record->type == DECREE_RECORD_ACCEPT);
    if (ballot_is_bottom(pvalue->ballot))
        return DECREE_CORRUPT;
    if (record->type == DECREE_RECORD_ACCEPT) {
        if (pvalue->slot <= acceptor->log->decided)
            return DECREE_CORRUPT;
        log_accept(acceptor->log, pvalue);
    }
    return acceptor_restore_promise(acceptor, pvalue->ballot);
}
