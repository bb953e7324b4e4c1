/* SPDX-License-Identifier: MIT */
/* text_file.c -- reads a configuration file as UTF-8; see text_file.h. */
#include "text_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <decree/error.h>

#include "sentence.h"
#include "text_decoder.h"
#include "utf8.h"

#define FILE_BYTES_MAX (1u << 20)

const char *text_file_line(const char *text, size_t number)
{
    for (; number > 1 && *text != '\0'; text++)
        number -= *text == '\n';
    return text;
}

size_t text_file_line_number(const char *text, size_t offset)
{
    size_t number = 1;

    for (size_t i = 0; i < offset && text[i] != '\0'; i++)
        number += text[i] == '\n';
    return number;
}

/* Decodes the bytes in place, and adds a zero byte. */
static int text_file_decode(const char *path, char *text, size_t size, char *error_text)
{
    const char *problem = text_decode(text, &size);
    size_t valid = 0, step;

    text[size] = '\0';
    while ((step = utf8_character((const uint8_t *)text + valid, size - valid)) > 0)
        valid += step;
    if (problem == NULL && valid == size)
        return 0;
    return sentence_fail(error_text, DECREE_INVALID, "%.512s, line %zu: %s", path,
                         text_file_line_number(text, valid),
                         valid < size ? TEXT_NOT_UTF8 : problem);
}

/* Reads at most FILE_BYTES_MAX bytes of the file. Returns NULL, or the reason of a failure. */
static const char *text_file_read_bytes(const char *path, char *bytes, size_t *size)
{
    FILE *file = fopen(path, "re");
    const char *reason = NULL;

    if (file == NULL)
        return strerror(errno);
    *size = fread(bytes, 1, FILE_BYTES_MAX, file);
    if (ferror(file))
        reason = strerror(errno);
    else if (*size == FILE_BYTES_MAX)
        reason = "it is too long; a configuration has less than 1 MiB";
    (void)fclose(file);
    return reason;
}

int text_file_read(const char *path, char *error_text, char **ret_text)
{
    char *bytes = calloc(1, FILE_BYTES_MAX);
    const char *reason;
    size_t size = 0;
    int error;

    if (bytes == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    reason = text_file_read_bytes(path, bytes, &size);
    error = reason == NULL
                ? text_file_decode(path, bytes, size, error_text)
                : sentence_fail(error_text, DECREE_IO, "cannot read %.512s: %s", path, reason);
    if (error == 0 && (*ret_text = strdup(bytes)) == NULL)
        error = sentence_explain(error_text, DECREE_NOMEM);
    free(bytes);
    return error;
}
