/* SPDX-License-Identifier: MIT */
/* commander.c -- sends the p2a messages of phase 2, and counts the votes; see commander.h. */
#include "commander.h"

#include <assert.h>

#include "ballot.h"

/* While nothing is decided, the time between retries of a p2a doubles up to this many times. */
#define RETRY_DOUBLINGS_MAX 3u
/* This value of commander.origins means that all peers must be told which slots are decided. */
#define ALL_PEERS UINT32_MAX
/* The leader may delay the announcement of a decision, in the hope that the next p2a will carry
 * it. The delay is the heartbeat interval divided by this number. */
#define ANNOUNCE_PARTS 64u
/* After this many proposals in quick succession, the leader expects another one soon. It then
 * stops announcing each decision to all members at once, because the next p2a will do that. */
#define STREAK_MAX 4u

static uint32_t *commander_votes(const struct commander *commander, decree_slot slot)
{
    return &commander->votes[slot & (commander->log->capacity - 1)];
}

void commander_start(struct commander *commander, struct decree_ballot ballot, decree_slot next)
{
    assert(next > 0);
    assert(!ballot_is_bottom(ballot));
    commander->ballot = ballot;
    commander->first = commander->next = next;
    commander->sent = commander->announced = commander->overdue = next - 1;
    commander->origins = 0;
    commander->retry = false;
    commander->reached = 0;
    commander->doublings = 0;
}

void commander_proposed(struct commander *commander)
{
    *commander_votes(commander, commander->next) = 0;
    commander->next++;
}

static bool commander_is_decided(const struct commander *commander, decree_slot slot,
                                 const struct membership *members)
{
    return slot >= commander->first && slot < commander->next &&
           membership_is_vote_quorum(members, *commander_votes(commander, slot));
}

bool commander_decide(struct commander *commander, const struct outbox *outbox)
{
    struct log *log = commander->log;
    decree_slot before = log->decided;

    while (log_may_decide(log) &&
           commander_is_decided(commander, log->decided + 1, &outbox->members)) {
        uint32_t origin = membership_index(&outbox->members,
                                           log_at(log, log->decided + 1)->command.origin);

        if (origin != DECREE_MEMBERS_MAX)
            commander->origins |= 1u << origin;
        log_decide(log, outbox->epoch);
    }
    return log->decided > before;
}

bool commander_on_p2b(struct commander *commander, const struct decree_message *message,
                      struct outbox *outbox)
{
    uint32_t bit = 1u << membership_index(&outbox->members, message->from);
    decree_slot start = commander->log->decided + 1;
    decree_slot end = message->slot + message->count;

    if (!ballot_equal(message->ballot, commander->ballot))
        return false;
    assert(commander->first <= commander->next);
    if (end > commander->next)
        end = commander->next;
    if (start < commander->first)
        start = commander->first;
    if (start < message->slot)
        start = message->slot;
    for (decree_slot slot = start; slot < end; slot++)
        *commander_votes(commander, slot) |= bit;
    return commander_decide(commander, outbox);
}

static struct decree_message *commander_send_p2a(const struct commander *commander, uint32_t member,
                                                 decree_slot first, decree_slot last,
                                                 struct outbox *outbox)
{
    struct decree_message *message = outbox_message(outbox, DECREE_P2A,
                                                    outbox->members.ids[member]);

    assert(first <= last);
    assert(first >= commander->first);
    assert(last < commander->next);
    assert(member < outbox->members.count);
    message->ballot = commander->ballot;
    message->round = outbox->epoch;
    message->slot = first;
    message->decided = commander->log->decided;
    message->pvalues = log_at(commander->log, first);
    message->pvalue_count = (uint32_t)(last - first + 1);
    return message;
}

static void commander_send_decision(const struct commander *commander, uint32_t members,
                                    struct outbox *outbox)
{
    for (uint32_t i = 0; i < outbox->members.count; i++) {
        struct decree_message *message;

        if (i == outbox->members.self || (members & (1u << i)) == 0)
            continue;
        message = outbox_message(outbox, DECREE_DECISION, outbox->members.ids[i]);
        message->ballot = commander->ballot;
        message->decided = commander->log->decided;
    }
}

/* Notes that the messages just sent have announced the latest decisions to all peers. */
static void commander_mark_announced(struct commander *commander, struct outbox *outbox)
{
    commander->announced = commander->log->decided;
    commander->origins = 0;
    outbox_timer(outbox, TIMER_ANNOUNCE, UINT64_MAX);
}

void commander_announce_all(struct commander *commander, struct outbox *outbox)
{
    commander_send_decision(commander, ALL_PEERS, outbox);
    commander_mark_announced(commander, outbox);
}

void commander_on_announce_timer(struct commander *commander, struct outbox *outbox)
{
    commander->origins = ALL_PEERS;
    outbox_timer(outbox, TIMER_ANNOUNCE, UINT64_MAX);
}

static uint64_t announce_wait_ns(const struct outbox *outbox)
{
    return outbox->config->heartbeat_every_ns / ANNOUNCE_PARTS;
}

static void commander_count_streak(struct commander *commander, const struct outbox *outbox)
{
    if (outbox->now_ns - commander->proposed_ns > announce_wait_ns(outbox))
        commander->streak = 0;
    else if (commander->streak < STREAK_MAX)
        commander->streak++;
    commander->proposed_ns = outbox->now_ns;
}

static void commander_announce(struct commander *commander, struct outbox *outbox)
{
    assert(commander->sent + 1 >= commander->next);
    if (commander->is_prompt && commander->streak < STREAK_MAX)
        commander->origins = ALL_PEERS;
    commander_send_decision(commander, commander->origins, outbox);
    if (commander->origins == ALL_PEERS)
        commander_mark_announced(commander, outbox);
    else if (outbox->timers_ns[TIMER_ANNOUNCE] == UINT64_MAX)
        outbox_timer(outbox, TIMER_ANNOUNCE, outbox->now_ns + announce_wait_ns(outbox));
    commander->origins = 0;
}

/* Skips the slots that were dropped from the log. These slots are decided, and need no p2a. */
static void commander_skip_decided(struct commander *commander)
{
    if (commander->sent < commander->log->first - 1)
        commander->sent = commander->log->first - 1;
}

/* Sends `member` the p2a again for overdue slots that lack its vote. Only the first range of
 * consecutive such slots is sent. */
static void commander_retry_member(const struct commander *commander, uint32_t member,
                                   struct outbox *outbox)
{
    const struct log *log = commander->log;
    decree_slot first = log->decided + 1, last;

    if (first < commander->first)
        first = commander->first;
    while (first <= commander->overdue &&
           (*commander_votes(commander, first) & (1u << member)) != 0)
        first++;
    if (first > commander->overdue)
        return;
    assert(commander->overdue < commander->next);
    last = log_run(log, first, commander->overdue, outbox->config->message_bytes_max);
    for (decree_slot slot = first + 1; slot <= last; slot++)
        if ((*commander_votes(commander, slot) & (1u << member)) != 0)
            last = slot - 1;
    commander_send_p2a(commander, member, first, last, outbox)->again = true;
}

static void commander_retry(struct commander *commander, struct outbox *outbox)
{
    assert(commander->overdue <= commander->sent);
    for (uint32_t i = 0; i < outbox->members.count; i++)
        if (i != outbox->members.self && outbox_has_messages(outbox, 1))
            commander_retry_member(commander, i, outbox);
    commander->overdue = commander->sent;
    commander->retry = false;
}

/* Sends p2a for the slots that were proposed since the last flush. Returns false if there was no
 * room for all messages. */
static bool commander_send_proposals(struct commander *commander, struct outbox *outbox)
{
    assert(commander->sent + 1 >= commander->log->first);
    while (commander->sent + 1 < commander->next) {
        decree_slot first = commander->sent + 1;
        decree_slot last = log_run(commander->log, first, commander->next - 1,
                                   outbox->config->message_bytes_max);

        assert(last >= first);
        if (!outbox_has_messages(outbox, OUTBOX_STEP_MESSAGES))
            return false;
        /* A follower votes at most log->window slots beyond the last decision that it knows. If
         * this p2a goes further, the follower must learn the latest decisions first, from a
         * separate message. */
        if (last > commander->announced + commander->log->window)
            commander_announce_all(commander, outbox);
        for (uint32_t i = 0; i < outbox->members.count; i++)
            if (i != outbox->members.self)
                (void)commander_send_p2a(commander, i, first, last, outbox);
        commander->sent = last;
        commander_mark_announced(commander, outbox);
    }
    return true;
}

bool commander_flush(struct commander *commander, struct outbox *outbox)
{
    if (commander->retry)
        commander_retry(commander, outbox);
    commander_skip_decided(commander);
    if (commander->sent + 1 < commander->next && outbox->timers_ns[TIMER_VOTE] == UINT64_MAX)
        outbox_timer(outbox, TIMER_VOTE, outbox->now_ns + outbox->config->heartbeat_every_ns);
    if (commander->sent + 1 < commander->next)
        commander_count_streak(commander, outbox);
    if (!commander_send_proposals(commander, outbox))
        return false;
    if (commander->announced >= commander->log->decided)
        return true;
    if (!outbox_has_messages(outbox, OUTBOX_STEP_MESSAGES))
        return false;
    commander_announce(commander, outbox);
    return true;
}

void commander_on_timer(struct commander *commander, struct outbox *outbox)
{
    decree_slot decided = commander->log->decided;
    uint64_t interval_ns;

    if (decided > commander->reached || decided >= commander->overdue)
        commander->doublings = 0;
    else if (commander->doublings < RETRY_DOUBLINGS_MAX)
        commander->doublings++;
    commander->reached = decided;
    commander->retry = true;
    assert(commander->doublings <= RETRY_DOUBLINGS_MAX);
    interval_ns = outbox->config->heartbeat_every_ns << commander->doublings;
    outbox_timer(outbox, TIMER_VOTE,
                 decided + 1 < commander->next ? outbox->now_ns + interval_ns : UINT64_MAX);
}
