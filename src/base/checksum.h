/* SPDX-License-Identifier: MIT */
/* checksum.h -- the checksum of journal and network: XXH3 with 64 bits. */
#ifndef DECREE_BASE_CHECKSUM_H
#define DECREE_BASE_CHECKSUM_H

#include <stddef.h>
#include <stdint.h>

#define CHECKSUM_STATE_BYTES 640u

/* Returns the checksum of the bytes. To chain blocks, pass the previous block's checksum as
 * `seed`. */
uint64_t checksum(const void *data, size_t size, uint64_t seed);

/* Computes checksum() over bytes that are in several places. The struct must not be moved while in
 * use. */
struct checksum_stream {
    _Alignas(64) uint8_t state[CHECKSUM_STATE_BYTES];
};

void checksum_begin(struct checksum_stream *stream, uint64_t seed);
void checksum_add(struct checksum_stream *stream, const void *data, size_t size);
uint64_t checksum_end(const struct checksum_stream *stream);

#endif
