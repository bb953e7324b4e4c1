/* SPDX-License-Identifier: MIT */
/* snapshot_file.c -- reads a native snapshot from a file; see snapshot_file.h. */
#include "snapshot_file.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <decree/error.h>
#include <uv.h>

#include "base_extras.h"
#include "base_image.h"
#include "bytes.h"
#include "data_files.h"

#define PORTION_BYTES ((size_t)256 << 10)
/* A cluster's token includes this many bytes of the snapshot's sum. */
#define TOKEN_SUM_BYTES 16u
#define REPORT_NS UINT64_C(5000000000)
#define PATH_BYTES 4096u

struct snapshot_file {
    const char *path;
    FILE *file;
    uint64_t size, data_size; /* the file's size with and without the sum */
    struct sha256 *sha256;
    uint8_t *portion;
    struct snapshot_reader *reader; /* either this or `loader` is set */
    struct snapshot_loader *loader;
    char *sentence;
    const struct logger *logger; /* gets the progress; may be NULL */
};

static int fail_errno(const struct snapshot_file *file, const char *what)
{
    return sentence_fail(file->sentence, errno == ENOENT ? DECREE_NOT_FOUND : DECREE_IO,
                         "cannot %s '%.500s': %s", what, file->path, strerror(errno));
}

/* ---- error texts ---- */

static const char *reason_of(const struct snapshot_file *file, uint64_t *ret_offset)
{
    return file->loader != NULL ? snapshot_loader_reason(file->loader, ret_offset)
                                : snapshot_reader_reason(file->reader, ret_offset);
}

static int fail_snapshot(const struct snapshot_file *file, enum snapshot_error error)
{
    uint64_t offset;
    const char *reason = reason_of(file, &offset);

    switch (error) {
    case SNAPSHOT_FOREIGN:
        return sentence_fail(file->sentence, DECREE_INVALID, "'%.500s' is not a snapshot of decree",
                             file->path);
    case SNAPSHOT_VERSION:
        return sentence_fail(file->sentence, DECREE_VERSION, "'%.500s': %s", file->path, reason);
    case SNAPSHOT_DAMAGED:
    case SNAPSHOT_CUT_OFF:
        return sentence_fail(file->sentence, DECREE_CORRUPT,
                             "'%.500s' is damaged: %s, in the part that begins at byte %" PRIu64,
                             file->path, reason, offset);
    case SNAPSHOT_OK:
    case SNAPSHOT_NO_MEMORY:
        break;
    }
    return sentence_fail(file->sentence, DECREE_NOMEM, "%s", decree_error_text(DECREE_NOMEM));
}

/* ---- reading ---- */

static int open_file(struct snapshot_file *file)
{
    struct stat found;
    off_t size;

    if (stat(file->path, &found) == 0 && !S_ISREG(found.st_mode))
        return sentence_fail(file->sentence, DECREE_IO,
                             "'%.500s' is not a plain file; copy the snapshot to one first",
                             file->path);
    file->file = fopen(file->path, "rb");
    if (file->file == NULL)
        return fail_errno(file, "open");
    if (fseeko(file->file, 0, SEEK_END) != 0 || (size = ftello(file->file)) < 0 ||
        fseeko(file->file, 0, SEEK_SET) != 0)
        return fail_errno(file, "read");
    file->size = (uint64_t)size;
    file->data_size = file->size;
    /* Ignore extra bytes after the checksum, such as a line end that a file transfer has added. */
    if (file->size % SNAPSHOT_UNIT == SHA256_BYTES ||
        (file->size % SNAPSHOT_UNIT > SHA256_BYTES && file->size > SNAPSHOT_UNIT))
        file->data_size -= file->size % SNAPSHOT_UNIT;
    file->sha256 = sha256_new();
    file->portion = malloc(PORTION_BYTES);
    if (file->sha256 == NULL || file->portion == NULL)
        return sha256_explain(file->sentence);
    return 0;
}

static void close_file(struct snapshot_file *file)
{
    if (file->file != NULL)
        fclose(file->file);
    sha256_free(file->sha256);
    free(file->portion);
    snapshot_reader_free(file->reader);
    snapshot_loader_free(file->loader);
}

static int read_bytes_of(struct snapshot_file *file, void *data, size_t size)
{
    errno = EIO;
    return fread(data, 1, size, file->file) == size ? 0 : fail_errno(file, "read");
}

static int read_data(struct snapshot_file *file)
{
    uint64_t reported_ns = uv_hrtime();

    for (uint64_t at = 0; at < file->data_size;) {
        uint64_t left = file->data_size - at;
        size_t size = left < PORTION_BYTES ? (size_t)left : PORTION_BYTES;
        enum snapshot_error error;

        if (read_bytes_of(file, file->portion, size) != 0)
            return DECREE_IO;
        sha256_add(file->sha256, file->portion, size);
        error = file->loader != NULL ? snapshot_loader_add(file->loader, file->portion, size)
                                     : snapshot_reader_add(file->reader, file->portion, size);
        if (error != SNAPSHOT_OK)
            return fail_snapshot(file, error);
        at += size;
        if (uv_hrtime() - reported_ns < REPORT_NS)
            continue;
        reported_ns = uv_hrtime();
        log_info(file->logger, "loading", "progress=\"%" PRIu64 " %% of " SNAPSHOT_BASE_NAME "\"",
                 at * 100 / file->data_size);
    }
    return 0;
}

static int check_sum(struct snapshot_file *file, uint8_t *ret_sum)
{
    uint8_t there[SHA256_BYTES];

    sha256_end(file->sha256, ret_sum);
    if (file->data_size == file->size)
        return sentence_fail(file->sentence, DECREE_CORRUPT,
                             "'%.500s' is incomplete: the SHA-256 checksum at its end is missing",
                             file->path);
    if (read_bytes_of(file, there, sizeof(there)) != 0)
        return DECREE_IO;
    if (memcmp(there, ret_sum, sizeof(there)) != 0)
        return sentence_fail(file->sentence, DECREE_CORRUPT,
                             "'%.500s' is damaged: the SHA-256 checksum at its end is wrong",
                             file->path);
    return 0;
}

/* Ends the reading of the file. It returns the loaded store in *ret_kv. ret_kv is NULL if the file
 * was only checked. */
static int finish(struct snapshot_file *file, struct kv **ret_kv)
{
    enum snapshot_error error = ret_kv != NULL ? snapshot_loader_finish(file->loader, ret_kv)
                                               : snapshot_reader_finish(file->reader);

    return error == SNAPSHOT_OK ? 0 : fail_snapshot(file, error);
}

static int read_all(struct snapshot_file *file, struct kv **ret_kv,
                    struct snapshot_summary *ret_summary)
{
    struct kv *kv = NULL;
    int error;

    if (file->reader == NULL && file->loader == NULL)
        return sentence_fail(file->sentence, DECREE_NOMEM, "%s", decree_error_text(DECREE_NOMEM));
    error = open_file(file);
    if (error == 0)
        error = read_data(file);
    if (error == 0)
        error = finish(file, ret_kv != NULL ? &kv : NULL);
    if (error == 0)
        error = check_sum(file, ret_summary->sum);
    if (error != 0) {
        kv_free(kv);
        return error;
    }
    ret_summary->file_bytes = file->data_size + SHA256_BYTES;
    ret_summary->header = ret_kv != NULL ? *snapshot_loader_header(file->loader)
                                         : *snapshot_reader_header(file->reader);
    if (ret_kv != NULL)
        *ret_kv = kv;
    return 0;
}

int snapshot_file_check(const char *path, struct snapshot_summary *ret_summary, char *sentence)
{
    struct snapshot_visitor visitor = {0};
    struct snapshot_file file = {
        .path = path, .reader = snapshot_reader_new(&visitor), .sentence = sentence};
    int error = read_all(&file, NULL, ret_summary);

    close_file(&file);
    return error;
}

int snapshot_file_load(const char *path, const struct kv_options *options, struct kv **ret_kv,
                       struct snapshot_summary *ret_summary, char *sentence)
{
    struct snapshot_file file = {
        .path = path, .loader = snapshot_loader_new(options), .sentence = sentence};
    int error = read_all(&file, ret_kv, ret_summary);

    close_file(&file);
    return error;
}

/* ---- the base of a data directory ---- */

static int base_path(const char *data_dir, char *path, char *sentence)
{
    int size = snprintf(path, PATH_BYTES, "%s/" SNAPSHOT_BASE_NAME, data_dir);

    return size > 0 && (size_t)size < PATH_BYTES
               ? 0
               : sentence_fail(sentence, DECREE_INVALID,
                               "the name of the data directory is too long");
}

bool snapshot_sum_read(const char *path, uint64_t at, uint8_t ret_sum[SHA256_BYTES])
{
    FILE *file = fopen(path, "rbe");
    bool is_read;

    if (file == nullptr)
        return false;
    is_read = fseeko(file, (off_t)at, SEEK_SET) == 0 && fread(ret_sum, SHA256_BYTES, 1, file) == 1;
    (void)fclose(file);
    return is_read;
}

uint64_t snapshot_sum_shorten(const uint8_t sum[SHA256_BYTES])
{
    struct reader reader;

    reader_init(&reader, sum, SHA256_BYTES);
    return read_u64(&reader);
}

uint64_t snapshot_base_source(const char *data_dir)
{
    char path[PATH_BYTES];
    uint8_t sum[SHA256_BYTES];

    (void)snprintf(path, sizeof(path), "%s/" SNAPSHOT_SOURCE_NAME, data_dir);
    return snapshot_sum_read(path, 0, sum) ? snapshot_sum_shorten(sum) : 0;
}

int snapshot_base_token(const char *token, const uint8_t *sum, char *ret_token, char *sentence)
{
    size_t size = strlen(token);
    char *at = ret_token + size;

    if (size + sizeof("-base-") + (sum == NULL ? 0 : 2 * TOKEN_SUM_BYTES) > SNAPSHOT_TOKEN_BYTES)
        return sentence_fail(sentence, DECREE_INVALID, "the token of the cluster is too long");
    memcpy(ret_token, token, size + 1);
    if (sum == NULL)
        return 0;
    at += snprintf(at, sizeof("-base-"), "-base-");
    for (size_t i = 0; i < TOKEN_SUM_BYTES; i++)
        at += snprintf(at, 3, "%02x", sum[i]);
    return 0;
}

/* Opens the file, and reads the sum at its end. */
static int read_sum(struct snapshot_file *file, uint8_t *ret_sum)
{
    file->file = fopen(file->path, "rb");
    if (file->file == NULL)
        return fail_errno(file, "open");
    if (fseeko(file->file, -(off_t)SHA256_BYTES, SEEK_END) != 0)
        return sentence_fail(file->sentence, DECREE_CORRUPT, "'%.500s' is incomplete", file->path);
    return read_bytes_of(file, ret_sum, SHA256_BYTES);
}

int snapshot_base_find(const char *data_dir, const char *token, char *ret_token, bool *ret_found,
                       char *sentence)
{
    char path[PATH_BYTES];
    uint8_t sum[SHA256_BYTES];
    struct snapshot_file file = {.path = path, .sentence = sentence};
    int error = base_path(data_dir, path, sentence);

    *ret_found = false;
    if (error != 0)
        return error;
    error = read_sum(&file, sum);
    close_file(&file);
    if (error != 0 && error != DECREE_NOT_FOUND)
        return error;
    *ret_found = error == 0;
    if (*ret_found && base_extras_mix(data_dir, sum, sentence) != 0)
        return DECREE_IO;
    return snapshot_base_token(token, *ret_found ? sum : NULL, ret_token, sentence);
}

bool snapshot_base_has_sum(const char *data_dir, const uint8_t *sum)
{
    char path[PATH_BYTES], ignored[SENTENCE_BYTES];
    uint8_t found[SHA256_BYTES];
    struct snapshot_file file = {.path = path, .sentence = ignored};
    bool has_it = base_path(data_dir, path, ignored) == 0 && read_sum(&file, found) == 0 &&
                  memcmp(found, sum, SHA256_BYTES) == 0;

    close_file(&file);
    return has_it;
}

int snapshot_base_load(const char *data_dir, const struct kv_options *options,
                       const struct logger *logger, struct kv **ret_kv, char *sentence)
{
    struct snapshot_summary summary;
    char path[PATH_BYTES];
    struct snapshot_file file = {.path = path, .sentence = sentence, .logger = logger};
    int error = base_path(data_dir, path, sentence);

    if (error != 0)
        return error;
    if (base_image_form(data_dir) != BASE_IS_OTHER)
        return base_image_load(path, data_dir, options, ret_kv, summary.sum, sentence);
    file.loader = snapshot_loader_new(options);
    error = read_all(&file, ret_kv, &summary);
    close_file(&file);
    return error;
}

/* ---- a base that a checkpoint has replaced ---- */

int snapshot_base_shrink(const char *data_dir)
{
    char path[PATH_BYTES], sentence[SENTENCE_BYTES];
    uint8_t sum[SHA256_BYTES];
    struct snapshot_file file = {.path = path, .sentence = sentence};
    int error = base_path(data_dir, path, sentence);

    if (error != 0)
        return error;
    error = read_sum(&file, sum);
    if (error == 0 && ftello(file.file) > (off_t)SHA256_BYTES)
        error = data_files_replace(data_dir, SNAPSHOT_BASE_NAME, sum, sizeof(sum));
    close_file(&file);
    if (error == 0)
        base_extras_shrink(data_dir);
    return error;
}

bool snapshot_base_is_shrunk(const char *data_dir)
{
    char path[PATH_BYTES], error_text[SENTENCE_BYTES];
    struct stat status;

    return base_path(data_dir, path, error_text) == 0 && stat(path, &status) == 0 &&
           status.st_size == SHA256_BYTES;
}
