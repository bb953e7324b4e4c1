/* SPDX-License-Identifier: MIT */
/* check_log.c -- implements the checkers of the decided log; see check_log.h. */
#include "check_log.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "array.h"
#include "checksum.h"

/* ---- agreement: one table by slot of what was seen first ---- */

struct agreement_slot {
    bool known;
    unsigned node; /* the first node that reported this slot's decision */
    decree_node_id origin;
    uint64_t incarnation, sequence, sum;
};

void agreement_release(struct agreement *agreement)
{
    free(agreement->slots);
    *agreement = (struct agreement){0};
}

static struct agreement_slot slot_of(unsigned node, const struct decree_command *command)
{
    struct agreement_slot slot = {.known = true, .node = node, .origin = command->origin};

    slot.incarnation = command->incarnation;
    slot.sequence = command->sequence;
    if (command->value != NULL)
        slot.sum = checksum(command->value->data, command->value->size, 1);
    return slot;
}

static bool slot_same(const struct agreement_slot *a, const struct agreement_slot *b)
{
    return a->origin == b->origin && a->incarnation == b->incarnation &&
           a->sequence == b->sequence && a->sum == b->sum;
}

void agreement_on_decision(struct agreement *agreement, uint64_t now_ns, unsigned node,
                           decree_slot slot, const struct decree_command *command)
{
    struct agreement_slot seen = slot_of(node, command), *first;

    assert(slot > 0);
    ARRAY_EXTEND(agreement->slots, agreement->capacity, (size_t)slot + 1);
    first = &agreement->slots[slot];
    if (slot > agreement->highest)
        agreement->highest = slot;
    if (!first->known) {
        *first = seen;
        return;
    }
    if (!slot_same(first, &seen))
        verdict_fail(agreement->verdict, "agreement", now_ns,
                     "node %u: slot %" PRIu64 " is <%u,%" PRIu64 ",%" PRIu64
                     ">; expected <%u,%" PRIu64 ",%" PRIu64 ">, as at node %u",
                     node, slot, seen.origin, seen.incarnation, seen.sequence, first->origin,
                     first->incarnation, first->sequence, first->node);
}

/* ---- apply_order: one counter per node ---- */

void apply_order_on_boot(struct apply_order *order, unsigned node)
{
    assert(node >= 1 && node <= SIM_NODES_MAX);
    order->decided[node] = 0;
    order->to_apply[node] = false;
}

void apply_order_on_decision(struct apply_order *order, uint64_t now_ns, unsigned node,
                             decree_slot slot, const struct decree_command *command)
{
    assert(node >= 1 && node <= SIM_NODES_MAX);
    if (order->to_apply[node])
        verdict_fail(order->verdict, "apply_order", now_ns,
                     "node %u: slot %" PRIu64 " is decided; expected slot %" PRIu64
                     " to be applied first",
                     node, slot, order->decided[node]);
    if (slot != order->decided[node] + 1)
        verdict_fail(order->verdict, "apply_order", now_ns,
                     "node %u: slot %" PRIu64 " is handed out; expected slot %" PRIu64, node, slot,
                     order->decided[node] + 1);
    order->decided[node] = slot;
    order->to_apply[node] = command->origin != 0;
}

void apply_order_on_apply(struct apply_order *order, uint64_t now_ns, unsigned node,
                          decree_slot slot)
{
    assert(node >= 1 && node <= SIM_NODES_MAX);
    if (!order->to_apply[node] || slot != order->decided[node])
        verdict_fail(order->verdict, "apply_order", now_ns,
                     "node %u: slot %" PRIu64 " is applied; expected %s slot %" PRIu64, node, slot,
                     order->to_apply[node] ? "the command of" : "nothing after",
                     order->decided[node]);
    order->to_apply[node] = false;
}

/* ---- exactly_once: a table from both names of a command to the one slot that may hold it ---- */

void exactly_once_release(struct exactly_once *once)
{
    message_table_release(&once->slots);
}

static void exactly_once_add(struct exactly_once *once, uint64_t now_ns, unsigned node,
                             decree_slot slot, const struct message_name *key)
{
    decree_slot *first = message_table_at(&once->slots, 0, key);

    if (*first == 0)
        *first = slot;
    if (*first != slot)
        verdict_fail(once->verdict, "exactly_once", now_ns,
                     "node %u: %s <%" PRIu64 ",%" PRIu64 ",%" PRIu64 "> is in slot %" PRIu64
                     "; expected it in slot %" PRIu64 " only",
                     node, key->origin == 0 ? "operation" : "command", key->origin,
                     key->incarnation, key->sequence, slot, *first);
}

void exactly_once_on_decision(struct exactly_once *once, uint64_t now_ns, unsigned node,
                              decree_slot slot, const struct decree_command *command,
                              uint64_t operation)
{
    struct message_name name = {command->origin, command->incarnation, command->sequence};
    struct message_name inner = {0, 0, operation};

    assert(command->origin != 0);
    assert(slot > 0);
    exactly_once_add(once, now_ns, node, slot, &name);
    exactly_once_add(once, now_ns, node, slot, &inner);
}

/* ---- durability: the acknowledged operations, and those that each node has, both by slot ---- */

void durability_release(struct durability *durability)
{
    free(durability->slots);
    *durability = (struct durability){0};
}

void durability_on_acknowledged(struct durability *durability, uint64_t now_ns, uint64_t operation,
                                decree_slot slot)
{
    assert(operation > 0);
    ARRAY_EXTEND(durability->slots, durability->capacity, (size_t)slot + 1);
    if (slot == 0 || durability->slots[slot].acknowledged != 0) {
        verdict_fail(durability->verdict, "durability", now_ns,
                     "operation %" PRIu64 " is acknowledged at slot %" PRIu64
                     "; expected a slot of its own",
                     operation, slot);
        return;
    }
    durability->slots[slot].acknowledged = operation;
    durability->count++;
    if (slot > durability->highest)
        durability->highest = slot;
}

void durability_on_boot(struct durability *durability, unsigned node)
{
    assert(node >= 1 && node <= SIM_NODES_MAX);
    for (size_t slot = 0; slot < durability->capacity; slot++)
        durability->slots[slot].found[node] = 0;
}

void durability_on_decision(struct durability *durability, unsigned node, decree_slot slot,
                            uint64_t operation)
{
    assert(node >= 1 && node <= SIM_NODES_MAX);
    assert(slot > 0);
    ARRAY_EXTEND(durability->slots, durability->capacity, (size_t)slot + 1);
    durability->slots[slot].found[node] = operation;
}

void durability_finish(struct durability *durability, uint64_t now_ns, unsigned node)
{
    for (decree_slot slot = 1; slot <= durability->highest; slot++) {
        uint64_t promised = durability->slots[slot].acknowledged,
                 found = durability->slots[slot].found[node];

        if (promised == 0 || promised == found)
            continue;
        verdict_fail(durability->verdict, "durability", now_ns,
                     "node %u: slot %" PRIu64 " holds operation %" PRIu64
                     "; expected operation %" PRIu64 ", which was acknowledged there",
                     node, slot, found, promised);
        return;
    }
}

/* ---- ballots: the ballots of a node carry its name and only grow ---- */

void ballots_init(struct ballots *ballots, struct verdict *verdict)
{
    assert(verdict != NULL);
    *ballots = (struct ballots){.verdict = verdict};
    for (unsigned node = 1; node <= SIM_NODES_MAX; node++)
        ballots_on_member(ballots, node, node);
}

void ballots_on_member(struct ballots *ballots, unsigned node, decree_node_id member)
{
    assert(node >= 1 && node <= SIM_NODES_MAX);
    ballots->highest[node] = (struct decree_ballot){0, member};
}

void ballots_on_adopted(struct ballots *ballots, uint64_t now_ns, unsigned node,
                        struct decree_ballot ballot)
{
    struct decree_ballot highest = ballots->highest[node];

    assert(node >= 1 && node <= SIM_NODES_MAX);
    ballots->adopted++;
    if (ballot.round > ballots->top_round)
        ballots->top_round = ballot.round;
    if (ballot.node != highest.node || ballot.round <= highest.round)
        verdict_fail(ballots->verdict, "ballots", now_ns,
                     "node %u: adopted ballot %" PRIu64
                     ".n%u; expected one of its own above %" PRIu64 ".n%u",
                     node, ballot.round, ballot.node, highest.round, highest.node);
    ballots->highest[node] = ballot;
}
