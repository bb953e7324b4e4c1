/* SPDX-License-Identifier: MIT */
/* safe_map.h -- read-only mappings of files that show zeros where a usual one would end the process with SIGBUS: behind the end of
 * the file, and where the disk cannot read it. Readers must check what they read. Any thread may call these functions.
 */
#ifndef DECREE_IO_SAFE_MAP_H
#define DECREE_IO_SAFE_MAP_H

#include <stddef.h>
#include <stdint.h>

/* file may be -1. The first call installs the handler of SIGBUS. Returns 0 or an errno. */
int safe_map(int file, size_t size, const uint8_t **ret_mapped);
void safe_unmap(const uint8_t *mapped, size_t size);

/* Takes the pages of one mapping in so many out of the process' memory; the next call continues with others. */
void safe_map_trim(size_t one_in);

/* For a thread that has blocked all signals, and reads mappings. */
void safe_map_admit_thread(void);

#endif
