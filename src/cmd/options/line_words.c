/* SPDX-License-Identifier: MIT */
/* line_words.c -- splits a line into words; see line_words.h. Words are decoded in place, which
 * works because an escape sequence is never shorter than the bytes that it stands for. */
#include "line_words.h"

#include <ctype.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "go_values.h"
#include "text_decoder.h"
#include "text_lookalike.h"
#include "utf8.h"

#define BLANKS " \t\f"

struct word_cursor {
    char *from, *to;
    bool like_shell;
};

static void word_put_character(struct word_cursor *cursor, uint32_t character)
{
    static const uint8_t leads[] = {0, 0xc0, 0xe0, 0xf0};
    int rest = (character >= 0x80) + (character >= 0x800) + (character >= 0x10000);

    *cursor->to++ = (char)(leads[rest] | character >> (6 * rest));
    while (rest-- > 0)
        *cursor->to++ = (char)(0x80 | ((character >> (6 * rest)) & 0x3f));
}

static bool word_take_number(struct word_cursor *cursor)
{
    char kind = *cursor->from, digits[9];
    int count = kind == 'x' ? 2 : kind == 'u' ? 4 : kind == 'U' ? 8 : 3;
    bool is_octal = count == 3, is_byte = count <= 3;
    char *first = is_octal ? cursor->from : cursor->from + 1;
    int64_t number;

    if (snprintf(digits, sizeof(digits), "%.*s", count, first) != count ||
        !isxdigit((unsigned char)*first) || !go_digits_parse(digits, is_octal ? 8 : 16, &number))
        return false;
    if (number > (is_byte ? 0xff : 0x10ffff) || (number >= 0xd800 && number <= 0xdfff))
        return false;
    cursor->from = first + count;
    if (is_byte)
        *cursor->to++ = (char)number;
    else
        word_put_character(cursor, (uint32_t)number);
    return true;
}

static bool word_take_escape(struct word_cursor *cursor)
{
    static const char letters[] = "abfnrtv\\\"", bytes[] = "\a\b\f\n\r\t\v\\\"";
    const char *known = memchr(letters, *cursor->from, sizeof(letters) - 1);

    if (known == NULL)
        return word_take_number(cursor);
    cursor->from++;
    *cursor->to++ = bytes[known - letters];
    return true;
}

static const char *word_take_quoted(struct word_cursor *cursor)
{
    char quote = *cursor->from++;

    for (char letter = *cursor->from++; letter != quote; letter = *cursor->from++) {
        if (letter == '\0')
            return "a closing quote is missing; write a line end as \\n in double quotes";
        if (letter != '\\' || quote != '"')
            *cursor->to++ = letter;
        else if (!word_take_escape(cursor) && !cursor->like_shell)
            return "a backslash must begin an escape such as \\\\, \\\", \\n, \\x00 or \\u00e9";
    }
    return NULL;
}

const char *line_words_unquote(char **at, size_t *ret_size)
{
    struct word_cursor cursor = {.from = *at, .to = *at};
    const char *problem = word_take_quoted(&cursor);

    if (problem != NULL)
        return problem;
    *cursor.to = '\0';
    *ret_size = (size_t)(cursor.to - *at);
    *at = cursor.from;
    return NULL;
}

static bool word_has_ended(const struct word_cursor *cursor)
{
    return *cursor->from == '\0' || strchr(BLANKS, *cursor->from) != NULL;
}

static const char *word_take(struct word_cursor *cursor)
{
    const char *begin = cursor->from, *problem = NULL;

    while (problem == NULL && !word_has_ended(cursor)) {
        if (strchr("\"'", *cursor->from) == NULL ||
            (cursor->from != begin && !cursor->like_shell)) {
            *cursor->to++ = *cursor->from++;
            continue;
        }
        problem = word_take_quoted(cursor);
        if (problem == NULL && !cursor->like_shell && !word_has_ended(cursor))
            problem = "a space is missing after a quoted word; write a quote inside it as \\\"";
    }
    return problem;
}

const char *line_words_split(struct line_words *words, char *line)
{
    for (line += strspn(line, BLANKS); *line != '\0'; line += strspn(line, BLANKS)) {
        struct word_cursor cursor = {line, line, words->like_shell};
        const char *problem = word_take(&cursor);

        if (problem != NULL)
            return problem;
        if (words->count == LINE_WORDS_MAX)
            return "too many words; a text with spaces needs quotes";
        words->items[words->count] = line;
        words->sizes[words->count++] = (size_t)(cursor.to - line);
        line = cursor.from + (*cursor.from != '\0');
        *cursor.to = '\0';
    }
    return NULL;
}

size_t line_words_size(const struct line_words *words, const char *word)
{
    for (int i = 0; words != NULL && i < words->count; i++)
        if (words->items[i] == word)
            return words->sizes[i];
    return strlen(word);
}

static const struct text_lookalike *line_find_unquoted_lookalike(const char *line)
{
    char quote = '\0';

    for (const char *at = line; *at != '\0'; at++) {
        if (quote == '"' && at[0] == '\\' && at[1] != '\0')
            at++;
        else if (*at == quote)
            quote = '\0';
        else if (quote == '\0' && (*at == '"' || *at == '\''))
            quote = *at;
        else if (quote == '\0' && text_lookalike_at(at) != NULL)
            return text_lookalike_at(at);
    }
    return NULL;
}

void line_words_warn(const char *command, unsigned number, const char *line)
{
    const struct text_lookalike *lookalike = line_find_unquoted_lookalike(line);

    if (!utf8_is_text((const uint8_t *)line, strlen(line)))
        fprintf(stderr, "%s: line %u: warning: " TEXT_NOT_UTF8 "\n", command, number);
    else if (lookalike != NULL)
        fprintf(stderr, "%s: line %u: warning: the line has %s\n", command, number,
                lookalike->advice);
}
