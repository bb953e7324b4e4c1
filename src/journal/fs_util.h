/* SPDX-License-Identifier: MIT */
/* fs_util.h -- helpers for the file operations of fs.h. An operation may read or write fewer bytes
 * than asked for, so the helpers repeat it until all bytes are done. */
#ifndef DECREE_STORE_FS_UTIL_H
#define DECREE_STORE_FS_UTIL_H

#include "fs.h"
#include "store_error.h"

#define FS_PATH_MAX 4096u
#define FS_NAME_MAX 64u /* the longest name of a file in the data directory */

/* Reads up to size bytes, fewer only at the end of the file. Returns their number, or a negative
 * errno. */
[[nodiscard]] ssize_t fs_read_all(struct fs *fs, int file, void *data, size_t size,
                                  uint64_t offset);

/* Works like fs_read_all(), but reads lost sectors as zeros. It is for callers that keep only
 * the data whose checksum is right.
 *
 * A sector counts as lost if its read fails twice with EIO, while the first or the last byte of
 * its file can be read. If neither can be read, it is more likely that the whole disk or its
 * link is down. No sector counts as lost then, and the error is returned.
 */
[[nodiscard]] ssize_t fs_read_around(struct fs *fs, int file, void *data, size_t size,
                                     uint64_t offset);

/* Writes all pieces, in as few calls as possible; a file that takes no bytes counts as ENOSPC.
 * Returns 0 or a negative errno. The array `pieces` is changed. */
[[nodiscard]] int fs_write_pieces(struct fs *fs, int file, struct iovec *pieces, size_t count,
                                  uint64_t offset);

[[nodiscard]] int fs_write_all(struct fs *fs, int file, const void *data, size_t size,
                               uint64_t offset);
[[nodiscard]] int fs_write_zeros(struct fs *fs, int file, uint64_t size, uint64_t offset);

/* Writes "directory/name" into path[FS_PATH_MAX]. The caller has checked that directory is short
 * enough. */
void fs_path(char *path, const char *directory, const char *name);

/* Returns the id of the file at this path (struct fs_stamp), or 0 if that is unknown. */
uint64_t fs_file_id(struct fs *fs, const char *path);

/* Renames a file that had this id when it was opened. Returns -ESTALE if a copy has taken its place,
 * because the copy may lack the last writes. */
[[nodiscard]] int fs_rename_own(struct fs *fs, uint64_t id, const char *from, const char *to);

/* Describes a negative errno as "cannot WHAT PATH: ...". Returns DECREE_IO. */
int fs_fail(struct store_error *error, int result, const char *what, const char *path);

/* Fills in `error` for a failed read of these bytes; `result` is the read's negative errno.
 * Returns CORRUPT if a sector among the bytes is lost, because only a repair helps then.
 * Otherwise returns IO. In both cases `error` has the errno and its text. `data` is overwritten. */
int fs_fail_read(struct store_error *error, ssize_t result, struct fs *fs, int file,
                 const char *path, void *data, size_t size, uint64_t offset);

/* The name of a numbered file has ten digits and an ending. fs_numbered_name() writes such a name
 * into name[FS_NAME_MAX]. Its inverse returns the number in a name, or 0 for another kind of
 * name. */
void fs_numbered_name(char *name, uint64_t number, const char *ending);
uint64_t fs_name_number(const char *name, const char *ending);

/* The name of a slab file (machines/kv/records/slab_file.h) consists of 16 hexadecimal digits
 * and this ending. fs_slabs_number() returns the number in such a name, or 0 for another name. */
#define FS_SLABS_ENDING ".slabs"
uint64_t fs_slabs_number(const char *name);

/* Visits the number of each slab file. Returns 0 or a negative errno. */
[[nodiscard]] int fs_slabs_list(struct fs *fs, const char *directory,
                                void (*visit)(void *argument, uint64_t number), void *argument);

/* Finds the highest number below `below` among the files with this ending. It is 0 if there is no
 * such file. Errors: IO. */
[[nodiscard]] int fs_find_numbered(struct fs *fs, const char *directory, const char *ending,
                                   uint64_t below, uint64_t *ret_number,
                                   struct store_error *ret_error);

/* Deletes the files with this ending whose numbers are less than `below`. Errors are ignored. */
void fs_remove_numbered(struct fs *fs, const char *directory, const char *ending, uint64_t below);

/* Makes the directory and its missing parents, each durable before the next. It may exist already.
 * path must be shorter than FS_PATH_MAX. Returns 0 or a negative errno. */
[[nodiscard]] int fs_make_directories(struct fs *fs, const char *path);

#endif
