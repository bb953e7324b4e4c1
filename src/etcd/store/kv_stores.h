/* SPDX-License-Identifier: MIT */
/* kv_stores.h -- holds a member's current store, a store that is being loaded to replace it, and
 * older stores that still have readers or are not yet freed.
 *
 *     load_begin --> load_next ... --> load_end --> the store
 *                                          the store before --> old --> freed in slices
 *
 * A hash or a snapshot that began on an old store continues on that store until it ends. An old
 * store is freed when nobody reads it any more. All have their files in one folder (slab_folder.h).
 */
#ifndef DECREE_ETCD_KV_STORES_H
#define DECREE_ETCD_KV_STORES_H

#include "kv.h"
#include "logger.h"

struct kv_old_store;

struct kv_store_port { /* where stores get their memory and their files */
    void *context;
    struct kv_options (*options)(void *context); /* returns the options for a new store */
    struct slab_folder *folder;                  /* the folder that these options name, or NULL */
    /* Ends the process, because its build cannot use the cluster's data. It may be NULL if all
     * members have the same build, as in the simulator. */
    void (*stop)(const char *error_text);
};

struct kv_stores {
    struct kv *kv; /* the current store */
    struct kv_old_store *old;
    struct kv_store_port port;
    const struct logger *logger;
    /* The total size of all applied commands. kv_backend.c adds to it. */
    uint64_t applied_bytes;
    /* The total size of all loaded images and deltas. kv_exchange.c adds the deltas. */
    uint64_t taken_bytes;
};

/* Makes an empty store. port is copied. Errors: NOMEM. */
[[nodiscard]] int kv_stores_init(struct kv_stores *stores, const struct kv_store_port *port,
                                 const struct logger *logger);
void kv_stores_release(struct kv_stores *stores);

/* Frees a slice of old stores. Returns true if there is more to free now. */
bool kv_stores_free_some(struct kv_stores *stores);

/* Replaces the store by an empty one. Call this when a change of the data's master (kv_custody())
 * needs a new store. Errors: NOMEM. */
[[nodiscard]] int kv_stores_renew(struct kv_stores *stores);

/* These load a saved store, like the load functions of struct decree_machine. `spares` has intact
 * copies of damaged values for the loader (image_loader_replace()), or is NULL.
 *
 * After kv_stores_load_end() has returned 0 with `accept` set, stores->kv is the new store. Only
 * readers that pin the old store may still use pointers into it. */
struct kv_loading;
struct spare_values;
struct kv_loading *kv_stores_load_begin(struct kv_stores *stores, struct spare_values *spares);
[[nodiscard]] int kv_stores_load_next(struct kv_stores *stores, struct kv_loading *loading,
                                      const uint8_t *data, size_t size);
[[nodiscard]] int kv_stores_load_end(struct kv_stores *stores, struct kv_loading *loading,
                                     bool accept);

#endif
