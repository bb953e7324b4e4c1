/* SPDX-License-Identifier: MIT */
/* numbers.c -- keeps a node from reusing a number; see numbers.h. */
#include "numbers.h"

#include <assert.h>

#include "core.h"

/* Each incarnation has 2^32 numbers for heartbeats and reads. When only this many are left, the
 * node records the next incarnation. The remaining numbers last for a quarter of an hour under
 * full load. */
#define ROUNDS_AHEAD (UINT64_C(1) << 24)

static uint64_t numbers_last_round(const struct decree_paxos *paxos)
{
    return paxos->election.round > paxos->reads.batch ? paxos->election.round : paxos->reads.batch;
}

/* Appends a BOOT record while the node runs. Unlike the BOOT record of a start, this one has
 * command.origin set, so the two can be told apart. */
static bool numbers_append(struct decree_paxos *paxos, uint64_t incarnation,
                           struct decree_value *value)
{
    struct outbox *outbox = &paxos->outbox;
    struct decree_pvalue boot = {
        .command = {.origin = paxos->config.self, .incarnation = incarnation, .value = value}};

    assert(paxos->started);
    if (outbox->record_count == outbox->records_max)
        return false;
    outbox_record(outbox, DECREE_RECORD_BOOT, &boot);
    return true;
}

uint64_t numbers_next_incarnation(const struct decree_paxos *paxos)
{
    const struct replica *replica = &paxos->replica;
    uint32_t self = paxos->outbox.members.self;
    uint64_t in_log = self == DECREE_MEMBERS_MAX ? 0 : replica->performed.windows[self].incarnation;

    return 1 + (in_log > replica->incarnation ? in_log : replica->incarnation);
}

void numbers_start(struct decree_paxos *paxos)
{
    struct numbers *numbers = &paxos->numbers;

    assert(paxos->started && !paxos->speaking);
    numbers->recorded = paxos->replica.incarnation;
    numbers->round_end = (numbers->recorded + 1) << NUMBERS_ROUND_BITS;
    paxos->reads.batch = (numbers->recorded << NUMBERS_ROUND_BITS) + numbers->skipped_rounds;
}

void numbers_extend(struct decree_paxos *paxos)
{
    struct numbers *numbers = &paxos->numbers;

    if (numbers_last_round(paxos) + ROUNDS_AHEAD < numbers->round_end)
        return;
    if (numbers->recorded_lsn == 0) {
        if (!numbers_append(paxos, numbers->recorded + 1, NULL))
            return;
        numbers->recorded++;
        numbers->recorded_lsn = paxos->outbox.appended;
    } else if (numbers->recorded_lsn <= paxos->outbox.persisted) {
        numbers->recorded_lsn = 0;
        numbers->round_end = (numbers->recorded + 1) << NUMBERS_ROUND_BITS;
    }
}

bool numbers_have_round(const struct decree_paxos *paxos)
{
    return numbers_last_round(paxos) + 1 < paxos->numbers.round_end;
}

void paxos_skip_numbers(struct decree_paxos *paxos, uint64_t sequences, uint64_t rounds)
{
    struct replica *replica = &paxos->replica;

    assert(!paxos->started);
    assert(rounds >> NUMBERS_ROUND_BITS == 0);
    replica->skipped = replica->sent = replica->given = sequences;
    replica->first = replica->next = sequences + 1;
    paxos->numbers.skipped_rounds = rounds;
}

void paxos_leap_ballot(struct decree_paxos *paxos, uint64_t rounds)
{
    paxos->numbers.ballot_leap = rounds;
}

void paxos_hold_proposals(struct decree_paxos *paxos, bool hold)
{
    paxos->numbers.holds_proposals = hold;
}

void paxos_hold_reads(struct decree_paxos *paxos, bool hold)
{
    paxos->numbers.holds_reads = hold;
}

uint64_t paxos_last_incarnation(const struct decree_paxos *paxos)
{
    return paxos->numbers.recorded;
}

uint64_t paxos_twin(const struct decree_paxos *paxos)
{
    return paxos->replica.twin;
}

bool paxos_append_memo(struct decree_paxos *paxos, struct decree_value *value)
{
    assert(paxos->started);
    assert(value != NULL);
    outbox_begin(&paxos->outbox);
    return numbers_append(paxos, paxos->numbers.recorded, value);
}
