/* SPDX-License-Identifier: MIT */
/* timers.c -- handles the core's timers; see timers.h. */
#include "timers.h"

#include "ballot.h"
#include "leadership.h"
#include "repair.h"

/* A member that has resigned for lack of progress (give_way.h) waits this many election timeouts
 * before it tries to lead again. That is even longer than members of the lowest rank wait. */
#define GIVEN_WAY_ELECTIONS 3u

/* Returns true while this node holds back its phase 1, so that others can become leader first.
 * The wait begins anew each time a leader is lost. A leader that runs phase 1 again after a
 * change of members does not wait. */
static bool timers_lets_others_scout(struct decree_paxos *paxos)
{
    uint64_t now_ns = paxos->outbox.now_ns, wait_ns = paxos->reluctance_ns;

    if (paxos_has_given_way(paxos, paxos->config.self))
        wait_ns += GIVEN_WAY_ELECTIONS * paxos->config.suspect_after_ns;
    if (paxos->could_scout_ns == 0)
        paxos->could_scout_ns = now_ns;
    return now_ns - paxos->could_scout_ns < wait_ns && now_ns >= paxos->succession.until_ns;
}

static void timers_on_scout(struct decree_paxos *paxos)
{
    bool may_scout = leadership_may_scout(paxos);

    if (!may_scout)
        paxos->could_scout_ns = 0;
    if (may_scout && !timers_lets_others_scout(paxos))
        leadership_scout(paxos);
    else if (paxos->leader.active || paxos->scout.running)
        outbox_timer(&paxos->outbox, TIMER_SCOUT, UINT64_MAX);
    else
        election_wait(&paxos->election, &paxos->outbox);
}

/* Returns true if this leader has tried for too long to learn the decided slots that precede its
 * own proposals. The member that reported them as decided in phase 1 may have failed, and the
 * others may not know the decisions. Only a new phase 1 without that member can then find the
 * commands for these slots. */
static bool timers_is_stuck_behind(const struct decree_paxos *paxos)
{
    return paxos_leads_after_gap(paxos) &&
           paxos->outbox.now_ns - paxos->catchup.reached_ns > paxos->config.suspect_after_ns;
}

static void timers_on_heartbeat(struct decree_paxos *paxos)
{
    struct outbox *outbox = &paxos->outbox;
    struct decree_ballot before = paxos->election.leader;
    bool stalled = outbox_is_stalled(outbox) && (paxos->leader.active || paxos->scout.running);
    decree_node_id successor;

    outbox_timer(outbox, TIMER_HEARTBEAT,
                 outbox->now_ns + peer_settings_heartbeat_ns(&paxos->peer_settings, outbox));
    if (stalled || timers_is_stuck_behind(paxos)) {
        outbox_trace(outbox, DECREE_TRACE_RESIGNED, paxos->config.self, paxos->acceptor.promised, 0,
                     stalled ? DECREE_RESIGNED_JOURNAL : DECREE_RESIGNED_CATCH_UP);
        leadership_stop(paxos, paxos->acceptor.promised);
    }
    election_forget_silent(&paxos->election, outbox);
    if (!ballot_equal(before, paxos->election.leader))
        leadership_changed(paxos);
    leadership_heartbeat(paxos);
    successor = give_way_tick(paxos);
    if (successor != 0)
        leadership_hand_over(paxos, successor);
}

bool paxos_hasten_heartbeat(struct decree_paxos *paxos)
{
    if (paxos->leader.active)
        outbox_timer(&paxos->outbox, TIMER_HEARTBEAT, paxos->outbox.now_ns);
    return paxos->leader.active;
}

/* Returns how long phase 1 waits for the next page of a p1b before it gives up. The timeout
 * grows with each ballot that this node loses, because it may be too short for a slow link. */
static uint64_t timers_scout_timeout_ns(const struct decree_paxos *paxos)
{
    return paxos->config.suspect_after_ns +
           4 * (paxos->election.backoff_ns - paxos->config.heartbeat_every_ns);
}

static void timers_on_prepare(struct decree_paxos *paxos)
{
    outbox_timer(&paxos->outbox, TIMER_PREPARE,
                 paxos->outbox.now_ns + paxos->config.heartbeat_every_ns);
    if (paxos->outbox.now_ns - paxos->scout.moved_ns > timers_scout_timeout_ns(paxos))
        leadership_stop(paxos, paxos->scout.ballot);
    else
        scout_on_timer(&paxos->scout, &paxos->outbox);
}

/* Sets the timer that sends reads again. A leader drops reads while its queue is full. The wait
 * has a random part, so that the nodes whose reads were dropped do not all ask again at once. */
void timers_watch_reads(struct decree_paxos *paxos)
{
    struct outbox *outbox = &paxos->outbox;
    uint64_t wait_ns = 3 * paxos->config.heartbeat_every_ns << paxos->reads.doublings;

    reads_watch(&paxos->reads);
    if (paxos->reads.doublings > 0)
        wait_ns += prng_below(&outbox->prng, wait_ns / 2);
    outbox_timer(outbox, TIMER_READ, outbox->now_ns + wait_ns);
}

static void timers_on_read(struct decree_paxos *paxos)
{
    const struct reads *reads = &paxos->reads;

    if (!reads_have_moved(reads)) {
        /* Send the reads again, and double the timeout. Answers to the earlier attempt are now
         * ignored. So if a timeout that is too short did not grow, no read would ever be
         * confirmed. */
        reads_again(&paxos->reads);
        if (reads->doublings < READS_DOUBLINGS_MAX)
            paxos->reads.doublings++;
    }
    if (reads->confirmed < reads->open)
        timers_watch_reads(paxos);
    else
        outbox_timer(&paxos->outbox, TIMER_READ, UINT64_MAX);
}

void timers_wake(struct decree_paxos *paxos)
{
    struct outbox *outbox = &paxos->outbox;

    if (!paxos->started)
        return;
    if (outbox_is_due(outbox, TIMER_HEARTBEAT))
        timers_on_heartbeat(paxos);
    if (outbox_is_due(outbox, TIMER_SCOUT))
        timers_on_scout(paxos);
    if (outbox_is_due(outbox, TIMER_PREPARE))
        timers_on_prepare(paxos);
    if (outbox_is_due(outbox, TIMER_VOTE))
        commander_on_timer(&paxos->leader.commander, outbox);
    if (outbox_is_due(outbox, TIMER_ANNOUNCE))
        commander_on_announce_timer(&paxos->leader.commander, outbox);
    if (outbox_is_due(outbox, TIMER_PROPOSE))
        leadership_retry_proposals(paxos);
    if (outbox_is_due(outbox, TIMER_CATCH_UP))
        catchup_on_timer(&paxos->catchup, outbox);
    if (outbox_is_due(outbox, TIMER_READ))
        timers_on_read(paxos);
}
