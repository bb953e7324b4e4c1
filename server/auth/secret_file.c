/* SPDX-License-Identifier: MIT */
/* secret_file.c -- see secret_file.h. */
#include "secret_file.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include <decree/error.h>

#include "sentence.h"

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
