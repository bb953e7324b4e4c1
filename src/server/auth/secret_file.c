/* SPDX-License-Identifier: MIT */
/* secret_file.c -- reads a small file with a key or a password; see secret_file.h. */
#include "secret_file.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include <decree/error.h>

#include "sentence.h"
#include "text_decoder.h"

int secret_file_read(struct secret_file *file, const char *path, const char *flag, char *error_text)
{
    FILE *stream = fopen(path, "re");
    int reason;

    file->size = 0;
    if (stream == NULL)
        return sentence_fail(error_text, DECREE_IO, "%s: cannot open %s: %s", flag, path,
                             strerror(errno));
    (void)setvbuf(stream, NULL, _IONBF, 0);
    file->size = fread(file->bytes, 1, sizeof(file->bytes), stream);
    reason = ferror(stream) != 0 ? errno : 0;
    (void)fclose(stream);
    if (reason != 0)
        return sentence_fail(error_text, DECREE_IO, "%s: cannot read %s: %s", flag, path,
                             strerror(reason));
    if (file->size == 0 || file->size == sizeof(file->bytes))
        return sentence_fail(error_text, DECREE_INVALID, "%s: %s is %s", flag, path,
                             file->size == 0 ? "empty" : "too large");
    return 0;
}

int secret_file_read_text(struct secret_file *file, const char *path, const char *flag,
                          char *error_text)
{
    char text[TEXT_DECODED_BYTES(SECRET_FILE_BYTES)];
    const char *problem;
    int error = secret_file_read(file, path, flag, error_text);

    if (error != 0)
        return error;
    problem = text_decode(file->bytes, file->size, text);
    file->size = strnlen(text, sizeof(file->bytes));
    memcpy(file->bytes, text, file->size);
    explicit_bzero(text, sizeof(text));
    if (file->size == sizeof(file->bytes))
        problem = "it is too large";
    return problem == NULL
               ? 0
               : sentence_fail(error_text, DECREE_INVALID, "%s: %s: %s", flag, path, problem);
}
