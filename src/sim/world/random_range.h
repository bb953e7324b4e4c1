/* SPDX-License-Identifier: MIT */
/* random_range.h -- random choices of the simulator: numbers in a range, evenly or by magnitude. */
#ifndef DECREE_SIM_RANDOM_RANGE_H
#define DECREE_SIM_RANDOM_RANGE_H

#include "prng.h"

#define RANDOM_MILLION 1000000u

/* Returns a number in [low, high]. */
static inline uint64_t random_between(struct prng *prng, uint64_t low, uint64_t high)
{
    assert(low <= high);
    assert(high - low < UINT64_MAX);
    return low + prng_below(prng, high - low + 1);
}

/* Returns a number in [low, high], with each order of magnitude equally likely. It chooses a power
 * of two first, and then a number near it. */
static inline uint64_t random_magnitude(struct prng *prng, uint64_t low, uint64_t high)
{
    uint64_t top = low > 0 ? low : 1;
    unsigned doublings = 0;

    assert(low <= high);
    while (top <= high / 2) {
        top *= 2;
        doublings++;
    }
    for (unsigned i = (unsigned)prng_below(prng, doublings + 1u); i < doublings; i++)
        top /= 2;
    return random_between(prng, low, top * 2 - 1 < high ? top * 2 - 1 : high);
}

#endif
