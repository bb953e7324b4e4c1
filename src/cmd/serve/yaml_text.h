/* SPDX-License-Identifier: MIT */
/* yaml_text.h -- loads one YAML document of bounded size, and explains mistakes with their line.
 *
 * An alias refers to its node and is not expanded, so a document may have cycles. */
#ifndef DECREE_CMD_YAML_TEXT_H
#define DECREE_CMD_YAML_TEXT_H

#include <yaml.h>

struct yaml_text {
    const char *path;  /* for errors */
    const char *bytes; /* from text_file_read() */
    char *error_text;  /* holds SENTENCE_BYTES */
};

/* Loads the first document, for yaml_document_delete(). *ret_unread_line is the first line with a value of a later
 * document, or 0. Errors: INVALID, NOMEM. */
int yaml_text_load(const struct yaml_text *text, yaml_document_t *ret_document,
                   size_t *ret_unread_line);

/* Writes "PATH, line N: ..." and returns INVALID. Names a lookalike in that line. */
__attribute__((format(printf, 3, 4))) int yaml_text_fail(const struct yaml_text *text,
                                                         yaml_mark_t mark, const char *format, ...);

#endif
