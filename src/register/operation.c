/* SPDX-License-Identifier: MIT */
/* operation.c -- queues the requests for each key, starts them in order, and answers them; see
 * operation.h. */
#include "operation.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* After more refusals than this, the operations of a key retry only one at a time. */
#define FREE_REFUSALS_MAX 2u

static bool operation_is_append(const struct operation *operation)
{
    return operation->kind == DECREE_REGISTER_CAS || operation->kind == DECREE_REGISTER_DELETE ||
           (operation->kind == DECREE_REGISTER_SET && operation->version == 0);
}

static bool operation_gets_latest(enum decree_register_operation kind, uint64_t version)
{
    return kind == DECREE_REGISTER_GET && version == 0;
}

/* --- lists --- */

static void operation_list_add(struct operation_list *list, struct operation *operation)
{
    assert(operation->next == NULL);
    assert((list->head == NULL) == (list->tail == NULL));
    operation->list = list;
    operation->previous = list->tail;
    if (list->tail != NULL)
        list->tail->next = operation;
    else
        list->head = operation;
    list->tail = operation;
}

static void operation_list_remove(struct operation *operation)
{
    struct operation_list *list = operation->list;

    assert((operation->previous == NULL) == (list->head == operation));
    assert((operation->next == NULL) == (list->tail == operation));
    if (operation->previous != NULL)
        operation->previous->next = operation->next;
    else
        list->head = operation->next;
    if (operation->next != NULL)
        operation->next->previous = operation->previous;
    else
        list->tail = operation->previous;
}

void operation_move_before(struct operation *operation, struct operation *before)
{
    assert(operation != before);
    assert(before == NULL || before->list == operation->list);
    operation_list_remove(operation);
    operation->next = before;
    if (before == NULL) {
        operation_list_add(operation->list, operation);
        return;
    }
    operation->previous = before->previous;
    if (before->previous != NULL)
        before->previous->next = operation;
    else
        operation->list->head = operation;
    before->previous = operation;
}

static void asker_add(struct decree_registers *registers, struct operation *operation,
                      struct asker *asker, const struct decree_register_request *request)
{
    *asker = (struct asker){
        .operation = operation, .name = request->name, .next = operation->askers};
    asker->deadline.kind = REGISTER_TIMER_DEADLINE;
    if (asker->next != NULL)
        asker->next->previous = asker;
    operation->askers = asker;
    if (request->deadline_ns != 0)
        timer_set(&registers->timers, &asker->deadline, request->deadline_ns);
}

static void asker_free(struct decree_registers *registers, struct asker *asker)
{
    struct operation *operation = asker->operation;

    assert((asker->previous == NULL) == (operation->askers == asker));
    timer_stop(&registers->timers, &asker->deadline);
    if (asker->previous != NULL)
        asker->previous->next = asker->next;
    else
        operation->askers = asker->next;
    if (asker->next != NULL)
        asker->next->previous = asker->previous;
    free(asker);
}

/* --- contenders --- */

static struct operation **operation_contender(const struct operation *operation)
{
    return operation->round.repairs ? &operation->cell->repair_contender
                                    : &operation->cell->contender;
}

/* Returns true if an operation whose pause is over may retry now, and false if it must wait because
 * another operation of the key retries. */
static bool operation_contend(struct operation *operation)
{
    struct operation **contender = operation_contender(operation);

    if (operation->round.refusals <= FREE_REFUSALS_MAX)
        return true;
    if (*contender == NULL)
        *contender = operation;
    operation->waits = *contender != operation;
    return !operation->waits;
}

/* Returns the waiting operation that retries after `last`, or NULL. The first append is preferred,
 * because the other appends wait behind it. */
static struct operation *operation_next_contender(const struct operation *last)
{
    struct operation *next = last->cell->appends.head;

    if (next != NULL && next->waits && !last->round.repairs)
        return next;
    next = last->cell->others.head;
    while (next != NULL && !(next->waits && next->round.repairs == last->round.repairs))
        next = next->next;
    return next;
}

void operation_stop_contending(struct decree_registers *registers, struct operation *operation)
{
    struct operation **contender = operation_contender(operation), *next;

    if (*contender != operation)
        return;
    next = *contender = operation_next_contender(operation);
    if (next == NULL)
        return;
    assert(next->round.phase == ROUND_PAUSE);
    next->waits = false;
    timer_set(&registers->timers, &next->round.timer, registers->now_ns);
}

/* --- begin --- */

static bool operation_is_its_turn(const struct operation *operation)
{
    if (operation_is_append(operation))
        return operation == operation->cell->appends.head;
    return operation != operation->cell->get_next;
}

/* A node begins no Paxos round before the journal record of its incarnation, the number of its
 * present start, is durable. Until then the operation pauses and tries again. */
void operation_begin_in_turn(struct decree_registers *registers, struct operation *operation)
{
    if (operation->round.phase != ROUND_IDLE || !operation_is_its_turn(operation))
        return;
    if (registers->speaks)
        operation->rules->begin(registers, operation);
    else
        round_pause(registers, &operation->round);
}

/* --- requests --- */

static struct operation *operation_new(struct decree_registers *registers, struct cell *cell,
                                       const struct decree_register_request *request,
                                       const struct operation_rules *rules)
{
    struct operation *operation = calloc(1, sizeof(*operation));

    if (operation == NULL)
        return NULL;
    round_init(&operation->round);
    operation->round.timer.kind = REGISTER_TIMER_ROUND;
    operation->rules = rules;
    operation->cell = cell;
    operation->kind = request->operation;
    operation->step = STEP_FIRST;
    operation->version = request->version;
    operation->expected = request->expected;
    operation->limit = request->limit;
    operation->at = request->version == 0 ? 1 : request->version;
    operation->value = decree_value_ref(request->value);
    operation->mark = (struct decree_register_mark){.node = registers->outbox.self,
                                                    .incarnation = registers->incarnation,
                                                    .sequence = ++registers->sequence};
    if (operation->kind == DECREE_REGISTER_DELETE) {
        operation->value = decree_value_ref(registers->no_value);
        operation->mark = mark_of_kind(operation->mark, MARK_DELETION);
    }
    if (operation->kind == DECREE_REGISTER_SET && operation->version != 0)
        operation->mark = mark_of_kind(operation->mark, MARK_NAMED);
    operation_list_add(operation_is_append(operation) ? &cell->appends : &cell->others, operation);
    return operation;
}

/* Returns the operation that will serve a request. Usually it creates a new one. But a get of
 * the latest version shares the operation of another such get, if that has not begun yet. */
static struct operation *operation_for(struct decree_registers *registers, struct cell *cell,
                                       const struct decree_register_request *request,
                                       const struct operation_rules *rules)
{
    bool shares = operation_gets_latest(request->operation, request->version);
    struct operation *operation;

    if (shares && cell->get_next != NULL)
        return cell->get_next;
    operation = operation_new(registers, cell, request, rules);
    if (operation == NULL || !shares)
        return operation;
    if (cell->getting == NULL)
        cell->getting = operation;
    else
        cell->get_next = operation;
    return operation;
}

static bool operation_make_room(struct decree_registers *registers)
{
    uint32_t open = registers->open + 1;

    return register_outbox_reserve_answers(&registers->outbox,
                                           open + registers->outbox.answer_count) &&
           hash_table_reserve(&registers->rounds, open) &&
           timer_heap_reserve(&registers->timers, 2 * open + registers->announce_timers);
}

int operation_add(struct decree_registers *registers, struct cell *cell,
                  const struct decree_register_request *request,
                  const struct operation_rules *rules)
{
    struct asker *asker = operation_make_room(registers) ? malloc(sizeof(*asker)) : NULL;
    struct operation *operation = asker == NULL ? NULL
                                                : operation_for(registers, cell, request, rules);

    if (operation == NULL) {
        free(asker);
        return DECREE_NOMEM;
    }
    cell->announce_timer.kind = REGISTER_TIMER_ANNOUNCE;
    asker_add(registers, operation, asker, request);
    registers->open++;
    operation_begin_in_turn(registers, operation);
    return 0;
}

struct operation *operation_add_resolution(struct decree_registers *registers, struct cell *cell,
                                           uint64_t version, struct copy *copy,
                                           const struct operation_rules *rules)
{
    struct decree_register_request request = {.operation = DECREE_REGISTER_GET, .version = version};
    struct operation *operation = operation_make_room(registers)
                                      ? operation_new(registers, cell, &request, rules)
                                      : NULL;

    assert(version != 0);
    if (operation == NULL)
        return NULL;
    cell->announce_timer.kind = REGISTER_TIMER_ANNOUNCE;
    operation->copy = copy;
    operation->round.repairs = copy != NULL && copy->repairs;
    registers->open++;
    return operation;
}

/* --- outcomes --- */

void operation_on_outcome(struct decree_registers *registers, struct operation *operation,
                          enum round_outcome outcome)
{
    assert((outcome == ROUND_GOES_ON) == (operation->round.phase != ROUND_IDLE));
    assert(outcome != ROUND_CHOSEN || operation->round.best.decided);
    if (outcome != ROUND_GOES_ON)
        operation->rules->on_outcome(registers, operation, outcome);
}

/* --- answers --- */

bool operation_has_bytes(const struct operation *operation, const struct decree_value *value)
{
    return value->size == operation->value->size &&
           (value->size == 0 || memcmp(value->data, operation->value->data, value->size) == 0);
}

int operation_error_of(const struct round_vote *chosen)
{
    if (mark_is(chosen->mark, MARK_DELETION))
        return DECREE_COMPACTED;
    return mark_is(chosen->mark, MARK_LOSS) ? DECREE_CORRUPT : 0;
}

static uint64_t operation_latest_known(const struct operation *operation,
                                       const struct round_vote *vote)
{
    uint64_t latest = operation->cell->chosen;

    if (operation->seen.version > latest)
        latest = operation->seen.version;
    if (vote != NULL && vote->version > latest)
        latest = vote->version;
    return latest;
}

static void operation_answer_one(struct decree_registers *registers, struct asker *asker, int error,
                                 const struct round_vote *vote)
{
    struct operation *operation = asker->operation;
    struct decree_register_answer *answer = register_outbox_answer(&registers->outbox);
    struct register_outbox_answer *values =
        &registers->outbox.answer_values[registers->outbox.answer_count - 1];

    *answer = (struct decree_register_answer){.name = asker->name,
                                              .error = error,
                                              .latest = operation_latest_known(operation, vote),
                                              .rounds = operation->round.trips};
    if (vote != NULL) {
        values->one = (struct decree_register_version){.version = vote->version,
                                                       .value = decree_value_ref(vote->value)};
        answer->version_count = 1;
    } else if (operation->found_count > 0 && error == 0) {
        values->many = operation->found; /* only one request waits for a history */
        answer->version_count = operation->found_count;
        operation->found = NULL;
        operation->found_count = 0;
    }
    assert(registers->open > 0);
    registers->open--;
    asker_free(registers, asker);
}

void operation_free(struct decree_registers *registers, struct operation *operation)
{
    while (operation->askers != NULL)
        asker_free(registers, operation->askers);
    operation_stop_contending(registers, operation);
    round_release(registers, &operation->round);
    round_vote_clear(&operation->seen);
    operation_list_remove(operation);
    for (uint32_t i = 0; i < operation->found_count; i++)
        decree_value_unref(operation->found[i].value);
    free(operation->found);
    decree_value_unref(operation->value);
    free(operation);
}

/* Frees the operation and begins the next one of its kind. */
static void operation_leave(struct decree_registers *registers, struct operation *operation)
{
    struct cell *cell = operation->cell;
    bool was_getting = operation == cell->getting;

    assert(operation->askers == NULL);
    if (was_getting)
        cell->getting = cell->get_next;
    if (was_getting || operation == cell->get_next)
        cell->get_next = NULL;
    operation_free(registers, operation);
    if (cell->appends.head != NULL)
        operation_begin_in_turn(registers, cell->appends.head);
    if (was_getting && cell->getting != NULL)
        operation_begin_in_turn(registers, cell->getting);
}

/* Answers all requests that wait for the operation. An append that has outlived its requests is
 * itself counted in registers->open (append_give_up()), so that count is lowered instead. */
static void operation_answer_all(struct decree_registers *registers, struct operation *operation,
                                 int error, const struct round_vote *vote)
{
    if (operation->askers == NULL) {
        assert(operation_is_append(operation));
        assert(registers->open > 0);
        registers->open--;
    }
    while (operation->askers != NULL)
        operation_answer_one(registers, operation->askers, error, vote);
}

void operation_finish(struct decree_registers *registers, struct operation *operation, int error,
                      const struct round_vote *vote)
{
    operation_answer_all(registers, operation, error, vote);
    operation_leave(registers, operation);
}

void operation_finish_in_run(struct decree_registers *registers, struct operation *operation,
                             int error, const struct round_vote *vote)
{
    assert(operation_is_append(operation));
    operation_answer_all(registers, operation, error, vote);
    operation_free(registers, operation);
}

/* --- timers --- */

static void operation_on_deadline(struct decree_registers *registers, struct asker *asker)
{
    struct operation *operation = asker->operation;

    operation_answer_one(registers, asker, DECREE_LOST, NULL);
    if (operation->askers != NULL)
        return;
    if (operation->rules->give_up != NULL)
        operation->rules->give_up(registers, operation);
    else
        operation_leave(registers, operation);
}

static struct operation *operation_of_timer(struct timer_node *timer)
{
    if (timer->kind == REGISTER_TIMER_DEADLINE)
        /* the timer is the first field of struct asker */
        return ((struct asker *)(void *)timer)->operation;
    assert(timer->kind == REGISTER_TIMER_ROUND);
    return (struct operation *)(void *)((char *)timer - offsetof(struct operation, round) -
                                        offsetof(struct round, timer));
}

struct cell *operation_cell_of_timer(struct timer_node *timer)
{
    if (timer->kind == REGISTER_TIMER_ANNOUNCE)
        return (struct cell *)(void *)((char *)timer - offsetof(struct cell, announce_timer));
    return operation_of_timer(timer)->cell;
}

static void operation_on_round_timer(struct decree_registers *registers,
                                     struct operation *operation)
{
    if (!registers->speaks)
        round_pause(registers, &operation->round);
    else if (operation->round.phase == ROUND_PAUSE && !operation_contend(operation))
        timer_stop(&registers->timers, &operation->round.timer);
    else
        operation_on_outcome(registers, operation,
                             round_wake(registers, operation->cell, &operation->round));
}

void operation_on_timer(struct decree_registers *registers, struct timer_node *timer)
{
    if (timer->kind == REGISTER_TIMER_ANNOUNCE)
        round_announce(registers, operation_cell_of_timer(timer));
    else if (timer->kind == REGISTER_TIMER_DEADLINE)
        operation_on_deadline(registers, (struct asker *)(void *)timer);
    else
        operation_on_round_timer(registers, operation_of_timer(timer));
}
