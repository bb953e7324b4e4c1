/* SPDX-License-Identifier: MIT */
/* failing_disk.c -- a library for LD_PRELOAD that makes a disk fail. It reads these variables:
 *
 *     DISK_MAGIC      what statfs() reports as the type of each file system
 *     DISK_TRIGGER    a path; a file there makes one sync or direct write fail with the errno in it, and is deleted
 *     DISK_FILES      only files whose path ends with this text fail
 *     DISK_SYNCS      a path; each fdatasync() of a segment appends a byte to this file
 *     DISK_DELAY      a path; fdatasync() only waits for the number of milliseconds in this file
 *     DISK_MAPS       "private": mmap() of a file fails with MAP_SHARED; "none": it always fails; "nomem": likewise, with ENOMEM
 *     DISK_OPENS      the errno with which open() of a slab file fails
 *     DISK_READS      a path; while a file there has an errno, reads of slab files fail with it, and their new mappings raise SIGBUS
 *     DISK_NOCOW      if it is set, files have the flags that they have on btrfs after `chattr +C`
 *     DISK_SPACE      a path; while a FIFO is there, statvfs() waits until it is opened for writing and closed again
 *
 * Asynchronous writes are refused, so the journal's thread makes all writes.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/fs.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#define BEHIND_ANY_END ((off_t)1 << 32)
#define FIND_NEXT(pointer, name) (*(void **)&(pointer) = dlsym(RTLD_NEXT, name))

static bool has_ending(int file, const char *ending)
{
    char link[64], target[PATH_MAX];
    size_t size = strlen(ending);
    ssize_t length;

    (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", file);
    length = readlink(link, target, sizeof(target));
    return length >= (ssize_t)size && memcmp(target + length - size, ending, size) == 0;
}

/* Returns true, and sets errno, if DISK_TRIGGER makes this operation on the file fail. */
static bool fails(int file)
{
    const char *path = getenv("DISK_TRIGGER"), *files = getenv("DISK_FILES");
    int trigger = path == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);
    char text[16] = "";
    bool is_armed;

    if (trigger < 0)
        return false;
    is_armed = read(trigger, text, sizeof(text) - 1) > 0 && has_ending(file, files ? files : "");
    close(trigger);
    is_armed = is_armed && unlink(path) == 0;
    errno = (int)strtol(text, NULL, 10);
    return is_armed;
}

static void count_sync(int file)
{
    const char *path = getenv("DISK_SYNCS");
    FILE *syncs = path != NULL && has_ending(file, ".journal") ? fopen(path, "ae") : NULL;

    if (syncs == NULL)
        return;
    (void)fputc('.', syncs);
    (void)fclose(syncs);
}

/* Sleeps for the time in the file DISK_DELAY. Returns false if that file does not exist. */
static bool delays(void)
{
    const char *path = getenv("DISK_DELAY");
    int delay = path == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);
    char text[16] = "";

    if (delay < 0)
        return false;
    if (read(delay, text, sizeof(text) - 1) > 0)
        (void)poll(NULL, 0, (int)strtol(text, NULL, 10));
    close(delay);
    return true;
}

int fdatasync(int file)
{
    int (*next)(int);

    FIND_NEXT(next, "fdatasync");
    count_sync(file);
    if (delays())
        return 0;
    return fails(file) ? -1 : next(file);
}

int fsync(int file)
{
    int (*next)(int);

    FIND_NEXT(next, "fsync");
    return fails(file) ? -1 : next(file);
}

/* With 64-bit file offsets, the headers rename this function and the following ones, for example
 * to pwritev64. */
ssize_t pwritev(int file, const struct iovec *pieces, int count, off_t offset)
{
    ssize_t (*next)(int, const struct iovec *, int, off_t);

    FIND_NEXT(next, "pwritev64");
    return (fcntl(file, F_GETFL) & O_DIRECT) != 0 && fails(file)
               ? -1
               : next(file, pieces, count, offset);
}

/* Returns the errno with which DISK_READS makes a read of this file fail, or 0. */
static int read_error(int file)
{
    const char *path = getenv("DISK_READS");
    int trigger = path != NULL && has_ending(file, ".slabs") ? open(path, O_RDONLY | O_CLOEXEC)
                                                             : -1;
    char text[16] = "";

    if (trigger < 0)
        return 0;
    if (read(trigger, text, sizeof(text) - 1) < 0)
        text[0] = '\0';
    close(trigger);
    return (int)strtol(text, NULL, 10);
}

ssize_t pread64(int file, void *bytes, size_t size, off_t offset)
{
    ssize_t (*next)(int, void *, size_t, off_t);
    int error = read_error(file);

    FIND_NEXT(next, "pread64");
    if (error == 0)
        return next(file, bytes, size, offset);
    errno = error;
    return -1;
}

void *mmap(void *at, size_t size, int protection, int flags, int file, off_t offset)
{
    void *(*next)(void *, size_t, int, int, int, off_t);
    const char *maps = file >= 0 ? getenv("DISK_MAPS") : NULL;

    if (maps != NULL && (strcmp(maps, "private") != 0 || (flags & MAP_SHARED) != 0)) {
        errno = strcmp(maps, "nomem") == 0 ? ENOMEM : ENODEV;
        return MAP_FAILED;
    }
    FIND_NEXT(next, "mmap64");
    return next(at, size, protection, flags, file,
                file >= 0 && read_error(file) != 0 ? BEHIND_ANY_END : offset);
}

/* With _FORTIFY_SOURCE, the headers define open() themselves. */
int open64(const char *path, int flags, ...)
{
    const char *number = strstr(path, ".slabs") != NULL ? getenv("DISK_OPENS") : NULL;
    mode_t mode = 0;
    va_list arguments;

    if (number != NULL) {
        errno = (int)strtol(number, NULL, 10);
        return -1;
    }
    va_start(arguments, flags);
    if ((flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE)
        mode = va_arg(arguments, mode_t);
    va_end(arguments);
    return openat(AT_FDCWD, path, flags, mode);
}

int statfs(const char *path, struct statfs *status)
{
    int (*next)(const char *, struct statfs *);
    const char *magic = getenv("DISK_MAGIC");
    int result;

    FIND_NEXT(next, "statfs64");
    result = next(path, status);
    if (result == 0 && magic != NULL)
        status->f_type = (__typeof__(status->f_type))strtoul(magic, NULL, 0);
    return result;
}

int statvfs(const char *restrict path, struct statvfs *restrict status)
{
    int (*next)(const char *, struct statvfs *);
    const char *fifo = getenv("DISK_SPACE");
    int gate = fifo == NULL ? -1 : open(fifo, O_RDONLY | O_CLOEXEC);
    char byte;

    if (gate >= 0) {
        while (read(gate, &byte, 1) > 0) {}
        close(gate);
    }
    FIND_NEXT(next, "statvfs64");
    return next(path, status);
}

#ifdef __GLIBC__
typedef unsigned long ioctl_request;
#else
typedef int ioctl_request;
#endif

int ioctl(int file, ioctl_request request, ...)
{
    int (*next)(int, ioctl_request, ...), *flags;
    va_list arguments;

    va_start(arguments, request);
    flags = va_arg(arguments, void *);
    va_end(arguments);
    FIND_NEXT(next, "ioctl");
    if (getenv("DISK_NOCOW") == NULL ||
        (request != (ioctl_request)FS_IOC_GETFLAGS && request != (ioctl_request)FS_IOC_SETFLAGS))
        return next(file, request, flags);
    *flags = FS_NOCOW_FL;
    return 0;
}

long syscall(long number, ...)
{
    long (*next)(long, ...), words[6];
    va_list arguments;

    if (number == SYS_io_setup) {
        errno = EAGAIN;
        return -1;
    }
    va_start(arguments, number);
    for (size_t i = 0; i < 6; i++)
        words[i] = va_arg(arguments, long);
    va_end(arguments);
    FIND_NEXT(next, "syscall");
    return next(number, words[0], words[1], words[2], words[3], words[4], words[5]);
}
