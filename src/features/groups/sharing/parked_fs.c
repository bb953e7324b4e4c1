/* SPDX-License-Identifier: MIT */
/* parked_fs.c -- see parked_fs.h. */
#include "parked_fs.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define LOCK_FILE ((int)PARKED_FILES_MAX)
#define CROWDED_FILES 192u
#define UNFINISHED_ENDING ".new" /* see format.h */

static struct parked_fs *parked_of(struct fs *fs)
{
    return (struct parked_fs *)fs;
}

static struct fs *inner_of(struct fs *fs)
{
    return parked_of(fs)->inner;
}

static int file_open(struct parked_fs *parked, struct parked_file *file, enum fs_open_mode mode)
{
    int result = parked->inner->ops->open(parked->inner, file->path, mode, &file->file);

    if (result == 0)
        atomic_fetch_add_explicit(parked->open_count, 1, memory_order_relaxed);
    else
        file->file = -1;
    return result;
}

static void file_close(struct parked_fs *parked, struct parked_file *file)
{
    if (file->file < 0)
        return;
    parked->inner->ops->close(parked->inner, file->file);
    atomic_fetch_sub_explicit(parked->open_count, 1, memory_order_relaxed);
    file->file = -1;
}

/* Reopens the file if it was closed to save descriptors. Returns its descriptor in the inner file
 * system, or a negative errno. */
static int file_use(struct fs *fs, int index, bool changes)
{
    struct parked_file *file = &parked_of(fs)->files[index];
    int result = file->error;

    assert(file->path != NULL);
    if (result == 0 && file->file < 0)
        result = file_open(parked_of(fs), file, file->is_writable ? FS_OPEN_WRITE : FS_OPEN_READ);
    file->is_dirty = file->is_dirty || changes;
    return result != 0 ? result : file->file;
}

static bool file_is_unfinished(const struct parked_file *file)
{
    const char *ending = strrchr(file->path, '.');

    return ending != NULL && strcmp(ending, UNFINISHED_ENDING) == 0;
}

bool parked_fs_has_room(const struct parked_fs *parked)
{
    return atomic_load_explicit(parked->open_count, memory_order_relaxed) < CROWDED_FILES * 3 / 4;
}

void parked_fs_park(struct parked_fs *parked, bool is_synced)
{
    for (struct parked_file *file = parked->files; file < parked->files + PARKED_FILES_MAX;
         file++) {
        if (file->path == NULL || file->file < 0 || file->is_nameless)
            continue;
        if (file->is_dirty && (!is_synced || file_is_unfinished(file))) {
            if (atomic_load_explicit(parked->open_count, memory_order_relaxed) < CROWDED_FILES)
                continue;
            file->error = parked->inner->ops->sync(parked->inner, file->file);
            file->is_dirty = false;
        }
        file_close(parked, file);
    }
}

/* ---- files ---- */

static int parked_open(struct fs *fs, const char *path, enum fs_open_mode mode, int *ret_file)
{
    struct parked_file *files = parked_of(fs)->files, *file = files;
    int result;

    while (file < files + PARKED_FILES_MAX && file->path != NULL)
        file++;
    if (file == files + PARKED_FILES_MAX)
        return -EMFILE;
    *file = (struct parked_file){.path = strdup(path), .is_writable = mode != FS_OPEN_READ};
    result = file->path == NULL ? -ENOMEM : file_open(parked_of(fs), file, mode);
    if (result == 0) {
        *ret_file = (int)(file - files);
        return 0;
    }
    free(file->path);
    file->path = NULL;
    return result;
}

static void parked_close(struct fs *fs, int index)
{
    struct parked_file *files = parked_of(fs)->files;

    if (index == LOCK_FILE)
        return;
    file_close(parked_of(fs), &files[index]);
    free(files[index].path);
    files[index].path = NULL;
}

static int parked_size(struct fs *fs, int index, uint64_t *ret_bytes)
{
    int file = file_use(fs, index, false);

    return file < 0 ? file : inner_of(fs)->ops->size(inner_of(fs), file, ret_bytes);
}

static ssize_t parked_read(struct fs *fs, int index, void *data, size_t size, uint64_t offset)
{
    int file = file_use(fs, index, false);

    return file < 0 ? file : inner_of(fs)->ops->read(inner_of(fs), file, data, size, offset);
}

static ssize_t parked_write(struct fs *fs, int index, const struct iovec *pieces, int count,
                            uint64_t offset)
{
    int file = file_use(fs, index, true);

    return file < 0 ? file : inner_of(fs)->ops->write(inner_of(fs), file, pieces, count, offset);
}

static int parked_reserve(struct fs *fs, int index, uint64_t bytes)
{
    int file = file_use(fs, index, true);

    return file < 0 ? file : inner_of(fs)->ops->reserve(inner_of(fs), file, bytes);
}

static int parked_sync(struct fs *fs, int index)
{
    int file = file_use(fs, index, false);
    int result = file < 0 ? file : inner_of(fs)->ops->sync(inner_of(fs), file);

    if (result == 0)
        parked_of(fs)->files[index].is_dirty = false;
    return result;
}

static int parked_write_back(struct fs *fs, int index)
{
    int file = file_use(fs, index, false);

    if (file < 0 || inner_of(fs)->ops->write_back == NULL)
        return file < 0 ? file : 0;
    return inner_of(fs)->ops->write_back(inner_of(fs), file);
}

static void parked_uncache(struct fs *fs, int index)
{
    int file = file_use(fs, index, false);

    if (file >= 0 && inner_of(fs)->ops->uncache != NULL)
        inner_of(fs)->ops->uncache(inner_of(fs), file);
}

/* ---- names ---- */

/* Prevents the files with this path from being closed to save descriptors. The path is about to be
 * renamed, replaced or deleted, so they could not be opened again. */
static void parked_keep_open(struct fs *fs, const char *path)
{
    for (int i = 0; i < LOCK_FILE; i++) {
        struct parked_file *file = &parked_of(fs)->files[i];
        int result;

        if (file->path == NULL || strcmp(file->path, path) != 0)
            continue;
        result = file_use(fs, i, false);
        file->error = result < 0 ? result : 0;
        file->is_nameless = true;
    }
}

static int parked_rename(struct fs *fs, const char *from, const char *to)
{
    parked_keep_open(fs, from);
    parked_keep_open(fs, to);
    return inner_of(fs)->ops->rename(inner_of(fs), from, to);
}

static int parked_unlink(struct fs *fs, const char *path)
{
    parked_keep_open(fs, path);
    return inner_of(fs)->ops->unlink(inner_of(fs), path);
}

static int parked_sync_directory(struct fs *fs, const char *path)
{
    return inner_of(fs)->ops->sync_directory(inner_of(fs), path);
}

static int parked_make_directory(struct fs *fs, const char *path)
{
    return inner_of(fs)->ops->make_directory(inner_of(fs), path);
}

static int parked_list(struct fs *fs, const char *path,
                       int (*entry)(void *context, const char *name), void *context)
{
    return inner_of(fs)->ops->list(inner_of(fs), path, entry, context);
}

static int parked_lock(struct fs *fs, const char *path, int *ret_file)
{
    (void)fs, (void)path;
    *ret_file = LOCK_FILE;
    return 0;
}

static int parked_stamp(struct fs *fs, const char *path, struct fs_stamp *ret_stamp)
{
    struct fs *inner = inner_of(fs);

    return inner->ops->stamp != NULL ? inner->ops->stamp(inner, path, ret_stamp) : -ENOSYS;
}

static uint64_t parked_random(struct fs *fs)
{
    return inner_of(fs)->ops->random(inner_of(fs));
}

void parked_fs_init(struct parked_fs *parked, struct fs *inner, atomic_uint *open_count)
{
    static const struct fs_ops ops = {.open = parked_open,
                                      .close = parked_close,
                                      .size = parked_size,
                                      .read = parked_read,
                                      .write = parked_write,
                                      .reserve = parked_reserve,
                                      .sync = parked_sync,
                                      .write_back = parked_write_back,
                                      .uncache = parked_uncache,
                                      .sync_directory = parked_sync_directory,
                                      .make_directory = parked_make_directory,
                                      .rename = parked_rename,
                                      .unlink = parked_unlink,
                                      .list = parked_list,
                                      .lock = parked_lock,
                                      .stamp = parked_stamp,
                                      .random = parked_random};

    *parked = (struct parked_fs){.fs = {&ops}, .inner = inner, .open_count = open_count};
}
