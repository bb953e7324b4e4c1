/* SPDX-License-Identifier: MIT */
/* snapshot_extras.c -- reads decree's own buckets of a snapshot; see snapshot_extras.h. */
#include "snapshot_extras.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "fs_util.h"
#include "sentence.h"

struct extras_work {
    struct fs *fs;
    const char *path, *data_dir;
    int file;
    int outputs[EXTRAS_STREAMS]; /* Each is opened when its first bytes are written. */
    uint64_t written[EXTRAS_STREAMS];
    char *error_text;
};

static int fail_input(const struct extras_work *work, int error)
{
    return sentence_fail(work->error_text, DECREE_IO, "cannot read '%.500s': %s", work->path,
                         error < 0 ? strerror(-error) : "it became shorter");
}

static int read_input(void *context, uint64_t at, uint8_t *data, size_t size)
{
    const struct extras_work *work = context;
    ssize_t got = fs_read_all(work->fs, work->file, data, size, at);

    return got == (ssize_t)size ? 0 : fail_input(work, got < 0 ? (int)got : 0);
}

/* Opens the snapshot, and passes decree's own buckets to the reader. After NOMEM, or an error
 * from the reader's `take`, the caller must write the error text. For other errors, this
 * function writes it. */
static int walk_input(struct extras_work *work, struct extras_reader *reader)
{
    struct bolt_file file = {.context = work, .read = read_input};
    int error = work->fs->ops->open(work->fs, work->path, FS_OPEN_READ, &work->file);

    if (error != 0)
        return fail_input(work, error);
    error = work->fs->ops->size(work->fs, work->file, &file.size);
    error = error != 0 ? fail_input(work, error) : extras_read(reader, file);
    work->fs->ops->close(work->fs, work->file);
    if (error != 0 && reader->reason != NULL)
        return sentence_fail(work->error_text, error,
                             "'%.500s' is damaged: %s, at byte %" PRIu64 "; use another snapshot",
                             work->path, reader->reason, reader->reason_at);
    return error;
}

int snapshot_extras_read(const char *path, struct kv *kv, struct snapshot_extras *ret_extras,
                         char *error_text)
{
    struct extras_work work = {.fs = fs_system(), .path = path, .error_text = error_text};
    struct extras_load load = {0};
    struct extras_reader reader = {.kv = kv, .context = &load, .take = extras_load_add};
    int error = walk_input(&work, &reader);

    if (error == 0)
        error = extras_load_end(&load);
    if (error != 0 && error != DECREE_IO && reader.reason == NULL)
        (void)extras_load_explain(&load, error, path, error_text);
    *ret_extras = (struct snapshot_extras){.has_registers = load.seeding != NULL,
                                           .has_log = load.log != NULL,
                                           .registers = load.registers,
                                           .log_items = load.log == NULL
                                                            ? 0
                                                            : ordered_log_last(load.log) + 1 -
                                                                  ordered_log_first(load.log),
                                           .alarms = reader.alarm_count,
                                           .identity = reader.identity,
                                           .has_run_in_etcd = reader.has_run_in_etcd};
    extras_load_release(&load);
    return error;
}

int snapshot_extras_walk(const char *path, struct extras_reader *reader, char *error_text)
{
    struct extras_work work = {.fs = fs_system(), .path = path, .error_text = error_text};
    int error = walk_input(&work, reader);

    return error == DECREE_NOMEM ? sentence_explain(error_text, error) : error;
}

void snapshot_extras_warn(const struct snapshot_extras *extras)
{
    if (extras->has_registers && !extras->registers.is_confirmed)
        fprintf(
            stderr,
            "warning: no quorum had confirmed the registers of the member that was saved, so the file may lack "
            "their latest versions\n");
    if ((extras->has_registers || extras->has_log) && extras->has_run_in_etcd)
        fprintf(
            stderr,
            "warning: the keys are from etcd; the registers and the ordered log are as decree had them before "
            "the move to etcd\n");
}

static int fail_output(const struct extras_work *work, enum extras_stream stream, int error)
{
    return sentence_fail(work->error_text, DECREE_IO, "cannot write %s in '%.500s': %s",
                         base_extras_names[stream], work->data_dir, strerror(-error));
}

static int write_output(void *context, enum extras_stream stream, struct kv_bytes bytes)
{
    struct extras_work *work = context;
    char path[FS_PATH_MAX];
    int error = 0;

    if (bytes.size == 0)
        return 0;
    fs_path(path, work->data_dir, base_extras_names[stream]);
    if (work->written[stream] == 0)
        error = work->fs->ops->open(work->fs, path, FS_OPEN_CREATE, &work->outputs[stream]);
    if (error != 0)
        return fail_output(work, stream, error);
    error = fs_write_all(work->fs, work->outputs[stream], bytes.data, bytes.size,
                         work->written[stream]);
    work->written[stream] += bytes.size;
    return error == 0 ? 0 : fail_output(work, stream, error);
}

int snapshot_extras_restore(const char *path, const char *data_dir, char *error_text)
{
    struct extras_work work = {
        .fs = fs_system(), .path = path, .data_dir = data_dir, .error_text = error_text};
    struct extras_reader reader = {.context = &work, .take = write_output};
    int error = walk_input(&work, &reader);

    for (enum extras_stream stream = EXTRAS_LOG; stream < EXTRAS_STREAMS; stream++) {
        if (work.written[stream] == 0)
            continue;
        if (error == 0 && (error = work.fs->ops->sync(work.fs, work.outputs[stream])) != 0)
            error = fail_output(&work, stream, error);
        work.fs->ops->close(work.fs, work.outputs[stream]);
    }
    return error == DECREE_NOMEM ? sentence_explain(error_text, error) : error;
}
