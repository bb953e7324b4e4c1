/* SPDX-License-Identifier: MIT */
/* directory.h -- reads, replaces and renames whole files of a data directory. The errors are IO and
 * NOMEM, with a text. */
#ifndef DECREE_JOURNAL_DIRECTORY_H
#define DECREE_JOURNAL_DIRECTORY_H

#include "fs.h"
#include "store_error.h"

#define LOCK_NAME "lock"
#define IDENTITY_NAME "identity"
#define MEMBERS_NAME "members"
#define END_MARKER_NAME "synced"
#define ERASING_NAME "erasing"
#define SALVAGING_NAME "salvaging"
#define ASIDE_ENDING ".aside"
#define KEPT_ENDING ".kept"

/* A data directory, and where its errors are reported. All pointers are borrowed. */
struct directory {
    struct fs *fs;
    const char *path;
    struct store_error *error;
};

/* Returns INVALID if the path is missing, or leaves no room for the names of files. */
[[nodiscard]] int directory_check_path(const struct directory *directory);

[[nodiscard]] int directory_has(const struct directory *directory, const char *name,
                                bool *ret_exists);
[[nodiscard]] int directory_list(const struct directory *directory,
                                 int (*entry)(void *context, const char *name), void *context);

/* Finds the lowest number of a segment; 0 if there is no segment. */
[[nodiscard]] int directory_first_segment(const struct directory *directory, uint64_t *ret_number);

/* Calls take_away() for the lowest segment, until there is none. */
[[nodiscard]] int directory_clear_segments(const struct directory *directory,
                                           int (*take_away)(const struct directory *,
                                                            const char *name));

/* Returns true for the name of a checkpoint, of the file "synced" (end_marker.h), or of a file of a
 * salvage or a recovery. Such a file shows that the directory has held a member's data. */
bool directory_name_is_remains(const char *name);

/* Reads at most bytes_max bytes of a file into memory that the caller frees. Unreadable sectors
 * read as zeros (fs_read_around()). Returns NOT_FOUND if the file does not exist. */
[[nodiscard]] int directory_read(const struct directory *directory, const char *name,
                                 size_t bytes_max, uint8_t **ret_data, size_t *ret_size);

/* Works like directory_read(), but fails if a sector is unreadable. */
[[nodiscard]] int directory_read_all(const struct directory *directory, const char *name,
                                     size_t bytes_max, uint8_t **ret_data, size_t *ret_size);

/* These changes are atomic, and durable on success. A missing file is not an error. */
[[nodiscard]] int directory_replace(const struct directory *directory, const char *name,
                                    const void *data, size_t size);
[[nodiscard]] int directory_rename(const struct directory *directory, const char *from,
                                   const char *to);
[[nodiscard]] int directory_remove(const struct directory *directory, const char *name);

#endif
