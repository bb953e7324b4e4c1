/* SPDX-License-Identifier: MIT */
/* books.c -- see books.h. */
#include "books.h"

/* Tables with more slots are not searched for leftovers, because that would take long. */
#define SEARCHED_SLOTS_MAX 32u

static bool is_set(const struct decree_paxos *paxos, enum timer timer)
{
    return paxos->outbox.timers_ns[timer] != UINT64_MAX;
}

static uint64_t bytes_of(const struct decree_pvalue *pvalue)
{
    return pvalue->command.value == NULL ? 0 : pvalue->command.value->size;
}

static const char *check_log(const struct decree_paxos *paxos)
{
    const struct log *log = &paxos->log;
    uint64_t kept = 0, ahead = 0;

    for (decree_slot slot = log->first; slot <= log->last; slot++)
        *(slot <= log->delivered ? &kept : &ahead) += bytes_of(log_at(log, slot));
    if (kept != log->kept_bytes || ahead != log->ahead_bytes)
        return "the log has miscounted its bytes";
    for (uint32_t i = 0; log->ring <= SEARCHED_SLOTS_MAX && i < log->ring; i++)
        if (log->pvalues[i].slot != 0 && log->pvalues[i].slot < log->first)
            return "the log still holds a slot that it has dropped";
    if (log->loaded > log->settled || log->settled > log->recorded || log->recorded > log->decided)
        return "the marks of the journal are out of order";
    if (paxos->recorded_lsn <= paxos->outbox.persisted && log->settled != log->recorded)
        return "a durable decision is not settled";
    if (paxos->outbox.persisted == paxos->outbox.appended &&
        outbox_waiting_bytes(&paxos->outbox) != 0)
        return "durable values count as waiting";
    return NULL;
}

static const char *check_replica(const struct decree_paxos *paxos)
{
    const struct replica *replica = &paxos->replica;
    uint64_t bytes = 0;

    for (uint64_t sequence = replica->first; sequence < replica->next; sequence++)
        bytes += bytes_of(&replica->proposals[sequence % replica->performed.width]);
    if (bytes != replica->bytes)
        return "the replica has miscounted its bytes";
    if (is_set(paxos, TIMER_PROPOSE) != (replica->first < replica->next))
        return "the timer of proposals does not fit them";
    if (paxos->reads.confirmed < paxos->reads.open && !is_set(paxos, TIMER_READ))
        return "a read is under way without a timer";
    if (paxos->catchup.asked != 0 && !is_set(paxos, TIMER_CATCH_UP))
        return "slots count as asked for without a timer";
    return NULL;
}

static const char *check_election(const struct decree_paxos *paxos)
{
    const struct election *election = &paxos->election;
    const struct scout *scout = &paxos->scout;
    bool follows = !ballot_is_bottom(election->leader);

    if (follows != (election->heard_ns != 0) || follows != (election->via != 0) ||
        election->direct_ns > election->heard_ns)
        return "what was heard does not fit the leader";
    if (follows && paxos->leader.active)
        return "a leader follows another one";
    if (is_set(paxos, TIMER_PREPARE) != scout->running)
        return "the timer of phase 1 does not fit the scout";
    if (paxos->speaking && !paxos->leader.active && !scout->running && !is_set(paxos, TIMER_SCOUT))
        return "a follower would never try to lead";
    if (scout->holding && !scout->running &&
        !(paxos->leader.active && paxos->leader.commander.next <= paxos->leader.inherit_last))
        return "the scout keeps votes that nobody needs";
    for (uint32_t i = 0; scout->window <= SEARCHED_SLOTS_MAX && i < scout->window; i++)
        if (!scout->holding && scout->pvalues[i].slot != 0)
            return "the scout has forgotten only some of its votes";
    return NULL;
}

static const char *check_follower(const struct decree_paxos *paxos)
{
    const struct give_way *give_way = &paxos->give_way;

    if (is_set(paxos, TIMER_VOTE) || is_set(paxos, TIMER_ANNOUNCE))
        return "a follower has a timer of phase 2";
    if (give_way->asked != 0 || give_way->slot != 0)
        return "a follower still waits to give way";
    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++)
        if (give_way->peers[i].is_witness || give_way->peers[i].horizon != 0)
            return "a follower keeps the complaints about its time as leader";
    return NULL;
}

static const char *check_leader(const struct decree_paxos *paxos)
{
    const struct commander *commander = &paxos->leader.commander;

    if (commander->sent + 1 != commander->next || commander->retry)
        return "a leader sleeps on a p2a";
    if (commander->next > commander->first && commander->next > paxos->log.decided + 1 &&
        !is_set(paxos, TIMER_VOTE))
        return "a slot waits for votes without a timer";
    if (commander->announced < paxos->log.decided && !is_set(paxos, TIMER_ANNOUNCE))
        return "a decision would never be announced";
    return NULL;
}

/* Checks a core that asks for no further take. */
static const char *check_sleep(const struct decree_paxos *paxos,
                               const struct decree_effects *effects)
{
    const struct outbox *outbox = &paxos->outbox;

    if (outbox->held_first != outbox->held_released)
        return "the core sleeps on a reply that is durable";
    if (outbox->held_released != outbox->held_end && effects->sync_lsn <= outbox->persisted)
        return "a reply waits for a sync that nobody is asked for";
    return paxos->leader.active ? check_leader(paxos) : NULL;
}

const char *books_check(const struct decree_paxos *paxos, const struct decree_effects *effects)
{
    const char *broken = check_log(paxos);

    if (broken == NULL)
        broken = check_replica(paxos);
    if (broken == NULL)
        broken = check_election(paxos);
    if (broken == NULL && !paxos->leader.active)
        broken = check_follower(paxos);
    if (broken == NULL && effects->wake_at_ns > paxos->outbox.now_ns)
        broken = check_sleep(paxos, effects);
    return broken;
}
