/* SPDX-License-Identifier: MIT */
/* kv_losses.c -- discards damaged records for --accept-damaged-values, and logs the lost writes;
 * see kv_losses.h. */
#include "kv_losses.h"

#include <inttypes.h>

#include "kv_repair.h"
#include "shown.h"
#include "slab_folder.h"

static void log_loss(void *context, const struct kv_loss *loss)
{
    const struct kv_losses *losses = context;

    if (loss->key.size > 0)
        log_error(losses->stores->logger, "write_lost",
                  "key=\"%s\" revision=%" PRId64 " file=%016" PRIx64 ".slabs"
                  " reason=\"the record is damaged, perhaps in its key or revision too\""
                  " hint=\"unless a later write has replaced it, the key is gone or has an earlier "
                  "value; put or delete it again\"",
                  shown_bytes(loss->key.data, loss->key.size).text, loss->first, loss->file);
    else
        log_error(losses->stores->logger, "write_lost",
                  "count=%" PRIu32 " first_revision=%" PRId64 " last_revision=%" PRId64
                  " file=%016" PRIx64 ".slabs reason=\"the keys of these records cannot be read\""
                  " hint=\"unless later writes have replaced them, these keys are gone or have "
                  "earlier values; compare with a backup\"",
                  loss->count, loss->first, loss->last, loss->file);
}

static void log_doubt(void *context, struct kv_bytes key, struct kv_bytes range_end)
{
    const struct kv_losses *losses = context;

    log_error(losses->stores->logger, "write_in_doubt",
              "key=\"%s\"%s%s%s after_revision=%" PRId64
              " reason=\"a write of the journal depends on damaged data, or on revisions that may "
              "have shifted, so it may have another result now\" hint=\"check the key\"",
              shown_bytes(key.data, key.size).text, range_end.size > 0 ? " range_end=\"" : "",
              shown_bytes(range_end.data, range_end.size).text, range_end.size > 0 ? "\"" : "",
              kv_revision(losses->stores->kv));
}

static void losses_init(struct kv_losses *losses, struct kv_stores *stores, decree_slot last_slot)
{
    *losses = (struct kv_losses){
        .stores = stores, .last_slot = last_slot, .doubts = {.name = log_doubt, .context = losses}};
}

bool kv_losses_begin(struct kv_losses *losses, struct kv_stores *stores, decree_slot last_slot)
{
    uint64_t count;

    losses_init(losses, stores, last_slot);
    count = kv_give_up_damage(stores->kv, log_loss, losses);
    if (!kv_is_complete(stores->kv))
        *losses = (struct kv_losses){.stores = NULL};
    if (count == 0)
        return false;
    kv_doubts_note_loss(&losses->doubts, stores->kv);
    log_warn(stores->logger, "damage_given_up",
             "records=%" PRIu64 " compacted_revision=%" PRId64
             " reason=\"the history has gaps, so it is compacted\""
             " hint=\"check the keys that write_lost and write_in_doubt name\"",
             count, kv_compacted(stores->kv));
    return true;
}

void kv_losses_begin_at_gap(struct kv_losses *losses, struct kv_stores *stores)
{
    losses_init(losses, stores, UINT64_MAX);
    kv_doubts_note_gap(&losses->doubts, stores->kv);
}

void kv_losses_doubt_all(struct kv_losses *losses)
{
    kv_doubts_note_lost_refusals(&losses->doubts);
}

void kv_losses_apply(struct kv_losses *losses, const uint8_t *data, uint32_t size,
                     struct kv_result *ret_result)
{
    kv_doubts_apply(&losses->doubts, losses->stores->kv, data, size, ret_result);
}

void kv_losses_accept(struct kv_losses *losses, const uint8_t *data, uint32_t size,
                      struct kv_result *ret_result)
{
    struct slab_folder *folder = losses->stores->port.folder;
    struct shown key = shown_bytes(folder->last_damaged.key.data, folder->last_damaged.key.size);

    kv_doubts_apply_despite_damage(&losses->doubts, losses->stores->kv, data, size, ret_result);
    log_warn(losses->stores->logger, "damage_accepted",
             "key=\"%s\" revision=%" PRId64
             " reason=\"a write has used the damaged value of this key\""
             " hint=\"put the key again, and check each key that write_in_doubt names\"",
             key.text, ret_result->revision);
    folder->wants_list = true;
}

void kv_losses_defer_leap(struct kv_losses *losses)
{
    if (losses->owes_leap && kv_awaits_leap(losses->stores->kv))
        kv_defer_leap(losses->stores->kv, losses->leapt_from);
}

/* In a move from or to etcd, the revisions must stay those of etcd. */
void kv_losses_await_leap(struct kv_losses *losses)
{
    struct kv *kv = losses->stores->kv;

    losses->owes_leap = true;
    losses->leapt_from = kv_leapt_from(kv);
    if (!kv_custody(kv)->is_in_transit)
        kv_await_leap(kv);
    if (losses->stores->port.folder != nullptr)
        losses->stores->port.folder->wants_list = true;
}

void kv_losses_release(struct kv_losses *losses)
{
    kv_doubts_release(&losses->doubts);
}
