/* SPDX-License-Identifier: MIT */
/* top_k.h -- finds the heavy hitters: the labels with the largest sums in the last minute, in a
 * table of fixed size.
 *
 * This is Space-Saving (Metwally, Agrawal and El Abbadi, 2005): a new label takes the row with the least weight, and
 * inherits that weight. So a label with more than 1/64 of all weight always has a row. Sums are not inherited, and so
 * are never too high. Weights shrink with each period, so that old labels make room for new ones.
 */
#ifndef DECREE_INSIGHT_TOP_K_H
#define DECREE_INSIGHT_TOP_K_H

#include <stddef.h>
#include <stdint.h>

#define TOP_K_ROWS 64u
#define TOP_K_LABEL_BYTES 184u
/* Sums are kept for periods of this length. */
#define PERIOD_MS 5000u
/* A table keeps the present period, and the minute before it. */
#define PERIODS 13u
#define AMOUNTS 4u

/* Four counters, to which the table's owner gives their meanings. */
struct amounts {
    uint64_t of[AMOUNTS];
};

struct top_k_row {
    struct amounts periods[PERIODS];
    uint64_t user_data; /* The table's owner may store anything here. It is 0 in a new row. */
    size_t label_size;
    uint8_t label[TOP_K_LABEL_BYTES];
};

/* A table of the labels with the largest sums. It must be all zero at first. */
struct top_k {
    uint32_t count, period;
    uint64_t hashes[TOP_K_ROWS], weights[TOP_K_ROWS];
    struct top_k_row rows[TOP_K_ROWS];
};

static inline void amounts_add(struct amounts *sum, const struct amounts *more)
{
    for (size_t i = 0; i < AMOUNTS; i++)
        sum->of[i] += more->of[i];
}

/*
 * Adds the weight and the amounts to the label's row. Returns that row, which is valid until the
 * next call. A label that is too long is cut.
 */
struct top_k_row *top_k_add(struct top_k *top_k, const void *label, size_t size, uint64_t weight,
                            const struct amounts *amounts);

/* Begins the next period of PERIOD_MS, and drops the rows that have no counts left in the periods
 * that are kept. */
void top_k_advance(struct top_k *top_k);

/* Returns the row's sum over the present period and `periods` earlier ones. */
struct amounts top_k_sum(const struct top_k *top_k, const struct top_k_row *row, uint32_t periods);

#endif
