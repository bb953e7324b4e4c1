/* SPDX-License-Identifier: MIT */
/* text_number.c -- parses whole numbers in lenient forms; see text_number.h. */
#include "text_number.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define NUMBER_BYTES 48u
#define EXACT_LIMIT 0x1p53
#define DIGITS "0123456789"

bool text_number_from_real(double real, int64_t *ret_number)
{
    if (!(real > -EXACT_LIMIT && real < EXACT_LIMIT) || (double)(int64_t)real != real)
        return false;
    *ret_number = (int64_t)real;
    return true;
}

static bool text_number_parse_real(const char *text, int64_t *ret_number)
{
    char *end;
    double real;

    errno = 0;
    real = strtod(text, &end);
    return *end == '\0' && errno == 0 && strcmp(text + strcspn(text, "."), ".000") != 0 &&
           text_number_from_real(real, ret_number);
}

bool text_number_parse(const char *text, int64_t *ret_number)
{
    char plain[NUMBER_BYTES] = "", *end;
    long long number;

    if (strlen(text) >= sizeof(plain) || text[strspn(text, DIGITS "_+-.eE")] != '\0' ||
        !isdigit((unsigned char)text[text[0] == '-' || text[0] == '+']))
        return false;
    for (size_t size = 0; *text != '\0'; text++)
        if (*text != '_')
            plain[size++] = *text;
    errno = 0;
    number = strtoll(plain, &end, 10);
    if (*end != '\0' || errno != 0)
        return text_number_parse_real(plain, ret_number);
    *ret_number = number;
    return true;
}
