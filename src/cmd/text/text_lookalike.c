/* SPDX-License-Identifier: MIT */
/* text_lookalike.c -- finds characters that only look like ASCII; see text_lookalike.h. */
#include "text_lookalike.h"

#include <stdio.h>
#include <string.h>

#define NO_BREAK(code) "a no-break space (U+" code "); replace it with a plain space"
#define SPACE(code) "a typographic space (U+" code "); replace it with a plain space"
#define INVISIBLE(code) "an invisible character (U+" code "); remove it"
#define QUOTE(code) "a typographic quote (U+" code "); replace it with a straight quote"
#define DASH(code) "a typographic dash (U+" code "); replace it with - or --"

static const struct text_lookalike lookalikes[] = {
    {"\u00A0", ' ', NO_BREAK("00A0")},
    {"\u2007", ' ', NO_BREAK("2007")},
    {"\u202F", ' ', NO_BREAK("202F")},
    {"\u2002", ' ', SPACE("2002")},
    {"\u2003", ' ', SPACE("2003")},
    {"\u2009", ' ', SPACE("2009")},
    {"\u3000", ' ', SPACE("3000")},
    {"\u00AD", ' ', INVISIBLE("00AD")},
    {"\u200B", ' ', INVISIBLE("200B")},
    {"\u200E", ' ', INVISIBLE("200E")},
    {"\u202A", ' ', INVISIBLE("202A")},
    {"\u202C", ' ', INVISIBLE("202C")},
    {"\u2060", ' ', INVISIBLE("2060")},
    {"\uFEFF", ' ', INVISIBLE("FEFF")},
    {"\u2018", '\'', QUOTE("2018")},
    {"\u2019", '\'', QUOTE("2019")},
    {"\u201A", '\'', QUOTE("201A")},
    {"\u201C", '"', QUOTE("201C")},
    {"\u201D", '"', QUOTE("201D")},
    {"\u201E", '"', QUOTE("201E")},
    {"\u2033", '"', QUOTE("2033")},
    {"\u00AB", '"', QUOTE("00AB")},
    {"\u00BB", '"', QUOTE("00BB")},
    {"\u2010", '-', DASH("2010")},
    {"\u2011", '-', DASH("2011")},
    {"\u2013", '-', DASH("2013")},
    {"\u2014", '-', DASH("2014")},
    {"\u2212", '-', DASH("2212")},
    {"\u00EF\u00BB\u00BF", ' ',
     "a byte order mark that was converted from Windows-1252; remove these three characters"},
    {"\uFF0C", ',', "a full-width comma (U+FF0C); replace it with a plain comma"},
    {"\uFF1A", ':', "a full-width colon (U+FF1A); replace it with a plain colon"},
};

const struct text_lookalike *text_lookalike_at(const char *text)
{
    if ((unsigned char)text[0] < 0x80)
        return NULL;
    for (size_t i = 0; i < sizeof(lookalikes) / sizeof(lookalikes[0]); i++)
        if (strncmp(text, lookalikes[i].bytes, strlen(lookalikes[i].bytes)) == 0)
            return &lookalikes[i];
    return NULL;
}

const struct text_lookalike *text_lookalike_in_line(const char *text)
{
    const struct text_lookalike *found = NULL;

    for (; found == NULL && *text != '\0' && *text != '\n'; text++)
        found = text_lookalike_at(text);
    return found;
}

static size_t text_blank_size(const char *text)
{
    const struct text_lookalike *lookalike = text_lookalike_at(text);

    if (lookalike != NULL)
        return lookalike->plain == ' ' ? strlen(lookalike->bytes) : 0;
    return *text != '\0' && strchr(" \t\r\n\x1a", *text) != NULL ? 1 : 0;
}

const char *text_skip_blanks(const char *text)
{
    while (text_blank_size(text) > 0)
        text += text_blank_size(text);
    return text;
}

size_t text_trimmed_size(const char *text, size_t size)
{
    size_t trimmed = 0;

    for (const char *at = text_skip_blanks(text); at < text + size; at = text_skip_blanks(at + 1))
        trimmed = (size_t)(at - text) + 1;
    return trimmed;
}

const char *text_value_advice(const char *value)
{
    const struct text_lookalike *found = text_lookalike_at(value);

    if (strchr(value, '\r') != NULL)
        return "a carriage return (CR); save its file with LF line ends";
    for (const char *at = value; *at != '\0'; at++)
        if ((unsigned char)*at < ' ' && *at != '\t' && *at != '\n')
            return "a control character, perhaps of a colour code; remove it";
    if (found == NULL)
        found = text_lookalike_in_line(value + text_trimmed_size(value, strlen(value)));
    return found != NULL ? found->advice : NULL;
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
