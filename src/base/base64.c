/* SPDX-License-Identifier: MIT */
/* base64.c -- see base64.h. */
#include "base64.h"

#include <assert.h>

#define DIGIT_MAX 63u

static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

void base64_encode(char *text, const uint8_t *data, size_t size)
{
    size_t i = 0;

    for (; i + 3 <= size; i += 3) {
        uint32_t group = (uint32_t)data[i] << 16 | (uint32_t)data[i + 1] << 8 | data[i + 2];

        *text++ = digits[group >> 18];
        *text++ = digits[group >> 12 & 63];
        *text++ = digits[group >> 6 & 63];
        *text++ = digits[group & 63];
    }
    if (i < size) {
        bool two = size - i == 2;
        uint32_t group = (uint32_t)data[i] << 16 | (two ? (uint32_t)data[i + 1] << 8 : 0);

        *text++ = digits[group >> 18];
        *text++ = digits[group >> 12 & 63];
        *text++ = two ? digits[group >> 6 & 63] : '=';
        *text++ = '=';
    }
}

/* Returns a number above DIGIT_MAX if the character is no digit. A table has no branch that random
 * text would make the processor mispredict. */
static uint32_t digit_of(char character)
{
    /* clang-format off */
    static const uint8_t digits_plus_one[256] = {
        ['A'] = 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26,
        ['a'] = 27, 28, 29, 30, 31, 32, 33, 34, 35, 36, 37, 38, 39, 40, 41, 42, 43, 44, 45, 46, 47, 48, 49, 50, 51, 52,
        ['0'] = 53, 54, 55, 56, 57, 58, 59, 60, 61, 62,
        ['+'] = 63, ['-'] = 63, ['/'] = 64, ['_'] = 64};
    /* clang-format on */

    return (uint8_t)(digits_plus_one[(uint8_t)character] - 1);
}

/* Padding is optional, but a text that has padding must have the right amount. */
static bool strip_padding(const char *text, size_t *size)
{
    size_t padding = 0;

    while (padding < 2 && padding < *size && text[*size - padding - 1] == '=')
        padding++;
    if (padding > 0 && *size % 4 != 0)
        return false;
    *size -= padding;
    return *size % 4 != 1;
}

bool base64_decode(uint8_t *data, size_t *ret_size, const char *text, size_t size)
{
    uint32_t group = 0;
    unsigned bits = 0;
    size_t count = 0, i = 0;

    if (!strip_padding(text, &size))
        return false;
    for (; i + 4 <= size; i += 4) {
        uint32_t a = digit_of(text[i]), b = digit_of(text[i + 1]), c = digit_of(text[i + 2]),
                 d = digit_of(text[i + 3]);

        if ((a | b | c | d) > DIGIT_MAX)
            return false;
        data[count++] = (uint8_t)(a << 2 | b >> 4);
        data[count++] = (uint8_t)(b << 4 | c >> 2);
        data[count++] = (uint8_t)(c << 6 | d);
    }
    for (; i < size; i++) {
        unsigned digit = digit_of(text[i]);

        if (digit > DIGIT_MAX)
            return false;
        group = (group << 6 | digit) & 0xffffu;
        bits += 6;
        if (bits >= 8) {
            bits -= 8;
            data[count++] = (uint8_t)(group >> bits);
        }
    }
    assert(count <= base64_decoded_size_max(size));
    *ret_size = count;
    return (group & ((1u << bits) - 1)) == 0;
}
