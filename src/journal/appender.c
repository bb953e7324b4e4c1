/* SPDX-License-Identifier: MIT */
/* appender.c -- copies appended bytes into whole blocks for direct I/O.
 *
 * Between writes, the first block of the buffer is a copy of the file's last, partly filled
 * block. So the next write repeats the earlier bytes of that block exactly. Those bytes stay
 * intact even if a power failure tears the write.
 */
#include "appender.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "fs_util.h"

/* A write of at most FS_AHEAD_BYTES / AHEAD_PART bytes is extended with zeros, to make later writes
 * quicker (fs_direct.h). For a larger write, the zeros would cost more than they save. */
#define AHEAD_PART 8u

_Static_assert(FS_BEGIN_BYTES_MAX + 2 * FS_BLOCK_BYTES <= FS_AHEAD_BYTES,
               "a begun write fits into each buffer");

static size_t appender_round_up(size_t bytes, size_t unit)
{
    return (bytes + unit - 1) / unit * unit;
}

void appender_detach(struct fs_appender *appender)
{
    assert(appender->begun_bytes == 0);
    if (appender->file >= 0)
        appender->fs->ops->close(appender->fs, appender->file);
    appender->file = -1;
}

int appender_attach(struct fs_appender *appender, const char *path, uint64_t offset, uint64_t end)
{
    size_t kept = offset % FS_BLOCK_BYTES;
    ssize_t got = FS_BLOCK_BYTES;
    int result;

    assert(appender->buffer_bytes >= FS_AHEAD_BYTES);
    appender_detach(appender);
    appender->buffer_offset = offset - kept;
    appender->end = end;
    if ((result = appender->device->open(appender, path)) != 0)
        return result;
    if (kept > 0)
        got = fs_read_all(appender->fs, appender->file, appender->buffer, FS_BLOCK_BYTES,
                          appender->buffer_offset);
    memset(appender->buffer + kept, 0, FS_BLOCK_BYTES - kept);
    if (got == FS_BLOCK_BYTES)
        return 0;
    appender_detach(appender);
    return got < 0 ? (int)got : -EIO;
}

/* Converts an offset in the file to an index into the buffer. */
static size_t appender_place(const struct fs_appender *appender, uint64_t offset)
{
    assert(appender->file >= 0);
    assert(appender->begun_bytes == 0);
    assert(offset >= appender->buffer_offset);
    assert(offset <= appender->buffer_offset + FS_BLOCK_BYTES);
    return (size_t)(offset - appender->buffer_offset);
}

/* Pads the buffer with zeros, and returns the number of bytes to write. The bytes from `first` to
 * `used` are new. */
static size_t appender_pad(struct fs_appender *appender, size_t first, size_t used)
{
    size_t bytes = appender_round_up(used, FS_BLOCK_BYTES);
    uint64_t offset = appender->buffer_offset;
    bool is_filled = offset + bytes <= appender->filled_end;

    assert(first <= used);
    assert(offset % FS_BLOCK_BYTES == 0);
    appender->skipped = 0;
    if (is_filled && used - first >= FS_SECTORS_BYTES_MIN) {
        appender->skipped = first / appender->unit * appender->unit;
        bytes = appender_round_up(used, appender->unit);
    } else if (!is_filled && bytes <= FS_AHEAD_BYTES / AHEAD_PART &&
               offset + FS_AHEAD_BYTES <= appender->end) {
        bytes = FS_AHEAD_BYTES;
    }
    assert(bytes <= appender->buffer_bytes);
    assert(used <= bytes);
    appender->write_end = offset + bytes;
    memset(appender->buffer + used, 0, bytes - used);
    return bytes - appender->skipped;
}

/* Advances the buffer after its first `used` bytes were written. Only the last, partly filled
 * block is kept, and moves to the front. */
static void appender_advance(struct fs_appender *appender, size_t used)
{
    size_t done = used / FS_BLOCK_BYTES * FS_BLOCK_BYTES;

    assert(appender->begun_bytes == 0);
    assert(appender->buffer_offset + used <= appender->write_end);
    if (appender->write_end > appender->filled_end)
        appender->filled_end = appender->write_end;
    if (done == 0)
        return;
    memcpy(appender->buffer, appender->buffer + done, used - done);
    memset(appender->buffer + (used - done), 0, FS_BLOCK_BYTES - (used - done));
    appender->buffer_offset += done;
}

static int appender_flush(struct fs_appender *appender, size_t first, size_t used)
{
    size_t bytes = appender_pad(appender, first, used);
    int result = fs_write_all(appender->fs, appender->file, appender->buffer + appender->skipped,
                              bytes, appender->buffer_offset + appender->skipped);

    if (result == 0)
        appender_advance(appender, used);
    return result;
}

int appender_write(struct fs_appender *appender, const struct iovec *pieces, size_t count,
                   uint64_t offset)
{
    size_t first = appender_place(appender, offset), used = first, room = appender->buffer_bytes;
    int result;

    for (size_t i = 0; i < count; i++) {
        for (size_t done = 0, part; done < pieces[i].iov_len; done += part) {
            if (used == room && (result = appender_flush(appender, first, used)) != 0)
                return result;
            if (used == room)
                first = used = 0;
            part = pieces[i].iov_len - done;
            if (part > room - used)
                part = room - used;
            memcpy(appender->buffer + used, (const uint8_t *)pieces[i].iov_base + done, part);
            used += part;
        }
    }
    return appender_flush(appender, first, used);
}

int appender_begin(struct fs_appender *appender, const struct iovec *pieces, size_t count,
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
    result = appender->device->submit(appender, appender_pad(appender, first, used), event);
    if (result == 0)
        appender->begun_bytes = used;
    return result;
}

int appender_end(struct fs_appender *appender, bool wait)
{
    size_t used = appender->begun_bytes;
    ssize_t written;

    assert(used > 0);
    if ((written = appender->device->collect(appender, wait)) == -EINPROGRESS)
        return -EINPROGRESS;
    appender->begun_bytes = 0;
    if (written < 0)
        return (int)written;
    if (appender->skipped + (size_t)written < appender_round_up(used, appender->unit))
        return -EAGAIN;
    appender_advance(appender, used);
    return 0;
}
