/* SPDX-License-Identifier: MIT */
/* storage_fs.h -- implements the journal's file operations (fs.h) on a storage of
 * decree/storage.h.
 *
 * It adds two features that such a storage lacks: an open file stays usable after its name is
 * removed, and a write may begin beyond the end of a file. It also ignores the directories in
 * paths, checks for missing files, and holds a lock around each call.
 */
#ifndef DECREE_API_STORAGE_FS_H
#define DECREE_API_STORAGE_FS_H

#include <decree/storage.h>

#include "fs.h"

#define STORAGE_NAME_BYTES 64u
#define STORAGE_WRITE_BYTES_MAX ((size_t)1 << 20)

/* Copies the program's struct, and checks that it is complete. Errors: INVALID, with a reason of at
 * most SENTENCE_BYTES. */
[[nodiscard]] int storage_copy_in(struct decree_storage *ret_own,
                                  const struct decree_storage *given, char *error_text);

/* Makes a file system on a copy of `storage`. Errors: those of storage_copy_in(), and NOMEM. */
[[nodiscard]] int storage_fs_new(struct fs **ret_fs, const struct decree_storage *storage,
                                 char *error_text);
void storage_fs_free(struct fs *fs);

#endif
