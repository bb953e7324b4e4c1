/* SPDX-License-Identifier: MIT */
/* latencies.h -- percentiles of many times, in constant memory, exact to about 2 %.
 *
 * Times below 128 microseconds have a bucket each. Each further power of two has 64 buckets.
 */
#ifndef DECREE_BENCH_LATENCIES_H
#define DECREE_BENCH_LATENCIES_H

#include <stdint.h>

#define LATENCY_STEPS 64u
#define LATENCY_BUCKETS (LATENCY_STEPS * 60u)

struct latencies {
    uint64_t count, sum_ns, max_ns;
    uint64_t buckets[LATENCY_BUCKETS];
};

static inline void latencies_add(struct latencies *latencies, uint64_t time_ns)
{
    uint64_t time_us = time_ns / 1000, shift = 0;

    while (time_us >> shift >= 2 * LATENCY_STEPS)
        shift++;
    latencies->buckets[shift * LATENCY_STEPS + (time_us >> shift)]++;
    latencies->count++;
    latencies->sum_ns += time_ns;
    latencies->max_ns = time_ns > latencies->max_ns ? time_ns : latencies->max_ns;
}

static inline void latencies_merge(struct latencies *sum, const struct latencies *part)
{
    for (uint32_t i = 0; i < LATENCY_BUCKETS; i++)
        sum->buckets[i] += part->buckets[i];
    sum->count += part->count;
    sum->sum_ns += part->sum_ns;
    sum->max_ns = part->max_ns > sum->max_ns ? part->max_ns : sum->max_ns;
}

/* Returns a percentile: a time that the fraction `share` of all times does not exceed, rounded
 * up to the end of a bucket. Returns 0 if there are no times. */
static inline uint64_t latencies_below_us(const struct latencies *latencies, double share)
{
    uint64_t seen = 0;

    for (uint32_t i = 0; i < LATENCY_BUCKETS && latencies->count > 0; i++) {
        uint32_t shift = i < 2 * LATENCY_STEPS ? 0 : i / LATENCY_STEPS - 1;

        seen += latencies->buckets[i];
        if ((double)seen >= share * (double)latencies->count)
            return (uint64_t)(i - shift * LATENCY_STEPS + 1) << shift;
    }
    return 0;
}

#endif
