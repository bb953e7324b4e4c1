/* SPDX-License-Identifier: MIT */
/* replay_inside.h -- the changes that are on their way back to etcd. replay.c reads and sends them,
 * and replay_leases.c gives etcd their leases. */
#ifndef DECREE_MIGRATION_REPLAY_INSIDE_H
#define DECREE_MIGRATION_REPLAY_INSIDE_H

#include "arena.h"
#include "kv_walk.h"
#include "mover_inside.h"

struct portion {
    /* A portion holds the changes of the revisions from `first` to `last`. `last` is lowered if the
     * portion ends early. */
    int64_t first, last;
    /* The changes are encoded as in change_bytes.h. The first one may belong to the revision before
     * `first`. add_guards() compares its key to check that etcd has reached that revision, so its
     * value is left out. */
    struct byte_buffer bytes;
    struct kv_walk walk;
    int64_t main;
    /* main_at is the offset in `bytes` at which the revision `main` starts. key_at and key_size
     * locate the key of its last deletion. */
    size_t main_at, key_at, key_size;
    /* This counts the deletions of the last revision that did not fit into `bytes`. */
    uint64_t skipped;
    /* This is the key of the last skipped deletion. */
    struct byte_buffer last_key;
    bool is_pinned, has_place, is_over, is_abandoned, is_damaged, is_lost, is_too_large;

    struct kv_change *changes;
    size_t count, capacity;
    struct lease_rows leases; /* the leases of the changes, with the TTLs that etcd is to have */
    struct arena arena;
};

/* Fills portion->leases, and grants those that etcd lacks. */
bool replay_grant_leases(struct mover *mover, struct portion *portion);

/* Notes that the next revision is made by revoking this lease in etcd. */
bool replay_note_revocation(struct mover *mover, int64_t id);

/* The next three functions take the changes of one revision, from the index `at` to `end`. */

/* Returns true if one of the changes has a lease with another TTL in etcd, and that lease may have
 * no keys there. replay_correct_leases() must then run before the revision is sent. */
bool replay_may_correct_leases(const struct mover *mover, const struct portion *portion, size_t at,
                               size_t end);

/* Corrects the TTLs of those of the changes' leases that have no keys in etcd. etcd must be at the
 * previous revision. */
bool replay_correct_leases(struct mover *mover, const struct portion *portion, size_t at,
                           size_t end);

/* Notes that the changes may take keys from leases. Call it before each revision is sent. */
void replay_note_changes(struct mover *mover, const struct portion *portion, size_t at, size_t end);

#endif
