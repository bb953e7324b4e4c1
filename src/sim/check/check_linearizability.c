/* SPDX-License-Identifier: MIT */
/* check_linearizability.c -- searches for a valid order of one key's operations, without
 * backtracking.
 *
 * Each value is written only once, so the operations form chains. A chain begins with a write
 * that does not depend on the previous value. Then come the reads of its value, the swap that
 * has seen that value, the reads of the swap's value, and so on. The order within a chain is
 * fixed, and no other operation can come between its links.
 *
 * An operation may come next in the order if it was called before any remaining operation
 * returned. The search takes any chain whose operations may all come next. That choice is never
 * wrong: no remaining operation depends on the chain's last value, and the remaining operations
 * then have fewer others to wait for.
 *
 * A write is left out if its outcome is unknown and nobody saw its value. Even if it took
 * effect, no operation read it, so the history looks the same without it.
 */
#include "check_linearizability.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

struct linearization {
    const struct sim_operation *operations[LINEARIZABILITY_OPERATIONS_MAX];
    size_t count;
    uint64_t left; /* a bit for each operation that is not in the order yet */
};

static uint64_t operation_returned(const struct sim_operation *operation)
{
    return operation->outcome == OUTCOME_DONE ? operation->returned : UINT64_MAX;
}

static bool operation_has_seen(const struct sim_operation *operation)
{
    return operation->outcome == OUTCOME_DONE && operation->kind != OPERATION_PUT;
}

static bool search_may_take(const struct linearization *search, uint64_t left, size_t index)
{
    for (size_t i = 0; i < search->count; i++)
        if ((left >> i & 1) != 0 &&
            operation_returned(search->operations[i]) < search->operations[index]->called)
            return false;
    return true;
}

/* Of the operations in `left` that have seen `value`, returns the index of the one to order next,
 * or search->count if there is none. All reads must come before a swap, because the swap overwrites
 * the value. Of several reads, the one that was called first is chosen, because the fewest other
 * operations must precede it. */
static size_t search_next_in_chain(const struct linearization *search, uint64_t left,
                                   uint64_t value)
{
    size_t next = search->count;
    uint64_t next_rank = UINT64_MAX;

    for (size_t i = 0; i < search->count; i++) {
        const struct sim_operation *operation = search->operations[i];
        uint64_t rank = operation->kind == OPERATION_READ ? operation->called : UINT64_MAX;

        if ((left >> i & 1) != 0 && operation_has_seen(operation) && operation->seen == value &&
            rank <= next_rank) {
            next = i;
            next_rank = rank;
        }
    }
    return next;
}

/* Extends the sequential order that the search builds by one chain: the reads of `value`, the swap
 * that has seen `value`, the reads of that swap's value, and so on. If the times of the calls
 * forbid that, it adds none of them and returns false. `left` has a bit for each operation that is
 * not in the order yet. */
static bool search_take_chain(struct linearization *search, uint64_t left, uint64_t value)
{
    size_t next;

    while ((next = search_next_in_chain(search, left, value)) < search->count) {
        if (!search_may_take(search, left, next))
            return false;
        left &= ~(UINT64_C(1) << next);
        if (search->operations[next]->kind == OPERATION_SWAP)
            value = search->operations[next]->written;
    }
    search->left = left;
    return true;
}

static bool search_take_any_chain(struct linearization *search)
{
    for (size_t i = 0; i < search->count; i++) {
        const struct sim_operation *first = search->operations[i];

        if ((search->left >> i & 1) != 0 && !operation_has_seen(first) &&
            search_may_take(search, search->left, i) &&
            search_take_chain(search, search->left & ~(UINT64_C(1) << i), first->written))
            return true;
    }
    return false;
}

static bool value_seen(const struct sim_operation *const *operations, size_t count, uint64_t value)
{
    for (size_t i = 0; i < count; i++)
        if (operation_has_seen(operations[i]) && operations[i]->seen == value)
            return true;
    return false;
}

static bool operation_matters(const struct sim_operation *operation,
                              const struct sim_operation *const *operations, size_t count)
{
    if (operation->outcome == OUTCOME_DONE)
        return true;
    return operation->outcome == OUTCOME_UNKNOWN && operation->kind != OPERATION_READ &&
           value_seen(operations, count, operation->written);
}

bool linearizable(const struct sim_operation *const *operations, size_t count)
{
    struct linearization search = {.count = 0};

    assert(count <= LINEARIZABILITY_OPERATIONS_MAX);
    for (size_t i = 0; i < count; i++) {
        if (!operation_matters(operations[i], operations, count))
            continue;
        search.left |= UINT64_C(1) << search.count;
        search.operations[search.count++] = operations[i];
    }
    if (!search_take_chain(&search, search.left, 0))
        return false;
    while (search.left != 0)
        if (!search_take_any_chain(&search))
            return false;
    return true;
}

static int operation_print(char *text, size_t size, const struct sim_operation *operation)
{
    static const char *const names[] = {"?", "put", "swap", "read"};
    bool done = operation->outcome == OUTCOME_DONE;
    int used = snprintf(text, size, " c%u@n%u[%.3f,", operation->client, operation->node,
                        (double)operation->called_ns / 1e6);

    if (done)
        used += snprintf(text + used, size - (size_t)used, "%.3f]",
                         (double)operation->returned_ns / 1e6);
    else
        used += snprintf(text + used, size - (size_t)used, "?]");
    used += snprintf(text + used, size - (size_t)used, "%s", names[operation->kind]);
    if (operation->kind != OPERATION_READ)
        used += snprintf(text + used, size - (size_t)used, " %" PRIu64, operation->written);
    if (done && operation->kind != OPERATION_PUT)
        used += snprintf(text + used, size - (size_t)used, "=%" PRIu64, operation->seen);
    return used;
}

/* Fills ret_bad with the completed operations, sorted by their time of return, and returns their
 * number. The caller then looks for the shortest prefix that has no valid order. */
static size_t shortest_bad(const struct sim_operation *const *operations, size_t count,
                           const struct sim_operation **ret_bad)
{
    size_t taken = 0;

    while (taken < count) {
        const struct sim_operation *next = NULL;

        for (size_t i = 0; i < count; i++) {
            bool later = taken == 0 ||
                         operation_returned(operations[i]) > ret_bad[taken - 1]->returned;

            if (operations[i]->outcome == OUTCOME_DONE && later &&
                (next == NULL || operations[i]->returned < next->returned))
                next = operations[i];
        }
        if (next == NULL)
            return taken;
        ret_bad[taken++] = next;
    }
    return taken;
}

/*
 * Checks the history as it was at `moment`. Operations that were called before it, but returned
 * later, count as still open.
 */
static bool linearizable_until(const struct sim_operation *const *operations, size_t count,
                               uint64_t moment)
{
    struct sim_operation copies[LINEARIZABILITY_OPERATIONS_MAX];
    const struct sim_operation *part[LINEARIZABILITY_OPERATIONS_MAX];
    size_t taken = 0;

    for (size_t i = 0; i < count; i++) {
        if (operations[i]->called > moment)
            continue;
        copies[taken] = *operations[i];
        if (operation_returned(operations[i]) > moment && copies[taken].outcome == OUTCOME_DONE)
            copies[taken].outcome = OUTCOME_UNKNOWN;
        part[taken] = &copies[taken];
        taken++;
    }
    return linearizable(part, taken);
}

void linearizability_check(struct verdict *verdict, uint64_t now_ns, uint64_t key,
                           const struct sim_operation *const *operations, size_t count)
{
    const struct sim_operation *by_return[LINEARIZABILITY_OPERATIONS_MAX];
    char text[VERDICT_TEXT_MAX];
    size_t done, bad = 0, used = 0;

    if (linearizable(operations, count))
        return;
    done = shortest_bad(operations, count, by_return);
    while (bad + 1 < done && linearizable_until(operations, count, by_return[bad]->returned))
        bad++;
    text[0] = '\0';
    for (size_t i = bad >= 3 ? bad - 3 : 0; i <= bad && used + 100 < sizeof(text); i++)
        used += (size_t)operation_print(text + used, sizeof(text) - used, by_return[i]);
    verdict_fail(verdict, "linearizability", bad < done ? by_return[bad]->returned_ns : now_ns,
                 "key %" PRIu64 ": no order of its %zu operations explains the last of:%s", key,
                 count, text);
}
