/* SPDX-License-Identifier: MIT */
/* kv_mending.c -- decides which damaged slab a member asks its peers for; see kv_mending.h. */
#include "kv_mending.h"

#include <inttypes.h>

#define DOUBLINGS_MAX 7u /* The pause after a failed repair doubles at most this many times. */

static void mending_drop(struct kv_mending *mending)
{
    kv_mender_free(mending->mender);
    mending->mender = NULL;
    mending->attempts = 0;
}

void kv_mending_release(struct kv_mending *mending)
{
    mending_drop(mending);
    *mending = (struct kv_mending){.mender = NULL};
}

bool kv_mending_finish(struct kv_mending *mending, struct kv *kv)
{
    enum kv_mend_result result = kv_mender_finish(mending->mender, kv);

    mending->is_waiting = result == KV_MEND_WAITS;
    if (result != KV_MENDED)
        return false;
    mending_drop(mending);
    mending->failures = 0;
    return true;
}

bool kv_mending_begin_state(struct kv_mending *mending, const struct kv *kv, uint32_t peer_count)
{
    mending->state_asks -= mending->state_asks > 0;
    if (mending->state_revision != kv_revision(kv))
        mending->state_attempts = 0;
    mending->state_revision = kv_revision(kv);
    if (mending->state_attempts >= peer_count)
        return true;
    mending->state_attempts++;
    return false;
}

static void mending_give_up(struct kv_mending *mending, const struct kv *kv, uint32_t peer_count,
                            const struct logger *logger)
{
    const struct kv_damage *damage = &mending->damage;

    mending->state_asks = mending->is_held || !kv_is_complete(kv) ? peer_count : 0;
    if (mending->failures == 0)
        log_warn(
            logger, "slab_not_mended",
            "file=%016" PRIx64 ".slabs revisions=%" PRId64 "..%" PRId64
            " reason=\"no member that runs has a whole copy of these records; this member %s\""
            " hint=\"start all members; if slab_damaged names a key at all of them, put or delete it, and compact\"",
            damage->file, damage->range.first.main, damage->range.last.main,
            mending->state_asks > 0 ? "asks for a later state" : "asks again from time to time");
    mending->rest = 1u << mending->failures;
    mending->failures += mending->failures < DOUBLINGS_MAX;
    mending->damage.slab++;
    mending_drop(mending);
}

bool kv_mending_begin(struct kv_mending *mending, struct kv *kv, uint32_t peer_count,
                      const struct logger *logger)
{
    if (mending->rest > 0) {
        mending->rest--;
        return false;
    }
    if (mending->is_waiting && !kv_mending_finish(mending, kv) && mending->is_waiting)
        return false;
    if (mending->mender != NULL && mending->attempts >= peer_count) {
        mending_give_up(mending, kv, peer_count, logger);
        return false;
    }
    if (mending->mender != NULL)
        kv_mender_next_sender(mending->mender);
    else if (kv_damage_next(kv, mending->damage.slab, &mending->damage) ||
             kv_damage_next(kv, 0, &mending->damage))
        mending->mender = kv_mender_new(&mending->damage);
    mending->attempts += mending->mender != NULL;
    return mending->mender != NULL;
}
