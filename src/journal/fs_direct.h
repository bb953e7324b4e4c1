/* SPDX-License-Identifier: MIT */
/* fs_direct.h -- appends to a file with direct I/O, bypassing the page cache. Each write is durable when it ends.
 *
 * A disk takes whole blocks. So an appender writes the earlier bytes of the first block again, and
 * zeros up to the end of the last block, as the page cache would:
 *
 *     |  block             |  block             |  block             |
 *     |#########===========|====================|======00000000000000|
 *      again    ^ offset    the pieces                 zeros
 *
 * The first write to a block that is only reserved changes metadata, and can take three times as long. So a
 * small write to such a block is extended with zeros, to FS_AHEAD_BYTES in all. The following writes then go
 * to blocks that were written before, and are quick.
 *
 * Rounding to whole blocks adds one block to each write, on average. That is 40 % for a write of 10 KB. So a
 * write of at least FS_SECTORS_BYTES_MIN is rounded only to whole sectors, if the device allows that and the
 * write changes no metadata. A smaller write still uses whole blocks. Its time depends on latency and not on
 * bandwidth, and a disk may have to read a block before it can write a part of it.
 *
 * The appender may overwrite any bytes from the offset up to the given end. With begin(), a write runs in the
 * kernel, without a thread that waits for it. Errors are negative errnos, as in fs.h. One thread at a time
 * uses an appender.
 */
#ifndef DECREE_JOURNAL_FS_DIRECT_H
#define DECREE_JOURNAL_FS_DIRECT_H

#include "fs.h"

#define FS_BLOCK_BYTES 4096u
#define FS_BEGIN_BYTES_MAX (64u << 10)
#define FS_AHEAD_BYTES (128u << 10)
#define FS_SECTORS_BYTES_MIN 2048u
#define FS_KIND_BYTES 16u

struct fs_appender;

struct fs_direct_ops {
    /* Returns true if direct writes in this directory are known to be durable. Some file systems
     * accept direct writes without making them durable. ret_kind has FS_KIND_BYTES, and gets the
     * name of the file system. */
    bool (*is_durable)(struct fs *fs, const char *directory, char *ret_kind);

    /* Returns an appender without a file, or NULL. */
    struct fs_appender *(*create)(struct fs *fs);
    /* Frees an appender. No write may be under way. */
    void (*destroy)(struct fs_appender *appender);

    /* Closes the appender's present file, and prepares to append to the file at `path`, from
     * `offset` up to `end`. `end` is a multiple of the block size. After an error, the file has to
     * be written through the page cache. */
    int (*attach)(struct fs_appender *appender, const char *path, uint64_t offset, uint64_t end);

    /* Writes the pieces at `offset`, which is the end of the last write, or a few bytes of zero
     * padding after it. After a failure, the appender has to be attached again. -EINVAL means that
     * the file system takes no direct writes. */
    int (*write)(struct fs_appender *appender, const struct iovec *pieces, size_t count,
                 uint64_t offset);

    /* Begins a write of at most FS_BEGIN_BYTES_MAX, and copies the pieces. When it has ended, the
     * kernel adds 1 to the eventfd. After an error nothing was written. */
    int (*begin)(struct fs_appender *appender, const struct iovec *pieces, size_t count,
                 uint64_t offset, int event);

    /* Returns the result of the write that begin() has started. Without `wait`, -EINPROGRESS means
     * that it has not ended. -EAGAIN means that the kernel would have had to wait: any part may be
     * written, and the caller may repeat the write. */
    int (*end)(struct fs_appender *appender, bool wait);

    /* Writes zeros into whole blocks of a file that fs_ops has opened. It does not sync them. */
    int (*fill)(struct fs *fs, int file, uint64_t size, uint64_t offset);
};

/* These operations use the operating system's direct I/O. */
extern const struct fs_direct_ops fs_system_direct;

#endif
