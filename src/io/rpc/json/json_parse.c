/* SPDX-License-Identifier: MIT */
/* json_parse.c -- see json_parse.h. The grammar is that of RFC 8259. */
#include "json_parse.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <decree/error.h>

#include "utf8.h"

/* ---- tokens ---- */

/* Adds the next byte to the token if it is one of these. */
static bool lex_one(struct json_cursor *cursor, const char *bytes)
{
    for (; cursor->end < cursor->size && *bytes != '\0'; bytes++)
        if (cursor->text[cursor->end] == *bytes) {
            cursor->end++;
            return true;
        }
    return false;
}

static bool lex_many(struct json_cursor *cursor, const char *bytes)
{
    bool has_any = false;

    while (lex_one(cursor, bytes))
        has_any = true;
    return has_any;
}

static bool lex_number(struct json_cursor *cursor)
{
    static const char digits[] = "0123456789";

    (void)lex_one(cursor, "-");
    if ((!lex_one(cursor, "0") && !lex_many(cursor, digits)) ||
        (lex_one(cursor, ".") && !lex_many(cursor, digits)))
        return false;
    if (!lex_one(cursor, "eE"))
        return true;
    (void)lex_one(cursor, "+-");
    return lex_many(cursor, digits);
}

/* Reads "u" and four hexadecimal digits. Returns their value, or -1. */
static long lex_code_unit(struct json_cursor *cursor)
{
    char digits[5] = "";

    for (unsigned i = 0; i < 5; i++)
        if (!lex_one(cursor, i == 0 ? "u" : "0123456789abcdefABCDEF"))
            return -1;
    memcpy(digits, cursor->text + cursor->end - 4, 4);
    return strtol(digits, NULL, 16);
}

/* Reads what follows a backslash. Returns its code point, or -1. */
static long lex_escape(struct json_cursor *cursor)
{
    static const char letters[] = "\"\\/bfnrt";
    static const uint8_t meanings[] = "\"\\/\b\f\n\r\t";
    long high, low;

    if (lex_one(cursor, letters))
        return meanings[strchr(letters, cursor->text[cursor->end - 1]) - letters];
    high = lex_code_unit(cursor);
    if (high < 0xd800 || high > 0xdfff)
        return high;
    low = high < 0xdc00 && lex_one(cursor, "\\") ? lex_code_unit(cursor) : -1;
    return low < 0xdc00 || low > 0xdfff ? -1 : 0x10000 + (high - 0xd800) * 0x400 + (low - 0xdc00);
}

/* Passes eight bytes at a time while none is a quote, a backslash, a control character or outside
 * ASCII. Each of those sets its high bit in one of the four terms, and no other byte begins a borrow. */
static void lex_plain_words(struct json_cursor *cursor)
{
    constexpr uint64_t ONES = UINT64_MAX / 0xff;
    size_t end = cursor->end;

    for (uint64_t word; cursor->size - end >= sizeof(word); end += sizeof(word)) {
        memcpy(&word, cursor->text + end, sizeof(word));
        if ((((word ^ '"' * ONES) - ONES) | ((word ^ '\\' * ONES) - ONES) | (word - ' ' * ONES) |
             word) &
            0x80 * ONES)
            break;
    }
    cursor->end = end;
}

static bool lex_string(struct json_cursor *cursor)
{
    for (lex_plain_words(cursor); cursor->end < cursor->size; lex_plain_words(cursor)) {
        const uint8_t *at = (const uint8_t *)cursor->text + cursor->end;
        size_t bytes = *at < 0x80 ? 1 : utf8_character(at, cursor->size - cursor->end);

        cursor->end += bytes;
        if (*at == '"')
            return true;
        if (bytes == 0 || *at < ' ' || (*at == '\\' && lex_escape(cursor) < 0))
            break;
    }
    return false;
}

static bool lex_word(struct json_cursor *cursor)
{
    const char *word = cursor->kind == 't' ? "true" : cursor->kind == 'f' ? "false" : "null";

    do
        cursor->end++;
    while (cursor->end < cursor->size && isalpha((unsigned char)cursor->text[cursor->end]));
    return cursor->end - cursor->begin == strlen(word) &&
           memcmp(cursor->text + cursor->begin, word, strlen(word)) == 0;
}

/* Moves to the next token, and returns its kind. */
static char lex_token(struct json_cursor *cursor)
{
    (void)lex_many(cursor, " \t\r\n");
    cursor->begin = cursor->end;
    if (cursor->end == cursor->size)
        return cursor->kind = '\0';
    cursor->kind = cursor->text[cursor->begin];
    if (cursor->kind == '-' || isdigit((unsigned char)cursor->kind))
        cursor->kind = lex_number(cursor) ? '0' : '?';
    else if (lex_one(cursor, "\""))
        cursor->kind = lex_string(cursor) ? '"' : '?';
    else if (!lex_one(cursor, ",:{}[]") && !lex_word(cursor))
        cursor->kind = '?';
    return cursor->kind;
}

/* ---- the grammar ---- */

static const char too_deep[] = "nested deeper than";

/* Moves from the first token of a value to its last. Returns NULL, or what is wrong. */
static const char *pass_value(struct json_cursor *cursor, uint32_t depth_max)
{
    bool is_object = cursor->kind == '{';
    char closing = is_object ? '}' : ']';
    const char *wrong;

    if (cursor->kind == '?')
        return "invalid token";
    if (!is_object && cursor->kind != '[')
        return cursor->kind == '\0' || strchr(",:}]", cursor->kind) != NULL ? "unexpected token"
                                                                            : NULL;
    if (depth_max == 0)
        return too_deep;
    if (lex_token(cursor) == closing)
        return NULL;
    for (;; lex_token(cursor)) {
        if (is_object) {
            if (cursor->kind != '"')
                return "string or '}' expected";
            if (lex_token(cursor) != ':')
                return "':' expected";
            lex_token(cursor);
        }
        wrong = pass_value(cursor, depth_max - 1);
        if (wrong != NULL || lex_token(cursor) == closing)
            return wrong;
        if (cursor->kind != ',')
            return is_object ? "'}' expected" : "']' expected";
    }
}

int json_refuse(const struct json_cursor *cursor, const char *what, char *error_text)
{
    size_t line = 1, column = 0;

    for (size_t i = 0; i < cursor->end; i++) {
        line += cursor->text[i] == '\n';
        column = cursor->text[i] == '\n' ? 0 : column + (((uint8_t)cursor->text[i] & 0xc0) != 0x80);
    }
    (void)snprintf(error_text, JSON_ERROR_TEXT_BYTES, "not JSON: line %zu, column %zu: %s", line,
                   column, what);
    return DECREE_INVALID;
}

int json_check(const char *text, size_t size, uint32_t depth_max, char *error_text,
               struct json_cursor *ret_cursor)
{
    struct json_cursor cursor = {.text = text, .size = size}, first;
    const char *wrong;

    if (lex_token(&cursor) != '{' && cursor.kind != '[')
        return json_refuse(&cursor, "'[' or '{' expected", error_text);
    first = cursor;
    wrong = pass_value(&cursor, depth_max);
    if (wrong == too_deep) {
        (void)snprintf(error_text, JSON_ERROR_TEXT_BYTES, "%s %u levels", too_deep, depth_max);
        return DECREE_TOO_LARGE;
    }
    if (wrong != NULL || lex_token(&cursor) != '\0')
        return json_refuse(&cursor, wrong != NULL ? wrong : "end of file expected", error_text);
    *ret_cursor = first;
    return 0;
}

/* ---- reading a checked text ---- */

bool json_next(struct json_cursor *cursor)
{
    if (lex_token(cursor) == ',' || cursor->kind == ':')
        lex_token(cursor);
    return cursor->kind != '}' && cursor->kind != ']';
}

void json_skip(struct json_cursor *cursor)
{
    (void)pass_value(cursor, UINT32_MAX);
}

bool json_copy_text(const struct json_cursor *cursor, char *target, size_t capacity)
{
    static const uint8_t leads[] = {0, 0xc0, 0xe0, 0xf0};
    size_t quote = cursor->kind == '"', used = 0;
    struct json_cursor rest = {
        .text = cursor->text, .size = cursor->end - quote, .end = cursor->begin + quote};

    while (rest.end < rest.size) {
        uint8_t byte = (uint8_t)rest.text[rest.end++];
        uint32_t code = byte == '\\' ? (uint32_t)lex_escape(&rest) : byte;
        unsigned more = byte != '\\' || code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;

        if (code == 0 || used + more + 1 >= capacity)
            return false;
        target[used++] = (char)(leads[more] | code >> (6 * more));
        for (; more > 0; more--)
            target[used++] = (char)(0x80 | (code >> (6 * (more - 1)) & 0x3f));
    }
    target[used] = '\0';
    return true;
}
