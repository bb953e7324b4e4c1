/* SPDX-License-Identifier: MIT */
/* forget.c -- implements the operation "forget", which asks all acceptors to drop a key's
 * versions below a given one. It first finds the latest version, because that one is never
 * dropped; see COMPACTION in register_acceptor.h. */
#include <assert.h>

#include "operation.h"

static void forget_begin(struct decree_registers *registers, struct operation *operation)
{
    round_read(registers, operation->cell, &operation->round, 0);
}

static void forget_on_outcome(struct decree_registers *registers, struct operation *operation,
                              enum round_outcome outcome)
{
    uint64_t latest = operation->round.best.version;

    switch (outcome) {
    case ROUND_NOTHING:
        operation_finish(registers, operation, DECREE_NOT_FOUND, NULL);
        return;
    case ROUND_CHOSEN:
        if (mark_is(operation->round.best.mark, MARK_DELETION)) {
            operation_finish(registers, operation, DECREE_NOT_FOUND, NULL);
            return;
        }
        operation->step = STEP_LAST;
        round_vote_set(&operation->seen, &operation->round.best);
        round_compact(registers, operation->cell, &operation->round,
                      operation->version < latest ? operation->version : latest);
        return;
    case ROUND_DONE:
        assert(operation->step == STEP_LAST);
        operation_finish(registers, operation, 0, NULL);
        return;
    case ROUND_COMPACTED:
    case ROUND_REFUSED:
        round_pause(registers, &operation->round);
        return;
    case ROUND_RESUMED:
        round_read(registers, operation->cell, &operation->round, 0);
        return;
    case ROUND_BLANK:
    case ROUND_GOES_ON:
        break;
    }
    assert(false); /* a forget's rounds never end this way */
}

const struct operation_rules forget_rules = {.begin = forget_begin,
                                             .on_outcome = forget_on_outcome};
