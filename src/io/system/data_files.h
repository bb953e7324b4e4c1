/* SPDX-License-Identifier: MIT */
/* data_files.h -- helpers for the files that the server keeps in a data directory, beside the
 * journal's. */
#ifndef DECREE_IO_DATA_FILES_H
#define DECREE_IO_DATA_FILES_H

#include <stddef.h>
#include <stdint.h>

#include "directory.h"
#include "file_watch.h" /* The server adds its files to the journal's watch. */

/* Returns true if the directory has a checkpoint from which the state machine starts. */
bool data_files_have_checkpoint(const char *directory);

struct fs;

/* Returns true if the folder has been in use, and lacks the first segment of its journal or the
 * file "synced". fs may be NULL. */
bool data_files_lack_journal(struct fs *fs, const char *path);

/* Replaces a file in one durable step. Returns 0, or DECREE_IO, in which case the old file
 * stays. */
[[nodiscard]] int data_files_replace(const char *directory, const char *name, const void *data,
                                     size_t size);

/* UINT64_MAX in a field means that it is unknown. */
struct disk_space {
    uint64_t bytes, free_bytes;
    bool lacks_inodes; /* The file system limits the number of its files, and few more fit. */
};

/* Returns the size and the free space of the directory's disk. The blocks that the file system
 * reserves for root do not count as free, because even root gets only a part of them. */
struct disk_space data_files_space(const char *directory);

/* If this process runs as root in another user's folder, this makes that user the owner of the
 * file. */
void data_files_keep_owner(const char *path);

#endif
