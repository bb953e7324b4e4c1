/* SPDX-License-Identifier: MIT */
/* register_core.c -- tracks the open requests of the registers' core; see register_core.h. */
#include "register_core.h"

#include <assert.h>
#include <stdlib.h>

#include "register_members.h"
#include "register_numbers.h"
#include "registers_core.h"

#define NO_WAITER UINT32_MAX
#define REQUESTS_MAX_DEFAULT 4096u
#define CALLS_MAX 4096u /* a power of two */
/* A proposer outside the cluster may send a message that the core never answers. After this
 * time, that call may be reported as lost, if a new call needs its place. */
#define CALL_LOST_AFTER_NS UINT64_C(10000000000)
/* While the core appends its records again for a checkpoint, it pauses for this long between two
 * slices. */
#define REWRITE_PAUSE_NS UINT64_C(200000)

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

int register_core_step(struct register_core *registers, struct decree_register_event *event)
{
    int error;

    assert(!registers->view->is_busy);
    event->now_ns = registers->view->now_ns;
    error = decree_registers_step(registers->core, event);
    /* The next turn must take the core's effects after a successful step. It must also do so after
     * the first FULL error in a row, because taking the effects makes room in the core. */
    if (error == 0 || (error == DECREE_FULL && !registers->full_reported))
        registers->stepped = true;
    registers->full_reported = error == DECREE_FULL;
    return error;
}

bool register_core_tell(struct register_core *registers, enum decree_register_event_type type)
{
    struct decree_register_event event = {.type = type};
    int error = registers->core == NULL ? 0 : register_core_step(registers, &event);

    assert(error == 0 || type == DECREE_REGISTER_EVENT_REWRITE);
    return error == 0;
}

int register_core_restore(struct register_core *registers, struct decree_value *value)
{
    struct decree_register_event event = {.type = DECREE_REGISTER_EVENT_RESTORE};

    assert(!registers->view->is_started);
    assert(registers->lsns->registers_appended > 0); /* this record is counted already */
    if (registers->core == NULL)
        return 0;
    if (value == NULL)
        return DECREE_CORRUPT;
    event.u.restore.number = registers->lsns->registers_appended;
    event.u.restore.value = value;
    registers->records = registers->lsns->registers_appended;
    registers->persisted = registers->lsns->registers_persisted;
    return register_core_step(registers, &event);
}

bool register_core_is_rewriting(const struct register_core *registers)
{
    return registers->core != NULL &&
           (registers->stepped || decree_registers_is_rewriting(registers->core));
}

void register_core_set_members(struct register_core *registers, const struct roster *roster)
{
    struct register_members members = {.era = roster == NULL ? 0 : roster->era};

    if (registers->core == NULL)
        return;
    assert(!registers->view->is_busy);
    if (roster != NULL)
        roster_membership(roster, registers->view->self, &members.now);
    if (roster != NULL && (roster->flags & ROSTER_MOVING) != 0) {
        members.voters_before = roster_set(roster, ROSTER_WAS_VOTER);
        members.prepare_quorum_before = roster->quorums_before.prepare;
        members.vote_quorum_before = roster->quorums_before.vote;
    }
    registers_set_members(registers->core, &members, registers->view->now_ns);
    registers->stepped = true;
}

/* ---- turns ---- */

void register_core_step_due(struct register_core *registers)
{
    if (register_core_has_persisted(registers)) {
        struct decree_register_event event = {.type = DECREE_REGISTER_EVENT_PERSISTED};
        int error;

        event.u.persisted = registers->persisted = registers->lsns->registers_persisted;
        error = register_core_step(registers, &event);
        assert(error == 0);
        (void)error;
    }
    if (registers->view->now_ns >= registers->wake_at_ns)
        (void)register_core_tell(registers, DECREE_REGISTER_EVENT_WAKE);
}

bool register_core_take(struct register_core *registers,
                        struct decree_register_effects *ret_effects)
{
    uint64_t now_ns = registers->view->now_ns;

    assert(!registers->view->is_busy);
    if (!lsn_map_has_room(registers->lsns))
        return false;
    registers->stepped = false;
    decree_registers_take(registers->core, ret_effects);
    registers->wake_at_ns = ret_effects->wake_at_ns;
    if (decree_registers_is_rewriting(registers->core) &&
        registers->wake_at_ns > now_ns + REWRITE_PAUSE_NS)
        registers->wake_at_ns = now_ns + REWRITE_PAUSE_NS;
    return true;
}

static void register_core_reply(struct register_core *registers,
                                const struct decree_register_message *reply)
{
    struct register_call *place, call;

    if (registers->calls == NULL)
        return;
    place = &registers->calls[reply->number & (CALLS_MAX - 1)];
    call = *place;
    if (call.done == NULL || call.number != reply->number)
        return; /* the call was reported as lost */
    place->done = NULL;
    assert(registers->calls_open > 0);
    registers->calls_open--;
    call.done(call.argument, 0, reply);
}

void register_core_answer(struct register_core *registers,
                          const struct decree_register_effects *effects)
{
    assert(registers->view->is_busy);
    for (uint32_t i = 0; i < effects->message_count; i++)
        if (effects->messages[i].to == 0)
            register_core_reply(registers, &effects->messages[i]);
    for (uint32_t i = 0; i < effects->answer_count; i++) {
        const struct decree_register_answer *answer = &effects->answers[i];
        struct register_waiter waiter;

        assert(answer->name < registers->waiters_max);
        waiter = registers->waiters[answer->name];
        assert(waiter.done != NULL);
        registers->waiters[answer->name] = (struct register_waiter){
            .next_free = registers->waiters_free};
        registers->waiters_free = (uint32_t)answer->name;
        assert(registers->waiters_open > 0);
        registers->waiters_open--;
        waiter.done(waiter.argument, answer);
    }
}

/* ---- requests ---- */

/* Makes sure that the free list of requests has an entry. Returns false if it cannot. */
static bool register_core_find_place(struct register_core *registers)
{
    if (registers->waiters == NULL)
        registers->waiters = pages_take(registers->pages,
                                        registers->waiters_max * sizeof(*registers->waiters));
    if (registers->waiters_free == NO_WAITER && registers->waiters != NULL &&
        registers->waiters_used < registers->waiters_max) {
        registers->waiters_free = registers->waiters_used++;
        registers->waiters[registers->waiters_free].next_free = NO_WAITER;
    }
    return registers->waiters_free != NO_WAITER;
}

int register_core_request(struct register_core *registers,
                          const struct decree_register_request *request, decree_register_done *done,
                          void *argument)
{
    struct decree_register_event event = {.type = DECREE_REGISTER_EVENT_REQUEST,
                                          .u.request = *request};
    struct register_waiter *place;
    int error;

    assert(registers->view->is_started);
    assert(done != NULL);
    if (!register_core_find_place(registers))
        return registers->waiters == NULL ? DECREE_NOMEM : DECREE_FULL;
    event.u.request.name = registers->waiters_free;
    error = register_core_step(registers, &event);
    if (error != 0)
        return error;
    assert(registers->waiters_free < registers->waiters_used);
    assert(registers->waiters_open < registers->waiters_used);
    place = &registers->waiters[registers->waiters_free];
    assert(place->done == NULL);
    registers->waiters_free = place->next_free;
    *place = (struct register_waiter){.done = done, .argument = argument, .next_free = NO_WAITER};
    registers->waiters_open++;
    return 0;
}

int register_core_call(struct register_core *registers,
                       const struct decree_register_message *message, engine_register_replied *done,
                       void *argument)
{
    struct decree_register_event event = {.type = DECREE_REGISTER_EVENT_MESSAGE,
                                          .u.message = *message};
    struct register_call *place, lost;
    int error;

    assert(registers->view->is_started);
    assert(done != NULL);
    if (registers->calls == NULL)
        registers->calls = pages_take(registers->pages, CALLS_MAX * sizeof(*registers->calls));
    if (registers->calls == NULL)
        return DECREE_NOMEM;
    place = &registers->calls[(registers->calls_numbered + 1) & (CALLS_MAX - 1)];
    lost = *place;
    if (lost.done != NULL && registers->view->now_ns < lost.asked_ns + CALL_LOST_AFTER_NS)
        return DECREE_FULL;
    event.u.message.from = 0;
    event.u.message.to = registers->view->self;
    event.u.message.number = registers->calls_numbered + 1;
    error = register_core_step(registers, &event);
    if (error != 0)
        return error;
    assert(lost.done != NULL || registers->calls_open < CALLS_MAX);
    *place = (struct register_call){done, argument, ++registers->calls_numbered,
                                    registers->view->now_ns};
    if (lost.done == NULL)
        registers->calls_open++;
    else
        lost.done(lost.argument, DECREE_LOST, NULL);
    return 0;
}

/* ---- open and close ---- */

int register_core_open(struct register_core *registers,
                       const struct decree_registers_config *config)
{
    struct decree_registers_config core = *config;
    int error;

    if (core.requests_max == 0)
        core.requests_max = REQUESTS_MAX_DEFAULT;
    registers->waiters_max = core.requests_max;
    registers->waiters_free = NO_WAITER;
    error = decree_registers_open(&registers->core, &core);
    if (error != 0)
        return error;
    registers_allow_runs(registers->core, true);
    return 0;
}

void register_core_rest(struct register_core *registers)
{
    if (registers->waiters_open > 0 || registers->calls_open > 0)
        return;
    if (registers->core != NULL)
        register_outbox_rest(&registers->core->outbox);
    pages_give(registers->pages, registers->waiters,
               registers->waiters_max * sizeof(*registers->waiters));
    pages_give(registers->pages, registers->calls, CALLS_MAX * sizeof(*registers->calls));
    registers->waiters = NULL;
    registers->calls = NULL;
    registers->waiters_used = 0;
    registers->waiters_free = NO_WAITER;
}

bool register_core_rise(struct register_core *registers)
{
    return registers->core == NULL || register_outbox_reserve(&registers->core->outbox);
}

void register_core_close(struct register_core *registers)
{
    struct decree_register_answer answer = {.error = DECREE_LOST};

    for (uint32_t i = 0; registers->waiters_open > 0 && i < registers->waiters_max; i++)
        if (registers->waiters[i].done != NULL)
            registers->waiters[i].done(registers->waiters[i].argument, &answer);
    for (uint32_t i = 0; registers->calls_open > 0 && i < CALLS_MAX; i++)
        if (registers->calls[i].done != NULL)
            registers->calls[i].done(registers->calls[i].argument, DECREE_LOST, NULL);
    decree_registers_close(registers->core);
    registers->core = NULL;
    registers->waiters_open = registers->calls_open = 0;
    register_core_rest(registers);
    *registers = (struct register_core){
        .view = registers->view, .lsns = registers->lsns, .wake_at_ns = UINT64_MAX};
}
