/* SPDX-License-Identifier: MIT */
/* export_file.c -- reads and checks the file of an export; see export_file.h. */
#include "export_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bytes.h"
#include "checksum.h"
#include "fs_util.h"
#include "sentence.h"

struct export_input {
    struct checksum_stream sum;
    const char *path;
    char *error_text;
    int descriptor;
    uint64_t at;
    struct export_file file;
};

static int input_fail(const struct export_input *input, int number)
{
    return sentence_fail(input->error_text, number == ENOENT ? DECREE_NOT_FOUND : DECREE_IO,
                         "cannot read '%.500s': %s", input->path, strerror(number));
}

static int input_refuse(const struct export_input *input, int error)
{
    return sentence_fail(
        input->error_text, error, "'%.500s' %s", input->path,
        error == DECREE_INVALID   ? "is not the exported state of a program that embeds decree"
        : error == DECREE_VERSION ? "is damaged, or has the format of a later release of decree"
                                  : "is damaged or incomplete; use another copy");
}

static int input_read(struct export_input *input, uint8_t *data, size_t size)
{
    ssize_t got = fs_read_all(fs_system(), input->descriptor, data, size, input->at);

    if (got < 0)
        return input_fail(input, (int)-got);
    input->at += size;
    checksum_add(&input->sum, data, (size_t)got);
    return (size_t)got == size ? 0 : input_refuse(input, DECREE_CORRUPT);
}

/* Opens the file, and reads its head and its sum. The caller closes the descriptor, also after an error. */
static int input_open(struct export_input *input)
{
    uint8_t head[EXPORT_HEAD_BYTES], sum[EXPORT_SUM_BYTES] = {};
    struct reader reader;
    struct stat status;
    ssize_t got;
    int error;

    input->descriptor = open(input->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (input->descriptor < 0 || fstat(input->descriptor, &status) != 0)
        return input_fail(input, errno);
    if (!S_ISREG(status.st_mode))
        return input_refuse(input, DECREE_INVALID);
    got = fs_read_all(fs_system(), input->descriptor, head, sizeof(head), 0);
    if (got < 0)
        return input_fail(input, (int)-got);
    error = export_head_read(head, (size_t)got, &input->file.head);
    if (error != 0)
        return input_refuse(input, error);
    input->file.bytes = (uint64_t)status.st_size;
    got = fs_read_all(fs_system(), input->descriptor, sum, sizeof(sum),
                      input->file.bytes - sizeof(sum));
    reader_init(&reader, sum, sizeof(sum));
    input->file.sum = read_u64(&reader);
    checksum_begin(&input->sum, 0);
    checksum_add(&input->sum, head, sizeof(head));
    input->at = sizeof(head);
    return got < 0 ? input_fail(input, (int)-got) : 0;
}

static int input_close(struct export_input *input, int error, struct export_file *ret_file)
{
    if (input->descriptor >= 0)
        (void)close(input->descriptor);
    if (error == 0)
        *ret_file = input->file;
    return error;
}

static int input_walk(struct export_input *input, export_take *take, void *context, uint8_t *data)
{
    for (uint32_t last = EXPORT_ANNEX;;) {
        int error = input_read(input, data, EXPORT_CHUNK_HEAD_BYTES);
        struct reader reader;
        uint32_t part, size;

        if (error != 0)
            return error;
        reader_init(&reader, data, EXPORT_CHUNK_HEAD_BYTES);
        part = read_u32(&reader);
        size = read_u32(&reader);
        if (part == 0 && size == 0 && input->at + EXPORT_SUM_BYTES == input->file.bytes &&
            checksum_end(&input->sum) == input->file.sum)
            return 0;
        if (part < last || part > EXPORT_SIDE || size == 0 || size > EXPORT_CHUNK_BYTES)
            return input_refuse(input, DECREE_CORRUPT);
        last = part;
        error = input_read(input, data, size);
        if (error == 0 && take != nullptr)
            error = take(context, part, data, size);
        if (error != 0)
            return error;
    }
}

int export_file_peek(const char *path, struct export_file *ret_file, char *error_text)
{
    struct export_input input = {.path = path, .error_text = error_text};

    return input_close(&input, input_open(&input), ret_file);
}

bool export_file_is(const char *path)
{
    char unused[SENTENCE_BYTES];
    struct export_file file;
    struct stat status;
    int error = stat(path, &status) == 0 && S_ISREG(status.st_mode)
                    ? export_file_peek(path, &file, unused)
                    : DECREE_INVALID;

    return error == 0 || error == DECREE_CORRUPT || error == DECREE_VERSION;
}

int export_file_read(const char *path, export_take *take, void *context,
                     struct export_file *ret_file, char *error_text)
{
    struct export_input input = {.path = path, .error_text = error_text};
    uint8_t *data = malloc(EXPORT_CHUNK_BYTES);
    int error = input_open(&input);

    if (error == 0)
        error = data == nullptr ? sentence_explain(error_text, DECREE_NOMEM)
                                : input_walk(&input, take, context, data);
    free(data);
    return input_close(&input, error, ret_file);
}

const char *export_file_explain_kept(const char *path, const struct export_head *later)
{
    char unused[SENTENCE_BYTES];
    struct export_file old;
    struct stat status;

    if (stat(path, &status) != 0 ? errno == ENOENT : S_ISREG(status.st_mode) && status.st_size == 0)
        return nullptr;
    if (export_file_peek(path, &old, unused) != 0)
        return "it cannot be read as an export of this cluster";
    return export_explain_unrelated(&old.head, old.sum, later);
}
