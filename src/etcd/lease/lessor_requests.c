/* SPDX-License-Identifier: MIT */
/* lessor_requests.c -- renews leases, and answers requests for their remaining time. A member that
 * is proven to lead renews leases by itself. Otherwise they are renewed in batches, by a message
 * to the leader or through the log. */
#include <stdlib.h>

#include "kv_propose.h"
#include "lessor_inside.h"

static void finish_renewal(struct lease_renewal *renewal, int error, int64_t seconds)
{
    list_remove(&renewal->link);
    list_remove(&renewal->age_link);
    renewal->done(renewal, error, seconds);
}

static struct lease_renewal *first_renewal(const struct list_link *renewals)
{
    return list_owner(renewals->next, struct lease_renewal, link);
}

void lessor_renew(struct lessor *lessor, struct lease_renewal *renewal)
{
    renewal->lessor = lessor;
    renewal->since_ms = lessor->now_ms;
    list_init(&renewal->link);
    list_init(&renewal->age_link);
    list_append(&lessor->new_renewals, &renewal->link);
    list_append(&lessor->renewals_by_age, &renewal->age_link);
    lessor_wake(lessor);
}

/* ---- in batches ---- */

struct renewal_batch {
    struct lessor *lessor;
    struct list_link renewals;
    bool has_errand;
    /* These describe a batch that was sent as a message. */
    uint64_t told_id, told_ms, number;
    bool is_answered;
    uint64_t leader_applied;
    size_t count;
    int64_t ids[]; /* An answer replaces them by the seconds. */
};

/* Completes a batch's renewals. The command has renewed each lease that exists, so the store shows
 * their results. */
static void finish_batch(struct renewal_batch *batch, int error)
{
    struct lessor *lessor = batch->lessor;

    lessor->has_batch = false;
    while (!list_alone(&batch->renewals)) {
        struct lease_renewal *renewal = first_renewal(&batch->renewals);
        struct kv_lease lease = {0};

        if (error == 0)
            (void)kv_lease(lessor_kv(lessor), renewal->id, &lease);
        finish_renewal(renewal, error, lease.granted);
    }
    free(batch);
    lessor_wake(lessor);
}

static void on_batch_applied(void *argument, int error, decree_slot, void *result)
{
    const struct kv_result *outcome = result;

    finish_batch(argument, error == 0 && outcome->error == KV_NOT_MASTER ? DECREE_LOST : error);
}

/* Moves as many waiting renewals into a new batch as one command may have. Returns NULL when out of
 * memory. */
static struct renewal_batch *take_batch(struct lessor *lessor)
{
    struct renewal_batch *batch = malloc(sizeof(*batch) + LESSOR_BATCH_MAX * sizeof(batch->ids[0]));

    if (batch == NULL)
        return NULL;
    *batch = (struct renewal_batch){.lessor = lessor};
    list_init(&batch->renewals);
    while (!list_alone(&lessor->log_renewals) && batch->count < LESSOR_BATCH_MAX) {
        struct lease_renewal *renewal = first_renewal(&lessor->log_renewals);

        batch->ids[batch->count++] = renewal->id;
        batch->has_errand |= renewal->is_errand;
        list_remove(&renewal->link);
        list_append(&batch->renewals, &renewal->link);
    }
    return batch;
}

/* Puts a batch's renewals back into the queue, ahead of those that have come since. */
static void return_batch(struct lessor *lessor, struct renewal_batch *batch)
{
    list_move_all(&batch->renewals, &lessor->log_renewals);
    list_move_all(&lessor->log_renewals, &batch->renewals);
    lessor->has_batch = false;
    lessor->told_batch = nullptr;
    free(batch);
}

static bool tell_batch(struct lessor *lessor, struct renewal_batch *batch)
{
    const struct lessor_message request = {
        .kind = LESSOR_RENEWALS, .number = ++lessor->number, .count = batch->count};

    if (batch->has_errand || !lessor_send(lessor, lessor->leader_id, &request, batch->ids))
        return false;
    batch->told_id = lessor->leader_id;
    batch->told_ms = lessor->now_ms;
    batch->number = request.number;
    lessor->told_batch = batch;
    lessor->has_batch = true;
    return true;
}

static bool awaits_answer(const struct lessor *lessor, uint64_t told_id, uint64_t told_ms)
{
    return told_id == lessor->leader_id && lessor->now_ms - told_ms < LESSOR_ANSWER_MS;
}

/* Completes the batch that was sent as a message, if it can. Returns true if it gives the message up,
 * and has queued the renewals again. */
static bool follow_told_batch(struct lessor *lessor, struct renewal_batch *batch)
{
    bool is_done = batch->is_answered && lessor->applied >= batch->leader_applied;

    if (!is_done && awaits_answer(lessor, batch->told_id, batch->told_ms))
        return false;
    for (size_t i = 0; is_done && i < batch->count; i++)
        finish_renewal(first_renewal(&batch->renewals), 0, batch->ids[i]);
    return_batch(lessor, batch);
    return !is_done;
}

void lessor_propose_renewals(struct lessor *lessor)
{
    struct command command = {.op = COMMAND_LEASE_RENEWALS};
    bool has_failed = lessor->told_batch != nullptr &&
                      follow_told_batch(lessor, lessor->told_batch);
    struct renewal_batch *batch;
    int error;

    if (lessor->has_batch || list_alone(&lessor->log_renewals))
        return;
    batch = take_batch(lessor);
    if (batch == NULL)
        return; /* Out of memory. Each turn retries, until the renewals time out. */
    if (!has_failed && tell_batch(lessor, batch))
        return;
    command.u.lease_ids = (struct command_ids){.ids = batch->ids, .id_count = batch->count};
    lessor->has_batch = true;
    error = kv_offer(lessor->backend, &command, on_batch_applied, batch);
    if (error == DECREE_FULL)
        return_batch(lessor, batch);
    else if (error != 0)
        finish_batch(batch, error);
}

static void renew_one_by_log(struct lessor *lessor, struct lease_renewal *renewal)
{
    list_remove(&renewal->link);
    if (renewal->id == 0) /* No lease has the id 0. */
        finish_renewal(renewal, 0, 0);
    else
        list_append(&lessor->log_renewals, &renewal->link);
}

void lessor_renew_by_log(struct lessor *lessor, struct list_link *renewals)
{
    struct list_link taken;

    list_init(&taken);
    list_move_all(&taken, renewals);
    while (!list_alone(&taken))
        renew_one_by_log(lessor, first_renewal(&taken));
}

/* ---- at the leader, without the log ---- */

/* Returns true if the renewal must go through the log. That is so if the log has recorded a
 * remaining time for the lease, or is about to. A renewal in the leader's memory would not
 * cancel that record. */
static bool needs_log(const struct lessor *lessor, const struct lease_entry *entry,
                      const struct kv_lease *lease)
{
    return entry == NULL || entry->is_revoked || lease->remaining > 0 ||
           lessor->checkpoints_under_way > 0;
}

/* Renews a lease at the leader. `is_new` means that the request arrived after the last proof of
 * leadership began. If the store lacks the lease of such a request, a newer leader may have
 * granted it since that proof. So the renewal waits for a new proof before it reports the lease
 * as missing. */
static void renew_one_here(struct lessor *lessor, struct lease_renewal *renewal, bool is_new)
{
    struct lease_entry *entry = lease_table_find(&lessor->table, renewal->id);
    struct kv_lease lease;
    bool exists = kv_lease(lessor_kv(lessor), renewal->id, &lease);

    if (!exists && is_new) {
        list_remove(&renewal->link);
        list_append(&lessor->new_renewals, &renewal->link);
    } else if (!exists) {
        finish_renewal(renewal, 0, 0);
    } else if (needs_log(lessor, entry, &lease)) {
        renew_one_by_log(lessor, renewal);
    } else {
        lessor_restart_deadline(lessor, entry, &lease);
        finish_renewal(renewal, 0, lease.granted);
    }
}

void lessor_renew_here(struct lessor *lessor, struct list_link *renewals)
{
    struct list_link taken;

    list_init(&taken);
    list_move_all(&taken, renewals);
    while (!list_alone(&taken))
        renew_one_here(lessor, first_renewal(&taken), renewals == &lessor->new_renewals);
}

/* ---- renewals that time out or are dropped ---- */

void lessor_report_late_renewals(struct lessor *lessor)
{
    while (!list_alone(&lessor->renewals_by_age)) {
        struct lease_renewal *oldest = list_owner(lessor->renewals_by_age.next,
                                                  struct lease_renewal, age_link);

        if (oldest->since_ms + lessor->late_ms > lessor->now_ms)
            return;
        list_remove(&oldest->age_link);
        oldest->late(oldest);
    }
}

void lessor_drop_renewals(struct lessor *lessor)
{
    if (lessor->told_batch != nullptr)
        return_batch(lessor, lessor->told_batch);
    list_move_all(&lessor->new_renewals, &lessor->unproven_renewals);
    list_move_all(&lessor->new_renewals, &lessor->log_renewals);
    while (!list_alone(&lessor->new_renewals))
        finish_renewal(first_renewal(&lessor->new_renewals), DECREE_LOST, 0);
}

/* ---- questions ----
 *
 * Calls that ask how much time a lease has left.
 *
 *     this member leads:    it answers at once
 *     another member does:  a message to it --> its answer
 *     that fails:           lease_question to the log --> the leader's checkpoint is applied --> the answer
 *
 * Any other event of the log about the lease answers the question as well.
 */

#define QUESTIONS_PER_COMMAND 1000u
#define ASK_AGAIN_MS 1000u

static void finish_question(struct lease_question *question, int error, int64_t seconds)
{
    list_remove(&question->link);
    question->done(question, error, seconds);
}

void lessor_ask(struct lessor *lessor, struct lease_question *question)
{
    if (lessor->is_closing) {
        question->done(question, DECREE_LOST, 0);
        return;
    }
    question->since_ms = lessor->now_ms;
    question->asked_ms = question->told_id = 0;
    question->is_answered = false;
    list_init(&question->link);
    list_append(&lessor->questions, &question->link);
    lessor_wake(lessor);
}

void lessor_drop_questions(struct lessor *lessor)
{
    while (!list_alone(&lessor->questions))
        finish_question(list_owner(lessor->questions.next, struct lease_question, link),
                        DECREE_LOST, 0);
}

/* ---- answers ---- */

/* Returns true if a command about the lease was applied since its remaining time was asked for
 * through the log. */
static bool has_news(const struct lessor *lessor, const struct lease_question *question)
{
    const struct lease_entry *entry = lease_table_find(&lessor->table, question->id);

    return question->asked_ms != 0 && entry != NULL && entry->last_event > question->event_count;
}

/* Answers a request for a lease's remaining time. Returns false if the request must go on
 * waiting. The answer is the number of whole seconds that are surely left. The log records a
 * time that is rounded up, so a follower answers with that time minus one. Without such a record
 * it answers with the full time minus one. */
static bool answer_question(struct lessor *lessor, struct lease_question *question)
{
    struct kv_lease lease;

    if (!kv_lease(lessor_kv(lessor), question->id, &lease))
        finish_question(question, 0, -1);
    else if (question->is_answered)
        finish_question(question, 0,
                        question->seconds < lease.granted ? question->seconds : lease.granted - 1);
    else if (lessor->state == LESSOR_LEADS)
        finish_question(question, 0, lessor_seconds_left(lessor, &lease));
    else if (has_news(lessor, question))
        finish_question(question, 0, (lease.remaining > 0 ? lease.remaining : lease.granted) - 1);
    else if (lessor->now_ms - question->since_ms >= lessor->late_ms)
        finish_question(question, LESSOR_LATE, 0);
    else
        return false;
    return true;
}

void lessor_take_answer(struct lessor *lessor, const struct lessor_message *answer)
{
    struct renewal_batch *batch = lessor->told_batch;

    if (batch != nullptr && batch->number == answer->number && batch->count == answer->count) {
        for (size_t i = 0; i < batch->count; i++)
            batch->ids[i] = lessor_item(answer, i);
        batch->is_answered = true;
        batch->leader_applied = answer->progress;
        lessor_wake(lessor);
        return;
    }
    for (struct list_link *link = lessor->questions.next; link != &lessor->questions;
         link = link->next) {
        struct lease_question *question = list_owner(link, struct lease_question, link);

        if (question->told_id == 0 || question->number != answer->number ||
            question->index >= answer->count)
            continue;
        question->seconds = lessor_item(answer, question->index);
        question->is_answered = true;
        lessor_wake(lessor);
    }
}

/* ---- questions to the leader ---- */

/* Sends new questions to the leader in a message. Returns false if that is not possible. */
static bool tell_questions(struct lessor *lessor)
{
    struct lessor_message request = {.kind = LESSOR_QUESTIONS,
                                     .progress = kv_lease_stamp(lessor_kv(lessor))};
    struct lease_question *told[QUESTIONS_PER_COMMAND];
    int64_t ids[QUESTIONS_PER_COMMAND];

    for (struct list_link *link = lessor->questions.next;
         link != &lessor->questions && request.count < QUESTIONS_PER_COMMAND; link = link->next) {
        struct lease_question *question = list_owner(link, struct lease_question, link);

        if (question->told_id != 0 || question->asked_ms != 0)
            continue;
        told[request.count] = question;
        ids[request.count++] = question->id;
    }
    request.number = ++lessor->number;
    if (request.count > 0 && !lessor_send(lessor, lessor->leader_id, &request, ids))
        return false;
    for (size_t i = 0; i < request.count; i++) {
        told[i]->told_id = lessor->leader_id;
        told[i]->number = request.number;
        told[i]->index = i;
    }
    if (request.count == QUESTIONS_PER_COMMAND)
        lessor_wake(lessor);
    return true;
}

/* This completion does nothing, because the leader answers with a command of its own. */
static void on_question_applied(void *, int, decree_slot, void *) {}

/* Asks the leader, through the log, for the remaining times of these leases. If the backend does
 * not take the command, they are asked for again after ASK_AGAIN_MS. */
static void propose_questions(struct lessor *lessor, const int64_t *ids, size_t count)
{
    const struct command command = {.op = COMMAND_LEASE_QUESTION,
                                    .u.lease_ids = {.ids = ids, .id_count = count}};

    if (count > 0)
        (void)kv_offer(lessor->backend, &command, on_question_applied, lessor);
}

/* Notes that a lease's remaining time was asked for, so that the next command about the lease wakes
 * the lessor. A lease that has no entry gets one here. */
static void note_asked(struct lessor *lessor, struct lease_question *question)
{
    struct lease_entry *entry = lease_table_find(&lessor->table, question->id);

    if (entry == NULL) {
        entry = lease_table_add(&lessor->table, question->id);
        if (entry != NULL)
            entry->ends_ms = UINT64_MAX; /* Its end is unknown on this member. */
    }
    question->asked_ms = lessor->now_ms;
    question->event_count = lessor->event_count;
    if (entry != NULL)
        entry->has_question = true;
}

static bool is_to_be_asked(const struct lessor *lessor, const struct lease_question *question,
                           bool cannot_tell)
{
    bool has_failed = question->told_id == 0
                          ? cannot_tell
                          : !awaits_answer(lessor, question->told_id, question->since_ms);

    return lessor->state == LESSOR_FOLLOWS && (has_failed || question->asked_ms != 0) &&
           (question->asked_ms == 0 || lessor->now_ms - question->asked_ms >= ASK_AGAIN_MS);
}

void lessor_answer_questions(struct lessor *lessor)
{
    int64_t ids[QUESTIONS_PER_COMMAND];
    size_t count = 0;
    struct list_link *next;
    bool cannot_tell = lessor->state == LESSOR_FOLLOWS && !tell_questions(lessor);

    for (struct list_link *link = lessor->questions.next; link != &lessor->questions; link = next) {
        struct lease_question *question = list_owner(link, struct lease_question, link);

        next = link->next;
        if (answer_question(lessor, question) || !is_to_be_asked(lessor, question, cannot_tell) ||
            count == QUESTIONS_PER_COMMAND)
            continue;
        note_asked(lessor, question);
        ids[count++] = question->id;
    }
    propose_questions(lessor, ids, count);
}
