/* SPDX-License-Identifier: MIT */
/* spare_values.c -- finds intact copies of damaged values in commands; see spare_values.h. */
#include "spare_values.h"

#include <stdlib.h>

#include "array.h"
#include "quick_checksum.h"
#include "slab_sums.h"

struct spare_value {
    struct kv_bytes bytes;
    uint64_t sum; /* The checksum is 0 until a search needs it. Most states have no damage. */
};

static bool add_op(struct spare_values *spares, const struct command *op);

/* Adds the values of both branches of a txn, because this member does not know which branch was
 * taken. */
static bool add_txn(struct spare_values *spares, const struct command_txn_body *txn)
{
    struct reader reader;

    command_seek_ops(&reader, txn);
    for (size_t i = 0; i < txn->success_count + txn->failure_count; i++) {
        struct command op = command_read_op(&reader);

        if (!add_op(spares, &op))
            return false;
    }
    return true;
}

static bool add_op(struct spare_values *spares, const struct command *op)
{
    if (op->op == COMMAND_TXN)
        return add_txn(spares, &op->u.txn_body);
    if (op->op != COMMAND_PUT || op->u.put.value.size <= SLAB_NEAR_VALUE_BYTES_MAX)
        return true;
    if (!ARRAY_RESERVE(spares->all, spares->capacity, spares->count + 1, 16))
        return false;
    spares->all[spares->count++] = (struct spare_value){.bytes = op->u.put.value};
    return true;
}

bool spare_values_add(struct spare_values *spares, const uint8_t *command, size_t size)
{
    struct command decoded;

    return !command_decode(command, size, &decoded) || add_op(spares, &decoded);
}

const uint8_t *spare_values_find(struct spare_values *spares, const struct slab_item *wanted)
{
    uint64_t head_sum = quick_checksum(wanted->head.data, wanted->head.size);

    for (size_t i = 0; i < spares->count; i++) {
        struct spare_value *spare = &spares->all[i];

        if (spare->bytes.size != wanted->record.value.size)
            continue;
        if (spare->sum == 0)
            spare->sum = quick_checksum(spare->bytes.data, spare->bytes.size);
        if (slab_join_sums(head_sum, spare->sum) == wanted->sum)
            return spare->bytes.data;
    }
    return NULL;
}

void spare_values_release(struct spare_values *spares)
{
    free(spares->all);
    *spares = (struct spare_values){.all = NULL};
}
