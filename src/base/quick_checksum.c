/* SPDX-License-Identifier: MIT */
/* quick_checksum.c -- computes the checksum in two independent lanes. Each step multiplies two
 * 64-bit words, and combines the high and low halves of the product. The final step takes the
 * last 32 bytes of the input, even if it has read some of them before. */
#include "quick_checksum.h"

#include "checksum.h"

#define STEP_BYTES 32u
/* A large value is seldom in the cache, and the processor's own prefetching stops at the end of each page. */
#define AHEAD_BYTES 2048
#define FIRST_KEY UINT64_C(0x9e3779b97f4a7c15)
#define SECOND_KEY UINT64_C(0xb7e151628aed2a6b)

static inline uint64_t quick_fold(uint64_t a, uint64_t b)
{
#ifdef __SIZEOF_INT128__
    __extension__ unsigned __int128 product = (unsigned __int128)a * b;

    return (uint64_t)product ^ (uint64_t)(product >> 64);
#else
    uint64_t a_low = (uint32_t)a, b_low = (uint32_t)b;
    uint64_t upper = (a >> 32) * b_low + (a_low * b_low >> 32);
    uint64_t cross = a_low * (b >> 32) + (uint32_t)upper;

    return a * b ^ ((a >> 32) * (b >> 32) + (upper >> 32) + (cross >> 32));
#endif
}

static inline uint64_t quick_step(uint64_t lane, const uint8_t *at)
{
    return quick_fold(quick_word(at) ^ FIRST_KEY, quick_word(at + 8) ^ lane);
}

uint64_t quick_checksum(const uint8_t *data, size_t size)
{
    uint64_t one = SECOND_KEY + size, other = ~SECOND_KEY;
    const uint8_t *last;

    if (size < STEP_BYTES)
        return checksum(data, size, 0);
    for (last = data + size - STEP_BYTES; last - data > AHEAD_BYTES; data += STEP_BYTES) {
        __builtin_prefetch(data + AHEAD_BYTES);
        one = quick_step(one, data);
        other = quick_step(other, data + 16);
    }
    for (; data < last; data += STEP_BYTES) {
        one = quick_step(one, data);
        other = quick_step(other, data + 16);
    }
    return quick_fold(quick_step(one, last) ^ FIRST_KEY, quick_step(other, last + 16) ^ SECOND_KEY);
}
