/* SPDX-License-Identifier: MIT */
/* safe_map.h -- read-only mappings of files that show zeros where a usual one would end the process with SIGBUS: beyond the end
 * of the file, and where the disk cannot read it. Readers must check what they read. Any thread may call these functions.
 *
 * The process has one handler of SIGBUS, so the writable mappings of spill_heap.h are here too.
 */
#ifndef DECREE_IO_SAFE_MAP_H
#define DECREE_IO_SAFE_MAP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SAFE_MAP_SHORT (-1)

/* Maps `size` bytes of a file, or only zeros if `file` is -1. *faults rises atomically before a
 * page turns into zeros; faults may be NULL. The first call installs the handler of SIGBUS. Returns
 * 0 or an errno. */
int safe_map(int file, size_t size, uint64_t *faults, const uint8_t **ret_mapped);

/* Makes a shared mapping for one writer. A file system that never overwrites a block, such as
 * btrfs, needs new space whenever a clean page is written, whatever was reserved. If it has none,
 * the pages around that one continue in memory. If the disk cannot read them, the process exits
 * with status 74. Returns NULL at an error. */
uint8_t *safe_map_writable(int file, size_t size);

void safe_unmap(const uint8_t *mapped, size_t size);

/* Returns true if pages have turned into zeros in the mapping that has this byte. */
bool safe_map_has_faults(const uint8_t *byte);

/* Retries the read of mapped bytes that have turned into zeros. If the disk can read them now, the
 * whole mapping shows the file again. Returns 0, SAFE_MAP_SHORT if the file ends before them, or
 * the errno of the read. */
int safe_map_reread(int file, const uint8_t *bytes, size_t size);

/* Releases the pages of one in `one_in` read-only mappings from the process's memory. The next call
 * continues with other mappings. */
void safe_map_trim(size_t one_in);

/* Unblocks SIGBUS. A thread that has blocked all signals calls this before it reads mappings. */
void safe_map_admit_thread(void);

#endif
