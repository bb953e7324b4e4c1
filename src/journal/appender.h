/* SPDX-License-Identifier: MIT */
/* appender.h -- appends to a file with direct I/O, in whole blocks. It implements fs_direct.h for
 * Linux and for a simulated disk. */
#ifndef DECREE_JOURNAL_APPENDER_H
#define DECREE_JOURNAL_APPENDER_H

#include "fs_direct.h"

struct appender_device {
    /* Opens the file so that each write is durable when it ends. Sets the appender's `file`, `unit`
     * and `filled_end`. */
    int (*open)(struct fs_appender *appender, const char *path);
    /* Begins to write `bytes` bytes of the buffer, starting at the offset appender->skipped. */
    int (*submit)(struct fs_appender *appender, size_t bytes, int event);
    /* Returns the number of bytes that the submitted write has written, an error, or
     * -EINPROGRESS. */
    ssize_t (*collect)(struct fs_appender *appender, bool wait);
};

/* The state of direct writes to one file. The function create() of struct fs_direct_ops sets the
 * fields up to buffer_bytes. */
struct fs_appender {
    const struct appender_device *device;
    struct fs *fs;
    int file; /* -1 if no file is open */
    uint8_t *buffer;
    size_t buffer_bytes;    /* a multiple of the block size, and at least FS_AHEAD_BYTES */
    uint64_t buffer_offset; /* the file offset of the buffer's first byte */
    size_t unit;            /* the smallest unit that the device can write, in bytes */
    /* The last write began at this offset in the buffer. The bytes before it were on the disk
     * already. */
    size_t skipped;
    uint64_t end; /* no write passes this offset */
    /* From this offset on, the file's space is allocated, but was never written. */
    uint64_t filled_end;
    uint64_t write_end; /* the end of the last write, including its zeros */
    /* The number of buffer bytes that the running write uses, or 0 if no write is under way. */
    size_t begun_bytes;
};

/* These implement the functions of struct fs_direct_ops. */
[[nodiscard]] int appender_attach(struct fs_appender *appender, const char *path, uint64_t offset,
                                  uint64_t end);
[[nodiscard]] int appender_write(struct fs_appender *appender, const struct iovec *pieces,
                                 size_t count, uint64_t offset);
[[nodiscard]] int appender_begin(struct fs_appender *appender, const struct iovec *pieces,
                                 size_t count, uint64_t offset, int event);
[[nodiscard]] int appender_end(struct fs_appender *appender, bool wait);

/* Closes the file, if it has one. */
void appender_detach(struct fs_appender *appender);

#endif
