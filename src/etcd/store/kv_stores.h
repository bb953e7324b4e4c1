/* SPDX-License-Identifier: MIT */
/* kv_stores.h -- the store of a member, and others beside it: one that is being loaded to take its
 * place, and older ones that are still read or not yet freed.
 *
 *     load_begin --> load_next ... --> load_end --> the store
 *                                          the store before --> old --> freed in slices
 *
 * A hash or a snapshot that began on an old store goes on with that, to its end. An old store is
 * freed when nobody reads it any more. All have their files in one folder (slab_folder.h).
 */
#ifndef DECREE_ETCD_KV_STORES_H
#define DECREE_ETCD_KV_STORES_H

#include "kv.h"
#include "logger.h"

struct kv_old_store;

struct kv_store_port { /* where stores get their memory and their files */
    void *context;
    struct kv_options (*options)(void *context); /* of a new store */
    struct slab_folder *folder;                  /* that these name; NULL: none */
};

struct kv_stores {
    struct kv *kv; /* the store */
    struct kv_old_store *old;
    struct kv_store_port port;
    const struct logger *logger;
    uint64_t applied_bytes; /* of all commands; the owner adds to it */
    uint64_t taken_bytes;   /* of all images and deltas; for deltas likewise */
};

/* Makes an empty store. port is copied. Errors: NOMEM. */
int kv_stores_init(struct kv_stores *stores, const struct kv_store_port *port,
                   const struct logger *logger);
void kv_stores_release(struct kv_stores *stores);

/* Frees a slice of old stores. Returns true if there is more to free now. */
bool kv_stores_free_some(struct kv_stores *stores);

/* For a store whose custody needs a new one: that takes its place, as after loading. Errors: NOMEM. */
int kv_stores_renew(struct kv_stores *stores);

/* See struct decree_machine. After kv_stores_load_end() has returned 0 with accept, stores->kv is
 * another one, and nothing may use pointers into the one before, except what pins it. */
struct kv_loading;
struct kv_loading *kv_stores_load_begin(struct kv_stores *stores);
int kv_stores_load_next(struct kv_stores *stores, struct kv_loading *loading, const uint8_t *data,
                        size_t size);
int kv_stores_load_end(struct kv_stores *stores, struct kv_loading *loading, bool accept);

#endif
