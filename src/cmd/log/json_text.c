/* SPDX-License-Identifier: MIT */
/* json_text.c -- see json_text.h. */
#include "json_text.h"

#include <string.h>

#include <decree/error.h>

#include "sentence.h"
#include "text_file.h"
#include "text_lookalike.h"

/* Returns the size of the comment or the blanks at the start of the text. */
static size_t json_text_gap_size(const char *text)
{
    const char *end = strncmp(text, "/*", 2) == 0 ? strstr(text + 2, "*/") : NULL;

    if (text[0] == '#' || strncmp(text, "//", 2) == 0)
        return strcspn(text, "\n");
    return (size_t)((end != NULL ? end + 2 : text_skip_blanks(text)) - text);
}

static char *json_text_skip_string(char *at)
{
    for (at++; *at != '\0' && *at != '"'; at++)
        at += at[0] == '\\' && at[1] != '\0';
    return *at == '"' ? at + 1 : at;
}

/* Overwrites with spaces, so that errors keep their line. Stops at a comment without an end. */
static void json_text_make_strict(char *at)
{
    char *comma = NULL;

    while (*at != '\0') {
        size_t gap = json_text_gap_size(at);

        if (gap > 0) {
            for (; gap > 0; gap--, at++)
                *at = *at == '\n' ? '\n' : ' ';
            continue;
        }
        if (*at == '/')
            return;
        if (comma != NULL && (*at == '}' || *at == ']'))
            *comma = ' ';
        comma = *at == ',' ? at : NULL;
        at = *at == '"' ? json_text_skip_string(at) : at + 1;
    }
}

static int json_text_explain(const char *path, const char *text, const json_error_t *where,
                             char *error_text)
{
    const struct text_lookalike *lookalike = text_lookalike_in_line(
        text_file_line(text, (size_t)where->line));
    const char *advice = lookalike != NULL ? lookalike->advice : NULL;

    if (strstr(where->text, "near '''") != NULL)
        advice = "single quotes; JSON needs double quotes";
    else if (strstr(where->text, "invalid escape") != NULL)
        advice = "a backslash; write paths with /";
    return sentence_fail(error_text, DECREE_INVALID, "%.256s: line %d, column %d: %s%s%s", path,
                         where->line, where->column, where->text,
                         advice != NULL ? ". The line has " : "", advice != NULL ? advice : "");
}

int json_text_load(const char *path, char *error_text, json_t **ret_root)
{
    json_error_t where;
    json_t *root;
    char *text = NULL;
    int error = text_file_read(path, error_text, &text);

    if (error != 0)
        return error;
    json_text_make_strict(text);
    root = json_loads(text, JSON_REJECT_DUPLICATES, &where);
    if (root == NULL)
        error = json_text_explain(path, text, &where, error_text);
    else
        *ret_root = root;
    free(text);
    return error;
}
