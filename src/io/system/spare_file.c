/* SPDX-License-Identifier: MIT */
/* spare_file.c -- see spare_file.h. */
#include "spare_file.h"

#include <errno.h>
#include <sys/stat.h>

#include "fs_util.h"

bool spare_file_exists(const char *directory, uint64_t bytes)
{
    char path[FS_PATH_MAX];
    struct stat status;

    fs_path(path, directory, SPARE_FILE_NAME);
    return stat(path, &status) == 0 && (uint64_t)status.st_size == bytes;
}

int spare_file_make(const char *directory, uint64_t bytes)
{
    struct fs *fs = fs_system();
    char path[FS_PATH_MAX];
    int file, result;

    fs_path(path, directory, SPARE_FILE_NAME);
    if ((result = fs->ops->open(fs, path, FS_OPEN_CREATE, &file)) != 0)
        return -result;
    result = fs->ops->reserve(fs, file, bytes);
    if (result == -EOPNOTSUPP || (result == 0 && !spare_file_exists(directory, bytes)))
        result = fs_write_zeros(fs, file, bytes, 0);
    fs->ops->close(fs, file);
    if (result != 0)
        (void)spare_file_remove(directory);
    return -result;
}

int spare_file_remove(const char *directory)
{
    struct fs *fs = fs_system();
    char path[FS_PATH_MAX];
    int result;

    fs_path(path, directory, SPARE_FILE_NAME);
    result = fs->ops->unlink(fs, path);
    return result == -ENOENT ? 0 : -result;
}
