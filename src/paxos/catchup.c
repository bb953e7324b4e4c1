/* SPDX-License-Identifier: MIT */
/* catchup.c -- asks peers for missing decisions, and answers their requests; see catchup.h. */
#include "catchup.h"

#include <assert.h>

/* One answer to a peer that catches up carries at most this many slots. */
#define CATCHUP_SLOTS 4096u

/* The wait before this node asks for missing decisions grows to at most this many heartbeat
 * intervals. */
#define GRACE_HEARTBEATS_MAX 32u

static bool catchup_member_is_ahead(const struct catchup *catchup, uint32_t member)
{
    return catchup->decided[member] > catchup->log->decided;
}

static bool catchup_is_waiting(const struct outbox *outbox)
{
    return outbox->timers_ns[TIMER_CATCH_UP] != UINT64_MAX;
}

static void catchup_set_grace(struct catchup *catchup, uint64_t grace_ns,
                              const struct outbox *outbox)
{
    uint64_t least_ns = outbox->config->heartbeat_every_ns / 4;
    uint64_t most_ns = outbox->config->heartbeat_every_ns * GRACE_HEARTBEATS_MAX;

    if (grace_ns < least_ns)
        grace_ns = least_ns;
    catchup->grace_ns = grace_ns < most_ns ? grace_ns : most_ns;
}

void catchup_note(struct catchup *catchup, const struct decree_message *message,
                  struct outbox *outbox)
{
    uint32_t member = membership_index(&outbox->members, message->from);

    assert(member < outbox->members.count);
    if (message->decided > catchup->decided[member])
        catchup->decided[member] = message->decided;
    if (!catchup_member_is_ahead(catchup, member) || catchup_is_waiting(outbox) ||
        catchup->is_guest)
        return;
    catchup->waited_ns = outbox->now_ns;
    outbox_timer(outbox, TIMER_CATCH_UP, outbox->now_ns + catchup->grace_ns);
}

/* Asks the next member that has decided more than this node. Returns false if there is none. */
static bool catchup_ask(struct catchup *catchup, struct outbox *outbox)
{
    for (uint32_t i = 1; i <= outbox->members.count; i++) {
        uint32_t member = (catchup->turn + i) % outbox->members.count;
        struct decree_message *message;

        if (member == outbox->members.self || !catchup_member_is_ahead(catchup, member))
            continue;
        message = outbox_message(outbox, DECREE_CATCH_UP, outbox->members.ids[member]);
        message->slot = catchup->log->decided + 1;
        message->count = message->slot == catchup->asked;
        catchup->asked = message->slot;
        message->last = catchup->decided[member];
        message->decided = catchup->log->decided;
        catchup->turn = member;
        outbox_trace(outbox, DECREE_TRACE_CATCHING_UP, message->to, (struct decree_ballot){0},
                     message->slot, 0);
        return true;
    }
    return false;
}

static void catchup_ask_and_wait(struct catchup *catchup, struct outbox *outbox)
{
    uint64_t heartbeat_ns = outbox->config->heartbeat_every_ns;
    uint64_t wait_ns = catchup->grace_ns > heartbeat_ns ? catchup->grace_ns : heartbeat_ns;
    bool asked = catchup_ask(catchup, outbox);

    if (!asked)
        catchup->asked = 0;
    outbox_timer(outbox, TIMER_CATCH_UP, asked ? outbox->now_ns + wait_ns : UINT64_MAX);
}

/* Adapts how long this node waits before it asks for missing decisions, after some have arrived
 * without being asked for. The new wait is twice the time that they took to arrive, but at least
 * half of the old wait. catchup_set_grace() keeps it within fixed limits. */
static void catchup_on_unasked(struct catchup *catchup, struct outbox *outbox)
{
    uint64_t twice_ns = catchup_is_waiting(outbox) ? 2 * (outbox->now_ns - catchup->waited_ns) : 0;
    uint64_t half_ns = catchup->grace_ns / 2;

    catchup_set_grace(catchup, twice_ns > half_ns ? twice_ns : half_ns, outbox);
    catchup->asked = 0;
    if (catchup_is_waiting(outbox))
        outbox_timer(outbox, TIMER_CATCH_UP, outbox->now_ns + catchup->grace_ns);
}

void catchup_on_progress(struct catchup *catchup, bool answered, struct outbox *outbox)
{
    if (catchup->log->decided == catchup->reached)
        return;
    assert(catchup->reached < catchup->log->decided);
    catchup->reached = catchup->log->decided;
    if (!answered || catchup->asked == 0) {
        catchup_on_unasked(catchup, outbox);
    } else if (catchup->reached >= catchup->asked) {
        catchup_set_grace(catchup, catchup->grace_ns / 2, outbox);
        /* Step back in the rotation, so that the peer that has just answered is asked again. */
        catchup->turn += outbox->members.count - 1;
        catchup_ask_and_wait(catchup, outbox);
    }
    catchup->reached_ns = catchup->waited_ns = outbox->now_ns;
}

void catchup_on_timer(struct catchup *catchup, struct outbox *outbox)
{
    if (!outbox_has_messages(outbox, 1))
        return;
    if (catchup->asked != 0)
        catchup_set_grace(catchup, 2 * catchup->grace_ns, outbox);
    catchup_ask_and_wait(catchup, outbox);
}

void catchup_on_catch_up(struct catchup *catchup, const struct decree_message *message,
                         struct outbox *outbox)
{
    uint32_t member = membership_index(&outbox->members, message->from);

    assert(member < outbox->members.count);
    assert(message->slot > 0);
    catchup->wanted[member] = message->slot;
    catchup->wanted_last[member] = message->last;
    catchup->wanted_again[member] = message->count > 0;
}

void catchup_move(struct catchup *catchup, const uint32_t before[DECREE_MEMBERS_MAX])
{
    struct catchup old = *catchup;

    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++) {
        bool is_new = before[i] == DECREE_MEMBERS_MAX;

        catchup->decided[i] = is_new ? 0 : old.decided[before[i]];
        catchup->wanted[i] = is_new ? 0 : old.wanted[before[i]];
        catchup->wanted_last[i] = is_new ? 0 : old.wanted_last[before[i]];
        catchup->wanted_again[i] = !is_new && old.wanted_again[before[i]];
    }
    catchup->turn = 0;
}

bool catchup_is_again(const struct catchup *catchup, decree_node_id to, const struct outbox *outbox)
{
    uint32_t member = membership_index(&outbox->members, to);

    return member != DECREE_MEMBERS_MAX && catchup->wanted_again[member];
}

/* Handles a peer that asks for slots which this node has only in a snapshot. The first request
 * is ignored, because a snapshot is expensive to send, and another member may still have the
 * slots. The peer gets the snapshot when it asks again. */
static void catchup_give_none(const struct catchup *catchup, uint32_t member, struct outbox *outbox)
{
    decree_slot first = catchup->wanted[member];

    if (catchup->wanted_again[member])
        outbox->fetches[outbox->fetch_count++] = (struct decree_fetch){
            .to = outbox->members.ids[member], .first = first, .last = first - 1};
}

static void catchup_give(struct catchup *catchup, uint32_t member, struct outbox *outbox)
{
    const struct log *log = catchup->log;
    decree_slot first = catchup->wanted[member], last = catchup->wanted_last[member];
    decree_node_id to = outbox->members.ids[member];
    uint32_t slots = log->window < CATCHUP_SLOTS ? log->window : CATCHUP_SLOTS;
    struct decree_message *message;

    assert(member != outbox->members.self);
    assert(outbox->fetch_count < DECREE_MEMBERS_MAX);
    assert(log->loaded < log->first);
    if (last > log->decided)
        last = log->decided;
    if (last > first + slots - 1)
        last = first + slots - 1;
    if (first > last)
        return;
    if (first <= log->loaded) {
        catchup_give_none(catchup, member, outbox);
        return;
    }
    if (first < log->first) {
        if (last >= log->first)
            last = log->first - 1;
        /* Read no slot after log->settled, the last one whose decision is durable, from the
         * journal. For a later slot, the journal may still have an old vote instead of the decided
         * command. */
        if (last > log->settled)
            last = log->settled;
        if (first > last)
            return;
        outbox->fetches[outbox->fetch_count++] = (struct decree_fetch){
            .to = to, .first = first, .last = last};
        return;
    }
    last = log_run(log, first, last, outbox->config->message_bytes_max);
    assert(last >= first);
    assert(last <= log->decided);
    message = outbox_message(outbox, DECREE_DECISION, to);
    message->decided = log->decided;
    message->pvalues = log_at(log, first);
    message->pvalue_count = (uint32_t)(last - first + 1);
    message->again = catchup->wanted_again[member];
}

void catchup_flush(struct catchup *catchup, struct outbox *outbox)
{
    for (uint32_t i = 0; i < outbox->members.count; i++) {
        if (catchup->wanted[i] == 0 || !outbox_has_messages(outbox, 1))
            continue;
        catchup_give(catchup, i, outbox);
        catchup->wanted[i] = 0;
    }
}
