/* SPDX-License-Identifier: MIT */
/* lessor_deadlines.c -- keeps the clock of leases, and schedules the check of each lease. A lease
 * is checked at its end, or earlier if it may need a checkpoint.
 *
 *     |---------- check ---------- check ---- check -|  end
 *     granted                                           or a renewal, which begins anew
 *
 * The checks before the end are rounded to whole seconds of the clock. So many leases are checked at
 * the same moment, and their checkpoints can share one command.
 */
#include <assert.h>

#include "kv_propose.h"
#include "lessor_inside.h"

#define CLOCK_STEP_MS_MAX 500u
#define FIRST_CHECK_MS 2000u
/* Nobody waits for a pass over all leases that has not advanced for this long. */
#define PASS_STALL_MS 1000u

/* Advances the clock of leases, by CLOCK_STEP_MS_MAX at most. It is called in each turn that has
 * work, such as a tick. It is also called when a lease begins, so that the time since the last turn
 * is not charged to that lease. */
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

/* ---- checkpoints ----
 *
 * Writes the remaining time of leases into the log. A lease gets a checkpoint when half of its time
 * has passed, and when another member asks for one. All leases get one before another member leads.
 *
 *     checkpoint_ids --> lease_checkpoint, one command for many leases
 */

static void on_checkpoint(void *argument, int error, decree_slot, void *)
{
    struct lessor *lessor = argument;

    assert(lessor->checkpoints_under_way > 0);
    if (lessor_checkpoints_wait(lessor))
        lessor_wake(lessor);
    lessor->checkpoints_under_way--;
    if (error != 0) { /* The member is stopping, or waits for a repair. */
        lessor->checkpointing_all = false;
        lessor->checkpoint_count = 0;
    }
    if (lessor->checkpointing_all)
        lessor_wake(lessor);
}

/* Proposes the remaining times of these leases, in one command if the backend allows its size.
 * Returns false if the backend did not take them all. */
static bool propose_checkpoint(struct lessor *lessor, const struct command_lease_grant *leases,
                               size_t count)
{
    const struct command command = {.op = COMMAND_LEASE_CHECKPOINT,
                                    .u.checkpoint = {.stamp = kv_lease_stamp(lessor_kv(lessor)),
                                                     .leases = leases,
                                                     .lease_count = count}};
    int error = kv_offer(lessor->backend, &command, on_checkpoint, lessor);

    if (error == DECREE_TOO_LARGE && count > 1)
        return propose_checkpoint(lessor, leases, count / 2) &&
               propose_checkpoint(lessor, leases + count / 2, count - count / 2);
    if (error == 0)
        lessor->checkpoints_under_way++;
    return error == 0;
}

/* Computes the lease's remaining time in whole seconds. It is rounded up, so that the lease
 * never ends early. Returns false if the lease is unknown, or is being revoked. */
static bool read_remaining(const struct lessor *lessor, const struct lease_entry *entry,
                           struct kv_lease *ret_lease, struct command_lease_grant *ret_left)
{
    if (entry == NULL || entry->is_revoked ||
        !kv_lease(lessor_kv(lessor), entry->by_id.id, ret_lease))
        return false;
    *ret_left = (struct command_lease_grant){entry->by_id.id,
                                             (uint64_t)lessor_seconds_left(lessor, ret_lease) + 1};
    return true;
}

static void propose_added(struct lessor *lessor)
{
    struct command_lease_grant leases[LESSOR_CHECKPOINTS_MAX];
    struct kv_lease lease;
    size_t count = 0;

    if ((lessor->checkpoints_left == 0 && !lessor->checkpointing_all) ||
        lessor_checkpoints_wait(lessor))
        return;
    for (size_t i = 0; i < lessor->checkpoint_count; i++)
        count += read_remaining(lessor, lease_table_find(&lessor->table, lessor->checkpoint_ids[i]),
                                &lease, &leases[count]);
    if (count > 0) {
        if (!propose_checkpoint(lessor, leases, count))
            return;
        lessor->checkpoints_left -= !lessor->checkpointing_all;
    }
    lessor->checkpoint_count = 0;
}

bool lessor_add_checkpoint(struct lessor *lessor, int64_t id)
{
    if (lessor->checkpoint_count == LESSOR_CHECKPOINTS_MAX)
        return false;
    lessor->checkpoint_ids[lessor->checkpoint_count++] = id;
    return true;
}

bool lessor_want_checkpoint(struct lessor *lessor, int64_t id)
{
    if (lessor->checkpoint_count == LESSOR_CHECKPOINTS_MAX)
        propose_added(lessor);
    return lessor_add_checkpoint(lessor, id);
}

/* ---- all leases ---- */

/* Returns true if the next leader would give the lease more time than it has left. */
static bool needs_checkpoint(const struct lessor *lessor, const struct lease_entry *entry)
{
    struct command_lease_grant left;
    struct kv_lease lease;

    return read_remaining(lessor, entry, &lease, &left) &&
           (int64_t)left.seconds + lessor->slack_seconds <
               (lease.remaining > 0 ? lease.remaining : lease.granted);
}

/* While all leases are being checkpointed, this adds the leases of the next slice of the table
 * to the command. If the command fills up in the middle of a bucket, the next call repeats that
 * bucket. Some leases may then be added twice. */
static void add_some_of_all(struct lessor *lessor)
{
    size_t end = lessor->next_bucket + LESSOR_BUCKETS_PER_TURN;

    for (; lessor->next_bucket < lessor->table.bucket_count && lessor->next_bucket < end;
         lessor->next_bucket++)
        for (const struct lease_entry *entry =
                 lease_entry_of(id_table_chain(&lessor->table, lessor->next_bucket));
             entry != NULL; entry = lease_entry_of(entry->by_id.next))
            if (needs_checkpoint(lessor, entry) && !lessor_want_checkpoint(lessor, entry->by_id.id))
                return;
    lessor->checkpointing_all = lessor->next_bucket < lessor->table.bucket_count;
    if (lessor->checkpointing_all)
        lessor_wake(lessor);
}

void lessor_propose_checkpoints(struct lessor *lessor)
{
    size_t bucket = lessor->next_bucket;

    assert(lessor->state == LESSOR_LEADS);
    if (lessor->checkpointing_all)
        add_some_of_all(lessor);
    if (lessor->next_bucket != bucket)
        lessor->pass_moved_ms = lessor_clock_ms(lessor);
    propose_added(lessor);
}

void lessor_checkpoint_all(struct lessor *lessor)
{
    lessor->checkpointing_all = lessor->state == LESSOR_LEADS;
    lessor->next_bucket = 0;
    lessor->slack_seconds = 0;
    lessor->pass_moved_ms = lessor_clock_ms(lessor);
    lessor_wake(lessor);
}

void lessor_checkpoint_stale(struct lessor *lessor)
{
    if (lessor->state != LESSOR_LEADS || lessor->checkpointing_all || lessor->table.count == 0)
        return;
    lessor_checkpoint_all(lessor);
    lessor->slack_seconds = 1;
}

bool lessor_awaits_checkpoints(const struct lessor *lessor)
{
    return lessor->state == LESSOR_LEADS &&
           lessor_clock_ms(lessor) - lessor->pass_moved_ms < PASS_STALL_MS &&
           (lessor->checkpointing_all || lessor->checkpoint_count > 0 ||
            lessor->checkpoints_under_way > 0);
}
