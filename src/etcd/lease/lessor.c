/* SPDX-License-Identifier: MIT */
/* lessor.c -- see lessor.h; lessor_inside.h has the map of the lessor's files. Here it is opened,
 * closed, and gets its turns. */
#include "lessor.h"

#include <assert.h>
#include <stdlib.h>

#include "lessor_inside.h"

#define CLOSE_MS_MAX 500u

/* ---- events of the log ---- */

static void note_event(struct lessor *lessor, struct lease_entry *entry)
{
    entry->last_event = ++lessor->event_count;
    if (entry->has_question)
        lessor_wake(lessor);
    entry->has_question = false;
}

/* The lease was granted, renewed or revoked. */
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
    case LEASE_QUESTIONED: /* if there is no room for the checkpoint, the question comes again */
        if (lessor->state != LESSOR_FOLLOWS && lessor_add_checkpoint(lessor, id))
            lessor_wake(lessor);
        return;
    case LEASE_CHECKPOINTED:
        return;
    }
}

/* ---- turns ---- */

static bool has_work(const struct lessor *lessor)
{
    return lessor->has_work || !list_alone(&lessor->new_renewals) ||
           !list_alone(&lessor->log_renewals);
}

/* What a lessor does in each state; lessor_state.c has the steps between them. */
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
    task_cancel(&lessor->turn);
    if (lessor->is_closing) {
        continue_closing(lessor);
        return;
    }
    lessor_advance_clock(lessor);
    if (!has_work(lessor))
        return;
    lessor->has_work = false;
    lessor_update_state(lessor);
    act_by_state(lessor);
    lessor_propose_renewals(lessor);
    lessor_answer_questions(lessor);
}

static void turn_lessor(struct task *task)
{
    lessor_turn(list_owner(task, struct lessor, turn));
}

void lessor_tick(struct lessor *lessor)
{
    lessor->has_work = true;
    lessor->checkpoints_left = LESSOR_CHECKPOINTS_PER_TICK;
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
    tasks_add_in(tasks, &lessor->tick, LESSOR_TICK_MS);
    lessor->clock_ms = lessor->now_ms = lessor_clock_ms(lessor);
    deadline_wheel_init(&lessor->wheel, lessor->now_ms);
    list_init(&lessor->ended);
    list_init(&lessor->new_renewals);
    list_init(&lessor->unproven_renewals);
    list_init(&lessor->log_renewals);
    list_init(&lessor->renewals_by_age);
    list_init(&lessor->questions);
    kv_stats(lessor_kv(lessor), &stats);
    lessor->entries_missing = stats.leases > 0;
    backend->on_lease_event = on_lease_event;
    backend->lease_context = lessor;
    return lessor;
}

/* ---- closing ---- */

/* A leader waits until all checkpoints are in the log, but not for long. */
static void continue_closing(struct lessor *lessor)
{
    bool waits = !lessor->is_closed && lessor_clock_ms(lessor) < lessor->close_by_ms &&
                 lessor->state == LESSOR_LEADS && !lessor_is_overtaken(lessor);

    if (waits)
        lessor_propose_checkpoints(lessor);
    lessor->is_closed = !waits || lessor_has_checkpointed_all(lessor);
}

void lessor_close(struct lessor *lessor, bool may_wait)
{
    lessor->close_by_ms = may_wait ? lessor_clock_ms(lessor) + CLOSE_MS_MAX : 0;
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
    lessor->backend->on_lease_event = NULL;
    lease_table_release(&lessor->table);
    free(lessor);
}
