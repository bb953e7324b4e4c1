/* SPDX-License-Identifier: MIT */
/* text_lines.h -- reads lines from a file, a pipe or a terminal, through text_decoder.h. */
#ifndef DECREE_CMD_TEXT_LINES_H
#define DECREE_CMD_TEXT_LINES_H

#include "byte_buffer.h"

struct text_lines {
    /* The caller sets the fields up to `context`, and leaves the others zero. */
    int descriptor;
    size_t line_bytes_max;
    /* This is optional, and is called before each read. If it returns false, the input ends. */
    bool (*wait)(void *context, int descriptor);
    void *context;

    unsigned number;   /* the number of the last line, or of the one with the problem */
    char problem[160]; /* the text of an error; empty if there is none */

    struct byte_buffer text;
    /* These are offsets in `text`: where the next line begins, and how far its end has been
     * searched for. */
    size_t begin, searched;
    bool has_ended;
};

/* Returns the next line without its end. The caller may change it, and it is valid until the next call. Returns
 * NULL at the end of the input, and after a problem. */
char *text_lines_next(struct text_lines *lines);

/* Frees the buffer, and leaves the descriptor open. */
void text_lines_release(struct text_lines *lines);

#endif
