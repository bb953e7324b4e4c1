/* SPDX-License-Identifier: MIT */
/* lookup.c -- the two operations that read a register: get and history.
 *
 * GET asks the members for their votes. If a value was chosen before the question, every prepare
 * quorum has a vote for it. So the highest version found is no older than the latest
 * acknowledged set. That version is returned only when it is known to be chosen, so no later get
 * returns an older one. A get takes one round trip, or two if the first leaves open whether the
 * version is chosen (HELP in round.h).
 *
 * Both guarantees also hold for runs (run.h). A vote inside a run is chosen only after those
 * below it. An orphan may be ignored, because it was not chosen before the question.
 *
 * HISTORY finds the latest version, and then collects the versions up to it. Each takes a get,
 * unless this node's acceptor knows its decision. Versions without a value are left out. A
 * history begins after the last deletion. It ends before a version whose value is lost, and
 * fails if that is its first version.
 */
#include <assert.h>

#include "array.h"
#include "operation.h"

/* --- get --- */

void get_begin(struct decree_registers *registers, struct operation *operation)
{
    round_read(registers, operation->cell, &operation->round, operation->version);
}

static void get_on_chosen(struct decree_registers *registers, struct operation *operation)
{
    const struct round_vote *best = &operation->round.best;
    int error = operation_error_of(best);

    if (error == DECREE_COMPACTED && operation->version == 0)
        error = DECREE_NOT_FOUND;
    operation_finish(registers, operation, error, error == 0 ? best : NULL);
}

static void get_on_outcome(struct decree_registers *registers, struct operation *operation,
                           enum round_outcome outcome)
{
    switch (outcome) {
    case ROUND_NOTHING:
        operation_finish(registers, operation, DECREE_NOT_FOUND, NULL);
        return;
    case ROUND_CHOSEN:
        get_on_chosen(registers, operation);
        return;
    case ROUND_COMPACTED:
        if (operation->version != 0) {
            operation_finish(registers, operation, DECREE_COMPACTED, NULL);
            return;
        }
        round_pause(registers, &operation->round); /* a later version exists */
        return;
    case ROUND_REFUSED:
        round_pause(registers, &operation->round);
        return;
    case ROUND_RESUMED:
        round_read(registers, operation->cell, &operation->round, operation->version);
        return;
    case ROUND_BLANK:
    case ROUND_DONE:
    case ROUND_GOES_ON:
        break;
    }
    assert(false); /* a get's rounds never end this way */
}

/* --- history --- */

static uint32_t history_limit(const struct operation *operation)
{
    if (operation->limit == 0 || operation->limit > DECREE_REGISTER_HISTORY_MAX)
        return DECREE_REGISTER_HISTORY_MAX;
    return operation->limit;
}

static bool history_make_room(struct operation *operation)
{
    return ARRAY_RESERVE(operation->found, operation->found_room, operation->found_count + 1, 16);
}

/* Adds a version to the result of a history. Returns false if it does not fit, so that the history
 * ends before it. */
static bool history_add(struct operation *operation, uint64_t version, struct decree_value *value)
{
    if (operation->found_count == history_limit(operation) ||
        (operation->found_count > 0 &&
         operation->found_bytes + value->size > DECREE_REGISTER_HISTORY_BYTES_MAX))
        return false;
    if (!history_make_room(operation))
        return false;
    operation->found[operation->found_count++] = (struct decree_register_version){
        .version = version, .value = decree_value_ref(value)};
    operation->found_bytes += value->size;
    operation->at = version + 1;
    return true;
}

/* Advances a history to `version`, past versions that are compacted or empty. It never skips the
 * latest version. The latest version was found at the beginning, and belongs to the history even if
 * it has been dropped since. */
static void history_skip_to(struct operation *operation, uint64_t version)
{
    uint64_t last = operation->seen.version;

    if (version > operation->at)
        operation->at = version < last || operation->at > last ? version : last;
}

/* Returns the chosen value of a version if this node knows it, and otherwise NULL. */
static struct decree_value *history_known_value(const struct operation *operation, uint64_t version)
{
    const struct cell_version *known = cell_find(operation->cell, version);

    if (version == operation->seen.version)
        return mark_has_value(operation->seen.mark) ? operation->seen.value : NULL;
    return known != NULL && known->decided && mark_has_value(known->mark) ? known->value : NULL;
}

static void history_end_at_loss(struct decree_registers *registers, struct operation *operation)
{
    operation_finish(registers, operation, operation->found_count > 0 ? 0 : DECREE_CORRUPT, NULL);
}

/* Adds versions to the history, from operation->at on, until one needs a question to the
 * members. */
static void history_walk(struct decree_registers *registers, struct operation *operation)
{
    operation->step = STEP_LOOK;
    history_skip_to(operation, operation->cell->first);
    while (operation->at <= operation->seen.version) {
        struct decree_value *value = history_known_value(operation, operation->at);

        if (value == NULL && operation->at == operation->seen.version) {
            history_end_at_loss(registers, operation);
            return;
        }
        if (value == NULL) {
            operation->round.refusals = 0;
            operation_stop_contending(registers, operation);
            round_read(registers, operation->cell, &operation->round, operation->at);
            return;
        }
        if (!history_add(operation, operation->at, value))
            break;
    }
    operation_finish(registers, operation, 0, NULL);
}

static void history_begin(struct decree_registers *registers, struct operation *operation)
{
    round_read(registers, operation->cell, &operation->round, 0);
}

static void history_begin_behind(struct operation *operation, uint64_t deletion)
{
    while (operation->found_count > 0)
        decree_value_unref(operation->found[--operation->found_count].value);
    operation->found_bytes = 0;
    operation->at = deletion + 1;
}

static void history_on_chosen(struct decree_registers *registers, struct operation *operation)
{
    const struct round_vote *best = &operation->round.best;

    if (operation->step == STEP_FIRST && mark_is(best->mark, MARK_DELETION)) {
        operation_finish(registers, operation, DECREE_NOT_FOUND, NULL);
        return;
    }
    if (operation->step != STEP_FIRST && mark_is(best->mark, MARK_LOSS)) {
        history_end_at_loss(registers, operation);
        return;
    }
    if (operation->step == STEP_FIRST) {
        round_vote_set(&operation->seen, best);
        history_skip_to(operation, operation->round.first);
    } else if (mark_is(best->mark, MARK_DELETION)) {
        history_begin_behind(operation, best->version);
    } else if (!history_add(operation, best->version, best->value)) {
        operation->at = UINT64_MAX; /* the history is full */
    }
    history_walk(registers, operation);
}

static void history_on_compacted(struct decree_registers *registers, struct operation *operation)
{
    uint64_t first = operation->round.first;

    history_skip_to(operation, first > operation->at ? first : operation->at + 1);
    history_walk(registers, operation);
}

static void history_on_nothing(struct decree_registers *registers, struct operation *operation)
{
    if (operation->step == STEP_FIRST) {
        operation_finish(registers, operation, DECREE_NOT_FOUND, NULL);
        return;
    }
    history_skip_to(operation,
                    operation->round.next != 0 ? operation->round.next : operation->seen.version);
    history_walk(registers, operation);
}

static void history_on_outcome(struct decree_registers *registers, struct operation *operation,
                               enum round_outcome outcome)
{
    bool first = operation->step == STEP_FIRST;

    switch (outcome) {
    case ROUND_NOTHING:
        history_on_nothing(registers, operation);
        return;
    case ROUND_CHOSEN:
        /* If there is no memory for even one version, try again later. A history may be cut short,
         * but an empty one would tell the client that no version exists. */
        if (first && !history_make_room(operation))
            round_pause(registers, &operation->round);
        else
            history_on_chosen(registers, operation);
        return;
    case ROUND_COMPACTED:
        if (first)
            round_pause(registers, &operation->round); /* a later version exists */
        else
            history_on_compacted(registers, operation);
        return;
    case ROUND_REFUSED:
        round_pause(registers, &operation->round);
        return;
    case ROUND_RESUMED:
        round_read(registers, operation->cell, &operation->round, first ? 0 : operation->at);
        return;
    case ROUND_BLANK:
    case ROUND_DONE:
    case ROUND_GOES_ON:
        break;
    }
    assert(false); /* a history's rounds never end this way */
}

const struct operation_rules get_rules = {.begin = get_begin, .on_outcome = get_on_outcome};
const struct operation_rules history_rules = {.begin = history_begin,
                                              .on_outcome = history_on_outcome};
