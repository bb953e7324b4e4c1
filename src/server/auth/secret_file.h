/* SPDX-License-Identifier: MIT */
/* secret_file.h -- reads a small file with a key or a password. It leaves no copy of a
 * regular file in memory. The bytes of a pipe or a terminal stay until the process ends, and answer
 * later reads of the same path. Only one thread may call these functions. */
#ifndef DECREE_SERVER_SECRET_FILE_H
#define DECREE_SERVER_SECRET_FILE_H

#include <stddef.h>
#include <stdint.h>

#define SECRET_FILE_BYTES 16384u

struct secret_file { /* the file's contents, which the owner wipes */
    size_t size;
    uint8_t bytes[SECRET_FILE_BYTES];
};

/* Reads the file. `flag` is the option that has named the file; an error text begins with it.
 * Errors: IO; INVALID: the file is empty or too large. */
[[nodiscard]] int secret_file_read(struct secret_file *file, const char *path, const char *flag,
                                   char *error_text);

/* Works like secret_file_read(), but decodes the text with text_decoder.h. */
[[nodiscard]] int secret_file_read_text(struct secret_file *file, const char *path,
                                        const char *flag, char *error_text);

#endif
