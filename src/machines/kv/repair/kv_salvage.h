/* SPDX-License-Identifier: MIT */
/* kv_salvage.h -- builds a store from the remains of a damaged checkpoint and its slab files, and
 * reports the keys that may be wrong in it. Such a key is "in doubt".
 *
 * The result depends on what is damaged:
 *
 *     nothing           The store is exact.
 *     only slab files   The store lacks just the damaged records, as after kv_give_up_damage().
 *     the image         Each key gets its latest record that can be found, and the history is dropped.
 *
 * In the last case each record that is found is genuine, but a later record of its key may be gone, for
 * one of two reasons:
 *
 *     damage       A key is in doubt if its record is not newer than the last revision that may be lost.
 *     compaction   It may have removed a tombstone while an older file still has the put. Only the image's
 *                  list said that this put is dead. So a key is in doubt if its record is not newer than the
 *                  compacted revision. If that revision is unknown, all keys are in doubt.
 *
 * Users, roles and leases are only in the image. They have their own checksums there, so damage in later
 * parts of the image does not affect them.
 */
#ifndef DECREE_KV_KV_SALVAGE_H
#define DECREE_KV_KV_SALVAGE_H

#include "kv_repair.h"

/* A lost lease is granted again for this long, which lets its owner renew it. */
#define KV_SALVAGE_LEASE_SECONDS 600

struct kv_salvage {
    /* ---- the caller sets these, and zeroes the rest ---- */
    struct kv_bytes saved; /* the checkpoint's saved state; untrusted, and may be empty */
    bool is_snapshot;      /* `saved` is a snapshot (snapshot.h), and not an image */
    bool is_outdated; /* The snapshot is older than the slab files, so their later records count. */
    /* This is called for lost records. If loss->file is 0, loss->count may be unknown. The loss
     * then only gives a range of revisions in which records may be missing. */
    void (*report_loss)(void *context, const struct kv_loss *loss);
    void (*report_doubt)(void *context, struct kv_bytes key);
    void *context;

    /* ---- results ---- */
    bool is_exact;
    bool lacks_users; /* Users and roles may be lost, and authentication may have been on. */
    /* The original store may have had an alarm, which the salvaged store lacks. */
    bool lacks_alarms;
    bool lacks_list; /* The list of slab files is lost, so nothing shows whether one is missing. */
    uint64_t lost_leases;
    /* Says why no store was made. It is an errno, SLAB_NO_MEMORY, or SLAB_BAD_SOURCE if the disk
     * has failed to read a mapped page. */
    int error;
    bool needs_extension; /* No store was made; kv_extension_left_out says why. */
};

/* Builds the store. The options must have the folder with the slab files, before
 * slab_folder_start(). No file is changed. Returns NULL after an error. A failed read of the disk
 * counts as an error, and not as damage. */
struct kv *kv_salvage(struct kv_salvage *salvage, const struct kv_options *options);

/* Returns the highest revision that has a record with a valid checksum in the slab files, or 0. It
 * sets only salvage->error. */
int64_t kv_salvage_last_revision(struct kv_salvage *salvage, struct slab_folder *folder);

#endif
