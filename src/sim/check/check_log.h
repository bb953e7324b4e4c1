/* SPDX-License-Identifier: MIT */
/* check_log.h -- the checkers of the decided log, one for each property. Unless it has a
 * function init, a checker begins all zero, but for its verdict. */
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
 * PMMC's invariant R1, seen from outside. The first node that hands out a slot fixes it for all. */

struct agreement_slot;

struct agreement {
    struct verdict *verdict;
    struct agreement_slot *slots; /* by slot; 0 is not used */
    size_t capacity;
    decree_slot highest;
};

void agreement_release(struct agreement *agreement);

/* node hands out what was decided in slot. */
void agreement_on_decision(struct agreement *agreement, uint64_t now_ns, unsigned node,
                           decree_slot slot, const struct decree_command *command);

/* ---- apply_order ----
 *
 * A run of a node hands out slots 1, 2, 3, ... without gaps, each once.
 *
 * What reaches the machine is what was handed out for that slot just before, and no-ops do not
 * reach it. */

struct apply_order {
    struct verdict *verdict;
    decree_slot decided[SIM_NODES_MAX + 1]; /* in this run of the node */
    bool to_apply[SIM_NODES_MAX + 1]; /* the last decision is a command that was not applied yet */
};

/* A run of the node begins. */
void apply_order_on_boot(struct apply_order *order, unsigned node);

void apply_order_on_decision(struct apply_order *order, uint64_t now_ns, unsigned node,
                             decree_slot slot, const struct decree_command *command);

void apply_order_on_apply(struct apply_order *order, uint64_t now_ns, unsigned node,
                          decree_slot slot);

/* ---- exactly_once ----
 *
 * No command is in the log twice.
 *
 * Neither by the name that the core gives it, <origin, incarnation, sequence>, nor by the number of
 * the client's operation inside. A slot that is seen again, at another node or after a restart, is
 * no second time. */

struct exactly_once {
    struct verdict *verdict;
    struct message_table slots; /* by the name of a command, and by <0, 0, operation> */
};

void exactly_once_release(struct exactly_once *once);

/* A command, not a no-op, is handed out. operation: the client's number inside it, from 1. */
void exactly_once_on_decision(struct exactly_once *once, uint64_t now_ns, unsigned node,
                              decree_slot slot, const struct decree_command *command,
                              uint64_t operation);

/* ---- durability ----
 *
 * What was acknowledged is there after everyone has restarted, at its slot, at every node. */

struct durability_slot {
    uint64_t acknowledged;             /* the operation that a client was told of; 0: none */
    uint64_t found[SIM_NODES_MAX + 1]; /* the operation that this run of the node holds */
};

struct durability {
    struct verdict *verdict;
    struct durability_slot *slots;
    size_t capacity;
    decree_slot highest; /* acknowledged */
    uint64_t count;      /* acknowledged */
};

void durability_release(struct durability *durability);

/* A client is told that its operation, from 1, was applied at slot. */
void durability_on_acknowledged(struct durability *durability, uint64_t now_ns, uint64_t operation,
                                decree_slot slot);

/* A run of the node begins: it has to show everything again. */
void durability_on_boot(struct durability *durability, unsigned node);

void durability_on_decision(struct durability *durability, unsigned node, decree_slot slot,
                            uint64_t operation);

/* The end of the run: node has to hold everything that was ever acknowledged. */
void durability_finish(struct durability *durability, uint64_t now_ns, unsigned node);

/* ---- ballots ----
 *
 * A ballot is adopted once, whatever crashes: nobody leads twice under one number. */

struct ballots {
    struct verdict *verdict;
    struct decree_ballot highest[SIM_NODES_MAX + 1]; /* adopted by that node */
    uint64_t adopted;                                /* how often in all: changes of leader */
};

void ballots_init(struct ballots *ballots, struct verdict *verdict);

/* The node runs a new member. Until this call, its member has the node's number as its id. */
void ballots_on_member(struct ballots *ballots, unsigned node, decree_node_id member);

/* Phase 1 of node is done: it leads in ballot. */
void ballots_on_adopted(struct ballots *ballots, uint64_t now_ns, unsigned node,
                        struct decree_ballot ballot);

#endif
