/* SPDX-License-Identifier: MIT */
/* json_number.c -- see json_number.h. An integer may be written as 12, "12" or 1.2e1. It is read as
 * a sign and a magnitude, and then checked against the bounds of its type.
 *
 * jansson refuses integers above 2^63-1, and half of all member ids are larger. A text with such a
 * number is parsed again, after each long integer was replaced with a string that has a zero byte
 * and then the digits. No field of type string or bytes accepts such a string, so a number in the
 * wrong place remains an error.
 */
#include "json_number.h"

#include <assert.h>
#include <ctype.h>
#include <math.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <decree/error.h>

#include "json_parse.h"
#include "wipe.h"

#define LONG_DIGITS_MIN 19u
#define LONG_OPENING "\"\\u0000"
/* Up to 2^53, a double holds every integer exactly. */
#define WHOLE_REAL_MAX 9007199254740992.0

struct whole {
    bool negative;
    uint64_t magnitude;
};

static const char not_a_number[] = "not a number";
static const char out_of_range[] = "out of range";

/* ---- long integers ---- */

/* Returns the size of the string or number at the start of the text, or 1 for anything else. */
static size_t token_size(const char *text, size_t size)
{
    size_t at = 1;

    if (text[0] == '"') {
        while (at < size && text[at] != '"')
            at += text[at] == '\\' ? 2 : 1;
        return at < size ? at + 1 : size;
    }
    if (text[0] == '-' || isdigit((unsigned char)text[0]))
        while (at < size && text[at] != '\0' && strchr("0123456789+-.eE", text[at]) != NULL)
            at++;
    return at;
}

static bool is_long_integer(const char *token, size_t size)
{
    size_t first = token[0] == '-' ? 1 : 0, at = first;

    while (at < size && isdigit((unsigned char)token[at]))
        at++;
    return at == size && size - first >= LONG_DIGITS_MIN && token[first] != '0';
}

/* Copies a JSON text, and turns each long integer into a string of a zero byte and the digits, so
 * that jansson accepts it. Returns the size of the copy, which is less than twice that of the
 * text. */
static size_t quote_long_integers(const char *text, size_t size, char *ret_copy)
{
    char *end = ret_copy;

    for (size_t at = 0; at < size;) {
        size_t length = token_size(text + at, size - at);
        bool is_long = is_long_integer(text + at, length);

        if (is_long)
            end = stpcpy(end, LONG_OPENING);
        memcpy(end, text + at, length);
        end += length;
        if (is_long)
            *end++ = '"';
        at += length;
    }
    return (size_t)(end - ret_copy);
}

int json_number_load(const char *text, size_t size, size_t flags, json_error_t *fault,
                     json_t **ret_root)
{
    int error = json_parse_text(text, size, flags, fault, ret_root);
    char *copy;

    assert((flags & JSON_ALLOW_NUL) != 0);
    if (error != DECREE_INVALID || json_error_code(fault) != json_error_numeric_overflow)
        return error;
    copy = calloc(2, size);
    if (copy == NULL)
        return DECREE_NOMEM;
    size = quote_long_integers(text, size, copy);
    error = json_parse_text(copy, size, flags, fault, ret_root);
    wipe(copy, size); /* the copy may hold a password */
    free(copy);
    return error;
}

/* Returns the text of a JSON string, without the zero byte that marks a long integer. Returns NULL
 * if `json` is not a string. */
static const char *digits_of(const json_t *json, size_t *ret_size)
{
    const char *text = json_string_value(json);
    size_t size = json_string_length(json);
    bool is_marked = size > LONG_DIGITS_MIN && text[0] == '\0';

    *ret_size = is_marked ? size - 1 : size;
    return is_marked ? text + 1 : text;
}

/* ---- reading ---- */

static const char *whole_from_text(const char *text, size_t size, struct whole *ret_whole)
{
    bool negative = size > 0 && text[0] == '-';
    size_t at = negative ? 1 : 0;
    uint64_t magnitude = 0;

    if (at == size)
        return not_a_number;
    for (; at < size; at++) {
        unsigned digit = (unsigned)(unsigned char)text[at] - '0';

        if (digit > 9)
            return not_a_number;
        if (magnitude > (UINT64_MAX - digit) / 10)
            return out_of_range;
        magnitude = magnitude * 10 + digit;
    }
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

static const char *whole_from(const json_t *json, struct whole *ret_whole)
{
    json_int_t integer = json_integer_value(json);
    size_t size;
    const char *text = digits_of(json, &size);

    if (json_is_integer(json)) {
        *ret_whole = (struct whole){integer < 0,
                                    integer < 0 ? 0 - (uint64_t)integer : (uint64_t)integer};
        return NULL;
    }
    if (json_is_real(json)) /* such as 1e3 */
        return whole_from_real(json_real_value(json), ret_whole);
    return text != NULL ? whole_from_text(text, size, ret_whole) : not_a_number;
}

/* Reads an integer from -(max + 1) to max. Returns NULL or an error text. */
static const char *read_signed(const json_t *json, int64_t max, int64_t *ret_number)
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

static const char *read_unsigned(const json_t *json, uint64_t max, uint64_t *ret_number)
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

static const char *read_real(const json_t *json, double *ret_number)
{
    size_t size;
    const char *text = digits_of(json, &size);
    double number;
    char *end;

    if (json_is_number(json)) {
        *ret_number = json_number_value(json);
        return NULL;
    }
    if (text == NULL)
        return not_a_number;
    number = strtod(text, &end);
    if (end == text || *end != '\0' || strlen(text) != size)
        return not_a_number;
    /* strtod() also accepts texts such as "inf" and "+1". Here a text must begin with a digit or a
     * minus sign, or be exactly "NaN" or "Infinity". */
    if (!isdigit((unsigned char)text[0]) && text[0] != '-' && strcmp(text, "NaN") != 0 &&
        strcmp(text, "Infinity") != 0)
        return not_a_number;
    *ret_number = number;
    return NULL;
}

static const char *read_int32(const json_t *json, int32_t *ret_number)
{
    int64_t number = 0;
    const char *wrong = read_signed(json, INT32_MAX, &number);

    if (wrong == NULL)
        *ret_number = (int32_t)number;
    return wrong;
}

static const char *read_uint32(const json_t *json, uint32_t *ret_number)
{
    uint64_t number = 0;
    const char *wrong = read_unsigned(json, UINT32_MAX, &number);

    if (wrong == NULL)
        *ret_number = (uint32_t)number;
    return wrong;
}

static const char *read_float(const json_t *json, float *ret_number)
{
    double number = 0;
    const char *wrong = read_real(json, &number);

    if (wrong == NULL)
        *ret_number = (float)number;
    return wrong;
}

const char *json_number_read(const json_t *json, ProtobufCType type, void *ret_number)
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
    case PROTOBUF_C_TYPE_FLOAT:
        return read_float(json, ret_number);
    case PROTOBUF_C_TYPE_DOUBLE:
        return read_real(json, ret_number);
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
