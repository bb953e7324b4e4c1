/* SPDX-License-Identifier: MIT */
/* export_file.h -- reads and checks the file of an export (export_format.h). Each error is explained in
 * `error_text`, a buffer of SENTENCE_BYTES. */
#ifndef DECREE_HOST_EXPORT_FILE_H
#define DECREE_HOST_EXPORT_FILE_H

#include "export_format.h"

struct export_file {
    struct export_head head;
    uint64_t bytes, sum;
};

/* Takes the next chunk, which is not checked yet. An error ends the reading, and is explained already. */
typedef int export_take(void *context, enum export_part part, const uint8_t *data, size_t size);

/* Returns true if the file begins like an export. It does not open a pipe. */
bool export_file_is(const char *path);

/* Reads only the head and the sum, and trusts them. Errors: NOT_FOUND, IO; INVALID: it is no export; VERSION, CORRUPT. */
[[nodiscard]] int export_file_peek(const char *path, struct export_file *ret_file,
                                   char *error_text);

/* Reads and checks the whole file. `take` may be NULL. Errors: the same, NOMEM, and those of `take`. */
[[nodiscard]] int export_file_read(const char *path, export_take *take, void *context,
                                   struct export_file *ret_file, char *error_text);

/* Returns NULL if `path` is missing or empty, or if `later` continues it. Otherwise it returns the reason why
 * the file must stay, as the text that follows "because". */
const char *export_file_explain_kept(const char *path, const struct export_head *later);

#endif
