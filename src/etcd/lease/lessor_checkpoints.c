/* SPDX-License-Identifier: MIT */
/* lessor_checkpoints.c -- writes the remaining time of leases into the log: of each when half of it
 * has passed, of those that other members ask for, and of all before another member leads.
 *
 *     checkpoint_ids --> lease_checkpoint, one command for many leases
 */
#include <assert.h>

#include "kv_propose.h"
#include "lessor_inside.h"

static void on_checkpoint(void *argument, int error, decree_slot slot, void *result)
{
    struct lessor *lessor = argument;

    (void)slot;
    (void)result;
    assert(lessor->checkpoints_under_way > 0);
    lessor->checkpoints_under_way--;
    if (error != 0) { /* the member stops */
        lessor->checkpointing_all = false;
        lessor->checkpoint_count = 0;
    }
    if (lessor->checkpointing_all)
        lessor_wake(lessor);
}

/* Returns false if the backend did not take the command. */
static bool propose_checkpoint(struct lessor *lessor, const struct command_lease_grant *leases,
                               size_t count)
{
    const struct command command = {.op = COMMAND_LEASE_CHECKPOINT,
                                    .u.checkpoint = {.stamp = kv_lease_stamp(lessor_kv(lessor)),
                                                     .leases = leases,
                                                     .lease_count = count}};

    if (count == 0)
        return true;
    if (kv_offer(lessor->backend, &command, on_checkpoint, lessor) != 0)
        return false;
    lessor->checkpoints_under_way++;
    lessor->checkpoints_left--;
    return true;
}

/* ret_left: the lease's remaining time in whole seconds, rounded up, so that the lease never ends
 * early. Returns false if the lease is about to end. */
static bool read_remaining(const struct lessor *lessor, const struct lease_entry *entry,
                           struct kv_lease *ret_lease, struct command_lease_grant *ret_left)
{
    if (entry == NULL || entry->is_revoked || !kv_lease(lessor_kv(lessor), entry->id, ret_lease))
        return false;
    *ret_left = (struct command_lease_grant){entry->id,
                                             (uint64_t)lessor_seconds_left(lessor, ret_lease) + 1};
    return true;
}

static void propose_added(struct lessor *lessor)
{
    struct command_lease_grant leases[LESSOR_CHECKPOINTS_MAX];
    struct kv_lease lease;
    size_t count = 0;

    if (lessor->checkpoints_left == 0)
        return;
    for (size_t i = 0; i < lessor->checkpoint_count; i++)
        count += read_remaining(lessor, lease_table_find(&lessor->table, lessor->checkpoint_ids[i]),
                                &lease, &leases[count]);
    if (propose_checkpoint(lessor, leases, count))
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

/* Whether the next leader would give the lease more time than it has left. */
static bool needs_checkpoint(const struct lessor *lessor, const struct lease_entry *entry)
{
    struct command_lease_grant left;
    struct kv_lease lease;

    return read_remaining(lessor, entry, &lease, &left) &&
           (int64_t)left.seconds < (lease.remaining > 0 ? lease.remaining : lease.granted);
}

/* Goes on where the last turn ended. A bucket that does not fit is visited again, so its first
 * leases may be added twice. */
static void add_some_of_all(struct lessor *lessor)
{
    size_t end = lessor->next_bucket + LESSOR_BUCKETS_PER_TURN;

    for (; lessor->next_bucket < lessor->table.bucket_count && lessor->next_bucket < end;
         lessor->next_bucket++)
        for (const struct lease_entry *entry = lessor->table.buckets[lessor->next_bucket];
             entry != NULL; entry = entry->next)
            if (needs_checkpoint(lessor, entry) && !lessor_want_checkpoint(lessor, entry->id))
                return;
    lessor->checkpointing_all = lessor->next_bucket < lessor->table.bucket_count;
    if (lessor->checkpointing_all)
        lessor_wake(lessor);
}

void lessor_propose_checkpoints(struct lessor *lessor)
{
    assert(lessor->state == LESSOR_LEADS);
    if (lessor->checkpointing_all)
        add_some_of_all(lessor);
    propose_added(lessor);
}

void lessor_checkpoint_all(struct lessor *lessor)
{
    lessor->checkpointing_all = lessor->state == LESSOR_LEADS;
    lessor->next_bucket = 0;
    lessor_wake(lessor);
}

bool lessor_has_checkpointed_all(const struct lessor *lessor)
{
    return lessor->state != LESSOR_LEADS ||
           (!lessor->checkpointing_all && lessor->checkpoint_count == 0 &&
            lessor->checkpoints_under_way == 0);
}
