/* SPDX-License-Identifier: MIT */
/* crc32c.c -- computes CRC-32C, with the processor's instruction or with tables; see crc32c.h. */
#include "crc32c.h"

#include <string.h>

#define POLYNOMIAL 0x82F63B78u /* Castagnoli's polynomial, with its bits reversed */

constexpr size_t CRC_LANE_BYTES = 256;

#if defined(__x86_64__)
static uint32_t crc_skip_lane(const struct crc32c *crc, uint64_t rest)
{
    return crc->skips[0][rest & 0xFF] ^ crc->skips[1][rest >> 8 & 0xFF] ^
           crc->skips[2][rest >> 16 & 0xFF] ^ crc->skips[3][rest >> 24 & 0xFF];
}

/* The instruction takes three cycles, and another can begin in each. So three lanes take the time of one. */
__attribute__((target("sse4.2"))) static uint32_t crc_of_lanes(const struct crc32c *crc,
                                                               uint32_t rest, const uint8_t *data)
{
    uint64_t first = rest, second = 0, third = 0;

    for (size_t at = 0; at < CRC_LANE_BYTES; at += 8) {
        uint64_t a, b, c;

        memcpy(&a, data + at, 8);
        memcpy(&b, data + CRC_LANE_BYTES + at, 8);
        memcpy(&c, data + 2 * CRC_LANE_BYTES + at, 8);
        first = __builtin_ia32_crc32di(first, a);
        second = __builtin_ia32_crc32di(second, b);
        third = __builtin_ia32_crc32di(third, c);
    }
    return crc_skip_lane(crc, crc_skip_lane(crc, first) ^ second) ^ (uint32_t)third;
}

__attribute__((target("sse4.2"))) static uint32_t crc_by_instruction(const struct crc32c *crc,
                                                                     uint32_t rest,
                                                                     const uint8_t *data,
                                                                     size_t size)
{
    uint64_t word;

    for (; size >= 3 * CRC_LANE_BYTES; data += 3 * CRC_LANE_BYTES, size -= 3 * CRC_LANE_BYTES)
        rest = crc_of_lanes(crc, rest, data);
    for (; size >= 8; data += 8, size -= 8) {
        memcpy(&word, data, 8);
        rest = (uint32_t)__builtin_ia32_crc32di(rest, word);
    }
    for (size_t i = 0; i < size; i++)
        rest = __builtin_ia32_crc32qi(rest, data[i]);
    return rest;
}
#endif

/* The remainder is linear in its bits, so the entry of a byte follows from those of its single bits. */
static void crc_init_skips(struct crc32c *crc)
{
    for (unsigned n = 0; n < 4; n++) {
        crc->skips[n][0] = 0;
        for (uint32_t bit = 1; bit < 256; bit *= 2) {
            uint32_t rest = bit << 8 * n;

            for (size_t i = 0; i < CRC_LANE_BYTES; i += 8)
                rest = crc->tables[7][rest & 0xFF] ^ crc->tables[6][rest >> 8 & 0xFF] ^
                       crc->tables[5][rest >> 16 & 0xFF] ^ crc->tables[4][rest >> 24];
            for (uint32_t lower = 0; lower < bit; lower++)
                crc->skips[n][bit + lower] = rest ^ crc->skips[n][lower];
        }
    }
}

void crc32c_init(struct crc32c *crc)
{
    crc->sum = 0;
    for (uint32_t byte = 0; byte < 256; byte++) {
        uint32_t rest = byte;

        for (unsigned bit = 0; bit < 8; bit++)
            rest = rest >> 1 ^ ((rest & 1) != 0 ? POLYNOMIAL : 0);
        crc->tables[0][byte] = rest;
    }
    for (size_t zeros = 1; zeros < 8; zeros++)
        for (size_t byte = 0; byte < 256; byte++) {
            uint32_t rest = crc->tables[zeros - 1][byte];

            crc->tables[zeros][byte] = rest >> 8 ^ crc->tables[0][rest & 0xFF];
        }
    crc_init_skips(crc);
}

void crc32c_add(struct crc32c *crc, const uint8_t *data, size_t size)
{
    uint32_t (*tables)[256] = crc->tables;
    uint32_t rest = ~crc->sum;

#if defined(__x86_64__)
    if (size > 1 && __builtin_cpu_supports("sse4.2")) {
        crc->sum = ~crc_by_instruction(crc, rest, data, size);
        return;
    }
#endif
    for (; size >= 8; data += 8, size -= 8)
        rest = tables[7][(rest ^ data[0]) & 0xFF] ^ tables[6][(rest >> 8 ^ data[1]) & 0xFF] ^
               tables[5][(rest >> 16 ^ data[2]) & 0xFF] ^ tables[4][rest >> 24 ^ data[3]] ^
               tables[3][data[4]] ^ tables[2][data[5]] ^ tables[1][data[6]] ^ tables[0][data[7]];
    for (size_t i = 0; i < size; i++)
        rest = rest >> 8 ^ tables[0][(rest ^ data[i]) & 0xFF];
    crc->sum = ~rest;
}
