/* SPDX-License-Identifier: MIT */
/* fs_direct.c -- lets appender.h write with the operating system's direct I/O. */
#include "fs_direct.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "appender.h"
#include "fs_util.h"
#include "os.h"

/* The sizes of the write buffer. It is large enough that a usual frame needs only one write, but
 * its pages take no memory until they are used. The buffer's first part is for small writes. The
 * rest uses huge pages, which make large writes cheaper, because the kernel and the disk have
 * work for each page. */
#define HUGE_PAGE_BYTES ((size_t)2 << 20)
#define SMALL_PART_BYTES ((size_t)FS_AHEAD_BYTES)
#define BUFFER_BYTES (SMALL_PART_BYTES + 2 * HUGE_PAGE_BYTES)
#define MAPPING_BYTES (BUFFER_BYTES + HUGE_PAGE_BYTES) /* with room to align */

struct system_appender {
    struct fs_appender appender; /* This must be the first field. */
    uint8_t *mapping;
    struct os_direct_queue queue;
};

static bool direct_is_durable(struct fs *, const char *directory, char *ret_kind)
{
    return os_direct_is_durable(directory, ret_kind, FS_KIND_BYTES);
}

static int device_open(struct fs_appender *appender, const char *path)
{
    int file = os_direct_open(path);
    int64_t hole;

    if (file < 0)
        return file;
    hole = os_direct_hole(file, appender->buffer_offset);
    appender->file = file;
    appender->unit = os_direct_takes_sectors(file) ? FS_SECTOR_BYTES : FS_BLOCK_BYTES;
    appender->filled_end = hole < 0 ? appender->end : (uint64_t)hole;
    return 0;
}

static int device_submit(struct fs_appender *appender, size_t bytes, int event)
{
    return os_direct_begin(&((struct system_appender *)appender)->queue, appender->file,
                           appender->buffer + appender->skipped, bytes,
                           appender->buffer_offset + appender->skipped, event);
}

static ssize_t device_collect(struct fs_appender *appender, bool wait)
{
    return os_direct_end(&((struct system_appender *)appender)->queue, wait);
}

static struct fs_appender *direct_create(struct fs *fs)
{
    static const struct appender_device device = {device_open, device_submit, device_collect};
    struct system_appender *own = calloc(1, sizeof(*own));
    uint8_t *mapping, *buffer;

    if (own == NULL)
        return NULL;
    mapping = os_map_zeros(MAPPING_BYTES);
    if (mapping == NULL) {
        free(own);
        return NULL;
    }
    buffer = mapping + -((uintptr_t)mapping + SMALL_PART_BYTES) % HUGE_PAGE_BYTES;
    os_want_huge_pages(buffer + SMALL_PART_BYTES, 2 * HUGE_PAGE_BYTES);
    own->mapping = mapping;
    own->appender = (struct fs_appender){
        .device = &device, .fs = fs, .file = -1, .buffer = buffer, .buffer_bytes = BUFFER_BYTES};
    return &own->appender;
}

static void direct_destroy(struct fs_appender *appender)
{
    struct system_appender *own = (struct system_appender *)appender;

    appender_detach(appender);
    os_direct_release(&own->queue);
    (void)munmap(own->mapping, MAPPING_BYTES);
    free(own);
}

static int direct_fill(struct fs *fs, int file, uint64_t size, uint64_t offset)
{
    int result = -EINVAL, error;

    assert(size % FS_BLOCK_BYTES == 0);
    assert(offset % FS_BLOCK_BYTES == 0);
    if (os_direct_set(file, true) == 0) {
        result = fs_write_zeros(fs, file, size, offset);
        error = os_direct_set(file, false);
        if (error != 0)
            return error;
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
