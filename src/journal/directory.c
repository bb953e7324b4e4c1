/* SPDX-License-Identifier: MIT */
/* directory.c -- reads, replaces and renames whole files of a data directory. */
#include "directory.h"

#include <assert.h>
#include <decree/error.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "checkpoint.h"
#include "fs_util.h"
#include "segment.h"

static int directory_fail(const struct directory *directory, int result, const char *what,
                          const char *path)
{
    assert(result < 0);
    return store_error_set(directory->error, result == -ENOMEM ? DECREE_NOMEM : DECREE_IO, -result,
                           "cannot %s %s: %s", what, path, strerror(-result));
}

int directory_check_path(const struct directory *directory)
{
    if (directory->path == NULL || directory->path[0] == '\0' ||
        strlen(directory->path) + FS_NAME_MAX >= FS_PATH_MAX)
        return store_error_set(directory->error, DECREE_INVALID, 0,
                               "the data directory's name is missing or too long");
    return 0;
}

int directory_has(const struct directory *directory, const char *name, bool *ret_exists)
{
    struct fs *fs = directory->fs;
    char path[FS_PATH_MAX];
    int file, result;

    fs_path(path, directory->path, name);
    result = fs->ops->open(fs, path, FS_OPEN_READ, &file);
    if (result == 0)
        fs->ops->close(fs, file);
    else if (result != -ENOENT)
        return directory_fail(directory, result, "open", path);
    *ret_exists = result == 0;
    return 0;
}

int directory_list(const struct directory *directory, int (*entry)(void *context, const char *name),
                   void *context)
{
    int result = directory->fs->ops->list(directory->fs, directory->path, entry, context);

    return result == 0 ? 0 : directory_fail(directory, result, "list", directory->path);
}

static int note_lowest_segment(void *context, const char *name)
{
    uint64_t *lowest = context, number = segment_number(name);

    if (number != 0 && (*lowest == 0 || number < *lowest))
        *lowest = number;
    return 0;
}

int directory_first_segment(const struct directory *directory, uint64_t *ret_number)
{
    uint64_t lowest = 0;
    int result = directory_list(directory, note_lowest_segment, &lowest);

    if (result == 0)
        *ret_number = lowest;
    return result;
}

int directory_clear_segments(const struct directory *directory,
                             int (*take_away)(const struct directory *, const char *name))
{
    char name[FS_NAME_MAX];
    uint64_t number;
    int result;

    while ((result = directory_first_segment(directory, &number)) == 0 && number != 0) {
        segment_name(name, number);
        if ((result = take_away(directory, name)) != 0)
            break;
    }
    return result;
}

bool directory_name_is_remains(const char *name)
{
    const char *ending = strrchr(name, '.');

    if (ending == NULL)
        return strcmp(name, END_MARKER_NAME) == 0 || strcmp(name, SALVAGING_NAME) == 0;
    return fs_name_number(name, CHECKPOINT_ENDING) != 0 || strcmp(ending, ASIDE_ENDING) == 0 ||
           strcmp(ending, KEPT_ENDING) == 0;
}

typedef ssize_t file_reader(struct fs *fs, int file, void *data, size_t size, uint64_t offset);

static int read_open_file(struct fs *fs, int file, file_reader *reader, size_t bytes_max,
                          uint8_t **ret_data, size_t *ret_size)
{
    uint64_t bytes;
    uint8_t *data;
    ssize_t got;
    int result = fs->ops->size(fs, file, &bytes);

    if (result != 0)
        return result;
    if (bytes > bytes_max)
        bytes = bytes_max;
    data = malloc(bytes > 0 ? (size_t)bytes : 1);
    if (data == NULL)
        return -ENOMEM;
    got = reader(fs, file, data, (size_t)bytes, 0);
    if (got < 0) {
        free(data);
        return (int)got;
    }
    *ret_data = data;
    *ret_size = (size_t)got;
    return 0;
}

static int read_file(const struct directory *directory, const char *name, file_reader *reader,
                     size_t bytes_max, uint8_t **ret_data, size_t *ret_size)
{
    struct fs *fs = directory->fs;
    char path[FS_PATH_MAX];
    int file, result;

    fs_path(path, directory->path, name);
    result = fs->ops->open(fs, path, FS_OPEN_READ, &file);
    if (result == -ENOENT)
        return store_error_set(directory->error, DECREE_NOT_FOUND, 0, "%s does not exist", path);
    if (result != 0)
        return directory_fail(directory, result, "open", path);
    result = read_open_file(fs, file, reader, bytes_max, ret_data, ret_size);
    fs->ops->close(fs, file);
    return result == 0 ? 0 : directory_fail(directory, result, "read", path);
}

int directory_read(const struct directory *directory, const char *name, size_t bytes_max,
                   uint8_t **ret_data, size_t *ret_size)
{
    return read_file(directory, name, fs_read_around, bytes_max, ret_data, ret_size);
}

int directory_read_all(const struct directory *directory, const char *name, size_t bytes_max,
                       uint8_t **ret_data, size_t *ret_size)
{
    return read_file(directory, name, fs_read_all, bytes_max, ret_data, ret_size);
}

static int directory_sync(const struct directory *directory)
{
    int result = directory->fs->ops->sync_directory(directory->fs, directory->path);

    if (result == 0)
        return 0;
    directory_fail(directory, result, "sync directory", directory->path);
    return store_error_of_sync(directory->error);
}

static int directory_fill(const struct directory *directory, int file, const char *path,
                          const void *data, size_t size)
{
    struct fs *fs = directory->fs;
    int result = size > 0 ? fs_write_all(fs, file, data, size, 0) : 0;

    if (result != 0)
        return directory_fail(directory, result, "write", path);
    if ((result = fs->ops->sync(fs, file)) == 0)
        return 0;
    directory_fail(directory, result, "sync", path);
    return store_error_of_sync(directory->error);
}

int directory_replace(const struct directory *directory, const char *name, const void *data,
                      size_t size)
{
    char new_name[FS_NAME_MAX], new_path[FS_PATH_MAX], path[FS_PATH_MAX];
    struct fs *fs = directory->fs;
    int file, result;

    snprintf(new_name, sizeof(new_name), "%s.new", name);
    fs_path(new_path, directory->path, new_name);
    fs_path(path, directory->path, name);
    if ((result = fs->ops->open(fs, new_path, FS_OPEN_CREATE, &file)) != 0)
        return directory_fail(directory, result, "make", new_path);
    result = directory_fill(directory, file, new_path, data, size);
    fs->ops->close(fs, file);
    if (result != 0)
        return result;
    if ((result = fs->ops->rename(fs, new_path, path)) != 0)
        return directory_fail(directory, result, "rename to", path);
    return directory_sync(directory);
}

int directory_rename(const struct directory *directory, const char *from, const char *to)
{
    char from_path[FS_PATH_MAX], to_path[FS_PATH_MAX];
    int result;

    fs_path(from_path, directory->path, from);
    fs_path(to_path, directory->path, to);
    result = directory->fs->ops->rename(directory->fs, from_path, to_path);
    if (result != 0 && result != -ENOENT)
        return directory_fail(directory, result, "rename to", to_path);
    return directory_sync(directory);
}

int directory_remove(const struct directory *directory, const char *name)
{
    char path[FS_PATH_MAX];
    int result;

    fs_path(path, directory->path, name);
    result = directory->fs->ops->unlink(directory->fs, path);
    if (result != 0 && result != -ENOENT)
        return directory_fail(directory, result, "delete", path);
    return directory_sync(directory);
}
