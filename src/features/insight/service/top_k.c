/* SPDX-License-Identifier: MIT */
/* top_k.c -- see top_k.h. Rows are found by a linear search. Unlike with a hash table, a
 * client cannot slow that down by choosing labels that collide. */
#include "top_k.h"

#include <assert.h>
#include <string.h>

#include "checksum.h"

static uint32_t top_k_take_row(struct top_k *top_k)
{
    uint32_t least = 0;

    if (top_k->count < TOP_K_ROWS) {
        top_k->weights[top_k->count] = 0;
        return top_k->count++;
    }
    for (uint32_t i = 1; i < TOP_K_ROWS; i++)
        if (top_k->weights[i] < top_k->weights[least])
            least = i;
    return least;
}

struct top_k_row *top_k_add(struct top_k *top_k, const void *label, size_t size, uint64_t weight,
                            const struct amounts *amounts)
{
    size_t kept = size < TOP_K_LABEL_BYTES ? size : TOP_K_LABEL_BYTES;
    uint64_t hash = checksum(label, kept, 0);
    uint32_t at = 0;

    while (at < top_k->count && (top_k->hashes[at] != hash || top_k->rows[at].label_size != kept ||
                                 memcmp(top_k->rows[at].label, label, kept) != 0))
        at++;
    if (at == top_k->count) {
        at = top_k_take_row(top_k);
        top_k->hashes[at] = hash;
        memset(&top_k->rows[at], 0, offsetof(struct top_k_row, label));
        top_k->rows[at].label_size = kept;
        memcpy(top_k->rows[at].label, label, kept);
    }
    top_k->weights[at] += weight;
    amounts_add(&top_k->rows[at].periods[top_k->period], amounts);
    return &top_k->rows[at];
}

void top_k_advance(struct top_k *top_k)
{
    static const struct amounts NOTHING;

    top_k->period = (top_k->period + 1) % PERIODS;
    for (uint32_t i = top_k->count; i-- > 0;) {
        struct amounts rest;

        top_k->rows[i].periods[top_k->period] = NOTHING;
        top_k->weights[i] -= top_k->weights[i] / 4;
        rest = top_k_sum(top_k, &top_k->rows[i], PERIODS - 1);
        if (memcmp(&rest, &NOTHING, sizeof(rest)) != 0 || i == --top_k->count)
            continue;
        top_k->rows[i] = top_k->rows[top_k->count];
        top_k->hashes[i] = top_k->hashes[top_k->count];
        top_k->weights[i] = top_k->weights[top_k->count];
    }
}

struct amounts top_k_sum(const struct top_k *top_k, const struct top_k_row *row, uint32_t periods)
{
    struct amounts sum = {{0}};

    assert(periods < PERIODS);
    for (uint32_t age = 0; age <= periods; age++)
        amounts_add(&sum, &row->periods[(top_k->period + PERIODS - age) % PERIODS]);
    return sum;
}
