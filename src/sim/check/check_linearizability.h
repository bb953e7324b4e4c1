/* SPDX-License-Identifier: MIT */
/* check_linearizability.h -- checks that each key behaves like one register whose reads and writes
 * happen one at a time.
 *
 * Each operation has to take effect at one moment between its call and its return. A key holds 0 at
 * first, and every written value is unique and not 0. So the check needs no search through all
 * orders, and is quick however many operations overlap.
 */
#ifndef DECREE_SIM_CHECK_LINEARIZABILITY_H
#define DECREE_SIM_CHECK_LINEARIZABILITY_H

#include <stddef.h>
#include <stdint.h>

#include "verdict.h"

/* The history of one key has at most this many operations, because the search keeps a bit for each
 * in a uint64_t. The clients then move on to another key. */
#define LINEARIZABILITY_OPERATIONS_MAX 64u

enum operation_kind {
    OPERATION_PUT = 1, /* writes a value */
    OPERATION_SWAP,    /* writes a value, and returns the previous one */
    OPERATION_READ     /* returns the key's value */
};

enum operation_outcome {
    OUTCOME_UNKNOWN = 0, /* The operation may take effect at any later time, or never. */
    OUTCOME_DONE,
    OUTCOME_NOTHING /* The operation certainly never takes effect. */
};

struct sim_operation {
    enum operation_kind kind;
    enum operation_outcome outcome;
    uint64_t number;       /* identifies the operation; the numbers begin at 1 */
    unsigned client, node; /* the client that made the call, and the node that it called */
    /* The positions of the call and of the return, in the order of all calls and returns of the
     * run. */
    uint64_t called, returned;
    uint64_t called_ns, returned_ns;
    /* `written` is the value that a PUT or SWAP writes. `seen` is the value that a finished SWAP or
     * READ has returned. */
    uint64_t written, seen;
};

/* Returns true if the operations, which are all on one key, have an order that explains all their
 * results. */
bool linearizable(const struct sim_operation *const *operations, size_t count);

/* Checks the operations on one key. If they are not linearizable, it fails the verdict with an
 * explanation. */
void linearizability_check(struct verdict *verdict, uint64_t now_ns, uint64_t key,
                           const struct sim_operation *const *operations, size_t count);

#endif
