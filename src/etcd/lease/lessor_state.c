/* SPDX-License-Identifier: MIT */
/* lessor_state.c -- whether this member decides about leases. All steps from one state to another
 * are here.
 *
 *     FOLLOWS   another member decides, or none
 *        |      the backend reports that this member leads: it proposes lease_renew 0
 *     BEGINS    waits for that command
 *        |      it is applied: commands that earlier leaders have under way are void from now on
 *     ARMS      gives each lease a deadline, a slice of the table in each turn
 *        |      all leases have one
 *     LEADS     renews leases, lets them expire, and writes checkpoints (lessor_lead.c)
 *
 *     BEGINS, ARMS, LEADS --> FOLLOWS   has_ended(): it leads no more, or has to begin again
 */
#include "kv_propose.h"
#include "lessor_inside.h"

static bool is_leader(const struct lessor *lessor, uint64_t *ret_term)
{
    struct backend_status status;

    lessor->backend->ops->status(lessor->backend, &status);
    *ret_term = status.term;
    return status.leader_id == lessor->backend->member_id;
}

bool lessor_is_overtaken(const struct lessor *lessor)
{
    return lessor_has_begun(lessor) && kv_leases_begun(lessor_kv(lessor)) != lessor->stamp;
}

static bool has_ended(const struct lessor *lessor, bool leads, uint64_t term)
{
    return !leads || term != lessor->term || lessor->must_begin_again ||
           lessor_is_overtaken(lessor);
}

/* ---- FOLLOWS to BEGINS, BEGINS to ARMS ---- */

/* Returns false when out of memory. */
static bool add_missing_entries(struct lessor *lessor)
{
    struct kv_lease lease;
    size_t at = 0;

    while (kv_next_lease(lessor_kv(lessor), &at, &lease))
        if (lease_table_find(&lessor->table, lease.id) == NULL &&
            lease_table_add(&lessor->table, lease.id) == NULL)
            return false;
    return true;
}

/* The command may belong to an earlier beginning of this member. That makes no difference: what
 * counts is that the store shows all that was in the log before it. */
static void on_begun(void *argument, int error, decree_slot slot, void *result)
{
    struct lessor *lessor = argument;

    (void)slot;
    (void)result;
    if (lessor->state != LESSOR_BEGINS)
        return;
    if (error != 0) {
        lessor->state = LESSOR_FOLLOWS;
        return;
    }
    lessor->state = LESSOR_ARMS;
    lessor_advance_clock(lessor);
    lessor->stamp = kv_leases_begun(lessor_kv(lessor));
    lessor->led_since_ms = lessor->now_ms;
    lessor->next_bucket = 0;
    lessor->entries_missing = lessor->entries_missing && !add_missing_entries(lessor);
    lessor->must_begin_again = lessor->entries_missing;
    lessor->proven_ms = 0;
    lessor->checkpointing_all = false;
    lessor_wake(lessor);
}

static void begin_to_lead(struct lessor *lessor, uint64_t term)
{
    const struct command begin = {.op = COMMAND_LEASE_RENEW, .u.lease_renew = 0};

    lessor->term = term;
    if (kv_offer(lessor->backend, &begin, on_begun, lessor) == 0)
        lessor->state = LESSOR_BEGINS;
}

/* ---- ARMS to LEADS ---- */

/* An earlier leader may have renewed leases by a proof that it had got before this member began. So
 * they get as much more time as such a proof may be old. The first checks are spread, so that no
 * tick has more checkpoints to write than it may. */
static void arm_lease(struct lessor *lessor, struct lease_entry *entry)
{
    struct kv_lease lease;

    if (kv_lease(lessor_kv(lessor), entry->id, &lease)) {
        lessor_set_deadline(lessor, entry, &lease, LESSOR_PROOF_MS_MAX,
                            lessor_first_check_ms(lessor) +
                                lessor_checkpoint_delay_ms(lessor->next_bucket));
        return;
    }
    lessor_clear_deadline(lessor, entry);
    lease_table_remove(&lessor->table, entry);
}

static void arm_some_leases(struct lessor *lessor)
{
    size_t end = lessor->next_bucket + LESSOR_BUCKETS_PER_TURN;

    for (; lessor->next_bucket < lessor->table.bucket_count && lessor->next_bucket < end;
         lessor->next_bucket++)
        for (struct lease_entry *entry = lessor->table.buckets[lessor->next_bucket], *next;
             entry != NULL; entry = next) {
            next = entry->next;
            arm_lease(lessor, entry);
        }
    if (lessor->next_bucket < lessor->table.bucket_count)
        lessor_wake(lessor);
    else
        lessor->state = LESSOR_LEADS;
}

/* Another store may have other leases. Leases that it lacks lose their entries when this member
 * arms all. */
static void check_store(struct lessor *lessor)
{
    if (lessor->store_changes == lessor->backend->store_changes)
        return;
    lessor->store_changes = lessor->backend->store_changes;
    lessor->entries_missing = lessor->must_begin_again = true;
}

void lessor_update_state(struct lessor *lessor)
{
    uint64_t term;
    bool leads = is_leader(lessor, &term);

    check_store(lessor);
    if (has_ended(lessor, leads, term))
        lessor->state = LESSOR_FOLLOWS;
    lessor->must_begin_again = false;
    if (leads && lessor->state == LESSOR_FOLLOWS)
        begin_to_lead(lessor, term);
    if (lessor->state == LESSOR_ARMS)
        arm_some_leases(lessor);
}
