/* SPDX-License-Identifier: MIT */
/* kv_losses.h -- the start of the only member with --accept-damaged-values. It gives up the damaged records of its slab files,
 * repeats its journal without them, and logs each write that is lost or may be.
 *
 * A checkpoint follows each loss, so the next start does not meet the damage again.
 */
#ifndef DECREE_ETCD_KV_LOSSES_H
#define DECREE_ETCD_KV_LOSSES_H

#include "kv_doubts.h"
#include "kv_stores.h"

struct kv_losses { /* all zero: the member accepts no damage */
    struct kv_stores *stores;
    decree_slot last_slot; /* of the earlier runs; clients see the true results of later ones */
    struct kv_doubts doubts;
};

/* The store has loaded its checkpoint, and commands that need damaged records still wait. stores is borrowed. Returns true if it
 * has given up records. If a read error leaves the store incomplete, no damage is accepted. */
bool kv_losses_begin(struct kv_losses *losses, struct kv_stores *stores, decree_slot last_slot);

/* For the trial of a recovery, in place of kv_losses_begin(): the journal lacks commands before the next one. */
void kv_losses_begin_at_gap(struct kv_losses *losses, struct kv_stores *stores);

/* Returns true if the command of this slot belongs to kv_losses_apply(). */
static inline bool kv_losses_cover(const struct kv_losses *losses, decree_slot slot)
{
    return slot <= losses->last_slot;
}

/* As kv_apply(). */
void kv_losses_apply(struct kv_losses *losses, const uint8_t *data, uint32_t size,
                     struct kv_result *ret_result);

/* Applies a command that has returned KV_DAMAGED for a value. */
void kv_losses_accept(struct kv_losses *losses, const uint8_t *data, uint32_t size,
                      struct kv_result *ret_result);

void kv_losses_release(struct kv_losses *losses);

#endif
