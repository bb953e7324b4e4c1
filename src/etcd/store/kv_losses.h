/* SPDX-License-Identifier: MIT */
/* kv_losses.h -- starts the sole member of a cluster with --accept-damaged-values. The member discards the damaged records of
 * its slab files, replays its journal without them, and logs each write that is or may be lost.
 *
 * A checkpoint follows each loss, so the next start does not meet the damage again.
 *
 * After a loss, the replay may end at a lower revision than clients have seen. So the store then awaits a leap (kv.h).
 * Only the replayed commands pass without it. Between them the store awaits it too, so that no checkpoint has the loss
 * without the leap. A start from such a checkpoint would leap before the remaining commands, so another one follows the last.
 */
#ifndef DECREE_ETCD_KV_LOSSES_H
#define DECREE_ETCD_KV_LOSSES_H

#include "kv_doubts.h"
#include "kv_stores.h"

struct kv_losses { /* all zero: the member accepts no damage */
    struct kv_stores *stores;
    /* The last slot from before this start. Lost writes are logged only up to this slot, because
     * the clients of later commands see the true results. */
    decree_slot last_slot;
    struct kv_doubts doubts;
    bool owes_leap;
    int64_t leapt_from; /* kv_leapt_from() before the store began to await that leap */
};

/* Discards the damaged records, and returns true if there were any. Call this after the store
 * has loaded its checkpoint, and before it applies the commands that need damaged records.
 * `stores` is borrowed. If the store is incomplete because of a read error, no damage is
 * accepted. */
bool kv_losses_begin(struct kv_losses *losses, struct kv_stores *stores, decree_slot last_slot);

/* Call this instead of kv_losses_begin() when replaying a journal that has a gap, before the first
 * command after the gap. A recovery does so when it tests the replay. */
void kv_losses_begin_at_gap(struct kv_losses *losses, struct kv_stores *stores);

/* Call this after kv_losses_begin_at_gap() if an alarm or a change of rights may be lost. The keys of
 * all later writes are then logged. */
void kv_losses_doubt_all(struct kv_losses *losses);

/* Returns true if the command of this slot must be applied with kv_losses_apply(). */
static inline bool kv_losses_cover(const struct kv_losses *losses, decree_slot slot)
{
    return slot <= losses->last_slot;
}

/* Works like kv_apply(), and logs the writes that are or may be lost. */
void kv_losses_apply(struct kv_losses *losses, const uint8_t *data, uint32_t size,
                     struct kv_result *ret_result);

/* Applies a command although it needs a damaged value. Call this after it has returned
 * KV_DAMAGED. */
void kv_losses_accept(struct kv_losses *losses, const uint8_t *data, uint32_t size,
                      struct kv_result *ret_result);

/* If a leap is owed, these enclose each replayed command that is no leap itself. Call the second also at the first loss. */
void kv_losses_defer_leap(struct kv_losses *losses);
void kv_losses_await_leap(struct kv_losses *losses);

void kv_losses_release(struct kv_losses *losses);

#endif
