/* SPDX-License-Identifier: MIT */
/* write_cost.c -- estimates what a command costs the members; see write_cost.h. */
#include "write_cost.h"

#include "arithmetic.h"

/* The members need about as long for one operation, such as a put, as for replicating and storing
 * this many bytes of a value. */
#define COST_OF_OPERATION 512u
/* Reading one key of a range takes about as long as replicating and storing this many bytes. */
#define COST_OF_KEY 32u
/* A range in a txn is charged for at most this many keys, because applying the txn reads only the
 * range's first slice. Only the client's own member reads the rest, when it answers (answer.h). */
#define RANGE_KEYS_MAX 1024u
/* An applied txn is charged for the keys that it has read only if they are at least this many.
 * Smaller txns are so quick that a flood of them marks the log as busy through COST_OF_OPERATION
 * alone. */
#define MANY_KEYS 512u

/* Estimates the number of keys in a range. Returns 0 for a single key, because COST_OF_OPERATION
 * already covers that. */
static uint64_t count_keys(const struct kv *kv, struct kv_bytes key, struct kv_bytes range_end)
{
    return range_end.size == 0 ? 0 : kv_estimate_keys(kv, key, range_end);
}

static uint64_t cost_of_range(const struct kv *kv, const struct command_range *range)
{
    uint64_t keys = min_u64(count_keys(kv, range->key, range->range_end), RANGE_KEYS_MAX);

    /* At a past revision, a range visits all its keys even with a limit or count_only, because the
     * index can count only the current keys. */
    if ((int64_t)range->revision > 0)
        return keys * COST_OF_KEY;
    if (range->count_only)
        return 0;
    return (range->limit != 0 ? min_u64(keys, range->limit) : keys) * COST_OF_KEY;
}

static uint64_t cost_of_branch(const struct kv *kv, const struct command *commands, size_t count)
{
    uint64_t cost = 0;

    for (size_t i = 0; i < count; i++)
        cost += write_cost_of_work(kv, &commands[i]);
    return cost;
}

static uint64_t cost_of_txn(const struct kv *kv, const struct command_txn *txn)
{
    uint64_t cost = max_u64(cost_of_branch(kv, txn->success, txn->success_count),
                            cost_of_branch(kv, txn->failure, txn->failure_count));

    for (size_t i = 0; i < txn->compare_count; i++)
        cost += count_keys(kv, txn->compares[i].key, txn->compares[i].range_end) * COST_OF_KEY;
    return cost;
}

/* The recursion is as deep as txns are nested, which is COMMAND_DEPTH_MAX at most. The keys of a
 * deletion do not count: each is deleted only once, and its put has cost far more. */
uint64_t write_cost_of_work(const struct kv *kv, const struct command *command)
{
    if (command->op == COMMAND_TXN)
        return COST_OF_OPERATION + cost_of_txn(kv, &command->u.txn);
    if (command->op == COMMAND_RANGE)
        return COST_OF_OPERATION + cost_of_range(kv, &command->u.range);
    return COST_OF_OPERATION;
}

uint64_t write_cost_of_result(const struct kv_result *result)
{
    return COST_OF_OPERATION +
           (result->read_keys >= MANY_KEYS ? result->read_keys * COST_OF_KEY : 0);
}
