/* SPDX-License-Identifier: MIT */
/* tls_file.c -- see tls_file.h. */
#include "tls_file.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <decree/error.h>

#include "sentence.h"

#define READ_BYTES 8192u
#define PIPES_MAX 12u /* A member has two contexts with six files each. */

/* These are the pipes that the process has read since tls_file_keep_pipes(). */
static struct {
    bool is_on;
    pthread_mutex_t mutex;
    struct tls_file files[PIPES_MAX];
    size_t count;
} kept_pipes = {.mutex = PTHREAD_MUTEX_INITIALIZER};

int tls_file_refuse(const struct tls_file *file, char *error_text, const char *format, ...)
{
    char fault[SENTENCE_BYTES];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(fault, sizeof(fault), format, arguments);
    va_end(arguments);
    return sentence_fail(error_text, DECREE_INVALID, "the %s %s %s", file->role, file->path, fault);
}

static int file_report_errno(const struct tls_file *file, char *error_text)
{
    return sentence_fail(error_text, DECREE_IO, "cannot read the %s %s: %s", file->role, file->path,
                         strerror(errno));
}

static int file_check_kind(struct tls_file *file, int descriptor, bool allows_pipe,
                           char *error_text)
{
    struct stat status;

    if (fstat(descriptor, &status) != 0)
        return file_report_errno(file, error_text);
    if (S_ISDIR(status.st_mode))
        return tls_file_refuse(file, error_text, "is a folder: name a file in it");
    file->is_pipe = allows_pipe && S_ISFIFO(status.st_mode);
    if (!S_ISREG(status.st_mode) && !file->is_pipe)
        return tls_file_refuse(file, error_text, "is not a regular file");
    return 0;
}

static int file_read_all(struct tls_file *file, int descriptor, char *error_text)
{
    file->contents = BUF_MEM_new();
    for (size_t size = 0; size <= TLS_FILE_BYTES_MAX;) {
        ssize_t got;

        if (file->contents == NULL || BUF_MEM_grow_clean(file->contents, size + READ_BYTES) == 0)
            return sentence_explain(error_text, DECREE_NOMEM);
        /* NOLINTNEXTLINE(clang-analyzer-unix.BlockInCriticalSection): a pipe can be read only once */
        got = read(descriptor, file->contents->data + size, READ_BYTES);
        if (got < 0 && errno != EINTR)
            return file_report_errno(file, error_text);
        size += got > 0 ? (size_t)got : 0;
        file->contents->length = size;
        if (got == 0)
            return 0;
    }
    return tls_file_refuse(file, error_text, "is larger than %u MiB", TLS_FILE_BYTES_MAX >> 20);
}

static int file_load(struct tls_file *file, bool allows_pipe, char *error_text)
{
    int descriptor, error;

    assert(file->contents == NULL);
    /* Somebody may have given the PEM text itself instead of a path. That text may be a private
     * key, so the error must not show it. */
    if (strstr(file->path, "-----BEGIN") != NULL)
        return sentence_fail(
            error_text, DECREE_INVALID,
            "the setting for the %s holds PEM text: save the text, and give the file's path",
            file->role);
    descriptor = open(file->path, O_RDONLY | O_CLOEXEC | O_NOCTTY | (allows_pipe ? 0 : O_NONBLOCK));
    if (descriptor < 0)
        return file_report_errno(file, error_text);
    error = file_check_kind(file, descriptor, allows_pipe, error_text);
    if (error == 0)
        error = file_read_all(file, descriptor, error_text);
    (void)close(descriptor);
    if (error == 0 && file->contents->length == 0)
        return tls_file_refuse(file, error_text, "is empty%s",
                               file->is_pipe ? ": it is a pipe, which can be read only once" : "");
    return error;
}

static int file_keep(const struct tls_file *file, char *error_text)
{
    char *path = strdup(file->path);
    struct tls_file copy = {.path = path};

    if (path == NULL || tls_file_copy(&copy, file, error_text) != 0) {
        tls_file_release(&copy);
        free(path);
        return sentence_explain(error_text, DECREE_NOMEM);
    }
    kept_pipes.files[kept_pipes.count++] = copy;
    return 0;
}

static int file_recall_or_load(struct tls_file *file, char *error_text)
{
    int error;

    for (size_t i = 0; i < kept_pipes.count; i++)
        if (strcmp(kept_pipes.files[i].path, file->path) == 0)
            return tls_file_copy(file, &kept_pipes.files[i], error_text);
    error = file_load(file, true, error_text);
    if (error != 0 || !file->is_pipe || kept_pipes.count == PIPES_MAX)
        return error;
    return file_keep(file, error_text);
}

void tls_file_keep_pipes(void)
{
    kept_pipes.is_on = true;
}

int tls_file_read(struct tls_file *file, bool allows_pipe, char *error_text)
{
    int error;

    if (!allows_pipe || !kept_pipes.is_on)
        return file_load(file, allows_pipe, error_text);
    /* The lock covers the read, so that two threads do not each get a part of one pipe. */
    (void)pthread_mutex_lock(&kept_pipes.mutex);
    error = file_recall_or_load(file, error_text);
    (void)pthread_mutex_unlock(&kept_pipes.mutex);
    return error;
}

int tls_file_copy(struct tls_file *file, const struct tls_file *original, char *error_text)
{
    assert(file->contents == NULL && original->contents != NULL);
    file->contents = BUF_MEM_new();
    if (file->contents == NULL ||
        BUF_MEM_grow_clean(file->contents, original->contents->length) == 0)
        return sentence_explain(error_text, DECREE_NOMEM);
    memcpy(file->contents->data, original->contents->data, original->contents->length);
    file->is_pipe = original->is_pipe;
    return 0;
}

void tls_file_release(struct tls_file *file)
{
    BUF_MEM_free(file->contents);
    file->contents = NULL;
}
