/* SPDX-License-Identifier: MIT */
/* lessor.c -- tracks whether this member decides about leases, and lets leases expire if it does.
 * lessor.h explains the design, and lessor_inside.h lists the lessor's files. */
#include "lessor.h"

#include <assert.h>
#include <stdlib.h>

#include "byte_order.h"
#include "checksum.h"
#include "kv_propose.h"
#include "lessor_inside.h"

/* ---- the state ----
 *
 * Whether this member decides about leases. All steps from one state to another
 * are here.
 *
 *     FOLLOWS   another member decides, or none
 *        |      the backend reports that this member leads: it proposes lease_renew 0
 *     BEGINS    waits for that command
 *        |      it is applied: commands that earlier leaders have under way are void from now on
 *     ARMS      gives each lease a deadline, a slice of the table in each turn
 *        |      all leases have one
 *     LEADS     renews leases, lets them expire, and writes checkpoints
 *
 *     BEGINS, ARMS, LEADS --> FOLLOWS   has_ended(): it leads no more, or has to begin again
 */

/* Returns true if this member leads, and has applied all decided commands. Decided commands may
 * be waiting for a repair. The store is then out of date: it may have a revoked lease, or lack a
 * granted one. */
static bool is_leader(struct lessor *lessor, uint64_t *ret_term)
{
    struct backend_status status;

    lessor->backend->ops->status(lessor->backend, &status);
    *ret_term = status.term;
    lessor->leader_id = status.leader_id;
    lessor->applied = status.applied;
    return status.leader_id == lessor->backend->member_id && status.applied >= status.decided;
}

/* Returns true if another member has begun to lead after this one did. The store can show that
 * before this member hears of the new leader. */
static bool lessor_is_overtaken(const struct lessor *lessor)
{
    return lessor_has_begun(lessor) && kv_leases_begun(lessor_kv(lessor)) != lessor->stamp;
}

static bool has_ended(const struct lessor *lessor, bool leads, uint64_t term)
{
    return !leads || term != lessor->term || lessor->must_begin_again ||
           lessor_is_overtaken(lessor);
}

/* ---- FOLLOWS to BEGINS, BEGINS to ARMS ---- */

static void add_missing_entry(void *context, const struct kv_lease *lease)
{
    struct lessor *lessor = context;

    if (lease_table_find(&lessor->table, lease->id) == NULL &&
        lease_table_add(&lessor->table, lease->id) == NULL)
        lessor->must_begin_again = lessor->entries_missing = true;
}

/* Begins to give each lease of the store an entry in the table. This replaces the walk of an earlier
 * term, which may be incomplete. */
static void begin_to_add_entries(struct lessor *lessor)
{
    lease_walk_free(lessor->adding);
    lessor->adding = kv_lease_walk(lessor_kv(lessor), add_missing_entry, lessor);
    lessor->entries_missing = lessor->adding == NULL;
}

/* Handles the completion of lease_renew 0, the command with which a new leader takes over the
 * leases. The completion may belong to a command that this member proposed in an earlier term.
 * That is just as good: all that matters is that the store has applied everything before that
 * command in the log. */
static void on_begun(void *argument, int error, decree_slot, void *)
{
    struct lessor *lessor = argument;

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
    if (lessor->entries_missing)
        begin_to_add_entries(lessor);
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

/* Gives a lease its deadline when this member has become the leader. The old leader may go on
 * renewing the lease for up to LESSOR_PROOF_MS_MAX after it last confirmed its leadership. So
 * the lease gets that much extra time. The first checks of the leases are spread over time, so
 * that no tick has too many lease checkpoints to write. */
static void arm_lease(struct lessor *lessor, struct lease_entry *entry)
{
    struct kv_lease lease;

    if (kv_lease(lessor_kv(lessor), entry->by_id.id, &lease)) {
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

    if (lessor->adding != NULL && lease_walk_some(lessor->adding)) {
        lessor_wake(lessor);
        return;
    }
    lease_walk_free(lessor->adding);
    lessor->adding = NULL;
    for (; lessor->next_bucket < lessor->table.bucket_count && lessor->next_bucket < end;
         lessor->next_bucket++)
        for (struct lease_entry *
                 entry = lease_entry_of(id_table_chain(&lessor->table, lessor->next_bucket)),
                *next;
             entry != NULL; entry = next) {
            next = lease_entry_of(entry->by_id.next);
            arm_lease(lessor, entry);
        }
    if (lessor->next_bucket < lessor->table.bucket_count)
        lessor_wake(lessor);
    else if (!lessor->must_begin_again)
        lessor->state = LESSOR_LEADS;
}

/* Makes the lessor start over if the store was replaced, because the new store may have other
 * leases. arm_lease() later removes the entries of leases that the new store lacks. */
static void check_store(struct lessor *lessor)
{
    if (lessor->store_changes == lessor->backend->store_changes)
        return;
    lessor->store_changes = lessor->backend->store_changes;
    lessor->entries_missing = lessor->must_begin_again = true;
}

/* Makes the transitions between the lessor's states that are due. */
static void lessor_update_state(struct lessor *lessor)
{
    uint64_t term;
    bool leads = is_leader(lessor, &term);

    check_store(lessor);
    /* While another server is the master of the data, only that server may end leases, so the
     * lessor does not lead. Leases then also enter the store without a call of on_lease_event(),
     * so the table may lack them. */
    if (kv_custody(lessor_kv(lessor))->has_other_master) {
        lessor->entries_missing = true;
        leads = false;
    }
    if (has_ended(lessor, leads, term))
        lessor->state = LESSOR_FOLLOWS;
    lessor->must_begin_again = false;
    if (leads && lessor->state == LESSOR_FOLLOWS)
        begin_to_lead(lessor, term);
    if (lessor->state == LESSOR_ARMS)
        arm_some_leases(lessor);
}

/* ---- leading ----
 *
 * What a leader does in each turn.
 *
 *     the wheel --> leases to check --> half of the time has passed: a checkpoint
 *                                  \--> it has ended ----,
 *     new renewals --------------------------------------+--> a proof is asked for
 *
 *     the proof arrives --> renewals are done, ended leases are revoked by the log
 */

/* After a linearizable read has confirmed this member's leadership, renewals need no further
 * read for this long. */
#define PROOF_SHARED_MS 50u
/* At most this many commands that revoke expired leases are under way at a time. That keeps
 * turns short, and lets the writes of clients get into the log between those commands. */
#define EXPIRIES_OPEN_MAX 256u

/* ---- the timer wheel ---- */

/* Asks for the lease's remaining time to be written to the log (a lease checkpoint), and schedules
 * the lease's next check. */
static void checkpoint_lease(struct lessor *lessor, struct lease_entry *entry)
{
    uint64_t check_ms;

    if (lessor_want_checkpoint(lessor, entry->by_id.id))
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

/* Checks a slice of the leases that are due. The wheel waits for the checkpoints under way, but only
 * until the next tick, because it also finds the leases that have ended. */
static void check_some_leases(struct lessor *lessor)
{
    if (lessor_checkpoints_wait(lessor) && !lessor->log_is_slow)
        return;
    if (deadline_wheel_turn_some(&lessor->wheel, lessor->now_ms, LESSOR_CHECKS_PER_TURN,
                                 check_lease, lessor))
        lessor_wake(lessor);
    else
        lessor->postponed_count = 0;
}

/* ---- expiries ---- */

/* Handles the completion of a command that revokes an expired lease. If the store has refused it,
 * the lessor's data are wrong, so it starts over as a new leader would. */
static void on_expired(void *argument, int error, decree_slot, void *result)
{
    struct lessor *lessor = argument;
    const struct kv_result *outcome = result;

    assert(lessor->expiries_open > 0);
    lessor->expiries_open--;
    task_cancel(&lessor->room);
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
            .u.lease_expire = {entry->by_id.id, kv_lease_stamp(lessor_kv(lessor))}};

        if (kv_offer(lessor->backend, &command, on_expired, lessor) != 0) {
            tasks_poll(lessor->tasks, &lessor->room);
            return;
        }
        lessor->expiries_open++;
        lessor_clear_deadline(lessor, entry);
        entry->is_revoked = true;
    }
}

/* ---- reads that prove that this member still leads ---- */

/* Completes the linearizable read that proves this member's leadership. The only possible error
 * is LOST, which means that the member is stopping or cannot apply its commands yet. The next
 * turn detects both cases by itself, so the error is ignored. */
static void on_proof(void *argument, int, decree_slot, void *)
{
    struct lessor *lessor = argument;

    lessor->proof = LESSOR_PROOF_ARRIVED;
    lessor_wake(lessor);
}

/* Starts a linearizable read to prove this member's leadership, if renewals or expiries need
 * that. No read is started for expiries while they wait for room in the backend. The read may
 * complete at once, so the lessor would otherwise spin. */
static void ask_for_proof(struct lessor *lessor)
{
    bool expires = can_expire(lessor) && !task_is_queued(&lessor->room);

    if (lessor->proof != LESSOR_PROOF_NONE || (list_alone(&lessor->new_renewals) && !expires))
        return;
    if (lessor->backend->ops->read(lessor->backend, on_proof, lessor) != 0)
        return;
    lessor->proof = LESSOR_PROOF_ASKED;
    lessor->proof_asked_ms = lessor->clock_ms;
    list_move_all(&lessor->unproven_renewals, &lessor->new_renewals);
}

/* Renews and expires the leases that have waited for the proof of leadership. The proof only
 * shows that this member led when the read began. If that was long ago, another member may lead
 * by now, and it would not learn of renewals made here. In that case the renewals go through the
 * log. */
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

/* Discards a proof of leadership that has arrived while this member does not lead. The renewals
 * that waited for it go back to the list of new renewals. */
static void lessor_drop_proof(struct lessor *lessor)
{
    if (lessor->proof == LESSOR_PROOF_ARRIVED)
        lessor->proof = LESSOR_PROOF_NONE;
    list_move_all(&lessor->new_renewals, &lessor->unproven_renewals);
}

static bool has_recent_proof(const struct lessor *lessor)
{
    return lessor->proven_ms > 0 && lessor->clock_ms - lessor->proven_ms <= PROOF_SHARED_MS;
}

/* Does the work of one turn while this member leads. */
static void lessor_lead(struct lessor *lessor)
{
    assert(lessor->state == LESSOR_LEADS);
    if (lessor->proof == LESSOR_PROOF_ARRIVED)
        use_proof(lessor);
    check_some_leases(lessor);
    lessor_propose_checkpoints(lessor);
    if (has_recent_proof(lessor))
        lessor_renew_here(lessor, &lessor->new_renewals);
    ask_for_proof(lessor);
}

/* ---- events of the log ---- */

static void note_event(struct lessor *lessor, struct lease_entry *entry)
{
    entry->last_event = ++lessor->event_count;
    if (entry->has_question)
        lessor_wake(lessor);
    entry->has_question = false;
}

/* Updates a lease's entry after it was granted, renewed or revoked. */
static void update_entry(struct lessor *lessor, int64_t id, struct lease_entry *entry,
                         enum lease_event event)
{
    struct kv_lease lease;

    if (!kv_lease(lessor_kv(lessor), id, &lease)) {
        if (entry == NULL)
            return;
        lessor_clear_deadline(lessor, entry);
        lease_table_remove(&lessor->table, entry);
        return;
    }
    if (entry == NULL)
        entry = lease_table_add(&lessor->table, id);
    if (entry == NULL)
        lessor->must_begin_again = lessor->entries_missing = true;
    else if (event == LEASE_RENEWED)
        lessor_restart_deadline(lessor, entry, &lease);
}

static void on_lease_event(void *context, int64_t id, enum lease_event event)
{
    struct lessor *lessor = context;
    struct lease_entry *entry = lease_table_find(&lessor->table, id);

    lessor_advance_clock(lessor);
    if (event != LEASE_QUESTIONED && entry != NULL)
        note_event(lessor, entry);
    switch (event) {
    case LEASE_RENEWED:
    case LEASE_ENDED:
        update_entry(lessor, id, entry, event);
        return;
    /* Another member asks for the lease's remaining time, and the leader answers with a checkpoint.
     * If the next checkpoint command is full, that member will ask again. */
    case LEASE_QUESTIONED:
        if (lessor->state != LESSOR_FOLLOWS && lessor_add_checkpoint(lessor, id))
            lessor_wake(lessor);
        return;
    case LEASE_CHECKPOINTED:
        return;
    }
}

static void on_lease_message(void *context, uint64_t member_id, const struct decree_value *value)
{
    struct lessor *lessor = context;
    struct lessor_message message;

    if (lessor->is_closing || !lessor_decode(value, &message))
        return;
    if (message.kind == LESSOR_ANSWER)
        lessor_take_answer(lessor, &message);
    else
        lessor_take_errand(lessor, member_id, &message);
}

/* ---- turns ---- */

static bool has_work(const struct lessor *lessor)
{
    return lessor->has_work || !list_alone(&lessor->new_renewals) ||
           !list_alone(&lessor->log_renewals) || lessor->told_batch != nullptr ||
           !list_alone(&lessor->errands);
}

/* Does the work of one turn that belongs to the lessor's present state. */
static void act_by_state(struct lessor *lessor)
{
    switch (lessor->state) {
    case LESSOR_FOLLOWS:
        lessor_drop_proof(lessor);
        lessor_renew_by_log(lessor, &lessor->new_renewals);
        lessor->checkpoint_count = 0;
        return;
    case LESSOR_BEGINS:
    case LESSOR_ARMS: /* renewals wait until this member leads */
        lessor_drop_proof(lessor);
        return;
    case LESSOR_LEADS:
        lessor_lead(lessor);
        return;
    }
}

static void continue_closing(struct lessor *lessor);

void lessor_turn(struct lessor *lessor)
{
    if (!has_work(lessor) && !lessor->is_closing)
        return;
    task_cancel(&lessor->turn);
    if (lessor->is_closing) {
        continue_closing(lessor);
        return;
    }
    lessor_advance_clock(lessor);
    lessor->has_work = false;
    lessor_update_state(lessor);
    act_by_state(lessor);
    lessor_propose_renewals(lessor);
    lessor_answer_questions(lessor);
    lessor_serve_errands(lessor);
}

static void turn_lessor(struct task *task)
{
    lessor_turn(list_owner(task, struct lessor, turn));
}

static void look_for_room(struct task *task)
{
    lessor_wake(list_owner(task, struct lessor, room));
}

void lessor_tick(struct lessor *lessor)
{
    lessor->has_work = true;
    lessor->checkpoints_left = LESSOR_CHECKPOINTS_PER_TICK;
    lessor->log_is_slow = lessor_checkpoints_wait(lessor);
    lessor_report_late_renewals(lessor);
}

static void tick_lessor(struct task *task)
{
    struct lessor *lessor = list_owner(task, struct lessor, tick);

    tasks_add_in(lessor->tasks, task, LESSOR_TICK_MS);
    lessor_tick(lessor);
    lessor_turn(lessor);
}

/* ---- opening ---- */

struct lessor *lessor_new(struct backend *backend, struct tasks *tasks, uint64_t seed,
                          uint32_t late_ms)
{
    struct lessor *lessor = calloc(1, sizeof(*lessor));
    struct kv_stats stats;

    if (lessor == NULL)
        return NULL;
    lessor->backend = backend;
    lessor->tasks = tasks;
    lessor->late_ms = late_ms;
    lessor->table.seed = seed;
    task_init(&lessor->turn, turn_lessor, NULL);
    task_init(&lessor->tick, tick_lessor, NULL);
    task_init(&lessor->room, look_for_room, NULL);
    tasks_add_in(tasks, &lessor->tick, LESSOR_TICK_MS);
    lessor->clock_ms = lessor->now_ms = lessor_clock_ms(lessor);
    deadline_wheel_init(&lessor->wheel, lessor->now_ms);
    list_init(&lessor->ended);
    list_init(&lessor->new_renewals);
    list_init(&lessor->unproven_renewals);
    list_init(&lessor->log_renewals);
    list_init(&lessor->renewals_by_age);
    list_init(&lessor->questions);
    list_init(&lessor->errands);
    lessor->number = checksum(&(uint64_t){little_endian(seed)}, sizeof(uint64_t), 0);
    kv_stats(lessor_kv(lessor), &stats);
    lessor->entries_missing = stats.leases > 0;
    backend->on_lease_event = on_lease_event;
    backend->on_lease_message = on_lease_message;
    backend->lease_context = lessor;
    return lessor;
}

/* ---- closing ---- */

/* Continues closing. A leader waits until the remaining times of all leases are in the log. */
static void continue_closing(struct lessor *lessor)
{
    bool waits = !lessor->is_closed && lessor->may_wait && lessor->state == LESSOR_LEADS &&
                 !lessor_is_overtaken(lessor);

    if (waits)
        lessor_propose_checkpoints(lessor);
    lessor->is_closed = !waits || !lessor_awaits_checkpoints(lessor);
}

void lessor_close(struct lessor *lessor, bool may_wait)
{
    lessor->may_wait = may_wait;
    lessor_drop_questions(lessor);
    lessor_drop_renewals(lessor);
    lessor_checkpoint_all(lessor);
    lessor->is_closing = true;
    continue_closing(lessor);
}

bool lessor_is_closed(const struct lessor *lessor)
{
    return lessor->is_closed;
}

void lessor_free(struct lessor *lessor)
{
    if (lessor == NULL)
        return;
    assert(list_alone(&lessor->new_renewals));
    assert(list_alone(&lessor->questions));
    task_cancel(&lessor->turn);
    task_cancel(&lessor->tick);
    task_cancel(&lessor->room);
    lessor->backend->on_lease_event = NULL;
    lessor->backend->on_lease_message = nullptr;
    lessor_free_errands(lessor);
    lease_walk_free(lessor->adding);
    lease_table_release(&lessor->table);
    free(lessor);
}
