/* SPDX-License-Identifier: MIT */
/* drill_lists.c -- reads lists that are too long for one step, and answers that are too large for
 * one piece; see drill.h. The model judges each answer.
 *
 * Several slow readers share one member, while the keys change and their history is compacted.
 */
#include "drill.h"

#include "page_counts.h"

#define PUTS_PER_TXN 110u
#define TXNS (PAGE_COUNT_MIN / PUTS_PER_TXN + 1)
#define LARGE_KEYS 11u
#define READERS 6u
#define LEASE_ID (MODEL_LEASE_IDS - 1)

static const char *lists_key(struct drill *drill, uint64_t number)
{
    return drill_text(drill, "b%04u", (unsigned)number);
}

/* Puts `count` keys in one txn. Their numbers are first, first + TXNS, first + 2 * TXNS, and so
 * on. */
static void lists_write(struct drill *drill, unsigned first, unsigned count, int64_t lease)
{
    struct model_op *txn = drill_op(drill, COMMAND_TXN, "", "");

    txn->ops = model_new(&drill->heap, count * sizeof(*txn->ops));
    txn->success_count = count;
    for (unsigned i = 0; i < count; i++) {
        txn->ops[i] = *drill_put(drill, lists_key(drill, first + i * TXNS),
                                 (size_t)random_between(&drill->prng, 0, 16));
        txn->ops[i].lease = lease;
        txn->ops[i].prev_kv = true;
    }
    drill_perform(drill, drill_node(drill, 0), txn);
}

static struct model_op *lists_draw_read(struct drill *drill)
{
    struct model_op *range = drill_op(drill, COMMAND_RANGE, "b", "c");
    struct model_op *txn = drill_op(drill, COMMAND_TXN, "", "");

    if (drill_one_in(drill, 2))
        range->order = (enum model_order)random_between(&drill->prng, 1, MODEL_BY_VALUE);
    if (drill_one_in(drill, 3))
        range->limit = (int64_t)random_magnitude(&drill->prng, 1, PAGE_COUNT_MIN);
    txn->ops = range;
    txn->success_count = 1;
    return drill_one_in(drill, 4) ? txn : range;
}

static void lists_read_together(struct drill *drill, unsigned count)
{
    unsigned node = drill_node(drill, 0);
    struct drill_call *calls[READERS];

    if (drill_one_in(drill, 2))
        drill_member(drill, node)->memory.budget = memory_budget_divide(
            (struct memory_supply){MEMORY_LIMIT_BYTES_MIN, UINT64_MAX, 0, DRILL_VALUE_BYTES});
    for (unsigned i = 0; i < count; i++)
        calls[i] = drill_offer(drill, node, lists_draw_read(drill));
    lists_write(drill, 0, LARGE_KEYS, 0);
    drill_clear(drill, drill_node(drill, 0), "c");
    for (unsigned i = 0; i < count; i++)
        drill_judge(calls[i]);
}

/* Reads pages of a past revision, as Kubernetes does. */
static void lists_read_pages(struct drill *drill)
{
    int64_t revision = model_now(drill->model)->revision;
    unsigned node = drill_node(drill, 0);

    drill_perform(drill, node, drill_op(drill, COMMAND_DELETE_RANGE, "b0100", "b0105"));
    for (uint64_t first = 0; first < PAGE_COUNT_MIN;
         first += random_between(&drill->prng, 0, PAGE_COUNT_MIN / 2)) {
        struct model_op *page = drill_op(drill, COMMAND_RANGE, lists_key(drill, first), "c");

        page->number = revision;
        page->limit = 10;
        drill_perform(drill, node, page);
    }
}

static void lists_of_many_keys(struct drill *drill)
{
    struct model_op *lease = drill_op(drill, COMMAND_LEASE_GRANT, "", "");

    lease->lease = LEASE_ID;
    lease->number = 600;
    drill_perform(drill, drill_node(drill, 0), lease);
    for (unsigned i = 0; i < TXNS; i++)
        lists_write(drill, i, PUTS_PER_TXN, i % 2 == 0 ? LEASE_ID : 0);
    lists_read_pages(drill);
    lists_read_together(drill, 2);
    drill_check_snapshots(drill);
    lease->kind = COMMAND_LEASE_REVOKE;
    lease->number = 0;
    drill_perform(drill, drill_node(drill, 0), lease);
}

static void lists_of_large_values(struct drill *drill)
{
    for (unsigned i = 0; i < LARGE_KEYS; i++) {
        const struct model_op *put = drill_put(drill, lists_key(drill, (uint64_t)i * TXNS),
                                               DRILL_VALUE_BYTES);

        drill_perform(drill, drill_node(drill, 0), put);
    }
    if (drill_one_in(drill, 3))
        drill_check_snapshots(drill);
    lists_read_together(drill, READERS);
}

void drill_lists(struct drill *drill)
{
    drill_upgrade(drill);
    if (drill_one_in(drill, 2))
        lists_of_many_keys(drill);
    else
        lists_of_large_values(drill);
}
