/* SPDX-License-Identifier: MIT */
/* engine_registers.c -- see engine_registers.h.
 *
 * Open requests are in a table with a list of free places. The index of the place is the request's
 * name in the core. Messages of outside proposers to this node's acceptor are in a ring, by number.
 * The core answers each when its record is durable, but it may drop one for lack of room. So a call
 * without an answer is reported as lost when its place is needed again after a while.
 */
#include "engine_registers.h"

#include <assert.h>
#include <stdlib.h>

#include "engine_cores.h"
#include "engine_inside.h"
#include "register_members.h"
#include "register_numbers.h"
#include "registers_core.h"

#define REQUESTS_MAX_DEFAULT 4096u
#define CALLS_MAX 4096u /* a power of two */
#define CALL_LOST_AFTER_NS UINT64_C(10000000000)
#define RECORDS_AT_ONCE 64u
#define REWRITE_PAUSE_NS UINT64_C(200000) /* between two slices */

struct register_waiter {        /* an open request */
    decree_register_done *done; /* NULL: the place is free */
    void *argument;
    uint32_t next_free;
};

struct register_call {             /* a message of an outside proposer to the acceptor */
    engine_register_replied *done; /* NULL: the place is free */
    void *argument;
    uint64_t number, asked_ns;
};

struct engine_registers {
    struct decree_registers *core;
    uint64_t records, sync_asked, persisted_stepped; /* by the registers' own numbers */
    uint64_t wake_at_ns;
    bool stepped;       /* since the last take */
    bool full_reported; /* a request was refused, and none was accepted since */
    bool repairs;
    struct register_waiter *waiters;
    uint32_t waiters_max, waiters_open, waiters_free;
    struct register_call *calls;
    uint64_t calls_numbered;
    uint32_t calls_open;
};

static bool engine_registers_are_upgraded(const struct engine *engine)
{
    return engine->members == NULL || engine_all_have_release_3(engine);
}

void engine_registers_note_step(struct engine *engine)
{
    engine->registers->stepped = true;
}

static int engine_registers_step(struct engine *engine, struct decree_register_event *event)
{
    struct engine_registers *registers = engine->registers;
    int error;

    assert(!engine->busy);
    event->now_ns = engine->now_ns;
    registers_allow_runs(registers->core, engine->members == NULL || engine_all_know_runs(engine));
    registers_set_upgraded(registers->core, engine_registers_are_upgraded(engine));
    error = decree_registers_step(registers->core, event);
    if (error == 0 || (error == DECREE_FULL && !registers->full_reported))
        registers->stepped = true; /* also once on FULL: a take makes room in the core */
    registers->full_reported = error == DECREE_FULL;
    return error;
}

/* The same for events that cannot fail. */
static void engine_registers_step_surely(struct engine *engine, struct decree_register_event *event)
{
    int error = engine_registers_step(engine, event);

    assert(error == 0);
    (void)error;
}

/* ---- turns ---- */

/* While the lsn map is full, the registers' effects are not taken. Then the core fills up and
 * refuses messages, until the journal has made progress. */
bool engine_registers_due(const struct engine *engine)
{
    const struct engine_registers *registers = engine->registers;

    if (registers == NULL)
        return false;
    if (engine->lsns.foreign_persisted > registers->persisted_stepped)
        return true;
    return (registers->stepped || engine->now_ns >= registers->wake_at_ns) &&
           lsn_map_has_room(&engine->lsns);
}

uint64_t engine_registers_wake_at(const struct engine *engine)
{
    const struct engine_registers *registers = engine->registers;

    if (registers == NULL || !lsn_map_has_room(&engine->lsns))
        return UINT64_MAX;
    return registers->stepped ? engine->now_ns : registers->wake_at_ns;
}

void engine_registers_step_due(struct engine *engine)
{
    struct engine_registers *registers = engine->registers;

    if (registers == NULL)
        return;
    if (engine->lsns.foreign_persisted > registers->persisted_stepped) {
        struct decree_register_event event = {.type = DECREE_REGISTER_EVENT_PERSISTED,
                                              .u.persisted = engine->lsns.foreign_persisted};

        registers->persisted_stepped = engine->lsns.foreign_persisted;
        engine_registers_step_surely(engine, &event);
    }
    if (engine->now_ns >= registers->wake_at_ns) {
        struct decree_register_event event = {.type = DECREE_REGISTER_EVENT_WAKE};

        engine_registers_step_surely(engine, &event);
    }
}

void engine_registers_take(struct engine *engine, struct decree_register_effects *ret_effects)
{
    struct engine_registers *registers = engine->registers;

    if (registers == NULL || !registers->stepped || !lsn_map_has_room(&engine->lsns)) {
        *ret_effects = (struct decree_register_effects){0};
        return;
    }
    registers->stepped = false;
    decree_registers_take(registers->core, ret_effects);
    registers->wake_at_ns = ret_effects->wake_at_ns;
    if (registers->core->catch_up.has_notes)
        engine->members->due = true;
    if (decree_registers_is_rewriting(registers->core) &&
        registers->wake_at_ns > engine->now_ns + REWRITE_PAUSE_NS)
        registers->wake_at_ns = engine->now_ns + REWRITE_PAUSE_NS;
}

bool engine_registers_append(struct engine *engine, const struct decree_register_effects *effects)
{
    struct decree_record records[RECORDS_AT_ONCE];
    struct engine_registers *registers = engine->registers;
    struct journal *journal = engine->journal;
    uint32_t filled = 0;

    if (effects->record_count > 0)
        lsn_map_append_foreign(&engine->lsns, effects->record_count);
    for (uint32_t i = 0; i < effects->record_count; i++) {
        const struct decree_register_record *record = &effects->records[i];

        assert(record->number == registers->records + 1);
        registers->records = record->number;
        engine_checkpoint_count(engine, record->value, true);
        records[filled++] = (struct decree_record){.type = DECREE_RECORD_FOREIGN,
                                                   .pvalue.command.value = record->value};
        if (filled < RECORDS_AT_ONCE && i + 1 < effects->record_count)
            continue;
        journal->ops->append(journal, records, filled, 0);
        filled = 0;
    }
    engine->counters.records += effects->record_count;
    if (registers == NULL || effects->sync_number <= registers->sync_asked)
        return false;
    registers->sync_asked = effects->sync_number;
    return true;
}

static void engine_registers_reply(struct engine_registers *registers,
                                   const struct decree_register_message *reply)
{
    struct register_call *place = &registers->calls[reply->number & (CALLS_MAX - 1)];
    struct register_call call = *place;

    if (call.done == NULL || call.number != reply->number)
        return; /* the call was reported as lost */
    place->done = NULL;
    registers->calls_open--;
    call.done(call.argument, 0, reply);
}

bool engine_registers_send(struct engine *engine, const struct decree_register_effects *effects)
{
    uint32_t sent = 0;

    for (uint32_t i = 0; i < effects->message_count; i++) {
        struct peer_message message = {PEER_REGISTER, {.reg = &effects->messages[i]}};
        struct decree_register_message vote;

        if (message.u.reg->type == DECREE_REGISTER_ACCEPTED && message.u.reg->to != 0) {
            vote = *message.u.reg;
            marks_stamp(engine, &vote.first, &vote.next);
            message.u.reg = &vote;
        }
        if (effects->messages[i].to != 0 && engine_send(engine, &message))
            sent++;
    }
    engine->counters.messages_out += sent;
    return sent > 0;
}

void engine_registers_answer(struct engine *engine, const struct decree_register_effects *effects)
{
    struct engine_registers *registers = engine->registers;

    for (uint32_t i = 0; i < effects->message_count; i++)
        if (effects->messages[i].to == 0)
            engine_registers_reply(registers, &effects->messages[i]);
    for (uint32_t i = 0; i < effects->answer_count; i++) {
        const struct decree_register_answer *answer = &effects->answers[i];
        struct register_waiter waiter;

        assert(answer->name < registers->waiters_max);
        waiter = registers->waiters[answer->name];
        assert(waiter.done != NULL);
        registers->waiters[answer->name] = (struct register_waiter){
            .next_free = registers->waiters_free};
        registers->waiters_free = (uint32_t)answer->name;
        registers->waiters_open--;
        waiter.done(waiter.argument, answer);
    }
}

/* ---- messages and requests ---- */

void engine_registers_on_message(struct engine *engine,
                                 const struct decree_register_message *message)
{
    struct decree_register_event event = {.type = DECREE_REGISTER_EVENT_MESSAGE,
                                          .u.message = *message};
    int error;

    if (engine->registers == NULL) {
        engine->counters.messages_foreign++;
        return;
    }
    engine->counters.messages_in++;
    error = engine_registers_step(engine, &event);
    if (error == DECREE_FULL) {
        engine_turn(engine);
        error = engine_registers_step(engine, &event);
    }
    if (error != 0)
        engine->counters.messages_refused++;
}

int engine_register(struct engine *engine, const struct decree_register_request *request,
                    decree_register_done *done, void *argument)
{
    struct engine_registers *registers = engine->registers;
    struct decree_register_event event = {.type = DECREE_REGISTER_EVENT_REQUEST,
                                          .u.request = *request};
    struct register_waiter *place;
    int error;

    assert(engine->started);
    assert(done != NULL);
    if (registers == NULL || abilities_lack_registers(engine, request->operation))
        return DECREE_MISUSE;
    if (request->operation == DECREE_REGISTER_DELETE && !engine_registers_are_upgraded(engine))
        return DECREE_VERSION;
    if (registers->waiters_free == NO_PLACE)
        return DECREE_FULL;
    event.u.request.name = registers->waiters_free;
    error = engine_registers_step(engine, &event);
    if (error != 0)
        return error;
    place = &registers->waiters[registers->waiters_free];
    registers->waiters_free = place->next_free;
    *place = (struct register_waiter){.done = done, .argument = argument, .next_free = NO_PLACE};
    registers->waiters_open++;
    engine->counters.register_requests++;
    return 0;
}

int engine_register_call(struct engine *engine, const struct decree_register_message *message,
                         engine_register_replied *done, void *argument)
{
    struct engine_registers *registers = engine->registers;
    struct decree_register_event event = {.type = DECREE_REGISTER_EVENT_MESSAGE,
                                          .u.message = *message};
    struct register_call *place, lost;
    int error;

    assert(engine->started);
    assert(done != NULL);
    if (registers == NULL)
        return DECREE_MISUSE;
    if (engine->members != NULL && engine->members->registers_wait)
        return DECREE_FULL;
    place = &registers->calls[(registers->calls_numbered + 1) & (CALLS_MAX - 1)];
    lost = *place;
    if (lost.done != NULL && engine->now_ns < lost.asked_ns + CALL_LOST_AFTER_NS)
        return DECREE_FULL;
    event.u.message.from = 0;
    event.u.message.to = engine->self;
    event.u.message.number = registers->calls_numbered + 1;
    error = engine_registers_step(engine, &event);
    if (error != 0)
        return error;
    *place = (struct register_call){done, argument, ++registers->calls_numbered, engine->now_ns};
    if (lost.done == NULL)
        registers->calls_open++;
    else
        lost.done(lost.argument, DECREE_LOST, NULL);
    return 0;
}

uint32_t engine_registers_open_count(const struct engine *engine)
{
    const struct engine_registers *registers = engine->registers;

    return registers == NULL ? 0 : registers->waiters_open + registers->calls_open;
}

/* ---- members and repair ---- */

void engine_registers_set_members(struct engine *engine, const struct roster *roster)
{
    struct register_members members = {.era = roster == NULL ? 0 : roster->era};

    if (engine->registers == NULL)
        return;
    assert(!engine->busy);
    if (roster != NULL)
        roster_membership(roster, engine->self, &members.now);
    if (roster != NULL && (roster->flags & ROSTER_MOVING) != 0) {
        members.voters_before = roster_set(roster, ROSTER_WAS_VOTER);
        members.prepare_quorum_before = roster->quorums_before.prepare;
        members.vote_quorum_before = roster->quorums_before.vote;
    }
    registers_set_members(engine->registers->core, &members, engine->now_ns);
    engine->registers->stepped = true;
}

bool engine_registers_have_moved(const struct engine *engine)
{
    return engine->registers == NULL || registers_have_moved(engine->registers->core);
}

void engine_registers_doubt(struct engine *engine, uint64_t incarnation)
{
    if (engine->registers != NULL)
        registers_doubt(engine->registers->core, incarnation);
}

int engine_registers_salvage(struct engine *engine, struct decree_value *value)
{
    if (engine->registers == NULL || value == NULL)
        return 0;
    return registers_salvage(engine->registers->core, value);
}

bool engine_registers_are_salvaged(const struct engine *engine)
{
    return engine->registers == NULL || registers_are_salvaged(engine->registers->core);
}

bool engine_registers_repair(struct engine *engine)
{
    struct engine_registers *registers = engine->registers;

    if (registers != NULL && !registers->repairs) {
        registers_begin_repair(registers->core, engine->now_ns);
        registers->repairs = registers->stepped = true;
    }
    return registers == NULL || registers_are_repaired(registers->core);
}

void engine_registers_end_doubt(struct engine *engine)
{
    if (engine->registers == NULL)
        return;
    registers_end_doubt(engine->registers->core, engine->now_ns);
    engine->registers->stepped = true;
}

void engine_registers_skip_numbers(struct engine *engine, uint64_t sequences, uint64_t requests)
{
    if (engine->registers != NULL)
        registers_skip_numbers(engine->registers->core, sequences, requests);
}

void engine_registers_mask_ballots(struct engine *engine, uint64_t mask)
{
    if (engine->registers != NULL)
        registers_mask_ballots(engine->registers->core, mask);
}

uint64_t engine_registers_incarnation(const struct engine *engine)
{
    return engine->registers == NULL ? 0 : registers_incarnation(engine->registers->core);
}

/* ---- open, restore, start, close ---- */

int engine_registers_restore(struct engine *engine, struct decree_value *value)
{
    struct decree_register_event event = {.type = DECREE_REGISTER_EVENT_RESTORE};

    if (engine->registers == NULL)
        return 0;
    if (value == NULL)
        return DECREE_CORRUPT;
    event.u.restore.number = engine->lsns.foreign;
    event.u.restore.value = value;
    engine->registers->records = engine->lsns.foreign;
    engine->registers->persisted_stepped = engine->lsns.foreign_persisted;
    return engine_registers_step(engine, &event);
}

void engine_registers_cut(struct engine *engine)
{
    struct decree_register_event event = {.type = DECREE_REGISTER_EVENT_CUT};

    if (engine->registers != NULL)
        engine_registers_step_surely(engine, &event);
}

bool engine_registers_rewrite(struct engine *engine)
{
    struct decree_register_event event = {.type = DECREE_REGISTER_EVENT_REWRITE};

    return engine->registers == NULL || engine_registers_step(engine, &event) == 0;
}

bool engine_registers_is_rewriting(const struct engine *engine)
{
    return engine->registers != NULL &&
           (engine->registers->stepped || decree_registers_is_rewriting(engine->registers->core));
}

uint64_t engine_registers_kept_bytes(const struct engine *engine)
{
    return engine->registers == NULL ? 0 : registers_kept_bytes(engine->registers->core);
}

void engine_registers_start(struct engine *engine)
{
    struct decree_register_event event = {.type = DECREE_REGISTER_EVENT_START};

    if (engine->registers != NULL)
        engine_registers_step_surely(engine, &event);
}

int engine_registers_open(struct engine_registers **ret_registers,
                          const struct decree_registers_config *config)
{
    struct engine_registers *registers = calloc(1, sizeof(*registers));
    struct decree_registers_config core = *config;
    int error;

    if (registers == NULL)
        return DECREE_NOMEM;
    if (core.requests_max == 0)
        core.requests_max = REQUESTS_MAX_DEFAULT;
    registers->wake_at_ns = UINT64_MAX;
    registers->waiters_max = core.requests_max;
    registers->waiters = calloc(core.requests_max, sizeof(*registers->waiters));
    registers->calls = calloc(CALLS_MAX, sizeof(*registers->calls));
    error = registers->waiters == NULL || registers->calls == NULL
                ? DECREE_NOMEM
                : decree_registers_open(&registers->core, &core);
    if (error != 0) {
        engine_registers_close(registers);
        return error;
    }
    for (uint32_t i = 0; i < core.requests_max; i++)
        registers->waiters[i].next_free = i + 1 < core.requests_max ? i + 1 : NO_PLACE;
    *ret_registers = registers;
    return 0;
}

static void engine_registers_lose_all(struct engine_registers *registers)
{
    struct decree_register_answer answer = {.error = DECREE_LOST};

    for (uint32_t i = 0; registers->waiters_open > 0 && i < registers->waiters_max; i++)
        if (registers->waiters[i].done != NULL)
            registers->waiters[i].done(registers->waiters[i].argument, &answer);
    for (uint32_t i = 0; registers->calls_open > 0 && i < CALLS_MAX; i++)
        if (registers->calls[i].done != NULL)
            registers->calls[i].done(registers->calls[i].argument, DECREE_LOST, NULL);
}

void engine_registers_close(struct engine_registers *registers)
{
    if (registers == NULL)
        return;
    engine_registers_lose_all(registers);
    decree_registers_close(registers->core);
    free(registers->waiters);
    free(registers->calls);
    free(registers);
}

struct decree_registers *engine_register_core(const struct engine *engine)
{
    assert(engine->registers != NULL);
    return engine->registers->core;
}

uint64_t engine_register_first(const struct engine *engine, struct decree_register_key key)
{
    const struct cell *cell = registers_find_cell(engine_register_core(engine), key);

    return cell == NULL ? 1 : cell->first;
}

bool engine_register_keeps(const struct engine *engine, struct decree_register_key key,
                           uint64_t version)
{
    const struct cell *cell = registers_find_cell(engine_register_core(engine), key);

    return cell != NULL && cell_version_is_filled(cell_find(cell, version));
}

void engine_wake_cores(struct engine *engine)
{
    engine->wake_at_ns = engine->now_ns;
    if (engine->registers != NULL)
        engine->registers->wake_at_ns = engine->now_ns;
}
