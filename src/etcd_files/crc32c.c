/* SPDX-License-Identifier: MIT */
/* crc32c.c -- computes CRC-32C, with the processor's instruction or with tables; see crc32c.h. */
#include "crc32c.h"

#include <string.h>

#define POLYNOMIAL 0x82F63B78u /* Castagnoli's polynomial, with its bits reversed */

#if defined(__x86_64__)
__attribute__((target("sse4.2"))) static uint32_t crc_of_words(uint32_t rest, const uint8_t *data,
                                                               size_t count)
{
    uint64_t wide = rest, word;

    for (size_t i = 0; i < count; i++) {
        memcpy(&word, data + 8 * i, 8);
        wide = __builtin_ia32_crc32di(wide, word);
    }
    return (uint32_t)wide;
}
#endif

void crc32c_init(struct crc32c *crc)
{
    crc->sum = 0;
    for (uint32_t byte = 0; byte < 256; byte++) {
        uint32_t rest = byte;

        for (size_t zeros = 0; zeros < 8; zeros++) {
            for (unsigned bit = 0; bit < 8; bit++)
                rest = rest >> 1 ^ ((rest & 1) != 0 ? POLYNOMIAL : 0);
            crc->tables[zeros][byte] = rest;
        }
    }
}

void crc32c_add(struct crc32c *crc, const uint8_t *data, size_t size)
{
    uint32_t (*tables)[256] = crc->tables;
    uint32_t rest = ~crc->sum;

#if defined(__x86_64__)
    if (size >= 8 && __builtin_cpu_supports("sse4.2")) {
        rest = crc_of_words(rest, data, size / 8);
        data += size / 8 * 8;
        size %= 8;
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
