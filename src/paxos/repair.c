/* SPDX-License-Identifier: MIT */
/* repair.c -- implements the core's part in the repair of a node that has lost records; see
 * repair.h. */
#include "repair.h"

#include <assert.h>

#include "core.h"
#include "message.h"
#include "receive.h"

int core_learn(struct decree_paxos *paxos, const struct decree_pvalue *pvalues, uint32_t count)
{
    const struct log *log = &paxos->log;
    struct decree_message message = {
        .type = DECREE_DECISION, .pvalues = pvalues, .pvalue_count = count};

    if (count == 0 || !message_votes_are_sane(&message, log->window) ||
        pvalues[0].slot > log->decided + 1)
        return DECREE_INVALID;
    if (!outbox_has_room(&paxos->outbox, count) || log->end != 0 ||
        !log_fits(log, log->decided + 1))
        return DECREE_FULL;
    receive_message(paxos, &message);
    return 0;
}

int core_adopt(struct decree_paxos *paxos, const struct decree_pvalue *pvalues, uint32_t count)
{
    struct decree_message message = {.pvalues = pvalues, .pvalue_count = count};

    if (count != 1 || pvalues->ballot.round > INT64_MAX ||
        (pvalues->slot != 0 && !message_votes_are_sane(&message, 1)))
        return DECREE_INVALID;
    if (!outbox_has_room(&paxos->outbox, 1) || !log_fits(&paxos->log, pvalues->slot))
        return DECREE_FULL;
    acceptor_adopt(&paxos->acceptor, pvalues, &paxos->outbox);
    return 0;
}

void paxos_set_reluctance(struct decree_paxos *paxos, uint64_t reluctance_ns)
{
    paxos->reluctance_ns = reluctance_ns;
}

/* A passive core never tries to lead. When it stops being passive, the acceptor's promise is marked
 * as durable. That is correct, because the engine ends this state only when all records are
 * durable. */
void paxos_set_passive(struct decree_paxos *paxos, bool passive)
{
    if (paxos->passive && !passive)
        paxos->acceptor.durable = paxos->acceptor.promised;
    paxos->passive = passive;
}

void paxos_set_absent(struct decree_paxos *paxos, bool absent)
{
    paxos->absent = absent;
}

void paxos_skip_incarnations(struct decree_paxos *paxos, uint64_t incarnation)
{
    assert(!paxos->started);
    if (paxos->replica.incarnation < incarnation)
        paxos->replica.incarnation = incarnation;
}

bool paxos_has_booted(const struct decree_paxos *paxos)
{
    return paxos->speaking;
}

bool paxos_has_recorded(const struct decree_paxos *paxos)
{
    return paxos->log.recorded >= paxos->log.delivered &&
           (paxos->outbox.taken || paxos->outbox.record_count == 0);
}

const struct decree_pvalue *paxos_vote(const struct decree_paxos *paxos, decree_slot slot)
{
    return log_has(&paxos->log, slot) ? log_at(&paxos->log, slot) : NULL;
}

bool paxos_leads_after_gap(const struct decree_paxos *paxos)
{
    return paxos->leader.active && paxos->log.decided + 1 < paxos->leader.commander.first;
}

uint64_t paxos_ahead_bytes(const struct decree_paxos *paxos)
{
    return paxos->log.ahead_bytes;
}

struct decree_ballot paxos_configured_ballot(const struct decree_paxos *paxos)
{
    return paxos->configured_ballot;
}

const struct decree_config *paxos_config(const struct decree_paxos *paxos)
{
    return &paxos->config;
}
