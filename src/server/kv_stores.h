/* SPDX-License-Identifier: MIT */
/* kv_stores.h -- the store of a member, and others beside it: one that is being loaded to take its
 * place, and older ones that are still read or not yet freed.
 *
 *     load_begin --> load_next ... --> load_end --> the store
 *                                          the store before --> old --> freed in slices
 *
 * A hash or a snapshot that began on an old store goes on with that, to its end. An old store is
 * freed when nobody reads it any more. Each store has its own files for its slabs, because only one
 * slab at a time can be written to a set of files.
 */
#ifndef DECREE_SERVER_KV_STORES_H
#define DECREE_SERVER_KV_STORES_H

#include "burst.h"
#include "kv.h"
#include "logger.h"
#include "member_memory.h"
#include "slab_files.h"

struct kv_old_store;

struct kv_stores {
    struct kv *kv; /* the store */
    struct slab_files *files;
    struct kv_old_store *old;
    char *data_dir;
    const struct logger *logger;
    uint64_t applied_bytes; /* of all commands; the owner adds to it */
    struct burst burst;
    struct member_memory *memory;
    uint64_t retried_ns; /* when slabs without a file last got another try */
};

/* Makes an empty store, which keeps its older slabs in files of data_dir. memory is borrowed until
 * release. Errors: NOMEM. */
int kv_stores_init(struct kv_stores *stores, const char *data_dir, struct member_memory *memory);
void kv_stores_release(struct kv_stores *stores);

/* The options for a store with these files. ret_files is a part of them. */
void kv_stores_options(const struct kv_stores *stores, struct slab_files *files,
                       struct kv_slab_file_port *ret_files, struct kv_options *ret_options);

/* Holds full slabs in memory during a burst of commands, and releases them at its end. While the
 * memory is full, slabs whose files could not be written get another try now and then. */
void kv_stores_follow_load(struct kv_stores *stores, uint64_t now_ns);

/* Returns the time after which kv_stores_follow_load() and kv_tidy() may have work on an idle member; 0:
 * never. */
uint64_t kv_stores_check_in_ms(struct kv_stores *stores);

/* Frees a slice of old stores. Returns true if there is more to free now. */
bool kv_stores_free_some(struct kv_stores *stores);

/* See struct decree_machine. After kv_stores_load_end() has returned 0 with accept, stores->kv is
 * another one, and nothing may use pointers into the one before, except what pins it. */
struct kv_loading;
struct kv_loading *kv_stores_load_begin(struct kv_stores *stores);
int kv_stores_load_next(struct kv_stores *stores, struct kv_loading *loading, const uint8_t *data,
                        size_t size);
int kv_stores_load_end(struct kv_stores *stores, struct kv_loading *loading, bool accept);

#endif
