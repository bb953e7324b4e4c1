/* SPDX-License-Identifier: MIT */
/* register_members.h -- lets the registers follow a change of members, and repairs those of a node
 * that has lost records. The engine passes in the configurations, in the order of the log. The
 * registers are in one of two states:
 *
 *     settled   A round needs a quorum of the voters.
 *     moving    A round needs a quorum of the old voters AND one of the new voters. Each new voter
 *               copies all keys.
 *
 * A change of voters begins a move. The move settles when enough new voters have a complete copy:
 * as many as the larger of the two quorums.
 */
#ifndef DECREE_REGISTER_MEMBERS_H
#define DECREE_REGISTER_MEMBERS_H

#include <decree/register.h>

#include "membership.h"

struct register_members {
    /* If this node is not among these members, it answers nothing, and requests wait. */
    struct membership now;
    /* This rises whenever the voters begin to copy the registers (a move in copy.c), as after a
     * change of voters. It is 0 before the first move. */
    uint64_t era;
    /* During a change of voters, this set has the previous voters, by their indexes in `now`. Some
     * of them may have left. It is 0 when the registers are settled. */
    uint32_t voters_before;
    uint32_t prepare_quorum_before, vote_quorum_before;
};

/* Sets the members. This counts as a step, and may be called at any time, even before RESTORE.
 * The caller may skip or repeat configurations. After a restart it may begin with an earlier one
 * than before. config.self stays this node's id. */
void registers_set_members(struct decree_registers *registers,
                           const struct register_members *members, uint64_t now_ns);

/* Sets whether this node proposes new runs, which are several versions in one proposal (run.h). The
 * default is false. It votes for runs and completes them either way. May be called at any time. */
void registers_allow_runs(struct decree_registers *registers, bool allowed);

/* Estimates the memory of all keys and versions. The records of a REWRITE would be no larger. */
uint64_t registers_kept_bytes(const struct decree_registers *registers);

/* Returns true if the voters are changing, and this voter's copy of the registers is complete and
 * durable. */
bool registers_have_moved(const struct decree_registers *registers);

/* Notes that this node has lost records, so that it counts in no ordinary quorum. Its next
 * incarnation is at least the given one. Call it before any record is passed in. */
void registers_require_repair(struct decree_registers *registers, uint64_t incarnation);

/* Takes in an intact record of the damaged journal, oldest first. Any other records may be missing.
 * Call it after registers_require_repair() and before RESTORE. Errors: NOMEM. */
[[nodiscard]] int registers_salvage(struct decree_registers *registers,
                                    struct decree_value *record);

/* Makes a node that has lost records begin to copy from all other members. The node must have the
 * latest configuration. This counts as a step, and does nothing if the copy has begun. */
void registers_begin_repair(struct decree_registers *registers, uint64_t now_ns);

/* Returns true if the records that registers_salvage() has rescued from the damaged journal are
 * durable in the new journal. */
bool registers_are_salvaged(const struct decree_registers *registers);

/* Returns true if the records rescued from the damaged journal are durable in the new one, and the
 * copy from all other members is complete and durable. */
bool registers_are_repaired(const struct decree_registers *registers);

/* Makes this node count in quorums again. This counts as a step. Call it when
 * registers_are_repaired() is true. It may also be called when registers_are_salvaged() is true,
 * provided that a whole move (copy.c) has begun and settled since registers_require_repair(). */
void registers_end_repair(struct decree_registers *registers, uint64_t now_ns);

#endif
