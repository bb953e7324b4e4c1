/* SPDX-License-Identifier: MIT */
/* checksum_avx2.h -- the long loops of checksum.h, compiled for processors with AVX2.
 *
 * They give the same checksums, and are two to three times as fast. Only checksum.c calls them,
 * after checking that the processor has AVX2. They exist only with gcc, where a pragma enables
 * AVX2, so that a user's build needs no compiler option.
 */
#ifndef DECREE_BASE_CHECKSUM_AVX2_H
#define DECREE_BASE_CHECKSUM_AVX2_H

#include "checksum.h"

#if defined(__x86_64__) && defined(__GNUC__) && !defined(__clang__)
#define CHECKSUM_HAS_AVX2

uint64_t checksum_avx2(const void *data, size_t size, uint64_t seed);
void checksum_avx2_add(struct checksum_stream *stream, const void *data, size_t size);
#endif

#endif
