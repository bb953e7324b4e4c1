/* SPDX-License-Identifier: MIT */
/* text_lookalike.h -- characters that web pages and word processors put in place of spaces, quotes and hyphens. */
#ifndef DECREE_CMD_TEXT_LOOKALIKE_H
#define DECREE_CMD_TEXT_LOOKALIKE_H

#include <stddef.h>

struct text_lookalike {
    const char *bytes;
    char plain; /* the ASCII character that it resembles; a space if it is invisible */
    /* This completes "the line has " with the character's name and the remedy. */
    const char *advice;
};

/* Returns the lookalike at the start of the text, or NULL. */
const struct text_lookalike *text_lookalike_at(const char *text);

/* Returns the first lookalike in the first line of the text, or NULL. */
const struct text_lookalike *text_lookalike_in_line(const char *text);

/* Returns a text like text_lookalike.advice if a value is in typographic quotes, has an unusual
 * blank at either end, or has a control character other than tab and LF. Returns NULL otherwise. */
const char *text_value_advice(const char *value);

/* Warns on standard error of the first argument that was damaged in a script or on a web page. */
void text_arguments_warn(const char *command, int argc, char **argv);

/* Returns the text behind its leading white space, which includes lookalikes. */
const char *text_skip_blanks(const char *text);

/* Returns `size` reduced by the white space at the end of the text, which includes lookalikes. */
size_t text_trimmed_size(const char *text, size_t size);

#endif
