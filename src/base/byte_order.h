/* SPDX-License-Identifier: MIT */
/* byte_order.h -- converts the byte order of numbers whose bytes in memory are hashed or copied
 * directly. To read and write the fields of a format, use bytes.h. */
#ifndef DECREE_BASE_BYTE_ORDER_H
#define DECREE_BASE_BYTE_ORDER_H

#include <stdint.h>

/* Turns the machine's order of bytes into little-endian, and back. */
static inline uint64_t little_endian(uint64_t number)
{
#if __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__
    return __builtin_bswap64(number);
#else
    return number;
#endif
}

#endif
