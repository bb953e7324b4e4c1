/* SPDX-License-Identifier: MIT */
/* yaml_text.h -- loads one YAML document of bounded size, and explains mistakes with their line.
 *
 * The text is UTF-8, or UTF-16 with a byte order mark. An alias refers to its node and is not expanded, so
 * a document may have cycles. */
#ifndef DECREE_CMD_YAML_TEXT_H
#define DECREE_CMD_YAML_TEXT_H

#include <yaml.h>

struct yaml_text {
    const char *path; /* for errors */
    const char *bytes;
    size_t size;
    char *error_text; /* holds SENTENCE_BYTES */
};

/* The document is for yaml_document_delete(). Errors: INVALID, NOMEM. */
int yaml_text_load(const struct yaml_text *text, yaml_document_t *ret_document);

/* Writes "PATH, line N: ..." and returns INVALID. */
__attribute__((format(printf, 3, 4))) int yaml_text_fail(const struct yaml_text *text,
                                                         yaml_mark_t mark, const char *format, ...);

#endif
