/* SPDX-License-Identifier: MIT */
/* spare_file.h -- the file "spare" of a data folder, which reserves disk space that no other
 * program can take.
 *
 * It has only zeros, nothing reads it, and no state depends on it. So it is never synced. All functions may wait for the disk.
 */
#ifndef DECREE_IO_SPARE_FILE_H
#define DECREE_IO_SPARE_FILE_H

#include <stdint.h>

#define SPARE_FILE_NAME "spare"

/* Returns true if the file exists and has this size. */
bool spare_file_exists(const char *directory, uint64_t bytes);

/* These create and remove the file, and return 0 or an errno. A file that cannot be completed is
 * removed. */
[[nodiscard]] int spare_file_make(const char *directory, uint64_t bytes);
[[nodiscard]] int spare_file_remove(const char *directory);

#endif
