/* SPDX-License-Identifier: MIT */
/* check_configurations.h -- checks two rules that must hold while members change, restart and are
 * repaired. Each decided slot has the votes of a vote quorum of its own configuration, in one
 * ballot. And each start of a member has a higher number ("incarnation") than its earlier ones.
 *
 * The checker follows the configurations by itself, from the bytes of the decided commands. */
#ifndef DECREE_SIM_CHECK_CONFIGURATIONS_H
#define DECREE_SIM_CHECK_CONFIGURATIONS_H

#include <decree/paxos.h>

#include "message_table.h"
#include "verdict.h"

struct configurations_vote;

struct configurations {
    struct verdict *verdict;
    /* The members that decide the next slot. The field `notes`, which has extra data such as their
     * addresses, stays empty. */
    struct decree_members members;
    decree_slot decided;
    bool is_forced; /* an operator recovers the cluster, so slots are decided without votes */
    struct configurations_vote *votes; /* the votes in slots that are not decided yet */
    size_t vote_count, vote_capacity;
    struct message_table incarnations; /* the latest incarnation of each member */
};

/* The first members have the ids 1 to `count`. A vote_quorum of 0 means a majority. */
void configurations_init(struct configurations *checker, struct verdict *verdict, uint32_t count,
                         uint32_t vote_quorum);
void configurations_release(struct configurations *checker);

void configurations_on_vote(struct configurations *checker, decree_node_id member,
                            struct decree_ballot ballot, decree_slot slot);

/* Checks that a quorum has voted in a decided slot. Returns true if the slot's command begins a
 * new configuration. A slot that was reported before is ignored, and the result is false. */
bool configurations_on_decision(struct configurations *checker, uint64_t now_ns, decree_slot slot,
                                const struct decree_command *command);

/* Call this once for each start of a member, if the member then takes part in the protocol. */
void configurations_on_run(struct configurations *checker, uint64_t now_ns, decree_node_id member,
                           uint64_t incarnation);

#endif
