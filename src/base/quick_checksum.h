/* SPDX-License-Identifier: MIT */
/* quick_checksum.h -- a checksum that is cheap enough for each command and record in memory.
 *
 * For a few hundred bytes it takes a third of the instructions of checksum.h, which has a high
 * fixed cost for such inputs. The result is the same on all kinds of CPU. The algorithm must
 * never change, because members compare sums of these checksums, and checkpoints store such a
 * sum.
 */
#ifndef DECREE_BASE_QUICK_CHECKSUM_H
#define DECREE_BASE_QUICK_CHECKSUM_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* Reads eight bytes as a little-endian number. */
static inline uint64_t quick_word(const uint8_t *at)
{
    uint64_t word;

    memcpy(&word, at, sizeof(word));
#if __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__
    word = __builtin_bswap64(word);
#endif
    return word;
}

uint64_t quick_checksum(const uint8_t *data, size_t size);

#endif
