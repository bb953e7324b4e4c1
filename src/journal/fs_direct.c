/* SPDX-License-Identifier: MIT */
/* fs_direct.c -- appenders over O_DIRECT, O_DSYNC and Linux's asynchronous I/O.
 *
 * Between writes, the first block of the buffer is a copy of the block that holds the end of the data.
 */
#include "fs_direct.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/aio_abi.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "fs_util.h"

/* A usual frame needs one write. Pages that no write reaches take no memory. Behind the part for small
 * writes, the buffer has huge pages: the kernel and the disk handle each page of a write on its own. */
#define HUGE_PAGE_BYTES ((size_t)2 << 20)
#define SMALL_PART_BYTES ((size_t)FS_AHEAD_BYTES)
#define BUFFER_BYTES (SMALL_PART_BYTES + 2 * HUGE_PAGE_BYTES)
#define MAPPING_BYTES (BUFFER_BYTES + HUGE_PAGE_BYTES) /* with room to align */
#define AHEAD_PART 8u /* a write of up to this part of FS_AHEAD_BYTES is worth the zeros */

_Static_assert(FS_BEGIN_BYTES_MAX + 2 * FS_BLOCK_BYTES <= SMALL_PART_BYTES,
               "a begun write is small");

struct fs_appender {
    struct fs *fs;
    int file; /* -1: none */
    uint8_t *mapping, *buffer;
    uint64_t buffer_offset; /* of its first byte in the file */
    uint64_t file_bytes;
    uint64_t filled_end;   /* behind it the file is only reserved */
    uint64_t write_end;    /* of the last write, with its zeros */
    size_t begun_bytes;    /* used bytes of the buffer while a write is under way; else 0 */
    aio_context_t context; /* 0 until the first such write */
};

/* O_DSYNC is a request that each file system serves in its own way. FUSE with direct_io only passes the flag to
 * its daemon, and so do virtiofs and 9p to their host. overlayfs hides which file system is below it. tmpfs keeps
 * nothing. The others are left out because they gain little from direct writes. */
static const struct {
    uint32_t magic; /* see statfs(2) */
    bool is_durable;
    const char *name;
} FILE_SYSTEMS[] = {
    {0xef53, true, "ext4"},       {0x58465342, true, "xfs"},   {0x9123683e, true, "btrfs"},
    {0x65735546, false, "fuse"},  {0x01021997, false, "9p"},   {0x794c7630, false, "overlayfs"},
    {0x01021994, false, "tmpfs"}, {0x6969, false, "nfs"},      {0xff534d42, false, "cifs"},
    {0xfe534d42, false, "smb"},   {0x00c36400, false, "ceph"}, {0x2fc12fc1, false, "zfs"},
    {0xf2f52010, false, "f2fs"},
};

static bool direct_is_durable(struct fs *fs, const char *directory, char *ret_kind)
{
    struct statfs status;

    (void)fs;
    if (statfs(directory, &status) != 0) {
        (void)snprintf(ret_kind, FS_KIND_BYTES, "unknown");
        return false;
    }
    for (size_t i = 0; i < sizeof(FILE_SYSTEMS) / sizeof(FILE_SYSTEMS[0]); i++) {
        if (FILE_SYSTEMS[i].magic != (uint32_t)status.f_type)
            continue;
        (void)snprintf(ret_kind, FS_KIND_BYTES, "%s", FILE_SYSTEMS[i].name);
        return FILE_SYSTEMS[i].is_durable;
    }
    (void)snprintf(ret_kind, FS_KIND_BYTES, "0x%" PRIx32, (uint32_t)status.f_type);
    return false;
}

static size_t appender_whole_blocks(size_t bytes)
{
    return (bytes + FS_BLOCK_BYTES - 1) / FS_BLOCK_BYTES * FS_BLOCK_BYTES;
}

static struct fs_appender *appender_create(struct fs *fs)
{
    struct fs_appender *appender = calloc(1, sizeof(*appender));
    uint8_t *mapping;

    if (appender == NULL)
        return NULL;
    mapping = mmap(NULL, MAPPING_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (mapping == MAP_FAILED) {
        free(appender);
        return NULL;
    }
    appender->fs = fs;
    appender->file = -1;
    appender->mapping = mapping;
    appender->buffer = mapping + -((uintptr_t)mapping + SMALL_PART_BYTES) % HUGE_PAGE_BYTES;
    (void)madvise(appender->buffer + SMALL_PART_BYTES, 2 * HUGE_PAGE_BYTES, MADV_HUGEPAGE);
    return appender;
}

static void appender_detach(struct fs_appender *appender)
{
    assert(appender->begun_bytes == 0);
    if (appender->file >= 0)
        close(appender->file);
    appender->file = -1;
}

static void appender_destroy(struct fs_appender *appender)
{
    appender_detach(appender);
    if (appender->context != 0)
        (void)syscall(SYS_io_destroy, appender->context);
    (void)munmap(appender->mapping, MAPPING_BYTES);
    free(appender);
}

/* Reserved space counts as a hole while the cache has none of its pages. */
static void appender_measure(struct fs_appender *appender)
{
    off_t end = lseek(appender->file, 0, SEEK_END);
    off_t hole = lseek(appender->file, (off_t)appender->buffer_offset, SEEK_HOLE);

    appender->file_bytes = end < 0 ? 0 : (uint64_t)end;
    appender->filled_end = hole < 0 ? appender->file_bytes : (uint64_t)hole;
}

static int appender_attach(struct fs_appender *appender, const char *path, uint64_t offset)
{
    size_t kept = offset % FS_BLOCK_BYTES;
    ssize_t got = FS_BLOCK_BYTES;

    appender_detach(appender);
    appender->file = open(path, O_RDWR | O_CLOEXEC | O_DIRECT | O_DSYNC);
    if (appender->file < 0)
        return -errno;
    appender->buffer_offset = offset - kept;
    /* The kernel begins no write without waiting while the cache has pages of its range. */
    (void)posix_fadvise(appender->file, 0, 0, POSIX_FADV_DONTNEED);
    appender_measure(appender);
    if (kept > 0)
        got = fs_read_all(appender->fs, appender->file, appender->buffer, FS_BLOCK_BYTES,
                          appender->buffer_offset);
    memset(appender->buffer + kept, 0, FS_BLOCK_BYTES - kept);
    if (got == FS_BLOCK_BYTES)
        return 0;
    appender_detach(appender);
    return got < 0 ? (int)got : -EIO;
}

/* Returns the place in the buffer of the byte at this offset. */
static size_t appender_place(const struct fs_appender *appender, uint64_t offset)
{
    assert(appender->file >= 0);
    assert(appender->begun_bytes == 0);
    assert(offset >= appender->buffer_offset);
    assert(offset <= appender->buffer_offset + FS_BLOCK_BYTES);
    return (size_t)(offset - appender->buffer_offset);
}

/* Fills the last block with zeros, and perhaps further ones. Returns the number of bytes to write. */
static size_t appender_pad(struct fs_appender *appender, size_t used)
{
    size_t bytes = appender_whole_blocks(used);
    uint64_t offset = appender->buffer_offset;

    if (offset + bytes > appender->filled_end && bytes <= FS_AHEAD_BYTES / AHEAD_PART &&
        offset + FS_AHEAD_BYTES <= appender->file_bytes)
        bytes = FS_AHEAD_BYTES;
    assert(bytes <= BUFFER_BYTES);
    appender->write_end = offset + bytes;
    memset(appender->buffer + used, 0, bytes - used);
    return bytes;
}

/* So many bytes of the buffer are written: keeps only the block in which they end. */
static void appender_advance(struct fs_appender *appender, size_t used)
{
    size_t done = used / FS_BLOCK_BYTES * FS_BLOCK_BYTES;

    if (appender->write_end > appender->filled_end)
        appender->filled_end = appender->write_end;
    if (done == 0)
        return;
    memcpy(appender->buffer, appender->buffer + done, used - done);
    memset(appender->buffer + (used - done), 0, FS_BLOCK_BYTES - (used - done));
    appender->buffer_offset += done;
}

static int appender_flush(struct fs_appender *appender, size_t used)
{
    int result = fs_write_all(appender->fs, appender->file, appender->buffer,
                              appender_pad(appender, used), appender->buffer_offset);

    if (result == 0)
        appender_advance(appender, used);
    return result;
}

static int appender_write(struct fs_appender *appender, const struct iovec *pieces, size_t count,
                          uint64_t offset)
{
    size_t used = appender_place(appender, offset);
    int result;

    for (size_t i = 0; i < count; i++) {
        for (size_t done = 0, part; done < pieces[i].iov_len; done += part) {
            if (used == BUFFER_BYTES && (result = appender_flush(appender, used)) != 0)
                return result;
            used %= BUFFER_BYTES;
            part = pieces[i].iov_len - done;
            if (part > BUFFER_BYTES - used)
                part = BUFFER_BYTES - used;
            memcpy(appender->buffer + used, (const uint8_t *)pieces[i].iov_base + done, part);
            used += part;
        }
    }
    return appender_flush(appender, used);
}

static int appender_submit(struct fs_appender *appender, size_t bytes, int event)
{
    struct iocb request = {.aio_lio_opcode = IOCB_CMD_PWRITE,
                           .aio_rw_flags = RWF_NOWAIT,
                           .aio_fildes = (uint32_t)appender->file,
                           .aio_buf = (uintptr_t)appender->buffer,
                           .aio_nbytes = bytes,
                           .aio_offset = (int64_t)appender->buffer_offset,
                           .aio_flags = IOCB_FLAG_RESFD,
                           .aio_resfd = (uint32_t)event};
    struct iocb *requests[] = {&request};

    if (appender->context == 0 && syscall(SYS_io_setup, 1, &appender->context) != 0)
        return -errno;
    return syscall(SYS_io_submit, appender->context, 1L, requests) == 1 ? 0 : -errno;
}

static int appender_begin(struct fs_appender *appender, const struct iovec *pieces, size_t count,
                          uint64_t offset, int event)
{
    size_t first = appender_place(appender, offset), used = first;
    int result;

    for (size_t i = 0; i < count; i++) {
        assert(used - first + pieces[i].iov_len <= FS_BEGIN_BYTES_MAX);
        memcpy(appender->buffer + used, pieces[i].iov_base, pieces[i].iov_len);
        used += pieces[i].iov_len;
    }
    assert(used > first);
    result = appender_submit(appender, appender_pad(appender, used), event);
    if (result == 0)
        appender->begun_bytes = used;
    return result;
}

static int appender_end(struct fs_appender *appender, bool wait)
{
    struct timespec no_time = {0};
    struct io_event event = {0};
    size_t used = appender->begun_bytes;
    long count;

    assert(used > 0);
    do
        count = syscall(SYS_io_getevents, appender->context, 1L, 1L, &event,
                        wait ? NULL : &no_time);
    while (count < 0 && errno == EINTR);
    if (count == 0)
        return -EINPROGRESS;
    appender->begun_bytes = 0;
    if (count < 0) /* the outcome is unknown */
        return -EIO;
    if (event.res < 0)
        return (int)event.res;
    if ((size_t)event.res < appender_whole_blocks(used))
        return -EAGAIN;
    appender_advance(appender, used);
    return 0;
}

static int direct_fill(struct fs *fs, int file, uint64_t size, uint64_t offset)
{
    int flags = fcntl(file, F_GETFL), result = -EINVAL;

    assert(size % FS_BLOCK_BYTES == 0);
    assert(offset % FS_BLOCK_BYTES == 0);
    if (flags >= 0 && fcntl(file, F_SETFL, flags | O_DIRECT) == 0) {
        result = fs_write_zeros(fs, file, size, offset);
        if (fcntl(file, F_SETFL, flags) != 0)
            return -errno;
    }
    return result == -EINVAL ? fs_write_zeros(fs, file, size, offset) : result;
}

const struct fs_direct_ops fs_system_direct = {
    .is_durable = direct_is_durable,
    .create = appender_create,
    .destroy = appender_destroy,
    .attach = appender_attach,
    .write = appender_write,
    .begin = appender_begin,
    .end = appender_end,
    .fill = direct_fill,
};
