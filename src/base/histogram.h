/* SPDX-License-Identifier: MIT */
/* histogram.h -- counts measured numbers by size, for metrics.
 *
 * Numbers are whole, in a unit that the owner chooses. Adding one takes a few comparisons and two
 * additions. The owner adds numbers, and hands out copies of the histogram.
 */
#ifndef DECREE_BASE_HISTOGRAM_H
#define DECREE_BASE_HISTOGRAM_H

#include <assert.h>
#include <stdint.h>

#define HISTOGRAM_BOUNDS_MAX 20u

struct histogram {
    uint32_t bound_count;
    uint64_t bounds[HISTOGRAM_BOUNDS_MAX]; /* in rising order */
    /* counts[i] counts the numbers above bounds[i - 1] and up to bounds[i]. The last entry counts
     * the numbers above all bounds. */
    uint64_t counts[HISTOGRAM_BOUNDS_MAX + 1];
    uint64_t sum; /* the sum of all added numbers */
};

/* Initializes an empty histogram with the bounds first, first * factor, and so on. */
static inline void histogram_init(struct histogram *histogram, uint64_t first, uint64_t factor,
                                  uint32_t count)
{
    uint64_t bound = first;

    assert(count <= HISTOGRAM_BOUNDS_MAX);
    assert(first > 0 && factor > 1);
    *histogram = (struct histogram){.bound_count = count};
    for (uint32_t i = 0; i < count; i++, bound *= factor)
        histogram->bounds[i] = bound;
}

/* Initializes an empty histogram with these bounds. */
static inline void histogram_init_bounds(struct histogram *histogram, const uint64_t *bounds,
                                         uint32_t count)
{
    assert(count <= HISTOGRAM_BOUNDS_MAX);
    *histogram = (struct histogram){.bound_count = count};
    for (uint32_t i = 0; i < count; i++) {
        assert(i == 0 || bounds[i] > bounds[i - 1]);
        histogram->bounds[i] = bounds[i];
    }
}

static inline void histogram_add(struct histogram *histogram, uint64_t number)
{
    uint32_t i = 0;

    while (i < histogram->bound_count && number > histogram->bounds[i])
        i++;
    histogram->counts[i]++;
    histogram->sum += number;
}

/* Returns how many numbers were added. */
static inline uint64_t histogram_count(const struct histogram *histogram)
{
    uint64_t count = 0;

    for (uint32_t i = 0; i <= histogram->bound_count; i++)
        count += histogram->counts[i];
    return count;
}

/* Returns how many added numbers were above bound, which must be one of the histogram's bounds. */
static inline uint64_t histogram_above(const struct histogram *histogram, uint64_t bound)
{
    uint64_t count = 0;

    for (uint32_t i = histogram->bound_count; i > 0 && histogram->bounds[i - 1] >= bound; i--)
        count += histogram->counts[i];
    return count;
}

#endif
