/* SPDX-License-Identifier: MIT */
/* set_version.c -- implements the set of a given version, which runs one instance of Paxos, from
 * prepare to accept.
 *
 * If the version has a vote already, the set completes that value instead of its own, and ends
 * with a conflict. But if both values have the same bytes, it succeeds. So a client that has
 * lost the answer can ask again.
 *
 * JUMPS. A set may jump over versions while another node holds the key (append.c) and does not
 * hear of the set. That node proposes its next append directly after the old latest version, and
 * a minority may vote for it. If that vote were completed later, the append would land below a
 * version that was set before it.
 *
 * To prevent this, a set that may jump first prepares the whole key, and completes the latest
 * version. It then has a quorum vote for a blank (mark.h) at the next version. All this happens
 * in the same ballot as the set's own value, which is higher than any ballot that was held
 * before.
 */
#include <assert.h>

#include "operation.h"

static void set_begin(struct decree_registers *registers, struct operation *operation)
{
    struct cell *cell = operation->cell;
    uint64_t known = cell->chosen > operation->seen.version ? cell->chosen
                                                            : operation->seen.version;
    bool may_jump = operation->version > known + 1;

    assert(operation->kind == DECREE_REGISTER_SET && operation->version != 0);
    operation->step = may_jump ? STEP_LOOK : STEP_FIRST;
    round_prepare(registers, cell, &operation->round, may_jump ? 0 : operation->version);
}

static void set_propose(struct decree_registers *registers, struct operation *operation)
{
    struct round_vote proposal = {.version = operation->version,
                                  .ballot = operation->round.ballot,
                                  .mark = operation->mark,
                                  .value = operation->value};

    assert(operation->step != STEP_PROPOSE);
    operation->step = STEP_PROPOSE;
    round_propose(registers, operation->cell, &operation->round, &proposal,
                  (struct decree_ballot){0});
}

/* Continues a set that may jump over versions, once the whole key is prepared and its latest
 * version is chosen. */
static void set_on_latest(struct decree_registers *registers, struct operation *operation)
{
    uint64_t next = operation->round.best.version + 1;

    round_vote_set(&operation->seen, &operation->round.best);
    if (operation->version < next) {
        set_begin(registers, operation);
    } else if (operation->version == next) {
        set_propose(registers, operation);
    } else {
        operation->step = STEP_SEAL;
        round_propose_mark(registers, operation->cell, &operation->round, next,
                           mark_of_kind(operation->mark, MARK_SKIP));
    }
}

static void set_on_chosen(struct decree_registers *registers, struct operation *operation)
{
    const struct round_vote *best = &operation->round.best;
    int error = operation_error_of(best);

    assert(operation->step == STEP_FIRST || operation->step == STEP_PROPOSE);
    if (error != 0)
        operation_finish(registers, operation, error, NULL);
    else
        operation_finish(registers, operation,
                         operation_has_bytes(operation, best->value) ? 0 : DECREE_CONFLICT, best);
}

/* Returns the round's outcome as a set with an explicit version should treat it. Before such a set
 * skips versions, it proposes a placeholder at the first of them (JUMPS above). Meanwhile a version
 * may turn out to be compacted, or a value may be chosen instead of the placeholder. Both mean that
 * another proposer has moved on, so they count as a refusal. */
static enum round_outcome set_outcome_of_jump(struct operation *operation,
                                              enum round_outcome outcome)
{
    bool jumps = operation->step == STEP_LOOK || operation->step == STEP_SEAL;

    if (!(jumps && outcome == ROUND_COMPACTED) &&
        !(operation->step == STEP_SEAL && outcome == ROUND_CHOSEN))
        return outcome;
    operation->round.refusals++;
    return ROUND_REFUSED;
}

static void set_on_outcome(struct decree_registers *registers, struct operation *operation,
                           enum round_outcome outcome)
{
    if (operation->step == STEP_LOOK && (outcome == ROUND_NOTHING || outcome == ROUND_CHOSEN)) {
        set_on_latest(registers, operation);
        return;
    }
    switch (set_outcome_of_jump(operation, outcome)) {
    case ROUND_NOTHING:
    case ROUND_BLANK:
        set_propose(registers, operation);
        return;
    case ROUND_CHOSEN:
        set_on_chosen(registers, operation);
        return;
    case ROUND_COMPACTED:
        operation_finish(registers, operation, DECREE_COMPACTED, NULL);
        return;
    case ROUND_REFUSED:
        round_pause(registers, &operation->round);
        return;
    case ROUND_RESUMED:
        set_begin(registers, operation);
        return;
    case ROUND_DONE:
    case ROUND_GOES_ON:
        break;
    }
    assert(false); /* a set's rounds never end this way */
}

const struct operation_rules set_rules = {.begin = set_begin, .on_outcome = set_on_outcome};
