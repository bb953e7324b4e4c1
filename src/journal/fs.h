/* SPDX-License-Identifier: MIT */
/* fs.h -- the file operations that the journal needs, as a table of functions.
 *
 * fs_system() is the real one; in decree only fs.c and fs_direct.c write or sync files. The
 * simulator gives its own: a disk that forgets, tears, stalls and fills up.
 *
 * Every operation returns 0 (or a number of bytes) or a negative errno such as -ENOSPC; these are
 * not decree_errors. A file is a small number that the table hands out. Different files may be used
 * by two threads at once; one file is never used by two threads at once.
 *
 * What the journal expects of a crash:
 *  - what sync() returned 0 for is there; so is a name, once sync_directory() returned 0;
 *  - of a write that was not synced, each sector of 512 bytes is as before, as written, or as
 *    written up to some byte and as before from there on, each sector for itself, in no order;
 *  - bytes outside of the range that was written stay as they are;
 *  - a rename that was not synced has happened or not, whole.
 */
#ifndef DECREE_STORE_FS_H
#define DECREE_STORE_FS_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include <sys/uio.h>

#define FS_SECTOR_BYTES 512u

struct fs {
    const struct fs_ops *ops; /* an implementation embeds struct fs as its first member */
};

enum fs_open_mode {
    FS_OPEN_READ = 1, /* opens an existing file for reading */
    FS_OPEN_WRITE,    /* opens an existing file for reading and writing */
    FS_OPEN_CREATE    /* creates or empties a file, and opens it for reading and writing */
};

/* Describes the file at a path. */
struct fs_stamp {
    uint64_t id; /* is not 0, and differs between files that exist at the same time */
    uint64_t bytes;
    bool is_shared;        /* The file has further names. */
    const char *directory; /* where the file is, if not in the path's directory; otherwise NULL */
};

struct fs_ops {
    int (*open)(struct fs *fs, const char *path, enum fs_open_mode mode, int *ret_file);
    void (*close)(struct fs *fs, int file);
    int (*size)(struct fs *fs, int file, uint64_t *ret_bytes);

    /* read() and write() may transfer fewer bytes than asked for. read() returns 0 only at the end
     * of the file. write()'s `count` is at most IOV_MAX. */
    ssize_t (*read)(struct fs *fs, int file, void *data, size_t size, uint64_t offset);
    ssize_t (*write)(struct fs *fs, int file, const struct iovec *pieces, int count,
                     uint64_t offset);

    /* Allocates disk space for this many bytes at once. If that makes the file longer, the new
     * bytes are zeros. A file system that cannot do it returns -EOPNOTSUPP, which is no failure. */
    int (*reserve)(struct fs *fs, int file, uint64_t bytes);

    /* Makes the file's contents and size durable. After a failure, everything written since the
     * last successful sync may be lost, and a second sync does not repair that. */
    int (*sync)(struct fs *fs, int file);

    /* Waits until the written data have reached the disk. It does not make them durable, because
     * that would delay the syncs of other files. May be NULL. */
    int (*write_back)(struct fs *fs, int file);

    /* Hints that the cached pages of the file will not be needed soon. May be NULL. */
    void (*uncache)(struct fs *fs, int file);

    /* Hints that a reader needs each byte once, in order, and has come to `offset`. So the cache
     * can drop the pages before it, and read further ahead. May be NULL. */
    void (*read_once)(struct fs *fs, int file, uint64_t offset);

    /* Truncates a deleted file to this size, so that its space can be freed in steps. May be
     * NULL. */
    int (*shrink)(struct fs *fs, int file, uint64_t bytes);

    int (*sync_directory)(struct fs *fs, const char *path);
    int (*make_directory)(struct fs *fs, const char *path); /* returns -EEXIST if it exists */
    int (*rename)(struct fs *fs, const char *from, const char *to); /* replaces the file `to` */
    int (*unlink)(struct fs *fs, const char *path);

    /* Calls entry() for every name in the directory, in any order. If entry() returns a value other
     * than 0, the listing stops and returns that value. */
    int (*list)(struct fs *fs, const char *path, int (*entry)(void *context, const char *name),
                void *context);

    /* Opens and locks the file, and creates it if it is missing. The lock lasts until close() or
     * the end of the process. Returns -EWOULDBLOCK if the file is locked already. */
    int (*lock)(struct fs *fs, const char *path, int *ret_file);

    /* Needs no descriptor. May be NULL; the files are then not watched (file_watch.h). */
    int (*stamp)(struct fs *fs, const char *path, struct fs_stamp *ret_stamp);

    uint64_t (*random)(struct fs *fs); /* returns a random number for a new data directory */

    const struct fs_direct_ops *direct; /* see fs_direct.h; may be NULL */
};

/* Returns the operating system's file system. It is static and has no state, so any thread may use
 * it. */
struct fs *fs_system(void);

/* Returns a copy of the path, or NULL without memory. The copy is absolute, unless the process cannot
 * reach its working directory by name. The caller frees it. */
char *fs_system_path(const char *path);

#endif
