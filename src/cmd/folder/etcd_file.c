/* SPDX-License-Identifier: MIT */
/* etcd_file.c -- reads a file of etcd, with read-ahead; see etcd_file.h. */
#include "etcd_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <decree/error.h>

#include "arithmetic.h"
#include "array.h"
#include "sentence.h"

#define AHEAD_BYTES_MIN ((size_t)4 << 10)
#define AHEAD_BYTES_MAX ((size_t)128 << 10)
#define EXPECTED_BYTES ((off_t)32 << 10)
/* Cached pages are dropped in units of this size. Linux may cache a file in large pages, and
 * drops such a page only if posix_fadvise() covers all of it. */
#define DROPPED_BYTES (UINT64_C(4) << 20)
/* Reads still count as sequential if they skip this many bytes, because the database's branch pages
 * may lie between its leaves. */
#define RUN_GAP_BYTES (UINT64_C(32) << 10)
#define STRAYS_MAX 8u

static int fail_on_file(const struct etcd_file *file, const char *what, int number)
{
    return sentence_fail(file->error_text, DECREE_IO, "cannot %s '%.500s': %s", what, file->path,
                         strerror(number));
}

int etcd_file_open(struct etcd_file *file, const char *path, char *error_text)
{
    struct stat status;

    *file = (struct etcd_file){.descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)};
    file->error_text = error_text;
    file->is_open = file->descriptor >= 0;
    if (!file->is_open || fstat(file->descriptor, &status) != 0) {
        int number = errno;

        (void)snprintf(file->path, sizeof(file->path), "%s", path);
        return fail_on_file(file, "open", number);
    }
    (void)snprintf(file->path, sizeof(file->path), "%s", path);
    file->size = (uint64_t)status.st_size;
    file->changed = status.st_mtim;
    return 0;
}

void etcd_file_close(struct etcd_file *file)
{
    if (file->is_open)
        (void)close(file->descriptor);
    free(file->window);
    file->is_open = false;
    file->window = NULL;
    file->window_size = file->window_capacity = 0;
}

bool etcd_file_lock(const struct etcd_file *file)
{
    return flock(file->descriptor, LOCK_SH | LOCK_NB) == 0 || errno != EWOULDBLOCK;
}

static int fill_window(struct etcd_file *file, uint64_t at, size_t size)
{
    bool is_in_order = at - file->window_at <= file->window_size + AHEAD_BYTES_MAX;
    size_t wanted;
    ssize_t got;

    if (!is_in_order || file->ahead == 0)
        file->ahead = AHEAD_BYTES_MIN;
    else if (file->ahead < AHEAD_BYTES_MAX)
        file->ahead *= 2;
    wanted = size > file->ahead ? size : file->ahead;
    file->window_size = 0;
    if (!ARRAY_RESERVE(file->window, file->window_capacity, wanted, AHEAD_BYTES_MAX))
        return sentence_explain(file->error_text, DECREE_NOMEM);
    got = fs_read_all(fs_system(), file->descriptor, file->window, wanted, at);
    if (got < 0)
        return fail_on_file(file, "read", (int)-got);
    if ((size_t)got < size)
        return sentence_fail(file->error_text, DECREE_IO,
                             "'%.500s' became shorter while it was read", file->path);
    file->window_at = at;
    file->window_size = (size_t)got;
    return 0;
}

int etcd_file_see(struct etcd_file *file, uint64_t at, size_t size, const uint8_t **ret_data)
{
    bool is_there = file->window != NULL && at >= file->window_at &&
                    at - file->window_at + size <= file->window_size;
    int error = is_there ? 0 : fill_window(file, at, size);

    if (error == 0)
        *ret_data = file->window + (at - file->window_at);
    return error;
}

/* Tracks sequential reads, and drops the pages that they have passed from the page cache. That
 * leaves the cache to the slab files that are being written, which will be read again soon. In a
 * virtual machine, reusing memory is also faster than touching new memory. */
static void drop_read_pages(struct etcd_file *file, uint64_t at, size_t size)
{
    uint64_t end;

    if (at - file->run_end > RUN_GAP_BYTES) {
        if (++file->strays <= STRAYS_MAX)
            return;
        file->run_begin = at;
    }
    file->run_end = at + size;
    file->strays = 0;
    end = min_u64(file->run_end, *file->needless_end) / DROPPED_BYTES * DROPPED_BYTES;
    if (end < file->run_begin + DROPPED_BYTES)
        return;
    (void)posix_fadvise(file->descriptor, (off_t)file->run_begin, (off_t)(end - file->run_begin),
                        POSIX_FADV_DONTNEED);
    file->run_begin = end;
}

static int read_through_window(void *context, uint64_t at, uint8_t *data, size_t size)
{
    struct etcd_file *file = context;

    for (size_t done = 0; done < size; done += AHEAD_BYTES_MAX) {
        size_t part = size - done < AHEAD_BYTES_MAX ? size - done : AHEAD_BYTES_MAX;
        const uint8_t *seen;
        int error = etcd_file_see(file, at + done, part, &seen);

        if (error != 0)
            return error;
        memcpy(data + done, seen, part);
    }
    if (file->needless_end != NULL)
        drop_read_pages(file, at, size);
    progress_add(&file->progress, size);
    return 0;
}

struct bolt_file etcd_file_port(struct etcd_file *file)
{
    return (struct bolt_file){file, file->size, read_through_window};
}

void etcd_file_expect(void *context, uint64_t at)
{
    const struct etcd_file *file = context;

    (void)posix_fadvise(file->descriptor, (off_t)at, EXPECTED_BYTES, POSIX_FADV_WILLNEED);
}

int etcd_file_check_unchanged(const struct etcd_file *file)
{
    struct stat status;

    if (fstat(file->descriptor, &status) != 0)
        return fail_on_file(file, "read", errno);
    if (status.st_mtim.tv_sec == file->changed.tv_sec &&
        status.st_mtim.tv_nsec == file->changed.tv_nsec)
        return 0;
    return sentence_fail(file->error_text, DECREE_IO,
                         "'%.500s' changed while it was read; try again", file->path);
}
