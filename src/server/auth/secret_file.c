/* SPDX-License-Identifier: MIT */
/* secret_file.c -- reads a small file with a key or a password; see secret_file.h. */
#include "secret_file.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include <decree/error.h>

#include "sentence.h"
#include "text_decoder.h"

/* A member has three secrets that may come from pipes: the private and the public key for JWTs, and
 * the password of root. */
#define PIPES_MAX 3u

/* A member reads its secrets when it checks its settings, when it starts, and at each restart
 * within the process. A pipe gives its bytes only once, so they stay here. */
static struct kept_pipe {
    char *path;
    struct secret_file file;
} kept_pipes[PIPES_MAX];

/* Returns the entry of this path, or else a free one, or else NULL. */
static struct kept_pipe *kept_pipe_find(const char *path)
{
    for (size_t i = 0; i < PIPES_MAX; i++)
        if (kept_pipes[i].path == NULL || strcmp(kept_pipes[i].path, path) == 0)
            return &kept_pipes[i];
    return NULL;
}

static int secret_file_load(struct secret_file *file, const char *path, const char *flag,
                            char *error_text)
{
    FILE *stream;
    int reason;

    /* A user may give a private key itself instead of its file's path. The error must not show that
     * key. */
    if (strstr(path, "-----BEGIN") != NULL)
        return sentence_fail(error_text, DECREE_INVALID,
                             "%s holds PEM text: save the text, and give the file's path", flag);
    stream = fopen(path, "re");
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

int secret_file_read(struct secret_file *file, const char *path, const char *flag, char *error_text)
{
    struct kept_pipe *kept = kept_pipe_find(path);
    struct stat status;
    bool is_pipe = stat(path, &status) == 0 && !S_ISREG(status.st_mode);
    int error;

    file->size = 0;
    if (kept != NULL && kept->path != NULL) {
        *file = kept->file;
        return 0;
    }
    error = secret_file_load(file, path, flag, error_text);
    if (error != 0 || !is_pipe || kept == NULL)
        return error;
    kept->path = strdup(path);
    if (kept->path == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    kept->file = *file;
    return 0;
}

int secret_file_read_text(struct secret_file *file, const char *path, const char *flag,
                          char *error_text)
{
    const char *problem;
    size_t size;
    int error = secret_file_read(file, path, flag, error_text);

    if (error != 0)
        return error;
    size = file->size;
    problem = text_decode(file->bytes, &size);
    if (problem == NULL)
        file->size = size;
    return problem == NULL
               ? 0
               : sentence_fail(error_text, DECREE_INVALID, "%s: %s: %s", flag, path, problem);
}
