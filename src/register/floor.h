/* SPDX-License-Identifier: MIT */
/* floor.h -- saves memory by replacing the promises of many keys without a vote by one promise
 * for all keys, the floor.
 *
 * A proposer outside the cluster (an outsider) reads with a prepare, so each of its gets of an
 * absent key leaves a promise. An acceptor must keep its promises, but it may always refuse
 * more. So from time to time it promises the highest of these ballots for every key, and frees
 * the cells of the absent keys. An outsider with a lower ballot is refused once, and tries again
 * above the floor.
 *
 * The floor is stored as the ordinary promise of the key FLOOR_KEY, so journals, rewrites and
 * copies carry it. Its record comes after the records of the promises that it replaces. No cell
 * is freed while a member copies from this node, because that copy may have passed FLOOR_KEY
 * already, and would miss the new floor.
 *
 * The floor applies only to rounds below FLOOR_ROUNDS. The ballots of members are higher, so the
 * floor never refuses them.
 */
#ifndef DECREE_REGISTER_FLOOR_H
#define DECREE_REGISTER_FLOOR_H

#include "cell.h"

#define FLOOR_KEY "\0floor of promises"
#define FLOOR_ROUNDS (UINT64_C(1) << 24)
/* floor_sweep() frees the cells that hold only a promise when it finds at least this many of
 * them. */
#define FLOOR_CELLS_MIN 1024u

struct decree_registers;

/* Raises the key's promise to the floor, which is the promise for all keys, if that can affect this
 * message. Call it before the acceptor handles the message. */
void floor_apply(struct decree_registers *registers, struct cell *cell,
                 const struct decree_register_message *message);

/* Counts the cell if floor_sweep() could free it. Call it after a message or a restored record. */
void floor_count(struct decree_registers *registers, const struct cell *cell);

/* Frees the cells that hold only a promise below FLOOR_ROUNDS, if they are many. One promise for
 * all keys, the floor, replaces theirs. Call it at the end of a step. */
void floor_sweep(struct decree_registers *registers);

#endif
