/* SPDX-License-Identifier: MIT */
/* checksum_avx2.c -- see checksum_avx2.h. */
#include "checksum_avx2.h"

#ifdef CHECKSUM_HAS_AVX2
#pragma GCC push_options
#pragma GCC target("avx2")

#define XXH_INLINE_ALL
#include <xxhash.h>

uint64_t checksum_avx2(const void *data, size_t size, uint64_t seed)
{
    return XXH3_64bits_withSeed(data, size, seed);
}

/* Adds bytes to a running checksum. The state of XXH3 has the same layout for all instruction sets,
 * so one checksum may be continued both with and without AVX2. */
void checksum_avx2_add(struct checksum_stream *stream, const void *data, size_t size)
{
    (void)XXH3_64bits_update((XXH3_state_t *)(void *)stream->state, data, size);
}

#pragma GCC pop_options
#endif
