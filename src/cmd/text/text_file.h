/* SPDX-License-Identifier: MIT */
/* text_file.h -- reads a configuration file, through text_decoder.h. It fails if the text is not UTF-8. */
#ifndef DECREE_CMD_TEXT_FILE_H
#define DECREE_CMD_TEXT_FILE_H

#include <stddef.h>

/* Reads the whole file as a string. The caller frees the text. Errors: IO, INVALID, NOMEM;
 * error_text holds SENTENCE_BYTES. */
[[nodiscard]] int text_file_read(const char *path, char *error_text, char **ret_text);

/* Returns the start of a line; the first has the number 1. Returns "" for a line behind the end. */
const char *text_file_line(const char *text, size_t number);

/* Returns the number of the line that has the byte at this offset. */
size_t text_file_line_number(const char *text, size_t offset);

#endif
