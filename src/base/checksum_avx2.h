/* SPDX-License-Identifier: MIT */
/* checksum_avx2.h -- for checksum.c: its long functions once more, compiled for processors with AVX2. */
#ifndef DECREE_BASE_CHECKSUM_AVX2_H
#define DECREE_BASE_CHECKSUM_AVX2_H

#include "checksum.h"

#if defined(__x86_64__) && !defined(__AVX2__)
#define CHECKSUM_MAY_USE_AVX2

uint64_t checksum_avx2(const void *data, size_t size, uint64_t seed);
void checksum_add_avx2(struct checksum_stream *stream, const void *data, size_t size);
#endif

#endif
