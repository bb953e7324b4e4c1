/* SPDX-License-Identifier: MIT */
/* hitters.c -- see hitters.h. Rows are found by a linear search. Unlike with a hash table, a
 * client cannot slow that down by choosing labels that collide. */
#include "hitters.h"

#include <assert.h>
#include <string.h>

#include "checksum.h"

static uint32_t hitters_take_row(struct hitters *hitters)
{
    uint32_t least = 0;

    if (hitters->count < HITTERS_ROWS) {
        hitters->weights[hitters->count] = 0;
        return hitters->count++;
    }
    for (uint32_t i = 1; i < HITTERS_ROWS; i++)
        if (hitters->weights[i] < hitters->weights[least])
            least = i;
    return least;
}

struct hitter *hitters_add(struct hitters *hitters, const void *label, size_t size, uint64_t weight,
                           const struct amounts *amounts)
{
    size_t kept = size < HITTER_LABEL_BYTES ? size : HITTER_LABEL_BYTES;
    uint64_t hash = checksum(label, kept, 0);
    uint32_t at = 0;

    while (at < hitters->count &&
           (hitters->hashes[at] != hash || hitters->rows[at].label_size != kept ||
            memcmp(hitters->rows[at].label, label, kept) != 0))
        at++;
    if (at == hitters->count) {
        at = hitters_take_row(hitters);
        hitters->hashes[at] = hash;
        memset(&hitters->rows[at], 0, offsetof(struct hitter, label));
        hitters->rows[at].label_size = kept;
        memcpy(hitters->rows[at].label, label, kept);
    }
    hitters->weights[at] += weight;
    amounts_add(&hitters->rows[at].periods[hitters->period], amounts);
    return &hitters->rows[at];
}

void hitters_advance(struct hitters *hitters)
{
    static const struct amounts NOTHING;

    hitters->period = (hitters->period + 1) % PERIODS;
    for (uint32_t i = hitters->count; i-- > 0;) {
        struct amounts rest;

        hitters->rows[i].periods[hitters->period] = NOTHING;
        hitters->weights[i] -= hitters->weights[i] / 4;
        rest = hitters_sum(hitters, &hitters->rows[i], PERIODS - 1);
        if (memcmp(&rest, &NOTHING, sizeof(rest)) != 0 || i == --hitters->count)
            continue;
        hitters->rows[i] = hitters->rows[hitters->count];
        hitters->hashes[i] = hitters->hashes[hitters->count];
        hitters->weights[i] = hitters->weights[hitters->count];
    }
}

struct amounts hitters_sum(const struct hitters *hitters, const struct hitter *row,
                           uint32_t periods)
{
    struct amounts sum = {{0}};

    assert(periods < PERIODS);
    for (uint32_t age = 0; age <= periods; age++)
        amounts_add(&sum, &row->periods[(hitters->period + PERIODS - age) % PERIODS]);
    return sum;
}
