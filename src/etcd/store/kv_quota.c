/* SPDX-License-Identifier: MIT */
/* kv_quota.c -- see kv_quota.h. */
#include "kv_quota.h"

#include <assert.h>

#include "arithmetic.h"
#include "kv_propose.h"
#include "memory_budget.h"
#include "rights.h"

void kv_quota_init(struct kv_quota *quota, struct backend *backend, int64_t bytes)
{
    assert(backend != NULL);
    *quota = (struct kv_quota){.backend = backend,
                               .bytes = bytes == 0 ? KV_QUOTA_BYTES_DEFAULT : bytes};
}

static bool fits(const struct kv_quota *quota, size_t size)
{
    struct kv_stats stats;

    if (quota->bytes < 0)
        return true;
    kv_stats(quota->backend->ops->kv(quota->backend), &stats);
    return stats.record_bytes + quota->register_bytes + size <= (uint64_t)quota->bytes;
}

/* If the alarm was lost, or authentication came on before it, the next check raises it again. */
static void on_raised(void *argument, int error, decree_slot slot, void *result)
{
    struct kv_quota *quota = argument;

    (void)error;
    (void)slot;
    (void)result;
    assert(quota->raising);
    quota->raising = false;
}

/* Returns true if the store is fully compacted, but still has the tombstones of its newest
 * revision. A compaction can free them only after a further put (kv_propose.c), and the alarm would
 * refuse that put. */
static bool needs_further_revision(const struct kv *kv)
{
    struct kv_stats stats;

    kv_stats(kv, &stats);
    return kv_compacted(kv) == kv_revision(kv) && stats.changes > stats.keys;
}

static bool has_alarm(const struct kv_quota *quota)
{
    return quota->raising || kv_has_alarm(quota->backend->ops->kv(quota->backend), ALARM_NOSPACE);
}

static void raise_alarm(struct kv_quota *quota)
{
    struct command command = {
        .op = COMMAND_ALARM,
        .caller = rights_server_caller(quota->backend->ops->kv(quota->backend)),
        .u.alarm = {.member = quota->backend->member_id, .type = ALARM_NOSPACE, .activate = true}};
    struct decree_value *value;

    if (has_alarm(quota) || needs_further_revision(quota->backend->ops->kv(quota->backend)))
        return;
    value = command_value(&command);
    if (value == NULL)
        return;
    quota->raising = quota->backend->ops->propose(quota->backend, value, on_raised, quota) == 0;
    decree_value_unref(value);
}

static void on_caught_up(void *argument, int error, decree_slot, void *)
{
    struct kv_quota *quota = argument;

    quota->is_reading = false;
    quota->is_current = error == 0;
}

/* Every alarm for the quota comes from here. Errors: BACKEND_NO_SPACE; FULL: it is not known yet whether the bytes fit. */
static int judge_size(struct kv_quota *quota, size_t size)
{
    const struct kv *kv = quota->backend->ops->kv(quota->backend);

    if (fits(quota, size))
        return 0;
    if (has_alarm(quota))
        return BACKEND_NO_SPACE;
    if (!kv_is_tidy(kv))
        return DECREE_FULL;
    if (needs_further_revision(kv))
        return BACKEND_NO_SPACE;
    if (quota->is_current) {
        raise_alarm(quota);
        return BACKEND_NO_SPACE;
    }
    quota->waiting_bytes = (size_t)max_u64(quota->waiting_bytes, size);
    if (!quota->is_reading)
        quota->is_reading = quota->backend->ops->read(quota->backend, on_caught_up, quota) == 0;
    return DECREE_FULL;
}

void kv_quota_room(struct kv_quota *quota, struct write_facts *facts)
{
    int error = judge_size(quota, facts->size);

    facts->is_disk_low = quota->is_disk_low;
    facts->exceeds_quota |= error == BACKEND_NO_SPACE;
    facts->may_exceed_quota = error == DECREE_FULL;
}

void kv_quota_check(struct kv_quota *quota)
{
    const struct member_memory *memory = quota->backend->memory;

    if (memory != NULL && memory->is_in_danger)
        raise_alarm(quota);
    (void)judge_size(quota, quota->is_current ? quota->waiting_bytes : 0);
    if (quota->is_current)
        quota->waiting_bytes = 0;
    quota->is_current = false;
}
