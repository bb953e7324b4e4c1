/* SPDX-License-Identifier: MIT */
/* register_members.h -- the registers follow a change of members, and repair a node that has lost
 * records. For the engine: the log orders the configurations, and passes them in here.
 *
 *     settled   quorums of the voters
 *     moving    quorums of the voters before AND of the voters now; each voter copies the keys
 *     settled   when as many voters as the larger quorum has have a copy
 */
#ifndef DECREE_REGISTER_MEMBERS_H
#define DECREE_REGISTER_MEMBERS_H

#include <decree/register.h>

#include "membership.h"

struct register_members {
    struct membership
        now;      /* this node may be missing: then it answers nothing, and requests wait */
    uint64_t era; /* rises when a move begins; 0 before the first */
    /* While the registers move: the voters before, as a set of now; some may have left. 0: settled. */
    uint32_t voters_before;
    uint32_t prepare_quorum_before, vote_quorum_before;
};

/* Like a step, at any time: also before RESTORE. Configurations may be skipped or repeated, and after a
 * restart they begin with an earlier one. config.self stays this node's id. */
void registers_set_members(struct decree_registers *registers,
                           const struct register_members *members, uint64_t now_ns);

/* At any time: whether all members know runs (run.h), so that this node may propose new ones. At first it
 * may not. It votes for runs and completes them either way. */
void registers_allow_runs(struct decree_registers *registers, bool allowed);

/* At any time: whether all members know the kinds of marks (mark.h), so that this node may propose blanks
 * and mark losses. At first it may not. */
void registers_set_upgraded(struct decree_registers *registers, bool upgraded);

/* Returns about the memory of all keys and versions. The records of a REWRITE would be no larger. */
uint64_t registers_kept_bytes(const struct decree_registers *registers);

/* Returns true if the registers move, and this voter's copy is complete and durable. */
bool registers_have_moved(const struct decree_registers *registers);

/* Before any record: this node has lost records, so it is in doubt, and counts in no ordinary quorum. Its
 * next incarnation is at least the given one. */
void registers_doubt(struct decree_registers *registers, uint64_t incarnation);

/* After that, before RESTORE: a whole record of the damaged journal, oldest first. Any others may be
 * missing. Errors: NOMEM. */
int registers_salvage(struct decree_registers *registers, struct decree_value *record);

/* Like a step, in doubt: this node has the latest configuration, and begins to copy from all other
 * members. Does nothing if it has begun. */
void registers_begin_repair(struct decree_registers *registers, uint64_t now_ns);

/* Returns true if the salvaged records are durable in the new journal. */
bool registers_are_salvaged(const struct decree_registers *registers);

/* Returns true if they are, and the copy from all other members is complete and durable. */
bool registers_are_repaired(const struct decree_registers *registers);

/* Like a step: this node counts again. They are repaired; or they are salvaged, and a whole move has
 * begun and settled since the doubt began. */
void registers_end_doubt(struct decree_registers *registers, uint64_t now_ns);

#endif
