/* SPDX-License-Identifier: MIT */
/* safe_map.h -- read-only mappings of files that survive read errors. An ordinary mapping ends
 * the process with SIGBUS if a read is beyond the end of the file, or if the disk fails. These
 * mappings show zeros instead, so readers must check what they read. Any thread may call these
 * functions.
 *
 * A process can have only one handler of SIGBUS, so this file also makes the writable mappings
 * of spill_heap.h.
 */
#ifndef DECREE_IO_SAFE_MAP_H
#define DECREE_IO_SAFE_MAP_H

#include <stddef.h>
#include <stdint.h>

#define SAFE_MAP_SHORT (-1)

/* Maps `size` bytes of a file, or only zeros if `file` is -1. Unless `faults` is NULL, *faults
 * is incremented atomically each time before a page is replaced with zeros. The first call
 * installs the handler of SIGBUS. Returns 0 or an errno. */
[[nodiscard]] int safe_map(int file, size_t size, uint64_t *faults, const uint8_t **ret_mapped);

/* Makes a shared, writable mapping for one writer. Returns NULL on an error.
 *
 * A copy-on-write file system, such as btrfs, needs new space whenever a clean page is modified,
 * even if space was reserved. If the disk is full then, the pages around that page are replaced
 * with a copy in memory. If the disk cannot read them, the process exits with status 74.
 */
uint8_t *safe_map_writable(int file, size_t size);

void safe_unmap(const uint8_t *mapped, size_t size);

/* Returns true if a read error has replaced any page with zeros, in the mapping that contains this
 * byte. */
bool safe_map_has_faults(const uint8_t *byte);

/* Tries again to read mapped bytes that were replaced with zeros after a read error. If the disk
 * can read them now, the whole mapping shows the file again. Returns 0, SAFE_MAP_SHORT if the file
 * ends before them, or the errno of the read. */
[[nodiscard]] int safe_map_reread(int file, const uint8_t *bytes, size_t size);

/* Removes the pages of some read-only mappings from the process's resident memory. Each call
 * treats 1/one_in of the mappings, and the next call continues with others. */
void safe_map_trim(size_t one_in);

/* Unblocks SIGBUS. A thread that has blocked all signals calls this before it reads mappings. */
void safe_map_admit_thread(void);

#endif
