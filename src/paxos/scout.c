/* SPDX-License-Identifier: MIT */
/* scout.c -- collects the promises of phase 1. See scout.h, which also says where the paper's
 * "preempted" is handled. */
#include "scout.h"

#include <assert.h>
#include <string.h>

#include "ballot.h"

static struct decree_pvalue *scout_pvalue_at(const struct scout *scout, decree_slot slot)
{
    return &scout->pvalues[slot & (scout->window - 1)];
}

void scout_forget(struct scout *scout)
{
    if (!scout->holding)
        return;
    assert(scout->lowest <= scout->highest);
    for (uint32_t i = 0; i < scout->window && i <= scout->highest - scout->lowest; i++) {
        struct decree_pvalue *pvalue = scout_pvalue_at(scout, scout->lowest + i);

        decree_value_unref(pvalue->command.value);
        memset(pvalue, 0, sizeof(*pvalue));
    }
    scout->holding = false;
}

void scout_start(struct scout *scout, struct decree_ballot ballot, decree_slot decided,
                 struct outbox *outbox)
{
    assert(!scout->running);
    assert(!ballot_is_bottom(ballot));
    scout_forget(scout);
    scout->running = true;
    scout->claimed = false;
    scout->ballot = ballot;
    scout->base = scout->last = decided;
    scout->promised = 0;
    scout->moved_ns = outbox->now_ns;
    for (uint32_t i = 0; i < outbox->members.count; i++)
        scout->next[i] = decided + 1;
    outbox_trace(outbox, DECREE_TRACE_SCOUTING, ballot.node, ballot, decided + 1, 0);
}

void scout_stop(struct scout *scout, struct outbox *outbox)
{
    scout->running = false;
    scout_forget(scout);
    outbox_timer(outbox, TIMER_PREPARE, UINT64_MAX);
}

static void scout_send_p1a(struct scout *scout, uint32_t member, bool again, struct outbox *outbox)
{
    struct decree_message *message = outbox_message(outbox, DECREE_P1A,
                                                    outbox->members.ids[member]);

    assert(scout->claimed);
    assert(scout->running);
    assert(scout->next[member] > 0);
    message->ballot = scout->ballot;
    message->round = outbox->epoch;
    message->slot = scout->next[member];
    message->decided = scout->base;
    message->count = again;
}

/* Sends p1a to all other members. Even a retry goes to all of them, because a member
 * that has answered holds back its own phase 1 only while it keeps hearing from this scout. */
static void scout_ask_peers(struct scout *scout, bool again, struct outbox *outbox)
{
    assert((scout->promised & (1u << outbox->members.self)) != 0);
    outbox_timer(outbox, TIMER_PREPARE, outbox->now_ns + outbox->config->heartbeat_every_ns);
    if (!outbox_has_messages(outbox, DECREE_MEMBERS_MAX))
        return;
    for (uint32_t i = 0; i < outbox->members.count; i++)
        if (i != outbox->members.self)
            scout_send_p1a(scout, i, again, outbox);
}

void scout_on_timer(struct scout *scout, struct outbox *outbox)
{
    if (scout->running && scout->claimed)
        scout_ask_peers(scout, true, outbox);
}

/* Keeps the pvalue if it has the highest ballot so far for its slot. This computes the paper's
 * pmax, one pvalue at a time. */
static void scout_pmax(struct scout *scout, const struct decree_pvalue *pvalue)
{
    struct decree_pvalue *best = scout_pvalue_at(scout, pvalue->slot);

    if (pvalue->slot <= scout->base)
        return;
    assert(pvalue->slot <= scout->last);
    assert(pvalue->slot <= scout->base + scout->window);
    assert(best->slot == pvalue->slot || best->slot <= scout->base);
    if (best->slot == pvalue->slot && ballot_compare(best->ballot, pvalue->ballot) >= 0)
        return;
    decree_value_ref(pvalue->command.value);
    decree_value_unref(best->command.value);
    *best = *pvalue;
    if (!scout->holding || pvalue->slot < scout->lowest)
        scout->lowest = pvalue->slot;
    if (!scout->holding || pvalue->slot > scout->highest)
        scout->highest = pvalue->slot;
    scout->holding = true;
}

/* Returns true if this is the page of the p1b that the scout has asked for, and scout->pvalues has
 * room for its slots. */
static bool scout_page_fits(const struct scout *scout, const struct decree_message *message,
                            uint32_t member)
{
    decree_slot base = message->decided > scout->base ? message->decided : scout->base;
    decree_slot top = message->last;

    assert(member < DECREE_MEMBERS_MAX);
    if (message->slot != scout->next[member] || (scout->promised & (1u << member)) != 0)
        return false;
    if (message->pvalue_count > 0 && message->pvalues[message->pvalue_count - 1].slot > top)
        return false;
    return top <= base + scout->window;
}

/* Stores the pvalues of one page of a p1b. Returns true if the member has now reported all its
 * votes. */
static bool scout_take_page(struct scout *scout, const struct decree_message *message,
                            uint32_t member)
{
    decree_slot covered = message->last;

    assert(ballot_equal(message->ballot, scout->ballot));
    assert((scout->promised & (1u << member)) == 0);
    if (message->decided > scout->base)
        scout->base = message->decided;
    if (message->last > scout->last)
        scout->last = message->last;
    for (uint32_t i = 0; i < message->pvalue_count; i++)
        scout_pmax(scout, &message->pvalues[i]);
    if (message->pvalue_count > 0)
        covered = message->pvalues[message->pvalue_count - 1].slot;
    scout->next[member] = covered + 1;
    return covered >= message->last;
}

bool scout_on_p1b(struct scout *scout, const struct decree_message *message, struct outbox *outbox)
{
    uint32_t member = membership_index(&outbox->members, message->from);
    bool is_own = member == outbox->members.self;

    if (!scout->running || !ballot_equal(message->ballot, scout->ballot) ||
        !scout_page_fits(scout, message, member))
        return false;
    if (!is_own && !scout->claimed)
        return false; /* No peer has been asked yet. */
    scout->moved_ns = outbox->now_ns;
    if (!scout_take_page(scout, message, member)) {
        /* This node sends itself no request: receive_own_p1b() fetches its next page. */
        if (!is_own)
            scout_send_p1a(scout, member, false, outbox);
        return false;
    }
    scout->promised |= 1u << member;
    if (membership_is_prepare_quorum(&outbox->members, scout->promised))
        return true;
    if (is_own) {
        assert(!scout->claimed);
        scout->claimed = true;
        scout_ask_peers(scout, false, outbox);
    }
    return false;
}

const struct decree_pvalue *scout_pvalue(const struct scout *scout, decree_slot slot)
{
    const struct decree_pvalue *pvalue = scout_pvalue_at(scout, slot);

    assert(slot > scout->base);
    return pvalue->slot == slot ? pvalue : NULL;
}
