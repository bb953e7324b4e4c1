/* SPDX-License-Identifier: MIT */
/* resolve.c -- finds the outcome of a version with an undecided vote, for a copy (copy.c). It
 * prepares the version, with one of these results:
 *
 *     chosen      This node's acceptor learns the value, and records it.
 *     nothing     No lower ballot can choose a value any more, which a mere query would not ensure.
 *                 If a blank was found, it is proposed again. If the chosen value is lost, a
 *                 MARK_LOSS is proposed (LOSS in copy.c).
 *     compacted   The acceptor learns the key's latest version, and drops this version too.
 */
#include <assert.h>

#include "operation.h"
#include "run.h"

static void resolve_begin(struct decree_registers *registers, struct operation *operation)
{
    assert(operation->copy != NULL);
    if (operation->step == STEP_FIRST)
        round_prepare(registers, operation->cell, &operation->round, operation->version);
    else
        round_read(registers, operation->cell, &operation->round, 0);
}

void resolve_end(struct decree_registers *registers, struct operation *operation)
{
    struct copy *copy = operation->copy;
    uint32_t place = 0;

    while (place < copy->resolution_count && copy->resolutions[place] != operation)
        place++;
    assert(place < copy->resolution_count);
    copy->resolutions[place] = copy->resolutions[--copy->resolution_count];
    if (copy->due_ns == UINT64_MAX)
        copy->due_ns = 0;
    assert(operation->askers == NULL);
    assert(registers->open > 0);
    registers->open--;
    operation_free(registers, operation);
}

/* Makes the copy skip the empty versions directly below this operation's version, which has
 * turned out to be empty. The operation has prepared the whole run, so these versions are
 * resolved too. */
static void resolve_skip_empty(const struct operation *resolution)
{
    struct copy *copy = resolution->copy;
    const struct run *run = resolution->round.run;
    uint64_t lowest;

    if (run == NULL || copy->cell != resolution->cell)
        return;
    lowest = run_empty_from(run);
    assert(copy->below <= resolution->version);
    for (uint64_t version = lowest; version < resolution->version; version++) {
        const struct cell_version *known = cell_find(copy->cell, version);

        /* This version was chosen but lacks its value, so it is not skipped; see LOSS in copy.c. */
        if (known != NULL && known->was_chosen)
            lowest = version + 1;
    }
    if (lowest < copy->below)
        copy->below = lowest;
}

void resolve_learn(struct decree_registers *registers, struct operation *operation)
{
    const struct round_vote *best = &operation->round.best;
    struct register_record record = register_record_of(operation->cell, REGISTER_LEARNED,
                                                       best->version, best->ballot);

    assert(best->decided);
    record.mark = best->mark;
    record.value = best->value->data;
    record.value_size = best->value->size;
    (void)register_acceptor_adopt(&registers->acceptor, operation->cell, &record);
}

/* Carries out any compaction of the key that is due. Then returns true if the operation's version
 * needs no more work: this node knows its decision, or has dropped it and recorded that. On a busy
 * key, another proposer has often done the work. */
static bool resolve_conclude(struct decree_registers *registers, struct operation *operation)
{
    uint64_t first = operation->step == STEP_LAST ? operation->version + 1 : 0;
    const struct cell_version *version;

    if (register_acceptor_compact(&registers->acceptor, operation->cell, first) != 0)
        return false;
    version = cell_find(operation->cell, operation->version);
    return operation->version < operation->cell->first || (version != NULL && version->decided);
}

/* Handles a version for which phase 1 has found no value. If a value was once chosen there, this
 * proposes to record it as lost. Otherwise, if the highest vote is a placeholder (BLANKS in mark.h),
 * this proposes it again. Returns true if it has proposed either. */
static bool resolve_mark(struct decree_registers *registers, struct operation *operation)
{
    const struct cell_version *known = cell_find(operation->cell, operation->version);
    struct decree_register_mark mark = operation->round.best.mark;

    if (known != NULL && known->was_chosen)
        mark = mark_of_kind(operation->mark, MARK_LOSS);
    else if (!mark_is_blank(mark))
        return false;
    round_propose_mark(registers, operation->cell, &operation->round, operation->version, mark);
    return true;
}

static void resolve_on_outcome(struct decree_registers *registers, struct operation *operation,
                               enum round_outcome outcome)
{
    bool is_empty = outcome == ROUND_NOTHING && operation->step == STEP_FIRST;

    if (is_empty && resolve_mark(registers, operation))
        return;
    if (outcome == ROUND_CHOSEN)
        resolve_learn(registers, operation);
    if (is_empty)
        resolve_skip_empty(operation);
    if (outcome == ROUND_COMPACTED)
        operation->step = STEP_LAST;
    if (resolve_conclude(registers, operation) || is_empty || outcome == ROUND_BLANK)
        resolve_end(registers, operation);
    else if (outcome == ROUND_RESUMED)
        resolve_begin(registers, operation);
    else
        round_pause(registers, &operation->round);
}

const struct operation_rules resolve_rules = {.begin = resolve_begin,
                                              .on_outcome = resolve_on_outcome};
