/* SPDX-License-Identifier: MIT */
/* random_seed.h -- returns a seed that nobody can guess.
 *
 * A hash table needs such a seed if clients choose its keys. A client that knew the hash function
 * could choose colliding keys, and keep the loop busy with them.
 */
#ifndef DECREE_LOOP_RANDOM_SEED_H
#define DECREE_LOOP_RANDOM_SEED_H

#include <stdint.h>

#include <uv.h>

static inline uint64_t random_seed(void)
{
    uint64_t seed;

    return uv_random(NULL, NULL, &seed, sizeof(seed), 0, NULL) == 0 ? seed : uv_hrtime();
}

#endif
