/* SPDX-License-Identifier: MIT */
/* lessor_questions.c -- calls that ask how much time a lease has left.
 *
 *     this member leads:    it answers at once
 *     another member does:  lease_question to the log --> the leader's checkpoint is applied --> the answer
 *
 * Any other event of the log about the lease answers the question as well.
 */
#include "kv_propose.h"
#include "lessor_inside.h"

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
    question->asked_ms = 0;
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

/* Whether the log has had an event about the lease since the question was put into it. */
static bool has_news(const struct lessor *lessor, const struct lease_question *question)
{
    const struct lease_entry *entry = lease_table_find(&lessor->table, question->id);

    return question->asked_ms != 0 && entry != NULL && entry->last_event > question->event_count;
}

/* The answer is in whole seconds that are surely left. A checkpoint has them rounded up; a lease
 * without a checkpoint had its full time when the event came. Returns false if there is no answer
 * yet. */
static bool answer_question(struct lessor *lessor, struct lease_question *question)
{
    struct kv_lease lease;

    if (!kv_lease(lessor_kv(lessor), question->id, &lease))
        finish_question(question, 0, -1);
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

/* ---- questions to the leader ---- */

/* The answer is the leader's checkpoint, not this completion. */
static void on_question_applied(void *argument, int error, decree_slot slot, void *result)
{
    (void)argument;
    (void)error;
    (void)slot;
    (void)result;
}

/* If the backend does not take the command, the questions are asked again after ASK_AGAIN_MS. */
static void propose_questions(struct lessor *lessor, const int64_t *ids, size_t count)
{
    const struct command command = {.op = COMMAND_LEASE_QUESTION,
                                    .u.lease_ids = {.ids = ids, .id_count = count}};

    if (count > 0)
        (void)kv_offer(lessor->backend, &command, on_question_applied, lessor);
}

/* The entry receives the next event. A lease that has no entry gets one here. */
static void note_asked(struct lessor *lessor, struct lease_question *question)
{
    struct lease_entry *entry = lease_table_find(&lessor->table, question->id);

    if (entry == NULL) {
        entry = lease_table_add(&lessor->table, question->id);
        if (entry != NULL)
            entry->ends_ms = UINT64_MAX; /* unknown on this member */
    }
    question->asked_ms = lessor->now_ms;
    question->event_count = lessor->event_count;
    if (entry != NULL)
        entry->has_question = true;
}

static bool is_to_be_asked(const struct lessor *lessor, const struct lease_question *question)
{
    return lessor->state == LESSOR_FOLLOWS &&
           (question->asked_ms == 0 || lessor->now_ms - question->asked_ms >= ASK_AGAIN_MS);
}

void lessor_answer_questions(struct lessor *lessor)
{
    int64_t ids[QUESTIONS_PER_COMMAND];
    size_t count = 0;
    struct list_link *next;

    for (struct list_link *link = lessor->questions.next; link != &lessor->questions; link = next) {
        struct lease_question *question = list_owner(link, struct lease_question, link);

        next = link->next;
        if (answer_question(lessor, question) || !is_to_be_asked(lessor, question) ||
            count == QUESTIONS_PER_COMMAND)
            continue;
        note_asked(lessor, question);
        ids[count++] = question->id;
    }
    propose_questions(lessor, ids, count);
}
