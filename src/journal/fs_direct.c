/* SPDX-License-Identifier: MIT */
/* fs_direct.c -- Linux as the device of an appender: O_DIRECT, O_DSYNC and asynchronous I/O. */
#include "fs_direct.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/aio_abi.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <time.h>
#include <unistd.h>

#include "appender.h"
#include "fs_util.h"

/* A usual frame needs one write. Pages that no write reaches take no memory. Behind the part for small
 * writes, the buffer has huge pages: the kernel and the disk handle each page of a write on its own. */
#define HUGE_PAGE_BYTES ((size_t)2 << 20)
#define SMALL_PART_BYTES ((size_t)FS_AHEAD_BYTES)
#define BUFFER_BYTES (SMALL_PART_BYTES + 2 * HUGE_PAGE_BYTES)
#define MAPPING_BYTES (BUFFER_BYTES + HUGE_PAGE_BYTES) /* with room to align */

struct system_appender {
    struct fs_appender appender; /* first */
    uint8_t *mapping;
    aio_context_t context; /* 0 until the first write that is only begun */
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

/* Before Linux 6.6, ext4 may make the caller wait for a write that is not whole blocks, even if it was only begun. */
static size_t device_unit(int file)
{
#ifdef STATX_DIOALIGN
    struct utsname system;
    struct statx status;
    unsigned long major;
    char *rest;

    if (uname(&system) != 0)
        return FS_BLOCK_BYTES;
    major = strtoul(system.release, &rest, 10);
    if ((major > 6 || (major == 6 && *rest == '.' && strtoul(rest + 1, NULL, 10) >= 6)) &&
        statx(file, "", AT_EMPTY_PATH, STATX_DIOALIGN, &status) == 0 &&
        (status.stx_mask & STATX_DIOALIGN) != 0 && status.stx_dio_offset_align == FS_SECTOR_BYTES &&
        status.stx_dio_mem_align <= FS_SECTOR_BYTES)
        return FS_SECTOR_BYTES;
#endif
    (void)file;
    return FS_BLOCK_BYTES;
}

/* Reserved space counts as a hole while the cache has none of its pages. */
static int device_open(struct fs_appender *appender, const char *path)
{
    off_t hole;

    appender->file = open(path, O_RDWR | O_CLOEXEC | O_DIRECT | O_DSYNC);
    if (appender->file < 0)
        return -errno;
    /* The kernel begins no write without waiting while the cache has pages of its range. */
    (void)posix_fadvise(appender->file, 0, 0, POSIX_FADV_DONTNEED);
    hole = lseek(appender->file, (off_t)appender->buffer_offset, SEEK_HOLE);
    appender->unit = device_unit(appender->file);
    appender->filled_end = hole < 0 ? appender->end : (uint64_t)hole;
    return 0;
}

static int device_submit(struct fs_appender *appender, size_t bytes, int event)
{
    aio_context_t *context = &((struct system_appender *)appender)->context;
    struct iocb request = {.aio_lio_opcode = IOCB_CMD_PWRITE,
                           .aio_rw_flags = RWF_NOWAIT,
                           .aio_fildes = (uint32_t)appender->file,
                           .aio_buf = (uintptr_t)(appender->buffer + appender->skipped),
                           .aio_nbytes = bytes,
                           .aio_offset = (int64_t)(appender->buffer_offset + appender->skipped),
                           .aio_flags = IOCB_FLAG_RESFD,
                           .aio_resfd = (uint32_t)event};
    struct iocb *requests[] = {&request};

    if (*context == 0 && syscall(SYS_io_setup, 1, context) != 0)
        return -errno;
    return syscall(SYS_io_submit, *context, 1L, requests) == 1 ? 0 : -errno;
}

static ssize_t device_collect(struct fs_appender *appender, bool wait)
{
    aio_context_t context = ((struct system_appender *)appender)->context;
    struct timespec no_time = {0};
    struct io_event event = {0};
    long count;

    do
        count = syscall(SYS_io_getevents, context, 1L, 1L, &event, wait ? NULL : &no_time);
    while (count < 0 && errno == EINTR);
    if (count < 0) /* the outcome is unknown */
        return -EIO;
    return count == 0 ? -EINPROGRESS : (ssize_t)event.res;
}

static struct fs_appender *direct_create(struct fs *fs)
{
    static const struct appender_device device = {device_open, device_submit, device_collect};
    struct system_appender *own = calloc(1, sizeof(*own));
    uint8_t *mapping, *buffer;

    if (own == NULL)
        return NULL;
    mapping = mmap(NULL, MAPPING_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (mapping == MAP_FAILED) {
        free(own);
        return NULL;
    }
    buffer = mapping + -((uintptr_t)mapping + SMALL_PART_BYTES) % HUGE_PAGE_BYTES;
    (void)madvise(buffer + SMALL_PART_BYTES, 2 * HUGE_PAGE_BYTES, MADV_HUGEPAGE);
    own->mapping = mapping;
    own->appender = (struct fs_appender){
        .device = &device, .fs = fs, .file = -1, .buffer = buffer, .buffer_bytes = BUFFER_BYTES};
    return &own->appender;
}

static void direct_destroy(struct fs_appender *appender)
{
    struct system_appender *own = (struct system_appender *)appender;

    appender_detach(appender);
    if (own->context != 0)
        (void)syscall(SYS_io_destroy, own->context);
    (void)munmap(own->mapping, MAPPING_BYTES);
    free(own);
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
    .create = direct_create,
    .destroy = direct_destroy,
    .attach = appender_attach,
    .write = appender_write,
    .begin = appender_begin,
    .end = appender_end,
    .fill = direct_fill,
};
