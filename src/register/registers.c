/* SPDX-License-Identifier: MIT */
/* registers.c -- the entry points of the register core. A step takes in an event, and a take
 * returns the effects.
 *
 *     message from a peer --> this node's acceptor (register_acceptor.c), or a round (round.c)
 *     request             --> an operation (operation.c)
 *     persisted           --> held replies leave, to peers and to this node's rounds
 *     wake                --> timers of rounds, deadlines and announcements
 *
 * Messages between the parts of one node are queued in the outbox and delivered before the step
 * ends. So no part is called while it is at work.
 */
#include <assert.h>
#include <stdlib.h>

#include "ballot.h"
#include "floor.h"
#include "operation.h"

/* The defaults for the configuration. */
#define REQUESTS_MAX 4096u
#define VALUE_BYTES_MAX (1024u * 1024)
#define RETRY_AFTER_NS UINT64_C(100000000)
#define INCARNATION_MAX ((UINT64_C(1) << INCARNATION_BITS) - 1)

/* Proposers outside the cluster have a lower limit for the round number of a ballot than members,
 * so that a member can always take a higher ballot. */
#define OUTSIDER_ROUND_MAX (UINT64_C(1) << 62)

/* --- messages --- */

static bool registers_is_for_acceptor(const struct decree_register_message *message)
{
    return message->type == DECREE_REGISTER_QUERY || message->type == DECREE_REGISTER_PREPARE ||
           message->type == DECREE_REGISTER_ACCEPT || message->type == DECREE_REGISTER_COMPACT ||
           message->type == DECREE_REGISTER_DECIDED;
}

static struct operation *registers_find_operation(const struct decree_registers *registers,
                                                  uint64_t number)
{
    size_t place = hash_table_begin(&registers->rounds, number);

    /* A round's number is its hash, so the first entry with that hash is the round. The cast
     * works because the round is the first field of its operation. */
    return number == 0
               ? NULL
               : (struct operation *)(void *)hash_table_next(&registers->rounds, number, &place);
}

static void registers_to_operation(struct decree_registers *registers, struct operation *operation,
                                   const struct decree_register_message *message)
{
    struct cell *cell = operation->cell;

    if (!cell_has_name(cell, message->key))
        return;
    operation_on_outcome(registers, operation,
                         round_on_answer(registers, cell, &operation->round, message));
    registers_tidy_cell(registers, cell);
}

static int registers_to_acceptor(struct decree_registers *registers,
                                 const struct decree_register_message *message)
{
    struct cell *cell;
    int error;

    if (message->type != DECREE_REGISTER_DECIDED && !registers_may_answer(registers, message))
        return 0;
    cell = registers_cell(registers, message->key);
    if (cell == NULL)
        return DECREE_NOMEM;
    floor_apply(registers, cell, message);
    error = register_acceptor_on_message(&registers->acceptor, cell, message);
    floor_count(registers, cell);
    registers_tidy_cell(registers, cell);
    return error;
}

/* Passes a message to its operation or to the acceptor. A DECIDED message goes to an operation
 * if it carries the number of that operation's round. Otherwise it is an announcement, and goes
 * to the acceptor. */
static int registers_deliver(struct decree_registers *registers,
                             const struct decree_register_message *message)
{
    struct operation *operation = NULL;

    if (!registers_is_for_acceptor(message) || message->type == DECREE_REGISTER_DECIDED)
        operation = registers_find_operation(registers, message->number);
    if (operation != NULL)
        registers_to_operation(registers, operation, message);
    else if (registers_is_for_acceptor(message))
        return registers_to_acceptor(registers, message);
    return 0;
}

/* --- checks of messages --- */

static bool registers_sender_is_sane(const struct decree_registers *registers,
                                     const struct decree_register_message *message)
{
    const struct membership *members = &registers->outbox.members;

    if (!registers_is_member(registers) || message->to != registers->outbox.self ||
        message->to == message->from)
        return false;
    if (message->from != 0)
        return membership_has(members, message->from);
    return (message->type == DECREE_REGISTER_PREPARE || message->type == DECREE_REGISTER_ACCEPT) &&
           (message->ballot.node & DECREE_REGISTER_OUTSIDER) != 0 &&
           message->ballot.round <= OUTSIDER_ROUND_MAX && message->version != 0 &&
           message->version <= DECREE_REGISTER_VERSION_MAX;
}

/* Returns true if the message's value has an acceptable size. The configured limit applies only
 * to proposers outside the cluster. Another member may have a higher limit, and refusing its
 * value would block the key. */
static bool registers_value_fits(const struct decree_registers *registers,
                                 const struct decree_register_message *message)
{
    return message->from != 0 || message->value->size <= registers->value_bytes_max;
}

static bool registers_vote_is_sane(const struct decree_registers *registers,
                                   const struct decree_register_message *message)
{
    if (message->value != NULL && !registers_value_fits(registers, message))
        return false;
    /* Version 0 has no vote. But a refusal for all versions shows the latest vote under that number. */
    if (message->value != NULL && message->version == 0 && message->type != DECREE_REGISTER_REFUSED)
        return false;
    return ballot_is_bottom(message->voted) == (message->value == NULL);
}

static bool registers_fields_are_sane(const struct decree_registers *registers,
                                      const struct decree_register_message *message)
{
    bool fits = message->value != NULL && registers_value_fits(registers, message);

    switch (message->type) {
    case DECREE_REGISTER_QUERY:
    case DECREE_REGISTER_ACCEPTED:
        return true;
    case DECREE_REGISTER_STATE:
    case DECREE_REGISTER_PROMISE:
    case DECREE_REGISTER_REFUSED:
        return registers_vote_is_sane(registers, message);
    case DECREE_REGISTER_PREPARE:
        return message->from == 0 || message->ballot.node == message->from;
    case DECREE_REGISTER_ACCEPT:
        return message->version != 0 && !ballot_is_bottom(message->ballot) && fits;
    case DECREE_REGISTER_DECIDED:
        return message->version != 0 && !ballot_is_bottom(message->ballot) &&
               (fits || (message->value == NULL && message->number == 0));
    case DECREE_REGISTER_COMPACT:
        return message->version != 0;
    case DECREE_REGISTER_PULL:
    case DECREE_REGISTER_PAGE:
        return message->number != 0;
    case DECREE_REGISTER_NONE:
    case DECREE_REGISTER_MESSAGE_TYPES:
        return false;
    }
    return false;
}

static bool registers_message_is_sane(const struct decree_registers *registers,
                                      const struct decree_register_message *message)
{
    return message->key.size > 0 && message->key.size <= DECREE_REGISTER_KEY_BYTES_MAX &&
           message->version <= REGISTER_VERSION_SANE_MAX &&
           message->ballot.round <= REGISTER_ROUND_SANE_MAX &&
           message->voted.round <= REGISTER_ROUND_SANE_MAX &&
           registers_sender_is_sane(registers, message) &&
           registers_fields_are_sane(registers, message);
}

static int registers_on_message(struct decree_registers *registers,
                                const struct decree_register_message *message)
{
    if (!registers_message_is_sane(registers, message))
        return 0;
    if (!register_outbox_has_room(&registers->outbox))
        return DECREE_FULL;
    if (message->type == DECREE_REGISTER_PULL) {
        copy_source_on_pull(registers, message);
        return 0;
    }
    if (message->type == DECREE_REGISTER_PAGE) {
        copy_pull_on_page(registers, &registers->move, message);
        copy_pull_on_page(registers, &registers->repair, message);
        return 0;
    }
    return registers_deliver(registers, message);
}

/* --- requests --- */

static int registers_check_request(const struct decree_registers *registers,
                                   const struct decree_register_request *request)
{
    bool writes = request->operation == DECREE_REGISTER_SET ||
                  request->operation == DECREE_REGISTER_CAS;
    uint32_t resolutions = registers->move.resolution_count + registers->repair.resolution_count +
                           registers->catch_up.fetch_count;

    if (request->operation < DECREE_REGISTER_SET || request->operation > DECREE_REGISTER_DELETE ||
        writes != (request->value != NULL))
        return DECREE_MISUSE;
    if (request->key.size == 0 || request->key.size > DECREE_REGISTER_KEY_BYTES_MAX ||
        request->version > DECREE_REGISTER_VERSION_MAX ||
        (request->operation == DECREE_REGISTER_CAS && request->version != 0) ||
        (request->operation == DECREE_REGISTER_DELETE && request->version != 0) ||
        (request->operation == DECREE_REGISTER_FORGET && request->version == 0))
        return DECREE_INVALID;
    if (writes && request->value->size > registers->value_bytes_max)
        return DECREE_TOO_LARGE;
    if (registers->open - resolutions >= registers->requests_max ||
        !register_outbox_has_room(&registers->outbox))
        return DECREE_FULL;
    return 0;
}

static const struct operation_rules *registers_rules_of(
    const struct decree_register_request *request)
{
    switch (request->operation) {
    case DECREE_REGISTER_SET:
        return request->version != 0 ? &set_rules : &append_rules;
    case DECREE_REGISTER_CAS:
    case DECREE_REGISTER_DELETE:
        return &append_rules;
    case DECREE_REGISTER_HISTORY:
        return &history_rules;
    case DECREE_REGISTER_FORGET:
        return &forget_rules;
    case DECREE_REGISTER_GET:
        break;
    }
    return &get_rules;
}

static int registers_on_request(struct decree_registers *registers,
                                const struct decree_register_request *request)
{
    int error = registers_check_request(registers, request);
    struct cell *cell;

    if (error != 0)
        return error;
    cell = registers_cell(registers, request->key);
    if (cell == NULL)
        return DECREE_NOMEM;
    error = operation_add(registers, cell, request, registers_rules_of(request));
    registers_tidy_cell(registers, cell);
    return error;
}

/* --- restore and start --- */

int registers_restore_record(struct decree_registers *registers,
                             const struct register_record *record)
{
    if (register_record_has_key(record->kind)) {
        struct cell *cell = registers_cell(registers, record->key);
        int error;

        if (cell == NULL)
            return DECREE_NOMEM;
        error = register_acceptor_restore(&registers->acceptor, cell, record);
        floor_count(registers, cell);
        return error;
    }
    if (record->kind == REGISTER_SALVAGE) {
        registers->acceptor.was_cut = true;
    } else if (record->kind == REGISTER_FENCE) {
        if (record->era >= registers->fence)
            registers->fence = registers->fence_recorded = record->era;
    } else if (record->incarnation >= INCARNATION_MAX || /* no incarnation is left for a start */
               (record->incarnation < registers->incarnation &&
                !registers->acceptor.needs_repair)) {
        return DECREE_CORRUPT;
    } else if (record->incarnation >= registers->incarnation) {
        /* Two records may have the same incarnation, because a rewrite appends it again before
         * the journal's beginning is deleted. */
        registers->incarnation = record->incarnation;
    }
    return 0;
}

static int registers_restore(struct decree_registers *registers,
                             const struct decree_register_record *restored)
{
    struct register_outbox *outbox = &registers->outbox;
    struct register_record record;
    int error;

    assert(!registers->started);
    if (restored->value == NULL || restored->number != outbox->appended + 1 ||
        !register_record_decode(restored->value, &record))
        return DECREE_CORRUPT;
    error = registers_restore_record(registers, &record);
    if (error != 0)
        return error;
    outbox->appended = outbox->persisted = restored->number;
    return 0;
}

static int registers_start(struct decree_registers *registers)
{
    struct register_record salvage = {.kind = REGISTER_SALVAGE};
    uint64_t last = registers->incarnation;

    assert(!registers->started && !registers->speaks);
    if (last >= INCARNATION_MAX || registers->incarnation_min > INCARNATION_MAX)
        return DECREE_INVALID;
    if (registers->acceptor.needs_repair && !registers_append(registers, &salvage))
        return DECREE_NOMEM;
    registers->incarnation = last < registers->incarnation_min ? registers->incarnation_min
                                                               : last + 1;
    registers->boot = registers_append_boot(registers);
    if (registers->boot == 0) {
        registers->incarnation = last;
        return DECREE_NOMEM;
    }
    if (registers->acceptor.needs_repair) {
        registers->rewrite = (struct rewrite){.cell = registers->newest_cell};
        /* Append the fence again, which is the era below which members' requests are ignored. Its
         * earlier record may be in the damaged journal. */
        registers->fence_recorded = 0;
    }
    assert(registers->incarnation > last && registers->incarnation <= INCARNATION_MAX);
    assert(registers->boot > registers->outbox.persisted);
    registers->started = true;
    return 0;
}

/* --- step and take --- */

static int registers_on_persisted(struct decree_registers *registers, uint64_t number)
{
    if (number > registers->outbox.appended)
        return DECREE_MISUSE;
    register_outbox_persisted(&registers->outbox, number);
    if (registers->started && registers->outbox.persisted >= registers->boot)
        registers->speaks = true;
    return 0;
}

static void registers_on_wake(struct decree_registers *registers)
{
    struct timer_node *first = timer_first(&registers->timers);

    while (first != NULL && first->at_ns <= registers->now_ns &&
           register_outbox_reserve(&registers->outbox)) {
        struct cell *cell = operation_cell_of_timer(first);

        operation_on_timer(registers, first);
        registers_tidy_cell(registers, cell);
        first = timer_first(&registers->timers);
    }
}

static int registers_step_event(struct decree_registers *registers,
                                const struct decree_register_event *event)
{
    if (registers->started ==
        (event->type == DECREE_REGISTER_EVENT_RESTORE || event->type == DECREE_REGISTER_EVENT_CUT ||
         event->type == DECREE_REGISTER_EVENT_START))
        return DECREE_MISUSE;
    switch (event->type) {
    case DECREE_REGISTER_EVENT_RESTORE:
        return registers_restore(registers, &event->u.restore);
    case DECREE_REGISTER_EVENT_START:
        return registers_start(registers);
    case DECREE_REGISTER_EVENT_MESSAGE:
        return registers_on_message(registers, &event->u.message);
    case DECREE_REGISTER_EVENT_REQUEST:
        return registers_on_request(registers, &event->u.request);
    case DECREE_REGISTER_EVENT_PERSISTED:
        return registers_on_persisted(registers, event->u.persisted);
    case DECREE_REGISTER_EVENT_WAKE:
        registers_on_wake(registers);
        return 0;
    case DECREE_REGISTER_EVENT_REWRITE:
        return rewrite_begin(registers);
    case DECREE_REGISTER_EVENT_CUT:
        registers->acceptor.was_cut = true;
        return 0;
    }
    return DECREE_MISUSE;
}

/* Delivers one message of this node to itself, or releases one held reply. Returns false if there
 * was none. */
static bool registers_settle_one(struct decree_registers *registers)
{
    struct register_outbox *outbox = &registers->outbox;
    struct queued_message queued;

    if (!message_queue_take(&outbox->to_proposer, &queued) &&
        !message_queue_take(&outbox->to_acceptor, &queued))
        return register_outbox_release_held(outbox);
    /* If memory runs out, the message is lost, as it might be on a network. */
    (void)registers_deliver(registers, &queued.message);
    queued_message_drop(&queued);
    return true;
}

static void registers_settle(struct decree_registers *registers)
{
    while (register_outbox_reserve(&registers->outbox) && registers_settle_one(registers))
        continue;
}

void registers_end_step(struct decree_registers *registers)
{
    registers_settle(registers);
    if (!registers->started || !registers_raise_fence(registers, registers->era))
        return;
    registers_extend_numbers(registers);
    if (copy_work(registers, &registers->repair))
        registers_settle(registers);
    if (copy_work(registers, &registers->move))
        registers_settle(registers);
    if (catch_up_fetch(registers))
        registers_settle(registers);
    floor_sweep(registers);
}

static uint64_t registers_wake_at(const struct decree_registers *registers)
{
    const struct timer_node *first = timer_first(&registers->timers);
    uint64_t move_ns = copy_wake_at(registers, &registers->move);
    uint64_t repair_ns = copy_wake_at(registers, &registers->repair);
    uint64_t copy_ns = move_ns < repair_ns ? move_ns : repair_ns;

    if (catch_up_fetch_at(registers) < copy_ns)
        copy_ns = catch_up_fetch_at(registers);
    return first != NULL && first->at_ns < copy_ns ? first->at_ns : copy_ns;
}

/* Returns false for the events that never fail for lack of memory. Their work reserves its own room
 * in the outbox, or waits for a later step. */
static bool registers_needs_room(enum decree_register_event_type type)
{
    return type != DECREE_REGISTER_EVENT_PERSISTED && type != DECREE_REGISTER_EVENT_WAKE &&
           type != DECREE_REGISTER_EVENT_CUT;
}

int decree_registers_step(struct decree_registers *registers,
                          const struct decree_register_event *event)
{
    uint64_t before_ns = registers->now_ns;
    int error;

    if (event->now_ns < before_ns)
        return DECREE_MISUSE;
    register_outbox_begin(&registers->outbox);
    if (registers_needs_room(event->type) && !register_outbox_reserve(&registers->outbox))
        return DECREE_NOMEM;
    registers->now_ns = event->now_ns;
    error = registers_step_event(registers, event);
    if (error != 0)
        registers->now_ns = before_ns;
    registers_end_step(registers);
    return error;
}

void decree_registers_take(struct decree_registers *registers,
                           struct decree_register_effects *ret_effects)
{
    struct register_outbox *outbox = &registers->outbox;
    uint64_t wanted;

    register_outbox_begin(outbox);
    rewrite_some(registers);
    registers_sync_salvaged(registers);
    wanted = outbox->wanted > registers->boot ? outbox->wanted : registers->boot;
    assert(outbox->persisted <= outbox->appended);
    assert(wanted <= outbox->appended);
    register_outbox_show_answers(outbox);
    *ret_effects = (struct decree_register_effects){
        .records = outbox->records,
        .messages = outbox->messages,
        .answers = outbox->answers,
        .record_count = outbox->record_count,
        .message_count = outbox->message_count,
        .answer_count = outbox->answer_count,
        .sync_number = wanted > outbox->persisted ? wanted : 0,
        .wake_at_ns = registers_wake_at(registers)};
    outbox->taken = true;
}

/* --- open and close --- */

/* Builds the membership from the configuration. Errors: INVALID, QUORUM. */
static int registers_read_members(struct membership *members,
                                  const struct decree_registers_config *config)
{
    if (!membership_init(members, config->members, config->member_count, config->self))
        return DECREE_INVALID;
    for (uint32_t i = 0; i < members->count; i++)
        if ((members->ids[i] & DECREE_REGISTER_OUTSIDER) != 0)
            return DECREE_INVALID;
    return membership_set_quorums(members, config->prepare_quorum, config->vote_quorum)
               ? 0
               : DECREE_QUORUM;
}

int decree_registers_open(struct decree_registers **ret_registers,
                          const struct decree_registers_config *config)
{
    struct decree_registers *registers;
    struct membership members;
    int error = registers_read_members(&members, config);

    if (error != 0)
        return error;
    registers = calloc(1, sizeof(*registers));
    if (registers == NULL)
        return DECREE_NOMEM;
    registers->no_value = decree_value_copy("", 0);
    if (registers->no_value == NULL) {
        free(registers);
        return DECREE_NOMEM;
    }
    registers->outbox.members = members;
    registers->outbox.self = config->self;
    copy_init(&registers->move, false);
    copy_init(&registers->repair, true);
    registers->acceptor = (struct register_acceptor){.outbox = &registers->outbox,
                                                     .changes = &registers->changes,
                                                     .losses = &registers->losses,
                                                     .keep_versions = config->keep_versions};
    registers->retry_after_ns = config->retry_after_ns == 0 ? RETRY_AFTER_NS
                                                            : config->retry_after_ns;
    registers->requests_max = config->requests_max == 0 ? REQUESTS_MAX : config->requests_max;
    registers->value_bytes_max = config->value_bytes_max == 0 ? VALUE_BYTES_MAX
                                                              : config->value_bytes_max;
    registers->hash_seed = config->seed;
    prng_init(&registers->prng, config->seed);
    *ret_registers = registers;
    return 0;
}

static void registers_free_cell(struct decree_registers *registers, struct cell *cell)
{
    while (cell->appends.head != NULL)
        operation_free(registers, cell->appends.head);
    while (cell->others.head != NULL)
        operation_free(registers, cell->others.head);
    timer_stop(&registers->timers, &cell->announce_timer);
    cell_free(cell);
}

void decree_registers_close(struct decree_registers *registers)
{
    if (registers == NULL)
        return;
    copy_stop(registers, &registers->move);
    copy_stop(registers, &registers->repair);
    copy_source_stop_all(registers);
    for (size_t slot = 0; slot < registers->cells.slot_count; slot++)
        if (registers->cells.slots[slot] != NULL)
            registers_free_cell(registers, (struct cell *)(void *)registers->cells.slots[slot]);
    register_outbox_release(&registers->outbox);
    hash_table_release(&registers->cells);
    hash_table_release(&registers->rounds);
    timer_heap_release(&registers->timers);
    changes_release(&registers->changes);
    catch_up_release(&registers->catch_up);
    decree_value_unref(registers->no_value);
    free(registers);
}

const char *decree_register_message_name(enum decree_register_message_type type)
{
    static const char *const names[] = {"?",
#define REGISTER_NAME(name, text, fields) text,
                                        DECREE_REGISTER_MESSAGE_TABLE(REGISTER_NAME)
#undef REGISTER_NAME
    };
    size_t index = (size_t)type;

    return names[index < sizeof(names) / sizeof(names[0]) ? index : 0];
}
