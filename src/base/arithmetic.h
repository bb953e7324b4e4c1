/* SPDX-License-Identifier: MIT */
/* arithmetic.h -- the smaller and the larger of two numbers, arithmetic that stops at UINT64_MAX,
 * and waits that double. */
#ifndef DECREE_BASE_ARITHMETIC_H
#define DECREE_BASE_ARITHMETIC_H

#include <stdckdint.h>
#include <stdint.h>

static inline uint64_t min_u64(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t max_u64(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static inline uint64_t saturated_sum(uint64_t a, uint64_t b)
{
    uint64_t sum;

    return ckd_add(&sum, a, b) ? UINT64_MAX : sum;
}

static inline uint64_t saturated_product(uint64_t a, uint64_t b)
{
    uint64_t product;

    return ckd_mul(&product, a, b) ? UINT64_MAX : product;
}

/* Returns how long to wait before a request is sent again: first_ns, doubled *doublings times. It
 * then increments *doublings, up to doublings_max. *doublings is 0 for a new request. */
static inline uint64_t backoff_next_ns(uint64_t first_ns, uint32_t *doublings,
                                       uint32_t doublings_max)
{
    uint64_t wait_ns = first_ns << *doublings;

    if (*doublings < doublings_max)
        ++*doublings;
    return wait_ns;
}

#endif
