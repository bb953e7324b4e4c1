/* SPDX-License-Identifier: MIT */
/* lessor_lead.c -- what a leader does in each turn.
 *
 *     the wheel --> leases to check --> half of the time has passed: a checkpoint
 *                                  \--> it has ended ----,
 *     new renewals --------------------------------------+--> a proof is asked for
 *
 *     the proof arrives --> renewals are done, ended leases are revoked by the log
 */
#include <assert.h>

#include "kv_propose.h"
#include "lessor_inside.h"

#define PROOF_SHARED_MS 50u    /* how long a proof serves later renewals */
#define EXPIRIES_OPEN_MAX 256u /* so that turns stay short, and writes of clients come between */

/* ---- the wheel ---- */

/* The lease may need a checkpoint. Then it is checked again. */
static void checkpoint_lease(struct lessor *lessor, struct lease_entry *entry)
{
    uint64_t check_ms;

    if (lessor_want_checkpoint(lessor, entry->id))
        check_ms = lessor_next_check_ms(lessor, entry->ends_ms, lessor_first_check_ms(lessor));
    else
        check_ms = lessor->now_ms + LESSOR_TICK_MS +
                   lessor_checkpoint_delay_ms(lessor->postponed_count++);
    if (check_ms > entry->ends_ms)
        check_ms = entry->ends_ms;
    deadline_arm(&lessor->wheel, &entry->deadline, check_ms);
}

static void check_lease(void *context, struct deadline *deadline)
{
    struct lessor *lessor = context;
    struct lease_entry *entry = list_owner(deadline, struct lease_entry, deadline);

    if (entry->ends_ms > lessor->now_ms) {
        checkpoint_lease(lessor, entry);
        return;
    }
    entry->has_ended = true;
    list_append(&lessor->ended, &deadline->link);
}

/* ---- expiries ---- */

/* If the store refuses the command, the lessor knows something that is not so, and begins again. */
static void on_expired(void *argument, int error, decree_slot slot, void *result)
{
    struct lessor *lessor = argument;
    const struct kv_result *outcome = result;

    (void)slot;
    assert(lessor->expiries_open > 0);
    lessor->expiries_open--;
    if (error == 0 && !list_alone(&lessor->ended))
        lessor_wake(lessor);
    if (error != 0 || (outcome->error != KV_OK && outcome->error != KV_LEASE_NOT_FOUND))
        lessor->must_begin_again = true;
}

static bool can_expire(const struct lessor *lessor)
{
    return lessor->expiries_open < EXPIRIES_OPEN_MAX && !list_alone(&lessor->ended);
}

static void expire_ended(struct lessor *lessor)
{
    while (can_expire(lessor)) {
        struct lease_entry *entry = list_owner(lessor->ended.next, struct lease_entry,
                                               deadline.link);
        const struct command command = {
            .op = COMMAND_LEASE_EXPIRE,
            .u.lease_expire = {entry->id, kv_lease_stamp(lessor_kv(lessor))}};

        if (kv_offer(lessor->backend, &command, on_expired, lessor) != 0)
            return;
        lessor->expiries_open++;
        lessor_clear_deadline(lessor, entry);
        entry->is_revoked = true;
    }
}

/* ---- proofs ---- */

/* The error is LOST: the member stops. */
static void on_proof(void *argument, int error, decree_slot slot, void *result)
{
    struct lessor *lessor = argument;

    (void)error;
    (void)slot;
    (void)result;
    lessor->proof = LESSOR_PROOF_ARRIVED;
    lessor_wake(lessor);
}

static void ask_for_proof(struct lessor *lessor)
{
    if (lessor->proof != LESSOR_PROOF_NONE ||
        (list_alone(&lessor->new_renewals) && !can_expire(lessor)))
        return;
    if (lessor->backend->ops->read(lessor->backend, on_proof, lessor) != 0)
        return;
    lessor->proof = LESSOR_PROOF_ASKED;
    lessor->proof_asked_ms = lessor->clock_ms;
    list_move_all(&lessor->unproven_renewals, &lessor->new_renewals);
}

/* This member led when the proof was asked for. If that is long ago another one may lead by now,
 * and may have counted the leases' time without these renewals; so they go through the log. */
static void use_proof(struct lessor *lessor)
{
    lessor->proof = LESSOR_PROOF_NONE;
    lessor->proven_ms = lessor->proof_asked_ms;
    if (lessor->clock_ms - lessor->proof_asked_ms <= LESSOR_PROOF_MS_MAX)
        lessor_renew_here(lessor, &lessor->unproven_renewals);
    else
        lessor_renew_by_log(lessor, &lessor->unproven_renewals);
    expire_ended(lessor);
}

void lessor_drop_proof(struct lessor *lessor)
{
    if (lessor->proof == LESSOR_PROOF_ARRIVED)
        lessor->proof = LESSOR_PROOF_NONE;
    list_move_all(&lessor->new_renewals, &lessor->unproven_renewals);
}

static bool has_recent_proof(const struct lessor *lessor)
{
    return lessor->proven_ms > 0 && lessor->clock_ms - lessor->proven_ms <= PROOF_SHARED_MS;
}

void lessor_lead(struct lessor *lessor)
{
    assert(lessor->state == LESSOR_LEADS);
    if (lessor->proof == LESSOR_PROOF_ARRIVED)
        use_proof(lessor);
    lessor->postponed_count = 0;
    deadline_wheel_turn(&lessor->wheel, lessor->now_ms, check_lease, lessor);
    lessor_propose_checkpoints(lessor);
    if (has_recent_proof(lessor))
        lessor_renew_here(lessor, &lessor->new_renewals);
    ask_for_proof(lessor);
}
