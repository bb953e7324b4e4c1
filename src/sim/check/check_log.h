/* SPDX-License-Identifier: MIT */
/* check_log.h -- the checkers of the decided log, one for each property. A checker without an init
 * function begins all zero, except for its verdict.
 */
#ifndef DECREE_SIM_CHECK_LOG_H
#define DECREE_SIM_CHECK_LOG_H

#include <decree/paxos.h>

#include "message_table.h"
#include "network.h"
#include "verdict.h"

/* ---- agreement ----
 *
 * A slot holds the same command at every node, in every run of every node.
 *
 * This is invariant R1 of "Paxos Made Moderately Complex", seen from outside. The first node that
 * reports a slot's decision fixes it for all. */

struct agreement_slot;

struct agreement {
    struct verdict *verdict;
    struct agreement_slot *slots; /* indexed by slot; index 0 is not used */
    size_t capacity;
    decree_slot highest;
};

void agreement_release(struct agreement *agreement);

/* Call this when a node reports the decision of a slot. */
void agreement_on_decision(struct agreement *agreement, uint64_t now_ns, unsigned node,
                           decree_slot slot, const struct decree_command *command);

/* ---- apply_order ----
 *
 * After each start, a node reports the decisions of slots 1, 2, 3, ... without gaps, each once.
 *
 * The machine gets exactly the command that was just reported for that slot, and it gets no
 * no-ops. */

struct apply_order {
    struct verdict *verdict;
    /* the last slot that each node has reported since its start */
    decree_slot decided[SIM_NODES_MAX + 1];
    bool to_apply[SIM_NODES_MAX + 1]; /* the last decision is a command that was not applied yet */
};

/* Call this when a node starts. */
void apply_order_on_boot(struct apply_order *order, unsigned node);

void apply_order_on_decision(struct apply_order *order, uint64_t now_ns, unsigned node,
                             decree_slot slot, const struct decree_command *command);

void apply_order_on_apply(struct apply_order *order, uint64_t now_ns, unsigned node,
                          decree_slot slot);

/* ---- exactly_once ----
 *
 * No command is in the log twice.
 *
 * A command is identified both by the name that the core gives it, <origin, incarnation, sequence>,
 * and by the number of the client's operation inside it. The same slot may be seen again, at
 * another node or after a restart. */

struct exactly_once {
    struct verdict *verdict;
    /* The slot of each decided command. A command has two entries: one under its own name
     * (origin, incarnation, sequence), and one under (0, 0, the number of the client's
     * operation). */
    struct message_table slots;
};

void exactly_once_release(struct exactly_once *once);

/* Call this when a command other than a no-op is decided. `operation` is the number of the
 * client's operation that the command carries. These numbers begin at 1. */
void exactly_once_on_decision(struct exactly_once *once, uint64_t now_ns, unsigned node,
                              decree_slot slot, const struct decree_command *command,
                              uint64_t operation);

/* ---- durability ----
 *
 * After all nodes have restarted, each one has every acknowledged operation in its slot. */

struct durability_slot {
    uint64_t acknowledged; /* the operation that was acknowledged to a client; 0: none */
    /* the operation that each node has reported for this slot since its start */
    uint64_t found[SIM_NODES_MAX + 1];
};

struct durability {
    struct verdict *verdict;
    struct durability_slot *slots;
    size_t capacity;
    decree_slot highest; /* the highest acknowledged slot */
    uint64_t count;      /* the number of acknowledged operations */
};

void durability_release(struct durability *durability);

/*
 * Call this when a client learns that its operation was applied at this slot. Operations count from
 * 1.
 */
void durability_on_acknowledged(struct durability *durability, uint64_t now_ns, uint64_t operation,
                                decree_slot slot);

/* Call this when a node starts. It must then report all decisions again. */
void durability_on_boot(struct durability *durability, unsigned node);

void durability_on_decision(struct durability *durability, unsigned node, decree_slot slot,
                            uint64_t operation);

/* Checks at the end of the run that the node has every operation that was ever acknowledged. */
void durability_finish(struct durability *durability, uint64_t now_ns, unsigned node);

/* ---- ballots ----
 *
 * A ballot is adopted only once, even across crashes. So no node leads twice under one number. */

struct ballots {
    struct verdict *verdict;
    /* The highest ballot that each node has adopted. */
    struct decree_ballot highest[SIM_NODES_MAX + 1];
    uint64_t adopted;   /* counts all adoptions, which are the changes of leader */
    uint64_t top_round; /* the highest round in which any node has led */
};

void ballots_init(struct ballots *ballots, struct verdict *verdict);

/* Call this when the node begins to run a new member. Before the first call, the checker assumes
 * that the member's id is the node's number. */
void ballots_on_member(struct ballots *ballots, unsigned node, decree_node_id member);

/* Call this when the node has finished phase 1, and leads in this ballot. */
void ballots_on_adopted(struct ballots *ballots, uint64_t now_ns, unsigned node,
                        struct decree_ballot ballot);

#endif
