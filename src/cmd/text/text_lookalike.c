/* SPDX-License-Identifier: MIT */
/* text_lookalike.c -- finds characters that only look like ASCII; see text_lookalike.h. */
#include "text_lookalike.h"

#include <stdio.h>
#include <string.h>

#include "utf8.h"

#define BLANKS " \t\r\n"

const struct text_lookalike *text_lookalike_at(const char *text)
{
    static const struct text_lookalike kinds[] = {
        {"\u00A0\u2007\u202F", ' ', "a no-break space; replace it with a plain space"},
        {"\u2002\u2003\u2009\u3000", ' ', "a typographic space; replace it with a plain space"},
        {"\u00AD\u200B\u200E\u202A\u202C\u2060\uFEFF", ' ',
         "an invisible character, such as a byte order mark; remove it"},
        {"\u2018\u2019\u201A\u201C\u201D\u201E\u2033\u00AB\u00BB", '"',
         "a typographic quote; replace it with a straight quote"},
        {"\u2010\u2011\u2013\u2014\u2212", '-', "a typographic dash; replace it with - or --"},
        {"\uFF0C\uFF1A", ',', "a full-width comma or colon; replace it with a plain one"},
    };
    static const struct text_lookalike converted_mark = {
        "\u00EF\u00BB\u00BF", ' ',
        "a byte order mark that was converted from Windows-1252; remove these three characters"};
    size_t size = utf8_character((const uint8_t *)text, SIZE_MAX);

    if (strncmp(text, converted_mark.characters, strlen(converted_mark.characters)) == 0)
        return &converted_mark;
    for (size_t i = 0; size > 1 && i < sizeof(kinds) / sizeof(kinds[0]); i++)
        if (memmem(kinds[i].characters, strlen(kinds[i].characters), text, size) != NULL)
            return &kinds[i];
    return NULL;
}

const struct text_lookalike *text_lookalike_in_line(const char *text)
{
    const struct text_lookalike *found = NULL;

    for (; found == NULL && *text != '\0' && *text != '\n'; text++)
        found = text_lookalike_at(text);
    return found;
}

const char *text_skip_blanks(const char *text)
{
    return text + strspn(text, BLANKS);
}

size_t text_trimmed_size(const char *text, size_t size)
{
    while (size > 0 && strchr(BLANKS, text[size - 1]) != NULL)
        size--;
    return size;
}

const char *text_edge_advice(const char *text)
{
    const struct text_lookalike *found = text_lookalike_at(text_skip_blanks(text));
    size_t last = text_trimmed_size(text, strlen(text));

    while (last > 0 && (text[--last] & 0xc0) == 0x80)
        continue;
    if (found == NULL || found->plain != ' ')
        found = text_lookalike_at(text + last);
    return found != NULL && found->plain == ' ' ? found->advice : NULL;
}

const char *text_value_advice(const char *value)
{
    const struct text_lookalike *found = text_lookalike_at(value);

    if (strchr(value, '\r') != NULL)
        return "a carriage return (CR); save its file with LF line ends";
    for (const char *at = value; *at != '\0'; at++)
        if ((unsigned char)*at < ' ' && *at != '\t' && *at != '\n')
            return "a control character, perhaps of a colour code; remove it";
    return found != NULL ? found->advice : text_edge_advice(value);
}

void text_arguments_warn(const char *command, int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        const char *advice = text_value_advice(argv[i]), *equals = strchr(argv[i], '=');

        if (advice == NULL && equals != NULL)
            advice = text_value_advice(equals + 1);
        if (advice != NULL) {
            fprintf(stderr, "%s: warning: argument %d has %s\n", command, i, advice);
            return;
        }
    }
}
