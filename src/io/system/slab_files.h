/* SPDX-License-Identifier: MIT */
/* slab_files.h -- writes full slabs of the store to files and maps the files into memory. The
 * kernel keeps what is read of them in the page cache, and frees that when it needs memory
 * elsewhere.
 *
 * Each slab has a file without a name (O_TMPFILE) in the data directory. It vanishes with the
 * process, and nothing on disk depends on it. It is read only after a sync. So a full disk or a write
 * error is noticed here, and the slab stays in memory.
 *
 * The journal has the first claim to the disk. No file takes of the last 128 MiB, and while less than 64
 * MiB are free, files move back to memory, up to a limit.
 *
 * A thread of its own writes, maps and unmaps, because a slow disk must not block the owner. Once a
 * second it checks how many bytes of files are mapped into the process' memory: above a limit it
 * releases one mapping in eight, in turn. The next reader of such a page pays about a microsecond.
 *
 * If the kernel has dropped a page and the disk fails to read it back, SIGBUS ends the process; a
 * failed sync of the journal ends it too.
 *
 * In a burst of writes the journal needs the disk's bandwidth, so some slabs are held in memory until it
 * ends. Their memory then returns to the kernel, which free() would do only at the end of the heap.
 *
 * The functions with a context implement machines/kv/slab_file_port.h. One thread, the owner's, calls all
 * functions.
 */
#ifndef DECREE_NODE_SLAB_FILES_H
#define DECREE_NODE_SLAB_FILES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "logger.h"

struct slab_files;

struct slab_files_limits {
    uint64_t resident_bytes; /* of mapped files, the program's own text included */
    uint64_t
        recalled_bytes; /* of files that move back to memory; another program may take all freed room */
};

/* directory is copied; it must exist when the first slab is written. logger is borrowed until
 * close, and the thread uses it. Errors: NOMEM. */
int slab_files_open(struct slab_files **ret_files, const char *directory,
                    struct slab_files_limits limits, const struct logger *logger);

/* Whether the thread has released all files. Then slab_files_close() does not wait for long. */
bool slab_files_is_empty(struct slab_files *files);

/* Whether a write has begun that slab_files_finish() has not ended. */
bool slab_files_is_writing(struct slab_files *files);

/* From now on the store may have so much memory before slabs move to files; 0 after a burst. During one,
 * and before the first call, when a store is loaded, a new slab takes the memory of one that has moved. */
void slab_files_hold(struct slab_files *files, uint64_t bytes);

/* All slabs must be finished and unmapped. NULL is fine. */
void slab_files_close(struct slab_files *files);

/* context is the struct slab_files. The next write() comes after the last one's finish(). */
void slab_files_write(void *context, const uint8_t *bytes, size_t size);
bool slab_files_finish(void *context, bool wait, const uint8_t **ret_mapped);
void slab_files_unmap(void *context, const uint8_t *mapped, size_t size);
void slab_files_prefetch(void *context, const uint8_t *mapped, size_t size);
uint64_t slab_files_held(void *context);
void slab_files_prepare(void *context, uint8_t *bytes, size_t size);
void slab_files_discard(void *context, uint8_t *bytes, size_t size, bool has_file);

#endif
