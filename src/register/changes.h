/* SPDX-License-Identifier: MIT */
/* changes.h -- the versions that this node has recently voted for or learned, oldest first.
 *
 * Each change has a position, which counts from 0 at each start. The oldest changes are dropped when all
 * peers have confirmed them, or for lack of room. A peer that needs a dropped change gets a list of all
 * versions instead (catch_up.h).
 */
#ifndef DECREE_REGISTER_CHANGES_H
#define DECREE_REGISTER_CHANGES_H

#include "cell.h"

struct change {
    struct decree_value *name; /* the key; the change holds a reference on it */
    uint64_t version;
};

/* The recent changes. If this struct is all zeros, it stores no changes and only counts them. */
struct changes {
    struct change *ring;
    uint32_t capacity, capacity_max; /* powers of two, or 0 */
    uint64_t first, end;             /* The changes at the positions [first, end) are kept. */
};

void changes_release(struct changes *changes);
void changes_add(struct changes *changes, const struct cell *cell, uint64_t version);
/* Drops the changes before this position, which is at most end. */
void changes_drop(struct changes *changes, uint64_t position);
/* Returns the change at a position that is still kept. It is borrowed until the next add or
 * drop. */
const struct change *changes_at(const struct changes *changes, uint64_t position);

#endif
