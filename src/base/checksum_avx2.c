/* SPDX-License-Identifier: MIT */
/* checksum_avx2.c -- see checksum_avx2.h. xxHash has one kind of vectors in each file that includes it. */
#include "checksum_avx2.h"

#ifdef CHECKSUM_MAY_USE_AVX2
#include <immintrin.h>
#include <stdlib.h>
#include <string.h>

#ifdef __clang__
#pragma clang attribute push(__attribute__((target("avx2"))), apply_to = function)
#else
#pragma GCC target("avx2")
#endif

#define XXH_INLINE_ALL
#define XXH_VECTOR XXH_AVX2
#include <xxhash.h>

uint64_t checksum_avx2(const void *data, size_t size, uint64_t seed)
{
    return XXH3_64bits_withSeed(data, size, seed);
}

void checksum_add_avx2(struct checksum_stream *stream, const void *data, size_t size)
{
    (void)XXH3_64bits_update((XXH3_state_t *)(void *)stream->state, data, size);
}

#ifdef __clang__
#pragma clang attribute pop
#endif
#endif
