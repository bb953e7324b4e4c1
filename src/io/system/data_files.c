/* SPDX-License-Identifier: MIT */
/* data_files.c -- see data_files.h. */
#include "data_files.h"

#include <stdint.h>
#include <stdio.h>
#include <sys/statvfs.h>

#include "fs_owner.h"
#include <decree/error.h>

#include "checkpoint.h"
#include "directory.h"
#include "fs_util.h"
#include "segment.h"

bool data_files_have_checkpoint(const char *directory)
{
    struct store_error ignored;
    uint64_t number = 0;

    return checkpoint_find(fs_system(), directory, &number, &ignored) == 0 && number != 0;
}

bool data_files_lack_journal(struct fs *fs, const char *path)
{
    struct store_error ignored;
    const struct directory directory = {fs != NULL ? fs : fs_system(), path, &ignored};
    bool has_identity = true, has_end_marker = false, has_beginning = false;
    char first[FS_NAME_MAX];

    segment_name(first, 1);
    (void)directory_has(&directory, IDENTITY_NAME, &has_identity);
    (void)directory_has(&directory, END_MARKER_NAME, &has_end_marker);
    (void)directory_has(&directory, first, &has_beginning);
    return has_identity && !(has_end_marker && has_beginning);
}

#define INODES_FEW 1000u

struct disk_space data_files_space(const char *directory)
{
    struct statvfs status;

    if (statvfs(directory, &status) != 0 || status.f_blocks == 0)
        return (struct disk_space){UINT64_MAX, UINT64_MAX, false};
    return (struct disk_space){
        (uint64_t)status.f_blocks * status.f_frsize, (uint64_t)status.f_bavail * status.f_frsize,
        status.f_favail < INODES_FEW && status.f_favail < status.f_files / 10};
}

static int write_file(struct fs *fs, const char *path, const void *data, size_t size)
{
    int file, result = fs->ops->open(fs, path, FS_OPEN_CREATE, &file);

    if (result != 0)
        return result;
    result = fs_write_all(fs, file, data, size, 0);
    if (result == 0)
        result = fs->ops->sync(fs, file);
    fs->ops->close(fs, file);
    return result;
}

int data_files_replace(const char *directory, const char *name, const void *data, size_t size)
{
    struct fs *fs = fs_system();
    char path[FS_PATH_MAX], new_name[FS_PATH_MAX], new_path[FS_PATH_MAX];

    snprintf(new_name, sizeof(new_name), "%s.new", name);
    fs_path(path, directory, name);
    fs_path(new_path, directory, new_name);
    return write_file(fs, new_path, data, size) == 0 && fs->ops->rename(fs, new_path, path) == 0 &&
                   fs->ops->sync_directory(fs, directory) == 0
               ? 0
               : DECREE_IO;
}

void data_files_keep_owner(const char *path)
{
    fs_owner_inherit(path);
}
