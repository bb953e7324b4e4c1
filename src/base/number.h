/* SPDX-License-Identifier: MIT */
/* number.h -- reads whole numbers in decimal digits, without a sign or blanks. */
#ifndef DECREE_BASE_NUMBER_H
#define DECREE_BASE_NUMBER_H

#include <stdckdint.h>
#include <stdint.h>
#include <string.h>

/* Reads the digits at the beginning of the text, and returns their count. Returns 0 if there are none, or if the
 * number exceeds `most`. If the text ends with a zero byte, `size` may be larger. */
static inline size_t number_take(const void *text, size_t size, uint64_t most, uint64_t *ret_number)
{
    const uint8_t *digits = text;
    uint64_t number = 0;
    size_t count = 0;

    for (; count < size && digits[count] >= '0' && digits[count] <= '9'; count++)
        if (ckd_mul(&number, number, 10) || ckd_add(&number, number, digits[count] - '0') ||
            number > most)
            return 0;
    if (count > 0)
        *ret_number = number;
    return count;
}

/* Reads a text that is a number from `least` to `most`. Returns false for any other. */
static inline bool number_parse_sized(const void *text, size_t size, uint64_t least, uint64_t most,
                                      uint64_t *ret_number)
{
    uint64_t number = 0;

    if (size == 0 || number_take(text, size, most, &number) != size || number < least)
        return false;
    *ret_number = number;
    return true;
}

static inline bool number_parse(const char *text, uint64_t least, uint64_t most,
                                uint64_t *ret_number)
{
    return number_parse_sized(text, strlen(text), least, most, ret_number);
}

#endif
