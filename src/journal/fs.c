/* SPDX-License-Identifier: MIT */
/* fs.c -- implements fs.h with the operating system's files. fs_direct.c has the writes that bypass
 * the page cache. */
#include "fs.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "checksum.h"
#include "fs_direct.h"
#include "fs_owner.h"
#include "fs_util.h"
#include "os.h"
#include "standard_files.h"

static int result_of(int outcome)
{
    return outcome == 0 ? 0 : -errno;
}

static int system_open(struct fs *fs, const char *path, enum fs_open_mode mode, int *ret_file)
{
    int flags = O_CLOEXEC;
    int file;

    (void)fs;
    switch (mode) {
    case FS_OPEN_READ:
        flags |= O_RDONLY;
        break;
    case FS_OPEN_WRITE:
        flags |= O_RDWR;
        break;
    case FS_OPEN_CREATE:
        flags |= O_RDWR | O_CREAT | O_TRUNC;
        break;
    }
    standard_files_fill(); /* the program may have closed one meanwhile */
    do
        file = open(path, flags, 0600);
    while (file < 0 && errno == EINTR);
    if (file < 0)
        return -errno;
    if (mode == FS_OPEN_CREATE)
        fs_owner_inherit(path);
    *ret_file = file;
    return 0;
}

static void system_close(struct fs *fs, int file)
{
    (void)fs;
    assert(file >= 0);
    close(file);
}

static int system_size(struct fs *fs, int file, uint64_t *ret_bytes)
{
    struct stat status;

    (void)fs;
    if (fstat(file, &status) != 0)
        return -errno;
    *ret_bytes = (uint64_t)status.st_size;
    return 0;
}

static ssize_t system_read(struct fs *fs, int file, void *data, size_t size, uint64_t offset)
{
    ssize_t got;

    (void)fs;
    assert(offset <= INT64_MAX);
    do
        got = pread(file, data, size, (off_t)offset);
    while (got < 0 && errno == EINTR);
    return got < 0 ? -errno : got;
}

static ssize_t system_write(struct fs *fs, int file, const struct iovec *pieces, int count,
                            uint64_t offset)
{
    (void)fs;
    assert(count > 0);
    assert(count <= IOV_MAX);
    return os_write_at(file, pieces, count, offset);
}

static int system_reserve(struct fs *fs, int file, uint64_t bytes)
{
    (void)fs;
    assert(bytes <= INT64_MAX);
    return os_reserve(file, bytes);
}

static int system_sync(struct fs *fs, int file)
{
    (void)fs;
    return os_sync(file);
}

static int system_write_back(struct fs *fs, int file)
{
    (void)fs;
    return os_write_back(file);
}

static void system_uncache(struct fs *fs, int file)
{
    (void)fs;
    assert(file >= 0);
    os_file_advise(file, 0, 0, OS_FILE_NOT_SOON);
}

static void system_read_once(struct fs *fs, int file, uint64_t offset)
{
    (void)fs;
    assert(offset <= INT64_MAX);
    if (offset == 0)
        os_file_advise(file, 0, 0, OS_FILE_IN_ORDER);
    else
        os_file_advise(file, 0, offset, OS_FILE_NOT_SOON);
}

/* Refuses a file that still has a name, such as a hard link in a copy of the data directory. */
static int system_shrink(struct fs *fs, int file, uint64_t bytes)
{
    struct stat status;

    (void)fs;
    assert(bytes <= INT64_MAX);
    if (fstat(file, &status) != 0)
        return -errno;
    if (status.st_nlink > 0)
        return -EMLINK;
    return result_of(ftruncate(file, (off_t)bytes));
}

static int system_sync_directory(struct fs *fs, const char *path)
{
    int directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int result;

    (void)fs;
    if (directory < 0)
        return -errno;
    result = os_sync_whole(directory);
    close(directory);
    /* Some file systems, such as shared folders of virtual machines, have no sync for directories. */
    return result == -EINVAL || result == -EOPNOTSUPP ? 0 : result;
}

static int system_make_directory(struct fs *fs, const char *path)
{
    (void)fs;
    return result_of(mkdir(path, 0700));
}

static int system_rename(struct fs *fs, const char *from, const char *to)
{
    (void)fs;
    return result_of(rename(from, to));
}

static int system_unlink(struct fs *fs, const char *path)
{
    (void)fs;
    return result_of(unlink(path));
}

static int system_list(struct fs *fs, const char *path,
                       int (*entry)(void *context, const char *name), void *context)
{
    DIR *directory = opendir(path);
    struct dirent *found;
    int result = 0;

    (void)fs;
    if (directory == NULL)
        return -errno;
    errno = 0;
    while (result == 0 && (found = readdir(directory)) != NULL) {
        result = entry(context, found->d_name);
        errno = 0;
    }
    if (result == 0)
        result = -errno;
    closedir(directory);
    return result;
}

static int system_lock(struct fs *fs, const char *path, int *ret_file)
{
    int file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    int result;

    (void)fs;
    if (file < 0)
        return -errno;
    fs_owner_inherit(path);
    result = os_lock(file);
    if (result != 0) {
        close(file);
        return result;
    }
    *ret_file = file;
    return 0;
}

static int system_stamp(struct fs *fs, const char *path, struct fs_stamp *ret_stamp)
{
    struct stat status;
    uint64_t number;

    (void)fs;
    if (stat(path, &status) != 0)
        return -errno;
    number = status.st_ino;
    *ret_stamp = (struct fs_stamp){.id = checksum(&number, sizeof(number), (uint64_t)status.st_dev),
                                   .bytes = (uint64_t)status.st_size,
                                   .is_shared = status.st_nlink > 1};
    return 0;
}

/* The number need not be secret. It only has to differ from the numbers of other directories. */
static uint64_t system_random(struct fs *fs)
{
    struct timespec now = {0};
    uint64_t number = 0;

    (void)fs;
    if (os_random(&number))
        return number;
    (void)clock_gettime(CLOCK_REALTIME, &now);
    return checksum(&now, sizeof(now), (uintptr_t)&now ^ (uint64_t)getpid());
}

static const struct fs_ops system_ops = {
    .open = system_open,
    .close = system_close,
    .size = system_size,
    .read = system_read,
    .write = system_write,
    .reserve = system_reserve,
    .sync = system_sync,
    .write_back = system_write_back,
    .uncache = system_uncache,
    .read_once = system_read_once,
    .shrink = system_shrink,
    .sync_directory = system_sync_directory,
    .make_directory = system_make_directory,
    .rename = system_rename,
    .unlink = system_unlink,
    .list = system_list,
    .lock = system_lock,
    .stamp = system_stamp,
    .random = system_random,
    .direct = &fs_system_direct,
};

struct fs *fs_system(void)
{
    static struct fs fs = {.ops = &system_ops};

    return &fs;
}

char *fs_system_path(const char *path)
{
    char origin[FS_PATH_MAX], whole[FS_PATH_MAX];

    if (path[0] == '/' || path[0] == '\0' || getcwd(origin, sizeof(origin)) == NULL ||
        access(origin, X_OK) != 0 || strlen(origin) + strlen(path) > FS_PATH_MAX / 2)
        return strdup(path);
    fs_path(whole, origin[1] != '\0' ? origin : "", path);
    return strdup(whole);
}
