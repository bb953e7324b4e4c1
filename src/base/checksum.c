/* SPDX-License-Identifier: MIT */
/* checksum.c -- see checksum.h. Only this file and checksum_avx2.c use xxHash. */
#include "checksum.h"

#include <assert.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "checksum_avx2.h"

/* The AVX2 code is used only from this size on, because XXH3 has no vector code for shorter
 * inputs. */
#define AVX2_BYTES_MIN 241u

_Static_assert(sizeof(XXH3_state_t) <= CHECKSUM_STATE_BYTES, "the state of XXH3 fits");
_Static_assert(_Alignof(XXH3_state_t) <= 64, "and is aligned");

uint64_t checksum(const void *data, size_t size, uint64_t seed)
{
#ifdef CHECKSUM_HAS_AVX2
    if (size >= AVX2_BYTES_MIN && __builtin_cpu_supports("avx2"))
        return checksum_avx2(data, size, seed);
#endif
    return XXH3_64bits_withSeed(data, size, seed);
}

void checksum_begin(struct checksum_stream *stream, uint64_t seed)
{
    XXH3_state_t *state = (XXH3_state_t *)(void *)stream->state;

    XXH3_INITSTATE(state);
    (void)XXH3_64bits_reset_withSeed(state, seed);
}

void checksum_add(struct checksum_stream *stream, const void *data, size_t size)
{
    assert(data != NULL || size == 0);
#ifdef CHECKSUM_HAS_AVX2
    if (size >= AVX2_BYTES_MIN && __builtin_cpu_supports("avx2")) {
        checksum_avx2_add(stream, data, size);
        return;
    }
#endif
    (void)XXH3_64bits_update((XXH3_state_t *)(void *)stream->state, data, size);
}

uint64_t checksum_end(const struct checksum_stream *stream)
{
    return XXH3_64bits_digest((const XXH3_state_t *)(const void *)stream->state);
}
