/* SPDX-License-Identifier: MIT */
/* kv_doubts.h -- replays the journal on a store that has lost data and has no replica. It reports each key
 * whose final value may differ from the one before the loss. Such a key is "in doubt".
 *
 * The journal has the commands, but not their results. So if a command depends on something that is lost,
 * nobody knows what it did originally. Such a command is doubtful. A command depends on:
 *
 *   - the keys and revisions that it compares;
 *   - the revision at which it reads;
 *   - a key whose value or lease it keeps;
 *   - a lease that it names, and that the loss may have brought back, as a gap may do to any lease;
 *   - the number of earlier grants and renewals, if it lets a lease expire (kv_lease.c);
 *   - the keys of a lease that it uses, if its caller needs a right to them;
 *   - the alarms and the rights. If one of these may be lost, every command is doubtful.
 *
 * After a loss, a command that fails is doubtful too, because a lost lease or right may be the cause.
 * The doubt spreads to later commands in two ways:
 *
 *     by keys        A later command depends on a key that a doubtful command may have written.
 *     by revisions   It is unknown whether a doubtful command took a revision. So later writes may get
 *                    other revisions than clients have seen.
 *
 * All keys that a doubtful command can write, in any branch, are reported. Every other key gets the same
 * values as originally, unless a lost write has changed it.
 */
#ifndef DECREE_KV_KV_DOUBTS_H
#define DECREE_KV_KV_DOUBTS_H

#include "kv.h"
#include "lease_keys.h"

/* The caller sets `name` and `context`, and zeroes the rest. */
struct kv_doubts {
    /* This is called once for each key that may be wrong. range_end is empty, except for the
     * deletion of a range. */
    void (*name)(void *context, struct kv_bytes key, struct kv_bytes range_end);
    void *context;

    struct allocator allocator;
    struct lease_keys keys; /* the keys that were reported, which may be millions */
    bool has_unknown_keys;  /* Keys that are not in `keys` may be wrong too. */
    bool has_gap;           /* Commands may be lost, and not only records. */
    bool lacks_refusals;    /* An alarm or a change of rights may be lost. */
    /* Revisions after this one may differ from those that clients have seen. It is 0 while all
     * revisions are certain. */
    int64_t sure_revision;
};

/* Both functions note a loss that may affect any key. kv_doubts_note_loss() is for lost records
 * whose keys are unknown. kv_doubts_note_gap() is for a gap in the journal, where the next commands
 * are missing. */
void kv_doubts_note_loss(struct kv_doubts *doubts, const struct kv *kv);
void kv_doubts_note_gap(struct kv_doubts *doubts, const struct kv *kv);

/* Notes that the commands missing from the journal may have raised an alarm or changed rights. So
 * any later write may originally have been refused. Call kv_doubts_note_gap() first. */
void kv_doubts_note_lost_refusals(struct kv_doubts *doubts);

/* Works like kv_apply() on a complete store, and also reports the keys that the command may make
 * wrong. A command that needs a damaged value returns KV_DAMAGED. */
void kv_doubts_apply(struct kv_doubts *doubts, struct kv *kv, const uint8_t *data, size_t size,
                     struct kv_result *ret_result);

/* Applies a command for which kv_doubts_apply() has returned KV_DAMAGED. It first tries to find
 * the true value by its checksum. If that fails, it uses the damaged bytes, and reports the keys
 * that the command can write. */
void kv_doubts_apply_despite_damage(struct kv_doubts *doubts, struct kv *kv, const uint8_t *data,
                                    size_t size, struct kv_result *ret_result);

/* Frees the memory, and forgets which keys may be wrong. The struct may be all zero. */
void kv_doubts_release(struct kv_doubts *doubts);

#endif
