/* SPDX-License-Identifier: MIT */
/* file_errors.c -- a library for LD_PRELOAD that lists a process' operations on the files of a folder, and makes one of them fail.
 *
 * An operation is named by its call and the kind of its file, such as "pread .journal" or "open members". The library reads
 * these variables:
 *
 *     FILES_FOLDER    the folder, whose own kind is "."
 *     FILES_LIST      a path; each operation appends its name to this file
 *     FILES_FAULT     a path; while a file there has the line "ERRNO NAME", that operation fails
 *     FILES_SPARED    a number; so many of the operations that FILES_FAULT names succeed before the first one fails
 *     FILES_SLOW      the name of an operation, which takes 0.6 s each time
 *     FILES_LOST      a path; reads of byte 100 of this file fail with EIO, under any of its names
 */
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#define NAME_BYTES 128
#define LOST_BYTE 100
#define SLOW_MS 600

/* Calls libc's own version of the function. `symbol` is the function's name in libc. It may
 * differ from `function`, because with 64-bit file offsets the headers append "64" to some
 * names. */
#define CALL_NEXT(function, symbol, ...)        \
    __typeof__(&function) next;                 \
    *(void **)&next = dlsym(RTLD_NEXT, symbol); \
    return next(__VA_ARGS__)

/* Returns the kind of a file, or NULL if it is outside FILES_FOLDER. Numbered files with the
 * same ending are of one kind. */
static const char *kind_of(const char *path)
{
    const char *folder = getenv("FILES_FOLDER"), *name;

    if (folder == NULL || strncmp(path, folder, strlen(folder)) != 0)
        return NULL;
    name = path + strlen(folder);
    if (*name != '/')
        return *name == '\0' ? "." : NULL;
    name++;
    if (*name == '#' || strncmp(name, "slab.", 5) == 0)
        return "unnamed";
    return strspn(name, "0123456789abcdef") >= 10 ? strchr(name, '.') : name;
}

static int open_named_by(const char *variable, int flags)
{
    const char *path = getenv(variable);

    return path == NULL ? -1 : openat(AT_FDCWD, path, flags | O_CLOEXEC);
}

static void list_operation(const char *name)
{
    int list = open_named_by("FILES_LIST", O_WRONLY | O_APPEND);

    if (list < 0)
        return;
    if (write(list, name, strlen(name)) < 0)
        abort();
    close(list);
}

/* Returns the errno with which FILES_FAULT makes the named operation fail, or 0. */
static int error_of(const char *name)
{
    int fault = open_named_by("FILES_FAULT", O_RDONLY), number;
    char text[NAME_BYTES] = "", *rest;

    if (fault < 0)
        return 0;
    if (read(fault, text, sizeof(text) - 1) < 0)
        abort();
    close(fault);
    number = (int)strtol(text, &rest, 10);
    return *rest == ' ' && strcmp(rest + 1, name) == 0 ? number : 0;
}

static bool is_spared(void)
{
    static atomic_int count;
    const char *spared = getenv("FILES_SPARED");

    return spared != NULL && count++ < strtol(spared, NULL, 10);
}

static void delay_if_slow(const char *name)
{
    const char *slow = getenv("FILES_SLOW");

    if (slow != NULL && strncmp(name, slow, strlen(slow)) == 0)
        (void)poll(NULL, 0, SLOW_MS);
}

/* Returns true, and sets errno, if this call on the path has to fail. */
static bool path_fails(const char *call, const char *path)
{
    const char *kind = kind_of(path);
    char name[NAME_BYTES];

    if (kind == NULL)
        return false;
    (void)snprintf(name, sizeof(name), "%s %s\n", call, kind);
    list_operation(name);
    delay_if_slow(name);
    errno = error_of(name);
    return errno != 0 && !is_spared();
}

static bool file_fails(const char *call, int file)
{
    char link[64], target[PATH_MAX] = "";

    (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", file);
    return file >= 0 && readlink(link, target, sizeof(target) - 1) > 0 && path_fails(call, target);
}

static bool meets_lost_byte(int file, size_t size, off_t offset)
{
    const char *path = getenv("FILES_LOST");
    struct stat lost, own;

    if (path == NULL || offset > LOST_BYTE || (size_t)offset + size <= LOST_BYTE ||
        fstatat(AT_FDCWD, path, &lost, 0) != 0 || fstatat(file, "", &own, AT_EMPTY_PATH) != 0)
        return false;
    errno = EIO;
    return own.st_dev == lost.st_dev && own.st_ino == lost.st_ino;
}

int open(const char *path, int flags, ...)
{
    mode_t mode = 0;
    va_list arguments;

    va_start(arguments, flags);
    if ((flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE)
        mode = va_arg(arguments, mode_t);
    va_end(arguments);
    return path_fails((flags & O_CREAT) != 0 ? "create" : "open", path)
               ? -1
               : openat(AT_FDCWD, path, flags, mode);
}

DIR *opendir(const char *path)
{
    if (path_fails("opendir", path))
        return NULL;
    CALL_NEXT(opendir, "opendir", path);
}

int stat(const char *restrict path, struct stat *restrict status)
{
    return path_fails("stat", path) ? -1 : fstatat(AT_FDCWD, path, status, 0);
}

int access(const char *path, int mode)
{
    return path_fails("access", path) ? -1 : faccessat(AT_FDCWD, path, mode, 0);
}

int rename(const char *from, const char *to)
{
    return path_fails("rename", from) ? -1 : renameat(AT_FDCWD, from, AT_FDCWD, to);
}

int unlink(const char *path)
{
    return path_fails("unlink", path) ? -1 : unlinkat(AT_FDCWD, path, 0);
}

int fstat(int file, struct stat *status)
{
    return file_fails("fstat", file) ? -1 : fstatat(file, "", status, AT_EMPTY_PATH);
}

int flock(int file, int operation)
{
    if (file_fails("flock", file))
        return -1;
    CALL_NEXT(flock, "flock", file, operation);
}

ssize_t pread(int file, void *bytes, size_t size, off_t offset)
{
    if (file_fails("pread", file) || meets_lost_byte(file, size, offset))
        return -1;
    CALL_NEXT(pread, "pread64", file, bytes, size, offset);
}

ssize_t pwritev(int file, const struct iovec *pieces, int count, off_t offset)
{
    if (file_fails("pwrite", file))
        return -1;
    CALL_NEXT(pwritev, "pwritev64", file, pieces, count, offset);
}

ssize_t pwrite(int file, const void *bytes, size_t size, off_t offset)
{
    if (file_fails("pwrite", file))
        return -1;
    CALL_NEXT(pwrite, "pwrite64", file, bytes, size, offset);
}

int fallocate(int file, int mode, off_t offset, off_t size)
{
    if (file_fails("fallocate", file))
        return -1;
    CALL_NEXT(fallocate, "fallocate64", file, mode, offset, size);
}

int ftruncate(int file, off_t size)
{
    if (file_fails("ftruncate", file))
        return -1;
    CALL_NEXT(ftruncate, "ftruncate64", file, size);
}

void *mmap(void *at, size_t size, int protection, int flags, int file, off_t offset)
{
    if (file_fails("mmap", file))
        return MAP_FAILED;
    CALL_NEXT(mmap, "mmap64", at, size, protection, flags, file, offset);
}

/* The test ends processes but not the machine, so it needs no real syncs. */
int fdatasync(int file)
{
    return file_fails("sync", file) ? -1 : 0;
}

int fsync(int file)
{
    return fdatasync(file);
}
