/* SPDX-License-Identifier: MIT */
/* json_number.c -- see json_number.h. An integer may be written as 12, "12" or 1.2e1. It is read as
 * a sign and a magnitude, and then checked against the bounds of its type.
 */
#include "json_number.h"

#include <assert.h>
#include <ctype.h>
#include <math.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "number.h"

#define NUMBER_TEXT_BYTES 512u
/* Up to 2^53, a double holds every integer exactly. */
#define WHOLE_REAL_MAX 9007199254740992.0

struct whole {
    bool negative;
    uint64_t magnitude;
};

static const char not_a_number[] = "not a number";
static const char out_of_range[] = "out of range";

static const char *whole_from_text(const char *text, size_t size, struct whole *ret_whole)
{
    bool negative = size > 0 && text[0] == '-';
    size_t at = negative ? 1 : 0;
    uint64_t magnitude = 0;

    if (at == size)
        return not_a_number;
    for (size_t i = at; i < size; i++)
        if (text[i] < '0' || text[i] > '9')
            return not_a_number;
    if (!number_parse_sized(text + at, size - at, 0, UINT64_MAX, &magnitude))
        return out_of_range;
    *ret_whole = (struct whole){negative, magnitude};
    return NULL;
}

static const char *whole_from_real(double real, struct whole *ret_whole)
{
    if (!(fabs(real) <= WHOLE_REAL_MAX))
        return out_of_range;
    if (real != (double)(int64_t)real)
        return "not a whole number";
    *ret_whole = (struct whole){real < 0, (uint64_t)fabs(real)};
    return NULL;
}

static const char *read_real(const struct json_cursor *json, double *ret_number)
{
    char text[NUMBER_TEXT_BYTES], *end;
    double number;

    if (!json_copy_text(json, text, sizeof(text)))
        return not_a_number;
    number = strtod(text, &end);
    if (end == text || *end != '\0')
        return not_a_number;
    if (json->kind == '0' && isinf(number))
        return out_of_range;
    /* strtod() also accepts texts such as "inf" and "+1". Here a text must begin with a digit or a
     * minus sign, or be exactly "NaN" or "Infinity". */
    if (!isdigit((unsigned char)text[0]) && text[0] != '-' && strcmp(text, "NaN") != 0 &&
        strcmp(text, "Infinity") != 0)
        return not_a_number;
    *ret_number = number;
    return NULL;
}

static const char *whole_from(const struct json_cursor *json, struct whole *ret_whole)
{
    char text[NUMBER_TEXT_BYTES];
    const char *wrong;
    double real = 0;

    if (!json_copy_text(json, text, sizeof(text)))
        return not_a_number;
    if (json->kind != '0' || strpbrk(text, ".eE") == NULL)
        return whole_from_text(text, strlen(text), ret_whole);
    wrong = read_real(json, &real);
    return wrong != NULL ? wrong : whole_from_real(real, ret_whole);
}

/* Reads an integer from -(max + 1) to max. Returns NULL or an error text. */
static const char *read_signed(const struct json_cursor *json, int64_t max, int64_t *ret_number)
{
    struct whole whole;
    const char *wrong = whole_from(json, &whole);

    assert(max > 0);
    if (wrong != NULL)
        return wrong;
    if (whole.magnitude > (uint64_t)max + (whole.negative ? 1 : 0))
        return out_of_range;
    *ret_number = (int64_t)(whole.negative ? 0 - whole.magnitude : whole.magnitude);
    return NULL;
}

static const char *read_unsigned(const struct json_cursor *json, uint64_t max, uint64_t *ret_number)
{
    struct whole whole;
    const char *wrong = whole_from(json, &whole);

    assert(max > 0);
    if (wrong != NULL)
        return wrong;
    if ((whole.negative && whole.magnitude > 0) || whole.magnitude > max)
        return out_of_range;
    *ret_number = whole.magnitude;
    return NULL;
}

static const char *read_int32(const struct json_cursor *json, int32_t *ret_number)
{
    int64_t number = 0;
    const char *wrong = read_signed(json, INT32_MAX, &number);

    if (wrong == NULL)
        *ret_number = (int32_t)number;
    return wrong;
}

static const char *read_uint32(const struct json_cursor *json, uint32_t *ret_number)
{
    uint64_t number = 0;
    const char *wrong = read_unsigned(json, UINT32_MAX, &number);

    if (wrong == NULL)
        *ret_number = (uint32_t)number;
    return wrong;
}

const char *json_number_read(const struct json_cursor *json, ProtobufCType type, void *ret_number)
{
    switch (type) {
    case PROTOBUF_C_TYPE_INT32:
    case PROTOBUF_C_TYPE_SINT32:
    case PROTOBUF_C_TYPE_SFIXED32:
        return read_int32(json, ret_number);
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_SINT64:
    case PROTOBUF_C_TYPE_SFIXED64:
        return read_signed(json, INT64_MAX, ret_number);
    case PROTOBUF_C_TYPE_UINT32:
    case PROTOBUF_C_TYPE_FIXED32:
        return read_uint32(json, ret_number);
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64:
        return read_unsigned(json, UINT64_MAX, ret_number);
    case PROTOBUF_C_TYPE_DOUBLE:
        return read_real(json, ret_number);
    case PROTOBUF_C_TYPE_FLOAT: /* no message has such a field */
        return not_a_number;
    case PROTOBUF_C_TYPE_BOOL:
    case PROTOBUF_C_TYPE_ENUM:
    case PROTOBUF_C_TYPE_STRING:
    case PROTOBUF_C_TYPE_BYTES:
    case PROTOBUF_C_TYPE_MESSAGE:
        break;
    }
    assert(0 && "no number");
    return not_a_number;
}
