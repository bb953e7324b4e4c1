/* SPDX-License-Identifier: MIT */
/* given_snapshot.c -- reads a native snapshot, or a base.snapshot; see given_snapshot.h. */
#include "given_snapshot.h"

#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base_store.h"
#include "kv_repair.h"

#define GIVEN_PORTION_BYTES ((size_t)256 << 10)

struct image_reading {
    const char *path;
    char folder[PATH_MAX];
    struct base_store store;
    struct kv *kv;
    /* Either this reader or the loader below gets the snapshot's bytes. */
    struct snapshot_reader *reader;
    struct snapshot_loader *loader;
    char *error_text;
    uint8_t portion[GIVEN_PORTION_BYTES];
};

/* Loads the store that a base.snapshot describes. If the path is a symbolic link, the slab files
 * are looked for in the folder of its target. */
static int open_store(struct image_reading *reading, uint8_t ret_sum[static SHA256_BYTES])
{
    const struct memory_limit limit = memory_limit_find("", 0);
    char whole[PATH_MAX];
    const char *folder;
    int error;

    if (realpath(reading->path, whole) == NULL)
        return sentence_fail(reading->error_text, DECREE_IO, "cannot find the folder of '%.500s'",
                             reading->path);
    folder = dirname(whole);
    memcpy(reading->folder, folder, strlen(folder) + 1);
    error = base_store_init(&reading->store, &limit, reading->folder, HOST_STORE_IS_SCRATCH);
    if (error != 0)
        return sentence_explain(reading->error_text, error);
    return base_image_load(reading->path, reading->folder, &reading->store.options, &reading->kv,
                           ret_sum, reading->error_text);
}

static enum snapshot_error pass_bytes(struct image_reading *reading)
{
    struct snapshot_writer *writer = snapshot_writer_new(reading->kv);
    enum snapshot_error outcome = SNAPSHOT_OK;

    if (writer == NULL || (reading->reader == NULL && reading->loader == NULL))
        outcome = SNAPSHOT_NO_MEMORY;
    while (outcome == SNAPSHOT_OK && snapshot_writer_measure(writer)) {}
    while (outcome == SNAPSHOT_OK && snapshot_writer_left(writer) > 0) {
        size_t size = 0;

        if (!snapshot_writer_read(writer, reading->portion, GIVEN_PORTION_BYTES, &size))
            outcome = SNAPSHOT_NO_MEMORY;
        else if (reading->loader != NULL)
            outcome = snapshot_loader_add(reading->loader, reading->portion, size);
        else
            outcome = snapshot_reader_add(reading->reader, reading->portion, size);
    }
    snapshot_writer_free(writer);
    return outcome;
}

static int judge_outcome(const struct image_reading *reading, enum snapshot_error outcome)
{
    if (kv_damaged_reads(reading->kv) > 0 && kv_is_unreadable(reading->kv))
        return sentence_fail(reading->error_text, DECREE_IO,
                             "cannot read a slab file in '%.400s', and '%.400s' needs it",
                             reading->folder, reading->path);
    if (kv_damaged_reads(reading->kv) > 0)
        return sentence_fail(reading->error_text, DECREE_CORRUPT,
                             "a slab file in '%.400s' is damaged, and '%.400s' needs it",
                             reading->folder, reading->path);
    if (outcome == SNAPSHOT_NO_MEMORY)
        return sentence_explain(reading->error_text, DECREE_NOMEM);
    if (outcome != SNAPSHOT_OK)
        return sentence_fail(reading->error_text, DECREE_CORRUPT, "'%.500s' is damaged",
                             reading->path);
    return 0;
}

/* Turns the store of a base.snapshot into the bytes of a snapshot, and fills the summary. The bytes
 * go to reading->loader, or to reading->reader if ret_kv is NULL. */
static int read_store(struct image_reading *reading, struct kv **ret_kv,
                      struct snapshot_summary *ret_summary)
{
    enum snapshot_error outcome;
    int error = open_store(reading, ret_summary->sum);

    if (error == 0)
        error = judge_outcome(reading, pass_bytes(reading));
    if (error != 0)
        return error;
    outcome = ret_kv != NULL ? snapshot_loader_finish(reading->loader, ret_kv)
                             : snapshot_reader_finish(reading->reader);
    if (outcome != SNAPSHOT_OK)
        return judge_outcome(reading, outcome);
    ret_summary->header = ret_kv != NULL ? *snapshot_loader_header(reading->loader)
                                         : *snapshot_reader_header(reading->reader);
    ret_summary->file_bytes = ret_summary->header.bytes + SHA256_BYTES;
    return 0;
}

static int read_image(const char *path, const struct kv_options *options, struct kv **ret_kv,
                      struct snapshot_summary *ret_summary, char *error_text)
{
    static const struct snapshot_visitor nobody = {0};
    struct image_reading *reading = calloc(1, sizeof(*reading));
    int error;

    if (reading == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    reading->path = path;
    reading->error_text = error_text;
    if (ret_kv != NULL)
        reading->loader = snapshot_loader_new(options);
    else
        reading->reader = snapshot_reader_new(&nobody);
    error = read_store(reading, ret_kv, ret_summary);
    snapshot_loader_free(reading->loader);
    snapshot_reader_free(reading->reader);
    kv_free(reading->kv);
    if (reading->folder[0] != '\0')
        base_store_release(&reading->store);
    free(reading);
    return error;
}

int given_snapshot_check(const char *path, struct snapshot_summary *ret_summary, char *error_text)
{
    int error = snapshot_file_check(path, ret_summary, error_text);

    return error == DECREE_INVALID && base_image_is_at(path)
               ? read_image(path, NULL, NULL, ret_summary, error_text)
               : error;
}

int given_snapshot_load(const char *path, const struct kv_options *options, struct kv **ret_kv,
                        struct snapshot_summary *ret_summary, char *error_text)
{
    int error = snapshot_file_load(path, options, ret_kv, ret_summary, error_text);

    return error == DECREE_INVALID && base_image_is_at(path)
               ? read_image(path, options, ret_kv, ret_summary, error_text)
               : error;
}
