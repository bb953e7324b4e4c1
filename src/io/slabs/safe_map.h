/* SPDX-License-Identifier: MIT */
/* safe_map.h -- read-only mappings of files that show zeros where a usual one would end the process with SIGBUS: behind the end of
 * the file, and where the disk cannot read it. Readers must check what they read. Any thread may call these functions.
 */
#ifndef DECREE_IO_SAFE_MAP_H
#define DECREE_IO_SAFE_MAP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SAFE_MAP_SHORT (-1)

/* file may be -1. *faults rises atomically before a page turns into zeros; faults may be NULL. The first call installs the
 * handler of SIGBUS. Returns 0 or an errno. */
int safe_map(int file, size_t size, uint64_t *faults, const uint8_t **ret_mapped);
void safe_unmap(const uint8_t *mapped, size_t size);

/* Returns true if pages have turned into zeros in the mapping that has this byte. */
bool safe_map_has_faults(const uint8_t *byte);

/* If the disk can read these mapped bytes now, the whole mapping shows the file again. Returns 0, SAFE_MAP_SHORT if the file ends
 * before them, or the errno of the read. */
int safe_map_reread(int file, const uint8_t *bytes, size_t size);

/* Takes the pages of one mapping in so many out of the process' memory; the next call continues with others. */
void safe_map_trim(size_t one_in);

/* For a thread that has blocked all signals, and reads mappings. */
void safe_map_admit_thread(void);

#endif
