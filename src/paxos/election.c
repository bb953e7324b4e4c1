/* SPDX-License-Identifier: MIT */
/* election.c -- exchanges heartbeats, and detects a failed leader; see election.h. */
#include "election.h"

#include <assert.h>

#include "ballot.h"
#include "peer_settings.h"

/* When another node runs phase 1, this node holds back its own attempt to lead. Initially it
 * waits for this many heartbeat intervals; see election.yield_ns. */
#define YIELD_HEARTBEATS 3u

static void election_note_round(struct election *election, struct decree_ballot ballot)
{
    if (ballot.round > election->highest_round)
        election->highest_round = ballot.round;
}

static void election_scout_after(uint64_t delay_ns, struct outbox *outbox)
{
    uint64_t jitter_ns = prng_below(&outbox->prng, outbox->config->heartbeat_every_ns + 1);

    outbox_timer(outbox, TIMER_SCOUT, outbox->now_ns + delay_ns + jitter_ns);
}

void election_start(struct election *election, uint64_t incarnation, struct outbox *outbox)
{
    election->round = incarnation << 32;
    election->yield_ns = YIELD_HEARTBEATS * outbox->config->heartbeat_every_ns;
    election->backoff_ns = outbox->config->heartbeat_every_ns;
    outbox_timer(outbox, TIMER_HEARTBEAT, outbox->now_ns);
    if (outbox->members.voters == 1u << outbox->members.self)
        outbox_timer(outbox, TIMER_SCOUT, outbox->now_ns);
    else
        election_scout_after(2 * outbox->config->heartbeat_every_ns, outbox);
}

static bool election_hears_directly(const struct election *election, const struct outbox *outbox)
{
    return election->direct_ns != 0 &&
           outbox->now_ns - election->direct_ns < outbox->config->suspect_after_ns;
}

bool election_hears_leader(const struct election *election, const struct outbox *outbox)
{
    return election->heard_ns != 0 &&
           outbox->now_ns - election->heard_ns < outbox->config->suspect_after_ns;
}

void election_send_heartbeats(struct election *election, struct decree_ballot leading,
                              decree_slot decided, struct outbox *outbox)
{
    election->round++;
    for (uint32_t i = 0; i < outbox->members.count; i++) {
        struct decree_message *message;

        if (i == outbox->members.self)
            continue;
        message = outbox_message(outbox, DECREE_HEARTBEAT, outbox->members.ids[i]);
        message->round = election->round;
        message->decided = decided;
        message->slot = peer_settings_pack(outbox->config);
        if (!ballot_is_bottom(leading)) {
            message->ballot = leading;
        } else if (election_hears_directly(election, outbox)) {
            message->ballot = election->leader;
            message->age_ns = outbox->now_ns - election->direct_ns;
        }
    }
}

/* Forgets the leader, and schedules this node's attempt to lead. If this node is already waiting
 * for another node to finish phase 1, it completes that wait first. That phase 1 may be the very
 * reason why the old leader has resigned. */
static void election_lose_leader(struct election *election, struct outbox *outbox)
{
    uint64_t yield_ns = election->yield_until_ns > outbox->now_ns
                            ? election->yield_until_ns - outbox->now_ns
                            : 0;

    assert(!ballot_is_bottom(election->leader));
    outbox_trace(outbox, DECREE_TRACE_LEADERLESS, election->leader.node, election->leader, 0, 0);
    election->leader = (struct decree_ballot){0};
    election->heard_ns = election->direct_ns = 0;
    election->via = 0;
    election_scout_after(yield_ns, outbox);
}

/* Stops following a leader that has resigned, or whose process is gone. Other members may still
 * report that leader. Their reports are ignored if they date from before this call. */
static void election_give_up_leader(struct election *election, struct outbox *outbox)
{
    election->lost = election->leader;
    election->lost_ns = outbox->now_ns;
    election_lose_leader(election, outbox);
}

static bool election_is_outdated(const struct election *election,
                                 const struct decree_message *message, const struct outbox *outbox)
{
    return ballot_equal(message->ballot, election->lost) &&
           outbox->now_ns - message->age_ns <= election->lost_ns;
}

static void election_hear(struct election *election, const struct decree_message *message,
                          struct outbox *outbox)
{
    uint64_t heard_ns = outbox->now_ns - message->age_ns;
    bool direct = message->from == message->ballot.node;

    assert(!ballot_is_bottom(message->ballot));
    assert(message->ballot.node != outbox->config->self);
    assert(message->age_ns < outbox->config->suspect_after_ns);
    assert(message->age_ns < outbox->now_ns);
    if (!ballot_equal(message->ballot, election->leader)) {
        outbox_trace(outbox, DECREE_TRACE_FOLLOWING, message->from, message->ballot, 0, 0);
        election->leader = message->ballot;
        election->heard_ns = election->direct_ns = 0;
        election->via = message->from;
        election->backoff_ns = outbox->config->heartbeat_every_ns;
        election->yield_until_ns = 0;
        election->followed_ns = outbox->now_ns;
    } else if (outbox->now_ns - election->followed_ns >= outbox->config->suspect_after_ns) {
        election->yield_ns = YIELD_HEARTBEATS * outbox->config->heartbeat_every_ns;
    }
    if (direct)
        election->direct_ns = heard_ns;
    if (heard_ns > election->heard_ns) {
        election->heard_ns = heard_ns;
        election->via = message->from;
        election_scout_after(outbox->config->suspect_after_ns - message->age_ns, outbox);
    }
    assert(election->direct_ns <= election->heard_ns);
}

static void election_take_heartbeat(struct election *election, const struct decree_message *message,
                                    struct outbox *outbox)
{
    uint32_t member = membership_index(&outbox->members, message->from);
    bool silent = message->age_ns >= outbox->config->suspect_after_ns ||
                  message->age_ns >= outbox->now_ns;

    assert(member < outbox->members.count);
    assert(member != outbox->members.self);
    election_note_round(election, message->ballot);
    /* Ignore a heartbeat whose round is lower than the last one from this member, because it was
     * delayed. Do so for at most an election timeout, since a member of release 0.2.0 may really
     * go back to lower rounds when it restarts. */
    if (message->round < election->heard_round[member] &&
        outbox->now_ns - election->named_ns[member] < outbox->config->suspect_after_ns)
        return;
    election->heard_round[member] = message->round;
    election->named[member] = message->ballot;
    election->named_ns[member] = outbox->now_ns;
    if (message->from == election->awaited)
        election->awaited_until_ns = 0;
    if (ballot_is_bottom(message->ballot)) {
        if (message->from == election->leader.node)
            election_give_up_leader(election, outbox);
        return;
    }
    if (message->ballot.node == outbox->config->self || silent ||
        election_is_outdated(election, message, outbox))
        return;
    if (ballot_compare(message->ballot, election->leader) >= 0 ||
        !election_hears_leader(election, outbox))
        election_hear(election, message, outbox);
}

struct decree_message *election_on_heartbeat(struct election *election,
                                             const struct decree_message *message,
                                             struct decree_ballot promised, struct outbox *outbox)
{
    struct decree_message *ack = outbox_message(outbox, DECREE_HEARTBEAT_ACK, message->from);

    ack->round = message->round;
    ack->ballot = promised;
    election_take_heartbeat(election, message, outbox);
    return ack;
}

static bool election_has_heartbeat(const struct election *election, uint32_t member,
                                   const struct outbox *outbox)
{
    return election->named_ns[member] != 0 &&
           outbox->now_ns - election->named_ns[member] < outbox->config->suspect_after_ns;
}

void election_on_heartbeat_ack(struct election *election, const struct decree_message *message,
                               struct outbox *outbox)
{
    uint32_t member = membership_index(&outbox->members, message->from);
    bool returns = !ballot_is_bottom(message->ballot) && !election_can_lead(election, outbox);

    assert(member < outbox->members.count);
    assert(member != outbox->members.self);
    election_note_round(election, message->ballot);
    if (message->round > election->round || message->round <= election->acked_round[member])
        return;
    election->acked_round[member] = message->round;
    election->acked_ns[member] = outbox->now_ns;
    if (returns && election_can_lead(election, outbox) &&
        !election_has_heartbeat(election, member, outbox)) {
        election->awaited = message->from;
        election->awaited_until_ns = outbox->now_ns + 2 * outbox->config->heartbeat_every_ns;
    }
}

void election_on_unreachable(struct election *election, decree_node_id node, struct outbox *outbox)
{
    uint32_t member = membership_index(&outbox->members, node);

    if (member == DECREE_MEMBERS_MAX)
        return;
    election->acked_ns[member] = 0;
    if (node == election->leader.node && election->direct_ns != 0)
        election_give_up_leader(election, outbox);
}

void election_back_off(struct election *election, struct decree_ballot higher,
                       struct outbox *outbox)
{
    uint64_t backoff_ns = election->backoff_ns;

    election_note_round(election, higher);
    election_scout_after(backoff_ns + prng_below(&outbox->prng, backoff_ns + 1), outbox);
    if (backoff_ns < outbox->config->suspect_after_ns)
        election->backoff_ns = 2 * backoff_ns;
}

/* Returns the members, this node included, that have answered this heartbeat round or a later
 * one. */
static uint32_t election_answered_since(const struct election *election, uint64_t round,
                                        const struct membership *members)
{
    uint32_t answered = 1u << members->self;

    for (uint32_t i = 0; i < members->count; i++)
        if (election->acked_round[i] >= round)
            answered |= 1u << i;
    return answered;
}

uint64_t election_confirmed_round(const struct election *election, const struct outbox *outbox)
{
    const struct membership *members = &outbox->members;
    uint64_t confirmed = 0;

    if (membership_is_read_quorum(members, 1u << members->self))
        return election->round;
    for (uint32_t i = 0; i < members->count; i++) {
        uint64_t round = election->acked_round[i];

        if (round > confirmed &&
            membership_is_read_quorum(members, election_answered_since(election, round, members)))
            confirmed = round;
    }
    return confirmed;
}

uint32_t election_reached(const struct election *election, const struct outbox *outbox)
{
    uint32_t reached = 1u << outbox->members.self;

    for (uint32_t i = 0; i < outbox->members.count; i++)
        if (election->acked_ns[i] != 0 &&
            outbox->now_ns - election->acked_ns[i] < outbox->config->suspect_after_ns)
            reached |= 1u << i;
    return reached;
}

bool election_can_lead(const struct election *election, const struct outbox *outbox)
{
    uint32_t reached = election_reached(election, outbox);

    return membership_is_prepare_quorum(&outbox->members, reached) &&
           membership_is_vote_quorum(&outbox->members, reached);
}

void election_wait(struct election *election, struct outbox *outbox)
{
    uint64_t silence_ns = outbox->now_ns - election->heard_ns;

    if (election_hears_leader(election, outbox))
        election_scout_after(outbox->config->suspect_after_ns - silence_ns, outbox);
    else
        election_scout_after(outbox->config->heartbeat_every_ns, outbox);
}

/* Postpones this node's phase 1 until the other candidate's time is up. The timer keeps the random
 * offset that it had before. Without the offset, all nodes that wait for the same candidate would
 * start phase 1 together. */
void election_yield(struct election *election, struct outbox *outbox)
{
    uint64_t heartbeat_ns = outbox->config->heartbeat_every_ns;
    uint64_t due_ns = outbox->timers_ns[TIMER_SCOUT];
    uint64_t due_in_ns = due_ns > outbox->now_ns ? due_ns - outbox->now_ns : 0;

    election->yield_until_ns = outbox->now_ns + election->yield_ns;
    if (due_ns != UINT64_MAX && due_in_ns < election->yield_ns)
        outbox_timer(outbox, TIMER_SCOUT, election->yield_until_ns + due_in_ns % heartbeat_ns);
}

void election_scout(struct election *election, const struct outbox *outbox)
{
    uint64_t most_ns = outbox->config->suspect_after_ns;

    if (election->yield_until_ns == 0 || election->yield_until_ns > outbox->now_ns)
        return;
    election->yield_until_ns = 0;
    if (election->yield_ns < most_ns)
        election->yield_ns = election->yield_ns < most_ns / 2 ? 2 * election->yield_ns : most_ns;
}

void election_lead(struct election *election, struct outbox *outbox)
{
    election->leader = (struct decree_ballot){0};
    election->heard_ns = election->direct_ns = 0;
    election->via = 0;
    election->backoff_ns = outbox->config->heartbeat_every_ns;
    outbox_timer(outbox, TIMER_SCOUT, UINT64_MAX);
}

void election_end_leader(struct election *election, struct outbox *outbox)
{
    if (!ballot_is_bottom(election->leader))
        election_give_up_leader(election, outbox);
}

void election_move(struct election *election, const uint32_t before[DECREE_MEMBERS_MAX])
{
    struct election old = *election;

    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++) {
        bool is_new = before[i] == DECREE_MEMBERS_MAX;
        uint32_t place = is_new ? 0 : before[i];

        election->named[i] = is_new ? (struct decree_ballot){0} : old.named[place];
        election->named_ns[i] = is_new ? 0 : old.named_ns[place];
        election->heard_round[i] = is_new ? 0 : old.heard_round[place];
        election->acked_round[i] = is_new ? 0 : old.acked_round[place];
        election->acked_ns[i] = is_new ? 0 : old.acked_ns[place];
    }
    election->detour = 0;
}

void election_forget_silent(struct election *election, struct outbox *outbox)
{
    if (!ballot_is_bottom(election->leader) && !election_hears_leader(election, outbox))
        election_lose_leader(election, outbox);
}

decree_node_id election_route(const struct election *election, const struct outbox *outbox)
{
    if (!election_hears_leader(election, outbox))
        return 0;
    return election_hears_directly(election, outbox) ? election->leader.node : election->via;
}

static bool election_is_detour(const struct election *election, uint32_t member,
                               const struct outbox *outbox)
{
    decree_node_id id = outbox->members.ids[member];

    return member != outbox->members.self && id != election->leader.node &&
           ballot_equal(election->named[member], election->leader) &&
           outbox->now_ns - election->named_ns[member] < outbox->config->suspect_after_ns;
}

decree_node_id election_detour(struct election *election, const struct outbox *outbox)
{
    if (ballot_is_bottom(election->leader))
        return 0;
    for (uint32_t i = 0; i < outbox->members.count; i++) {
        election->detour = (election->detour + 1) % outbox->members.count;
        if (election_is_detour(election, election->detour, outbox))
            return outbox->members.ids[election->detour];
    }
    return 0;
}
