/* SPDX-License-Identifier: MIT */
/* kv_repair_schedule.c -- decides which damaged slab a member asks its peers for; see
 * kv_repair_schedule.h. */
#include "kv_repair_schedule.h"

#include <inttypes.h>

#define DOUBLINGS_MAX 7u /* The pause after a failed repair doubles at most this many times. */

static void repair_schedule_drop(struct kv_repair_schedule *schedule)
{
    kv_repairer_free(schedule->repairer);
    schedule->repairer = NULL;
    schedule->attempts = 0;
}

void kv_repair_schedule_release(struct kv_repair_schedule *schedule)
{
    repair_schedule_drop(schedule);
    *schedule = (struct kv_repair_schedule){.repairer = NULL};
}

bool kv_repair_schedule_finish(struct kv_repair_schedule *schedule, struct kv *kv)
{
    enum kv_repair_result result = kv_repairer_finish(schedule->repairer, kv);

    schedule->is_waiting = result == KV_REPAIR_WAITS;
    if (result != KV_REPAIRED)
        return false;
    repair_schedule_drop(schedule);
    schedule->failures = 0;
    return true;
}

bool kv_repair_schedule_begin_state(struct kv_repair_schedule *schedule, const struct kv *kv,
                                    uint32_t peer_count)
{
    schedule->state_asks -= schedule->state_asks > 0;
    if (schedule->state_revision != kv_revision(kv))
        schedule->state_attempts = 0;
    schedule->state_revision = kv_revision(kv);
    if (schedule->state_attempts >= peer_count)
        return true;
    schedule->state_attempts++;
    return false;
}

static void repair_schedule_give_up(struct kv_repair_schedule *schedule, const struct kv *kv,
                                    uint32_t peer_count, const struct logger *logger)
{
    const struct kv_damage *damage = &schedule->damage;

    schedule->state_asks = schedule->is_held || !kv_is_complete(kv) ? peer_count : 0;
    if (schedule->failures == 0)
        log_warn(
            logger, "slab_not_mended",
            "file=%016" PRIx64 ".slabs revisions=%" PRId64 "..%" PRId64
            " reason=\"no member that runs has a whole copy of these records; this member %s\""
            " hint=\"start all members; if slab_damaged names a key at all of them, put or delete it, and compact\"",
            damage->file, damage->range.first.main, damage->range.last.main,
            schedule->state_asks > 0 ? "asks for a later state" : "asks again from time to time");
    schedule->rest = 1u << schedule->failures;
    schedule->failures += schedule->failures < DOUBLINGS_MAX;
    schedule->damage.slab++;
    repair_schedule_drop(schedule);
}

bool kv_repair_schedule_begin(struct kv_repair_schedule *schedule, struct kv *kv,
                              uint32_t peer_count, const struct logger *logger)
{
    if (schedule->rest > 0) {
        schedule->rest--;
        return false;
    }
    if (schedule->is_waiting && !kv_repair_schedule_finish(schedule, kv) && schedule->is_waiting)
        return false;
    if (schedule->repairer != NULL && schedule->attempts >= peer_count) {
        repair_schedule_give_up(schedule, kv, peer_count, logger);
        return false;
    }
    if (schedule->repairer != NULL)
        kv_repairer_next_sender(schedule->repairer);
    else if (kv_damage_next(kv, schedule->damage.slab, &schedule->damage) ||
             kv_damage_next(kv, 0, &schedule->damage))
        schedule->repairer = kv_repairer_new(&schedule->damage);
    schedule->attempts += schedule->repairer != NULL;
    return schedule->repairer != NULL;
}
