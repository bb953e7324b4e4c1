/* SPDX-License-Identifier: MIT */
/* lessor_deadlines.c -- the clock of leases, and when each lease is checked: at its end, or earlier
 * if it may need a checkpoint.
 *
 *     |---------- check ---------- check ---- check -|  end
 *     granted                                           or a renewal, which begins anew
 *
 * Earlier checks are at whole seconds of the clock, so that one command has the checkpoints of all
 * leases of that second.
 */
#include <assert.h>

#include "lessor_inside.h"

#define CLOCK_STEP_MS_MAX 500u
#define FIRST_CHECK_MS 2000u

/* Called in each turn, and when a lease begins: the loop may have waited since its last turn, and
 * that time does not belong to the lease. */
void lessor_advance_clock(struct lessor *lessor)
{
    uint64_t clock_ms = lessor_clock_ms(lessor);
    uint64_t passed_ms = clock_ms - lessor->clock_ms;

    lessor->clock_ms = clock_ms;
    lessor->now_ms += passed_ms < CLOCK_STEP_MS_MAX ? passed_ms : CLOCK_STEP_MS_MAX;
}

uint64_t lessor_first_check_ms(const struct lessor *lessor)
{
    uint64_t led_ms = lessor->now_ms - lessor->led_since_ms;

    assert(lessor->now_ms >= lessor->led_since_ms);
    return led_ms > FIRST_CHECK_MS ? led_ms : FIRST_CHECK_MS;
}

uint64_t lessor_next_check_ms(const struct lessor *lessor, uint64_t ends_ms, uint64_t check_ms)
{
    uint64_t half_ms = ends_ms > lessor->now_ms ? (ends_ms - lessor->now_ms) / 2 : 0;
    uint64_t at_ms;

    if (check_ms > half_ms)
        check_ms = half_ms;
    if (check_ms > LESSOR_CHECKPOINT_EVERY_MS)
        check_ms = LESSOR_CHECKPOINT_EVERY_MS;
    at_ms = (lessor->now_ms + check_ms + LESSOR_SECOND_MS - 1) / LESSOR_SECOND_MS *
            LESSOR_SECOND_MS;
    return check_ms >= LESSOR_SECOND_MS && at_ms < ends_ms ? at_ms : ends_ms;
}

void lessor_clear_deadline(struct lessor *lessor, struct lease_entry *entry)
{
    if (entry->has_ended)
        list_remove(&entry->deadline.link);
    else
        deadline_disarm(&lessor->wheel, &entry->deadline);
    entry->has_ended = false;
}

void lessor_set_deadline(struct lessor *lessor, struct lease_entry *entry,
                         const struct kv_lease *lease, uint64_t extra_ms, uint64_t check_ms)
{
    int64_t seconds = lease->remaining > 0 ? lease->remaining : lease->granted;

    lessor_clear_deadline(lessor, entry);
    entry->is_revoked = false;
    entry->ends_ms = lessor->now_ms + (uint64_t)seconds * LESSOR_SECOND_MS + extra_ms;
    if (lessor_has_begun(lessor))
        deadline_arm(&lessor->wheel, &entry->deadline,
                     lessor_next_check_ms(lessor, entry->ends_ms, check_ms));
}

void lessor_restart_deadline(struct lessor *lessor, struct lease_entry *entry,
                             const struct kv_lease *lease)
{
    lessor_set_deadline(lessor, entry, lease, 0, LESSOR_CHECKPOINT_EVERY_MS);
}

uint64_t lessor_ends_ms(const struct lessor *lessor, int64_t id)
{
    const struct lease_entry *entry = lease_table_find(&lessor->table, id);

    return entry == NULL ? UINT64_MAX : entry->ends_ms;
}

int64_t lessor_seconds_left(const struct lessor *lessor, const struct kv_lease *lease)
{
    const struct lease_entry *entry = lease_table_find(&lessor->table, lease->id);
    int64_t left = 0;

    assert(lessor->state == LESSOR_LEADS);
    if (entry != NULL && entry->ends_ms > lessor->now_ms)
        left = (int64_t)((entry->ends_ms - lessor->now_ms - 1) / LESSOR_SECOND_MS);
    return left < lease->granted ? left : lease->granted - 1;
}
