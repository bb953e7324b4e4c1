/* SPDX-License-Identifier: MIT */
/* kv_salvage.h -- makes a store of what is left of a damaged checkpoint and its slab files, and names what may be wrong in it.
 *
 * If the image and all that it names are whole, the store is exact. If only slab files are damaged, it lacks just the damaged records,
 * as after kv_give_up_damage(). If the image is damaged, each key gets its latest record that can be found, and the history is
 * dropped. A record that was found is a true one, but a later one of its key may be gone:
 *
 *     by damage        Keys up to the last revision that may be lost are in doubt.
 *     by compaction    It removes a tombstone while an older file still has the put, and only the list says that this is dead.
 *                      So keys up to the compacted revision are in doubt, and all keys if that revision is not known.
 *
 * Users, roles and leases are only in the image. They have checksums of their own there, so they survive damage behind them.
 */
#ifndef DECREE_KV_KV_SALVAGE_H
#define DECREE_KV_KV_SALVAGE_H

#include "kv_mend.h"

/* A lost lease is granted again for this long, which lets its owner renew it. */
#define KV_SALVAGE_LEASE_SECONDS 600

struct kv_salvage {
    /* ---- the caller sets these, and zeroes the rest ---- */
    struct kv_bytes saved; /* untrusted bytes; may be empty */
    bool is_snapshot;      /* they were a snapshot (snapshot.h), and not an image */
    bool is_outdated; /* The snapshot is older than the slab files, so their later records count. */
    /* If the file of a loss is 0, it has no count, and its records may not have existed. */
    void (*report_loss)(void *context, const struct kv_loss *loss);
    void (*report_doubt)(void *context, struct kv_bytes key);
    void *context;

    /* ---- results ---- */
    bool is_exact;
    bool
        lacks_users; /* there may have been more users and roles, and authentication may have been on */
    bool lacks_list; /* nothing shows whether a slab file is missing */
    uint64_t lost_leases;
    /* Says why no store was made. It is an errno, SLAB_NO_MEMORY, or SLAB_BAD_SOURCE if the disk
     * has failed to read a mapped page. */
    int error;
};

/* The options must have the folder with the slab files, which is not started (slab_folder.h). No file is changed. Returns NULL
 * after an error; a read error is one, because it is no damage. */
struct kv *kv_salvage(struct kv_salvage *salvage, const struct kv_options *options);

/* Returns the highest revision that has a proved record in the slab files, or 0. It sets only salvage->error. */
int64_t kv_salvage_last_revision(struct kv_salvage *salvage, struct slab_folder *folder);

#endif
