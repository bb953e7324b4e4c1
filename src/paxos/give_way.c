/* SPDX-License-Identifier: MIT */
/* give_way.c -- lets a leader that gets nothing decided ask another member to lead; see
 * give_way.h. */
#include "give_way.h"

#include <assert.h>

#include "arithmetic.h"
#include "core.h"
#include "time_units.h"

/* A leader that gets nothing decided resigns after PATIENCE_NS or after PATIENCE_ELECTIONS
 * election timeouts, whichever is longer. It waits so long because the cause may be a dead
 * connection, which the transports replace within four seconds without an election. */
#define PATIENCE_NS (5 * SECOND_NS)
#define PATIENCE_ELECTIONS 5u

/* The leader's wait for a decision allows for a network as slow as 64 kbit/s. So a leader on
 * such a line keeps the lead, however large the commands are. */
#define SLOW_BYTES_PER_SECOND UINT64_C(8000)

/* A command may cross the network this many times: when it is first sent, as a retry, and as the
 * answer to a member that catches up. */
#define REPETITIONS 3u

/* A leader that gets nothing decided asks another member to lead. If no member has taken over after
 * this many election timeouts, the leader asks again. */
#define ASK_AGAIN_ELECTIONS 2u
/* A leader that has resigned for lack of progress lets others lead for this many election timeouts.
 * That time doubles with each repetition, up to DOUBLINGS_MAX times. */
#define REST_ELECTIONS 60u
#define DOUBLINGS_MAX 5u

/* After a resignation, a member lets others lead for a time, called its rest (REST_ELECTIONS). Its
 * earlier resignations are forgotten after this multiple of its last rest has passed. The next rest
 * is then short again. */
#define FORGIVEN_RESTS 10u

/* ---- after giving way ---- */

static uint64_t give_way_rest_ns(const struct decree_paxos *paxos)
{
    assert(paxos->give_way.times > 0);
    assert(paxos->give_way.times <= DOUBLINGS_MAX + 1);
    return REST_ELECTIONS * paxos->config.suspect_after_ns << (paxos->give_way.times - 1);
}

static bool give_way_is_resting(const struct decree_paxos *paxos)
{
    const struct give_way *give_way = &paxos->give_way;

    return give_way->times > 0 &&
           (paxos->outbox.now_ns - give_way->given_ns < give_way_rest_ns(paxos) ||
            give_way->stuck_sequence == paxos->replica.first);
}

bool paxos_has_given_way(const struct decree_paxos *paxos, decree_node_id member)
{
    uint32_t index = membership_index(&paxos->outbox.members, member);

    if (member == paxos->config.self)
        return give_way_is_resting(paxos);
    return index != DECREE_MEMBERS_MAX &&
           (paxos->give_way.peers[index].flags & ACK_HAS_GIVEN_WAY) != 0;
}

bool paxos_is_giving_way(const struct decree_paxos *paxos)
{
    return paxos->give_way.asked != 0;
}

static void give_way_begin_rest(struct decree_paxos *paxos)
{
    struct give_way *give_way = &paxos->give_way;
    const struct replica *replica = &paxos->replica;
    uint64_t now_ns = paxos->outbox.now_ns;

    if (give_way->times > 0 &&
        (now_ns - give_way->given_ns) / FORGIVEN_RESTS > give_way_rest_ns(paxos))
        give_way->times = 0;
    give_way->times += give_way->times <= DOUBLINGS_MAX;
    give_way->given_ns = now_ns;
    give_way->stuck_sequence = replica->first < replica->next ? replica->first : 0;
}

/* A leader may be deposed before it gives way, because a transport that cannot deliver commands
 * may hold back the heartbeats too. So if this node loses the lead while a slot is stuck, it is
 * treated as if it had resigned for lack of progress. */
void give_way_on_change(struct decree_paxos *paxos)
{
    struct give_way *give_way = &paxos->give_way;

    if (paxos_is_giving_way(paxos) ||
        (give_way->slot != 0 && give_way->waited_ns >= 2 * paxos->config.suspect_after_ns))
        give_way_begin_rest(paxos);
    give_way->asked = 0;
    give_way->slot = 0;
    give_way->relayed.name.origin = 0;
    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++) {
        give_way->peers[i].horizon = 0;
        give_way->peers[i].is_witness = false;
    }
}

void give_way_move(struct give_way *give_way, const uint32_t before[DECREE_MEMBERS_MAX])
{
    struct give_way old = *give_way;

    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++)
        give_way->peers[i] = before[i] == DECREE_MEMBERS_MAX ? (struct give_way_peer){0}
                                                             : old.peers[before[i]];
}

/* ---- how long to wait ---- */

void paxos_on_link_failure(struct decree_paxos *paxos, decree_node_id peer)
{
    uint32_t index = membership_index(&paxos->outbox.members, peer);

    if (index != DECREE_MEMBERS_MAX)
        paxos->give_way.peers[index].has_link_failed = true;
}

static void give_way_trust_links(struct give_way *give_way)
{
    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++)
        give_way->peers[i].has_link_failed = false;
}

/* Returns the set of this node and the members whose connections have not failed. Commands may
 * still be on their way to these members. */
static uint32_t give_way_linked(const struct decree_paxos *paxos)
{
    uint32_t linked = 0;

    for (uint32_t i = 0; i < paxos->outbox.members.count; i++)
        linked |= paxos->give_way.peers[i].has_link_failed ? 0 : 1u << i;
    return linked;
}

/* Returns how long these bytes may take on a slow network, if the copies for all peers share one
 * line. */
static uint64_t give_way_transit_ns(const struct decree_paxos *paxos, uint64_t bytes)
{
    return bytes * (paxos->outbox.members.count - 1) * (SECOND_NS / SLOW_BYTES_PER_SECOND);
}

/* Notes that this node sends commands of this size, and returns how long they may take to arrive on
 * a slow network. The result includes the wait behind earlier commands, because a large earlier
 * command may still be resent. */
static uint64_t give_way_note_sent(struct decree_paxos *paxos, uint64_t bytes)
{
    struct give_way *give_way = &paxos->give_way;
    uint64_t now_ns = paxos->outbox.now_ns, transit_ns = give_way_transit_ns(paxos, bytes);
    uint64_t backlog_ns = give_way->busy_until_ns > now_ns ? give_way->busy_until_ns - now_ns : 0;

    give_way->busy_until_ns = max_u64(give_way->busy_until_ns, now_ns + REPETITIONS * transit_ns);
    return backlog_ns + transit_ns;
}

static uint64_t give_way_patience_ns(const struct decree_paxos *paxos, uint64_t transit_ns)
{
    uint64_t patience_ns =
        max_u64(PATIENCE_NS, PATIENCE_ELECTIONS * paxos->config.suspect_after_ns) + transit_ns;

    return give_way_is_resting(paxos) ? patience_ns << paxos->give_way.times : patience_ns;
}

/* ---- a follower that forwards another member's command ---- */

static uint64_t give_way_start_of(const struct decree_paxos *paxos, uint32_t member)
{
    return paxos->election.heard_round[member] >> 32;
}

/* Returns true if this node has forwarded another member's command, and still expects it to be
 * applied. That requires that the command's origin is reachable and has not restarted, because
 * only then does the origin keep repeating the command. */
static bool give_way_awaits_relayed(const struct decree_paxos *paxos)
{
    const struct relayed_command *relayed = &paxos->give_way.relayed;
    uint32_t origin = membership_index(&paxos->outbox.members, relayed->name.origin);

    return relayed->name.origin != 0 && origin != DECREE_MEMBERS_MAX &&
           give_way_start_of(paxos, origin) == relayed->origin_start &&
           (election_reached(&paxos->election, &paxos->outbox) >> origin & 1) != 0 &&
           !requests_seen(&paxos->replica.performed, origin, &relayed->name);
}

void give_way_on_relay(struct decree_paxos *paxos, const struct decree_message *propose)
{
    struct relayed_command *relayed = &paxos->give_way.relayed;
    const struct decree_command *first = &propose->pvalues[0].command;
    uint32_t origin = membership_index(&paxos->outbox.members, first->origin);
    uint64_t bytes = 0, transit_ns;

    assert(!paxos->leader.active);
    assert(origin < paxos->outbox.members.count);
    for (uint32_t i = 0; i < propose->pvalue_count; i++)
        bytes += propose->pvalues[i].command.value->size;
    transit_ns = give_way_note_sent(paxos, bytes);
    if (give_way_awaits_relayed(paxos))
        return;
    *relayed = (struct relayed_command){
        .name = *first, .transit_ns = transit_ns, .origin_start = give_way_start_of(paxos, origin)};
    relayed->name.value = NULL;
    give_way_trust_links(&paxos->give_way);
}

static bool give_way_relays_in_vain(const struct decree_paxos *paxos, uint32_t leader)
{
    const struct relayed_command *relayed = &paxos->give_way.relayed;
    uint64_t transit_ns = paxos->give_way.peers[leader].has_link_failed ? 0 : relayed->transit_ns;

    return give_way_awaits_relayed(paxos) &&
           relayed->waited_ns >= give_way_patience_ns(paxos, transit_ns);
}

/* ---- heartbeats ---- */

void give_way_on_heartbeat(struct decree_paxos *paxos, const struct decree_message *heartbeat,
                           struct decree_message *ack)
{
    uint32_t member = membership_index(&paxos->outbox.members, heartbeat->from);

    paxos->give_way.peers[member].decided = heartbeat->decided;
    if (paxos->passive || outbox_is_stalled(&paxos->outbox))
        ack->count |= ACK_CANNOT_VOTE;
    if (give_way_is_resting(paxos))
        ack->count |= ACK_HAS_GIVEN_WAY;
    if (heartbeat->from == paxos->election.leader.node && give_way_relays_in_vain(paxos, member)) {
        ack->count |= ACK_RELAYS_IN_VAIN;
        ack->decided = paxos->log.delivered;
    }
}

void give_way_on_ack(struct decree_paxos *paxos, const struct decree_message *ack)
{
    uint32_t member = membership_index(&paxos->outbox.members, ack->from);
    struct give_way_peer *peer = &paxos->give_way.peers[member];

    if (ack->round != paxos->election.acked_round[member])
        return; /* a later answer has overtaken this one */
    peer->flags = ack->count;
    if ((peer->flags & ACK_RELAYS_IN_VAIN) == 0 || !paxos->leader.active)
        peer->horizon = 0;
    else if (peer->horizon == 0)
        peer->horizon = paxos->leader.commander.next;
    peer->is_witness = peer->horizon != 0 && ack->decided + 1 >= peer->horizon;
}

/* ---- the leader ---- */

/* Returns the set of the other voters that could vote for the next slot. */
static uint32_t give_way_able_voters(const struct decree_paxos *paxos)
{
    const struct membership *members = &paxos->outbox.members;
    uint32_t able = election_reached(&paxos->election, &paxos->outbox) & members->voters &
                    membership_others(members);

    for (uint32_t i = 0; i < members->count; i++) {
        const struct give_way_peer *peer = &paxos->give_way.peers[i];

        if ((peer->flags & ACK_CANNOT_VOTE) != 0 ||
            peer->decided + paxos->log.window <= paxos->log.decided)
            able &= ~(1u << i);
    }
    return able;
}

/* Restarts the leader's wait for a decision whenever the first undecided slot changes. */
static void give_way_follow_slot(struct decree_paxos *paxos)
{
    struct give_way *give_way = &paxos->give_way;
    const struct log *log = &paxos->log;
    const struct commander *commander = &paxos->leader.commander;
    decree_slot slot = log->decided + 1;

    assert(paxos->leader.active);
    if (slot < commander->first || slot >= commander->next) {
        give_way->slot = 0;
    } else if (slot != give_way->slot) {
        const struct decree_value *value = log_at(log, slot)->command.value;
        uint64_t bytes = max_u64(value != NULL ? value->size : 0,
                                 min_u64(log->ahead_bytes, paxos->config.message_bytes_max));

        give_way->slot = slot;
        give_way->waited_ns = 0;
        give_way_trust_links(give_way);
        give_way->transit_ns = give_way_note_sent(paxos, bytes);
    }
}

static bool give_way_is_due(const struct decree_paxos *paxos)
{
    const struct give_way *give_way = &paxos->give_way;
    uint32_t reached = election_reached(&paxos->election, &paxos->outbox);
    bool may_arrive = membership_is_vote_quorum(&paxos->outbox.members, give_way_linked(paxos));

    for (uint32_t i = 0; i < paxos->outbox.members.count; i++)
        if (give_way->peers[i].is_witness && (reached >> i & 1) != 0)
            return true;
    return give_way->slot != 0 &&
           give_way->waited_ns >=
               give_way_patience_ns(paxos, may_arrive ? give_way->transit_ns : 0);
}

/* Returns a score for how well a member is suited to lead next. These criteria count, most
 * important first: the member is not the one that was asked last; it has not resigned for lack of
 * progress; it has all decisions; it has shown that it receives commands (is_witness). */
static uint32_t give_way_merit(const struct decree_paxos *paxos, uint32_t member)
{
    const struct give_way_peer *peer = &paxos->give_way.peers[member];

    return (paxos->outbox.members.ids[member] != paxos->give_way.asked ? 16u : 0u) +
           ((peer->flags & ACK_HAS_GIVEN_WAY) == 0 ? 8u : 0u) +
           (peer->decided >= paxos->log.decided ? 4u : 0u) + (peer->is_witness ? 2u : 0u) + 1u;
}

/* Returns the best member of the set `able` to lead next. The search begins after the member that
 * was asked last, so that equally good members take turns. */
static decree_node_id give_way_successor(const struct decree_paxos *paxos, uint32_t able)
{
    const struct membership *members = &paxos->outbox.members;
    uint32_t last = membership_index(members, paxos->give_way.asked), best_merit = 0;
    decree_node_id best = 0;

    for (uint32_t step = 1; step <= members->count; step++) {
        uint32_t i = ((last == DECREE_MEMBERS_MAX ? members->self : last) + step) % members->count;

        if ((able >> i & 1) != 0 && give_way_merit(paxos, i) > best_merit) {
            best_merit = give_way_merit(paxos, i);
            best = members->ids[i];
        }
    }
    return best;
}

static decree_node_id give_way_tick_leader(struct decree_paxos *paxos, uint64_t passed_ns)
{
    struct give_way *give_way = &paxos->give_way;
    const struct membership *members = &paxos->outbox.members;
    uint32_t able = give_way_able_voters(paxos);
    bool others_can_decide = membership_is_prepare_quorum(members, able) &&
                             membership_is_vote_quorum(members, able);

    if (others_can_decide)
        give_way->waited_ns += passed_ns;
    give_way_follow_slot(paxos);
    if (give_way->asked != 0 && paxos->outbox.now_ns - give_way->asked_ns <
                                    ASK_AGAIN_ELECTIONS * paxos->config.suspect_after_ns)
        return 0;
    give_way->asked = others_can_decide && give_way_is_due(paxos) ? give_way_successor(paxos, able)
                                                                  : 0;
    give_way->asked_ns = paxos->outbox.now_ns;
    return give_way->asked;
}

/* Each call adds at most two heartbeat intervals to the time waited. A longer gap means that
 * this process was paused, and the peers' answers may then be waiting unread. */
decree_node_id give_way_tick(struct decree_paxos *paxos)
{
    struct give_way *give_way = &paxos->give_way;
    uint64_t passed_ns = min_u64(paxos->outbox.now_ns - give_way->ticked_ns,
                                 2 * paxos->config.heartbeat_every_ns);

    give_way->ticked_ns = paxos->outbox.now_ns;
    if (paxos->leader.active)
        return give_way_tick_leader(paxos, passed_ns);
    if (!give_way_awaits_relayed(paxos))
        give_way->relayed.name.origin = 0;
    else if (election_route(&paxos->election, &paxos->outbox) == paxos->election.leader.node)
        give_way->relayed.waited_ns += passed_ns;
    return 0;
}
