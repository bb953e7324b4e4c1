/* SPDX-License-Identifier: MIT */
/* slab_file_port.h -- a port: moves full slabs of the store from memory to files.
 *
 * A full slab never changes again. The store has it written to a file, goes on reading its own
 * copy, and checks now and then whether the file is ready: then it reads the file, which is mapped
 * into memory, and frees its copy. One slab is written at a time. No answer of the store depends on
 * when that happens, or whether.
 */
#ifndef DECREE_KV_SLAB_FILE_PORT_H
#define DECREE_KV_SLAB_FILE_PORT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct kv_slab_file_port { /* write is NULL: all slabs stay in memory */
    void *context;
    uint32_t slabs_in_memory; /* so many of the newest slabs, which are read most, have no file */
    /* Begins to write a slab to a file. The bytes stay valid until finish() returns true. */
    void (*write)(void *context, const uint8_t *bytes, size_t size);
    /* Returns false while the file is being written; with wait set, it waits and returns true.
     * *ret_mapped is the file's contents, valid until unmap(), or NULL if the file could not be
     * written. */
    bool (*finish)(void *context, bool wait, const uint8_t **ret_mapped);
    void (*unmap)(void *context, const uint8_t *mapped, size_t size);
    /* If the slabs in memory take more than this, all but the newest are due for a file, and the store
     * waits for these files. So its memory is bounded, however slow the disk is. 0: no bound. */
    uint64_t bytes_max;
    /* The contents will be read soon. Must be quick. May be NULL. */
    void (*prefetch)(void *context, const uint8_t *mapped, size_t size);
    /* No slab moves to a file while the store has less memory than this returns. May be NULL. */
    uint64_t (*bytes_held)(void *context);
    /* The store is about to fill the memory of a new slab. May be NULL. */
    void (*prepare)(void *context, uint8_t *bytes, size_t size);
    /* The store is about to free the memory of a slab, and reads it no more. has_file: it reads the
     * slab's file instead. May be NULL. */
    void (*discard)(void *context, uint8_t *bytes, size_t size, bool has_file);
};

#endif
