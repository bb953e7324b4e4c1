/* SPDX-License-Identifier: MIT */
/* base_extras.c -- reads the ordered log and the registers of a restored data directory; see
 * base_extras.h. */
#include "base_extras.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "data_files.h"
#include "sentence.h"
#include "state_stream.h"

#define EXTRAS_PATH_BYTES 4200u
#define EXTRAS_PORTION_BYTES ((size_t)32 << 10)

const char *const base_extras_names[EXTRAS_STREAMS] = {[EXTRAS_LOG] = BASE_LOG_NAME,
                                                       [EXTRAS_REGISTERS] = REGISTER_BACKUP_NAME};

/* ---- the streams ---- */

int extras_load_add(void *context, enum extras_stream stream, struct kv_bytes bytes)
{
    struct extras_load *load = context;

    load->stream = stream;
    if (stream == EXTRAS_LOG) {
        load->log_load = load->log_load != NULL ? load->log_load : log_load_new();
        return load->log_load == NULL ? DECREE_NOMEM
                                      : log_load_next(load->log_load, bytes.data, bytes.size);
    }
    load->seeding = load->seeding != NULL ? load->seeding : register_seeding_new(NULL);
    return load->seeding == NULL ? DECREE_NOMEM
                                 : register_seeding_add(load->seeding, bytes.data, bytes.size);
}

int extras_load_end(struct extras_load *load)
{
    load->stream = EXTRAS_LOG;
    if (load->log_load != NULL && (load->log = log_load_take(load->log_load)) == NULL)
        return DECREE_CORRUPT;
    load->stream = EXTRAS_REGISTERS;
    return load->seeding == NULL || register_seeding_end(load->seeding, &load->registers)
               ? 0
               : DECREE_CORRUPT;
}

void extras_load_release(struct extras_load *load)
{
    if (load->log_load != NULL)
        log_load_free(load->log_load);
    register_seeding_free(load->seeding);
    ordered_log_free(load->log);
}

int extras_load_explain(const struct extras_load *load, int error, const char *path,
                        char *error_text)
{
    const char *part = load->stream == EXTRAS_LOG ? "the ordered log" : "the registers";

    if (error == DECREE_CORRUPT)
        return sentence_fail(
            error_text, error,
            "'%.500s' is damaged in the part that holds %s; restore from a whole snapshot", path,
            part);
    if (error == DECREE_VERSION)
        return sentence_fail(error_text, error,
                             "'%.500s' holds %s in the format of a later decree; use that release",
                             path, part);
    return sentence_explain(error_text, error);
}

/* ---- the files ---- */

struct extras_file {
    char path[EXTRAS_PATH_BYTES];
    FILE *file; /* NULL if the file does not exist */
};

static int extras_file_fail(const struct extras_file *file, char *error_text)
{
    return sentence_fail(error_text, DECREE_IO, "cannot read '%.500s': %s", file->path,
                         strerror(errno));
}

static int extras_file_open(struct extras_file *file, const char *data_dir,
                            enum extras_stream stream, char *error_text)
{
    (void)snprintf(file->path, sizeof(file->path), "%s/%s", data_dir, base_extras_names[stream]);
    file->file = fopen(file->path, "rbe");
    return file->file != NULL || errno == ENOENT ? 0 : extras_file_fail(file, error_text);
}

/* Reads the checksum at the end of a file, and the file's size. Both are zero if it is missing. */
static int extras_file_sum(const char *data_dir, enum extras_stream stream,
                           uint8_t ret_sum[STATE_SUM_BYTES], off_t *ret_size, char *error_text)
{
    struct extras_file file;
    int error = extras_file_open(&file, data_dir, stream, error_text);

    memset(ret_sum, 0, STATE_SUM_BYTES);
    *ret_size = 0;
    if (file.file == NULL)
        return error;
    if (fseeko(file.file, -(off_t)STATE_SUM_BYTES, SEEK_END) != 0)
        error = errno == EINVAL
                    ? sentence_fail(error_text, DECREE_IO, "'%.500s' is incomplete", file.path)
                    : extras_file_fail(&file, error_text);
    else if (fread(ret_sum, 1, STATE_SUM_BYTES, file.file) != STATE_SUM_BYTES)
        error = extras_file_fail(&file, error_text);
    *ret_size = ftello(file.file);
    (void)fclose(file.file);
    return error;
}

int base_extras_mix(const char *data_dir, uint8_t sum[SHA256_BYTES], char *error_text)
{
    int error = 0;

    for (enum extras_stream stream = EXTRAS_LOG; stream < EXTRAS_STREAMS && error == 0; stream++) {
        uint8_t own[STATE_SUM_BYTES];
        off_t size;

        error = extras_file_sum(data_dir, stream, own, &size, error_text);
        for (size_t i = 0; i < STATE_SUM_BYTES; i++)
            sum[(size_t)stream * STATE_SUM_BYTES + i] ^= own[i];
    }
    return error;
}

void base_extras_shrink(const char *data_dir)
{
    for (enum extras_stream stream = EXTRAS_LOG; stream < EXTRAS_STREAMS; stream++) {
        char error_text[SENTENCE_BYTES];
        uint8_t sum[STATE_SUM_BYTES];
        off_t size;

        if (extras_file_sum(data_dir, stream, sum, &size, error_text) == 0 &&
            size > (off_t)sizeof(sum))
            (void)data_files_replace(data_dir, base_extras_names[stream], sum, sizeof(sum));
    }
}

static int extras_file_load(const char *data_dir, enum extras_stream stream,
                            struct extras_load *load, char *error_text)
{
    uint8_t portion[EXTRAS_PORTION_BYTES];
    struct extras_file file;
    int error = extras_file_open(&file, data_dir, stream, error_text);

    if (file.file == NULL)
        return error;
    while (error == 0 && !feof(file.file) && !ferror(file.file))
        error = extras_load_add(
            load, stream,
            (struct kv_bytes){portion, fread(portion, 1, sizeof(portion), file.file)});
    if (error == 0)
        error = extras_load_end(load);
    error = ferror(file.file) ? extras_file_fail(&file, error_text)
                              : extras_load_explain(load, error, file.path, error_text);
    (void)fclose(file.file);
    return error;
}

int base_extras_load(const char *data_dir, struct ordered_log **log, char *error_text)
{
    int error = 0;

    for (enum extras_stream stream = EXTRAS_LOG; stream < EXTRAS_STREAMS && error == 0; stream++) {
        struct extras_load load = {0};

        error = extras_file_load(data_dir, stream, &load, error_text);
        if (error == 0 && load.log != NULL) {
            ordered_log_free(*log);
            *log = load.log;
            load.log = NULL;
        }
        extras_load_release(&load);
    }
    return error;
}
