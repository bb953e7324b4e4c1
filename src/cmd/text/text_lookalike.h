/* SPDX-License-Identifier: MIT */
/* text_lookalike.h -- characters that web pages and word processors put in place of spaces, quotes and hyphens.
 * They are only named in messages, and never replaced. */
#ifndef DECREE_CMD_TEXT_LOOKALIKE_H
#define DECREE_CMD_TEXT_LOOKALIKE_H

#include <stddef.h>

struct text_lookalike {
    const char *characters;
    char plain; /* the ASCII character that they resemble; a space if they are invisible */
    /* This names the character and the remedy. It is meant to follow the words "the line has ". */
    const char *advice;
};

/* Returns the character at the start of the text if it only looks like ASCII, and otherwise
 * NULL. */
const struct text_lookalike *text_lookalike_at(const char *text);

/* Returns the first character in the text's first line that only looks like ASCII, or NULL. */
const struct text_lookalike *text_lookalike_in_line(const char *text);

/* Returns the advice for an unusual or invisible blank at either end of the text, or NULL. */
const char *text_edge_advice(const char *text);

/* Returns a text like text_lookalike.advice if a value is in typographic quotes, has an unusual
 * blank at either end, or has a control character other than tab and LF. Returns NULL otherwise. */
const char *text_value_advice(const char *value);

/* Warns on standard error of the first argument in which text_value_advice() finds a suspicious
 * character. Such characters come from scripts, or from copying a command from a web page. */
void text_arguments_warn(const char *command, int argc, char **argv);

/* Skips the white space at the start of the text, and returns the rest. */
const char *text_skip_blanks(const char *text);

/* Returns `size` reduced by the white space at the end of the text. */
size_t text_trimmed_size(const char *text, size_t size);

#endif
