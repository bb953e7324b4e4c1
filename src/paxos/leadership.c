/* SPDX-License-Identifier: MIT */
/* leadership.c -- see leadership.h. */
#include "leadership.h"

#include <assert.h>

#include "ballot.h"
#include "message.h"

struct decree_ballot leadership_ballot(const struct decree_paxos *paxos)
{
    const struct outbox *outbox = &paxos->outbox;

    if (paxos->leader.active &&
        membership_is_vote_quorum(&outbox->members, election_reached(&paxos->election, outbox)))
        return paxos->leader.ballot;
    return (struct decree_ballot){0};
}

/* Returns the ballot in which this node's heartbeats claim to lead. While a leader repeats phase 1
 * after a change of members, that is its old ballot (leadership_succeed()). That claim ends early
 * when a later slot is decided, or when this node promises another node's ballot. */
static struct decree_ballot leadership_named(const struct decree_paxos *paxos)
{
    const struct succession *succession = &paxos->succession;

    if (!paxos->leader.active && paxos->log.decided == succession->decided &&
        paxos->acceptor.promised.node == paxos->config.self &&
        !election_hears_leader(&paxos->election, &paxos->outbox) &&
        (paxos->scout.running || paxos->outbox.now_ns < succession->until_ns))
        return succession->ballot;
    return leadership_ballot(paxos);
}

void leadership_heartbeat(struct decree_paxos *paxos)
{
    if (!outbox_has_messages(&paxos->outbox, DECREE_MEMBERS_MAX) || !numbers_have_round(paxos))
        return;
    election_send_heartbeats(&paxos->election, leadership_named(paxos), paxos->log.decided,
                             &paxos->outbox);
}

void leadership_changed(struct decree_paxos *paxos)
{
    give_way_on_change(paxos);
    reads_again(&paxos->reads);
    outbox_timer(&paxos->outbox, TIMER_READ, UINT64_MAX);
    paxos->replica.detour = 0;
    paxos->could_scout_ns = 0;
    replica_anew(&paxos->replica, &paxos->outbox);
}

void leadership_retry_proposals(struct decree_paxos *paxos)
{
    struct replica *replica = &paxos->replica;

    if (replica->detour != 0)
        replica->detour = 0;
    else if (!paxos->leader.active)
        replica->detour = election_detour(&paxos->election, &paxos->outbox);
    replica_again(replica, &paxos->outbox);
}

void leadership_adopt(struct decree_paxos *paxos)
{
    leader_adopt(&paxos->leader, &paxos->replica.performed, &paxos->outbox);
    paxos->catchup.reached_ns = paxos->outbox.now_ns;
    election_lead(&paxos->election, &paxos->outbox);
    leadership_changed(paxos);
    leadership_heartbeat(paxos);
}

void leadership_stop(struct decree_paxos *paxos, struct decree_ballot higher)
{
    bool active = paxos->leader.active;

    paxos->succession = (struct succession){.decided = 0};
    if (!active && !paxos->scout.running)
        return;
    assert(active != paxos->scout.running);
    scout_stop(&paxos->scout, &paxos->outbox);
    election_back_off(&paxos->election, higher, &paxos->outbox);
    if (active) {
        leader_deactivate(&paxos->leader, &paxos->outbox);
        leadership_changed(paxos);
    }
}

void leadership_succeed(struct decree_paxos *paxos, struct decree_ballot last)
{
    struct outbox *outbox = &paxos->outbox;

    assert(!paxos->scout.running);
    assert(membership_votes(&outbox->members));
    paxos->succession = (struct succession){last, paxos->log.decided,
                                            outbox->now_ns + paxos->config.suspect_after_ns,
                                            !election_can_lead(&paxos->election, outbox)};
    /* Phase 1 starts only after a quorum has answered a heartbeat. */
    leadership_heartbeat(paxos);
    outbox_timer(outbox, TIMER_SCOUT, outbox->now_ns);
}

void leadership_on_ack(struct decree_paxos *paxos)
{
    struct outbox *outbox = &paxos->outbox;

    if (!paxos->succession.lacks_quorum || outbox->now_ns >= paxos->succession.until_ns ||
        !election_can_lead(&paxos->election, outbox))
        return;
    paxos->succession.lacks_quorum = false;
    paxos->election.awaited_until_ns = 0;
    outbox_timer(outbox, TIMER_SCOUT, outbox->now_ns);
}

void leadership_check_preempted(struct decree_paxos *paxos, struct decree_ballot seen)
{
    const struct leader *leader = &paxos->leader;
    const struct scout *scout = &paxos->scout;

    if ((leader->active && ballot_compare(seen, leader->ballot) > 0) ||
        (scout->running && ballot_compare(seen, scout->ballot) > 0)) {
        outbox_trace(&paxos->outbox, DECREE_TRACE_PREEMPTED, seen.node, seen, 0, 0);
        leadership_stop(paxos, seen);
    }
}

/* Returns the round of this node's next ballot, which is above every round that it knows of. */
static uint64_t leadership_next_round(const struct decree_paxos *paxos)
{
    uint64_t round = paxos->acceptor.promised.round;

    if (round < paxos->election.highest_round)
        round = paxos->election.highest_round;
    /* The ballot that chose the present members may have come in a snapshot, without a promise. */
    if (round < paxos->configured_ballot.round)
        round = paxos->configured_ballot.round;
    return round + 1 + paxos->numbers.ballot_leap;
}

/* Returns true if this node is a voter and has a round left, enough members would answer, and the
 * journal keeps up. */
static bool leadership_can_scout(const struct decree_paxos *paxos)
{
    const struct outbox *outbox = &paxos->outbox;

    if (paxos->passive || paxos->absent || leadership_next_round(paxos) > NUMBER_MAX)
        return false;
    return !paxos->scout.running && !outbox_is_stalled(outbox) && paxos->log.end == 0 &&
           membership_votes(&outbox->members) && election_can_lead(&paxos->election, outbox) &&
           outbox->record_count < outbox->records_max;
}

/* With the setting scout_on_demand, a node runs phase 1 only while it has something to propose. */
static bool leadership_wants_to_scout(const struct decree_paxos *paxos)
{
    return !paxos->config.scout_on_demand || paxos->replica.first < paxos->replica.next;
}

bool leadership_may_scout(const struct decree_paxos *paxos)
{
    return !paxos->leader.active && !election_hears_leader(&paxos->election, &paxos->outbox) &&
           paxos->outbox.now_ns >= paxos->election.awaited_until_ns &&
           leadership_wants_to_scout(paxos) && leadership_can_scout(paxos);
}

/* Sends the first p1a of phase 1 to this node's own acceptor. Its durable promise keeps the node
 * from using the same ballot again after a crash. */
static void leadership_claim_ballot(struct decree_paxos *paxos)
{
    const struct outbox *outbox = &paxos->outbox;
    struct decree_message p1a = {.type = DECREE_P1A,
                                 .from = paxos->config.self,
                                 .to = paxos->config.self,
                                 .ballot = paxos->scout.ballot,
                                 .round = outbox->epoch,
                                 .slot = paxos->scout.next[outbox->members.self]};

    assert(paxos->scout.running && !paxos->scout.claimed);
    assert(ballot_compare(p1a.ballot, paxos->acceptor.promised) > 0);
    acceptor_on_p1a(&paxos->acceptor, &p1a, &paxos->outbox);
    assert(ballot_equal(paxos->acceptor.promised, p1a.ballot));
}

void leadership_scout(struct decree_paxos *paxos)
{
    struct decree_ballot ballot = {.round = leadership_next_round(paxos),
                                   .node = paxos->config.self};

    assert(paxos->started && !paxos->passive);
    assert(!paxos->leader.active);
    assert(paxos->log.end == 0);
    assert(membership_votes(&paxos->outbox.members));
    paxos->numbers.ballot_leap = 0;
    election_scout(&paxos->election, &paxos->outbox);
    outbox_timer(&paxos->outbox, TIMER_SCOUT, UINT64_MAX);
    outbox_timer(&paxos->outbox, TIMER_PREPARE,
                 paxos->outbox.now_ns + paxos->config.heartbeat_every_ns);
    scout_start(&paxos->scout, ballot, paxos->log.decided, &paxos->outbox);
    leadership_claim_ballot(paxos);
}

void leadership_campaign(struct decree_paxos *paxos)
{
    if (!paxos->speaking || !leadership_can_scout(paxos))
        return;
    if (paxos->leader.active)
        leadership_stop(paxos, paxos->leader.ballot);
    leadership_scout(paxos);
}

void leadership_hand_over(struct decree_paxos *paxos, decree_node_id to)
{
    struct decree_message *message;

    if (!paxos->leader.active || to == paxos->config.self ||
        !membership_has(&paxos->outbox.members, to) || !outbox_has_messages(&paxos->outbox, 1))
        return;
    message = outbox_message(&paxos->outbox, DECREE_HAND_OVER, to);
    message->ballot = paxos->leader.ballot;
    message->decided = paxos->log.decided;
}
