/* SPDX-License-Identifier: MIT */
/* text_lines.c -- reads lines from a descriptor; see text_lines.h. */
#include "text_lines.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "text_decoder.h"
#include "text_lookalike.h"

#define READ_BYTES 4096u

static void lines_drop_returned(struct text_lines *lines)
{
    if (lines->begin == 0)
        return;
    lines->text.size -= lines->begin;
    memmove(lines->text.data, lines->text.data + lines->begin, lines->text.size);
    lines->searched -= lines->begin;
    lines->begin = 0;
}

/* Reads once from the descriptor. Returns 0 or an errno. */
static int lines_read(struct text_lines *lines)
{
    uint8_t bytes[READ_BYTES];
    ssize_t size = read(lines->descriptor, bytes, sizeof(bytes));

    if (size < 0)
        return errno == EINTR ? 0 : errno;
    lines_drop_returned(lines);
    byte_buffer_append(&lines->text, bytes, (size_t)size);
    lines->has_ended = size == 0;
    if (lines->has_ended && lines->text.size > 0)
        byte_buffer_append(&lines->text, "\n", 1);
    return lines->text.failed ? ENOMEM : 0;
}

static bool lines_find_end(struct text_lines *lines)
{
    while (lines->searched < lines->text.size && lines->text.data[lines->searched] != '\n')
        lines->searched++;
    return lines->searched < lines->text.size;
}

/* Returns the line that has been found, or NULL if it has a problem. */
static char *lines_take(struct text_lines *lines)
{
    char *line = (char *)lines->text.data + lines->begin;
    size_t size = ++lines->searched - lines->begin;
    const char *problem = text_decode(line, &size);

    lines->begin = lines->searched;
    lines->number++;
    if (problem != NULL) {
        snprintf(lines->problem, sizeof(lines->problem), "%s", problem);
        return NULL;
    }
    line[size - 1] = '\0';
    /* Nobody sees such a blank, but it would become a part of a key or a value. */
    problem = *text_skip_blanks(line) != '#' ? text_edge_advice(line) : NULL;
    if (problem != NULL)
        snprintf(lines->problem, sizeof(lines->problem), "the line has %s", problem);
    return problem == NULL ? line : NULL;
}

char *text_lines_next(struct text_lines *lines)
{
    int error = 0;

    assert(lines->line_bytes_max > 0);
    while (lines->problem[0] == '\0') {
        bool has_line = lines_find_end(lines);

        if (error != 0)
            snprintf(lines->problem, sizeof(lines->problem), "cannot read it: %s", strerror(error));
        else if (lines->searched - lines->begin > lines->line_bytes_max)
            snprintf(lines->problem, sizeof(lines->problem), "it is longer than %zu bytes",
                     lines->line_bytes_max);
        else if (has_line)
            return lines_take(lines);
        else if (lines->has_ended ||
                 (lines->wait != NULL && !lines->wait(lines->context, lines->descriptor)))
            return NULL;
        else
            error = lines_read(lines);
        lines->number += lines->problem[0] != '\0';
    }
    return NULL;
}

void text_lines_release(struct text_lines *lines)
{
    byte_buffer_release(&lines->text);
}
