/* SPDX-License-Identifier: MIT */
/* unnamed_file.h -- files in the data directory that have no name and vanish with the process. Such
 * files leave the last 128 MiB of the disk free for the journal.
 */
#ifndef DECREE_IO_UNNAMED_FILE_H
#define DECREE_IO_UNNAMED_FILE_H

#include <stddef.h>
#include <stdint.h>

#define UNNAMED_FILE_JOURNAL_BYTES (UINT64_C(64) << 20) /* the largest segment of a journal */

/* Returns the free bytes of the directory's disk, or UINT64_MAX if that is unknown. */
uint64_t unnamed_file_room(const char *directory);

/* Makes a file for `size` bytes. Returns a descriptor, or a negative errno. */
[[nodiscard]] int unnamed_file_open(const char *directory, size_t size);

/* Works like unnamed_file_open() for a file that stays empty, and so needs no room. */
[[nodiscard]] int unnamed_file_open_empty(const char *directory);

#endif
