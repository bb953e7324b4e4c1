/* SPDX-License-Identifier: MIT */
/* engine_registers.c -- runs the registers as a member's side core: it implements side_core.h and engine_registers.h.
 *
 * Open requests are in a table with a list of free places. The core knows a request by the index of its place.
 *
 * A "call" is a message from a proposer outside the cluster to this node's acceptor. Open calls are in a ring, indexed by their
 * numbers. The core answers a call when its record is durable, but may also drop it for lack of room. So an old call without an
 * answer is reported as lost when a new call needs its place.
 *
 * The table and the ring are each allocated when they are first needed.
 */
#include "engine_registers.h"

#include <stdlib.h>

#include "engine_inside.h"
#include "register_backup.h"
#include "register_members.h"
#include "registers_core.h"

#define CALLS_MAX 4096u /* a power of two */
#define CALL_LOST_AFTER_NS UINT64_C(10000000000)
#define REWRITE_PAUSE_NS UINT64_C(200000) /* between two slices of a rewrite */

struct register_waiter {        /* an open request */
    decree_register_done *done; /* NULL: the place is free */
    void *argument;
    uint32_t next_free;
};

struct register_call {
    engine_register_replied *done; /* NULL: the place is free */
    void *argument;
    uint64_t number, asked_ns;
};

struct side_core {
    const struct view *view;
    struct effects *out;
    const struct pages *pages; /* the allocator for the tables; may be NULL */

    struct decree_registers *core;
    struct decree_register_effects taken;
    uint64_t sync_asked, persisted; /* numbers of the registers' records */
    uint64_t wake_at_ns;
    bool stepped;       /* The core has handled an event since its effects were last taken. */
    bool full_reported; /* An event was refused as FULL, and none was accepted since. */
    bool without_catch_up, lacks_roster, is_repairing;
    uint32_t seats_without; /* the peers that run without registers; see roster_seat_bit() */
    uint64_t losses_reported;
    struct register_backup *export;
    bool has_copied_export;

    struct register_waiter *waiters;
    /* The free places are those in the list, and all from waiters_used on. */
    uint32_t waiters_open, waiters_free, waiters_used;
    struct register_call *calls;
    uint64_t calls_numbered;
    uint32_t calls_open;
};

static int side_step(struct side_core *side, struct decree_register_event event)
{
    int error;

    assert(!side->view->is_busy);
    event.now_ns = side->view->now_ns;
    error = decree_registers_step(side->core, &event);
    /* The next turn must take the core's effects after a successful step. It must also do so after
     * the first FULL error in a row, because taking the effects makes room in the core. */
    if (error == 0 || (error == DECREE_FULL && !side->full_reported))
        side->stepped = true;
    side->full_reported = error == DECREE_FULL;
    return error;
}

/* Passes an event that needs no argument. Only REWRITE can fail. */
static bool side_step_plain(struct side_core *side, enum decree_register_event_type type)
{
    int error = side_step(
        side, (struct decree_register_event){.type = type, .u.persisted = side->persisted});

    assert(error == 0 || type == DECREE_REGISTER_EVENT_REWRITE);
    return error == 0;
}

/* ---- open and close ---- */

int side_core_open(struct side_core **ret_side, const struct side_config *config, bool has_roster,
                   const struct view *view, struct effects *out, const struct pages *pages)
{
    struct decree_registers_config registers = config->registers;
    struct side_core *side = malloc(sizeof(*side));
    int error;

    if (side == nullptr)
        return DECREE_NOMEM;
    *side = (struct side_core){.view = view,
                               .out = out,
                               .pages = pages,
                               .wake_at_ns = UINT64_MAX,
                               .without_catch_up = config->without_catch_up};
    if (has_roster) {
        registers.self = view->self;
        registers.members = &view->self;
        registers.member_count = 1;
        registers.prepare_quorum = registers.vote_quorum = 0;
    }
    error = decree_registers_open(&side->core, &registers);
    if (error != 0) {
        free(side);
        return error;
    }
    registers_allow_runs(side->core, true);
    *ret_side = side;
    return 0;
}

static void side_free_tables(struct side_core *side)
{
    pages_give(side->pages, side->waiters, side->core->requests_max * sizeof(*side->waiters));
    pages_give(side->pages, side->calls, CALLS_MAX * sizeof(*side->calls));
    side->waiters = nullptr;
    side->calls = nullptr;
    side->waiters_used = 0;
}

void side_core_close(struct side_core *side)
{
    struct decree_register_answer answer = {.error = DECREE_LOST};

    if (side == nullptr)
        return;
    for (uint32_t i = 0; i < side->waiters_used; i++)
        if (side->waiters[i].done != nullptr)
            side->waiters[i].done(side->waiters[i].argument, &answer);
    for (uint32_t i = 0; side->calls_open > 0 && i < CALLS_MAX; i++)
        if (side->calls[i].done != nullptr)
            side->calls[i].done(side->calls[i].argument, DECREE_LOST, nullptr);
    side_free_tables(side);
    register_backup_free(side->export);
    decree_registers_close(side->core);
    free(side);
}

/* ---- peers, and the lists of versions for them; see register/catch_up.h ---- */

bool side_message_is_vote(const struct peer_message *message)
{
    return message->protocol == PEER_REGISTER && message->u.reg->type == DECREE_REGISTER_ACCEPTED;
}

bool side_message_counts(const struct peer_message *message)
{
    enum decree_register_message_type type;

    if (message->protocol != PEER_REGISTER)
        return peer_message_is(message, MEMBER_REGISTER_LIST);
    type = message->u.reg->type;
    return type == DECREE_REGISTER_STATE || type == DECREE_REGISTER_PROMISE ||
           type == DECREE_REGISTER_ACCEPTED || type == DECREE_REGISTER_REFUSED ||
           type == DECREE_REGISTER_PAGE;
}

int side_core_on_message(struct side_core *side, const struct peer_message *message)
{
    if (side == nullptr || message->protocol != PEER_REGISTER)
        return 0;
    return side_step(side, (struct decree_register_event){.type = DECREE_REGISTER_EVENT_MESSAGE,
                                                          .u.message = *message->u.reg});
}

void side_core_on_heartbeat(struct side_core *side, decree_node_id from, bool lacks_side_core)
{
    uint32_t bit = roster_seat_bit(from);

    if (side == nullptr)
        return;
    side->seats_without &= side->view->seats; /* A later member may take a seat again. */
    if (lacks_side_core && (side->seats_without & bit) == 0)
        effects_report_difference(side->out, ENGINE_PEER_WITHOUT_SIDE_CORE, from);
    side->seats_without = lacks_side_core ? side->seats_without | bit : side->seats_without & ~bit;
}

static bool side_has_lists(const struct side_core *side)
{
    return side != nullptr && !side->without_catch_up;
}

void side_core_on_note(struct side_core *side, const struct member_message *note, uint64_t run)
{
    if (!side_has_lists(side))
        return;
    catch_up_on_note(side->core, note->from, run, note->value, side->view->now_ns);
    side->stepped = true;
}

void side_core_send_notes(struct side_core *side, decree_node_id to, uint64_t run)
{
    struct decree_value *note;

    while (side_has_lists(side) && (note = catch_up_next_note(side->core, to, run)) != nullptr)
        effects_send(side->out, letter_of(MEMBER_REGISTER_LIST, to, note));
}

struct side_progress side_core_progress(const struct side_core *side, decree_node_id member)
{
    struct catch_up_progress lists;

    if (side == nullptr || (member != side->view->self && !side_has_lists(side)))
        return (struct side_progress){};
    lists = catch_up_progress(side->core, member);
    return (struct side_progress){.behind = lists.behind,
                                  .lost = member == side->view->self ? side->core->losses : 0,
                                  .is_late = lists.is_late};
}

/* ---- the steps of a member's life ---- */

bool side_core_tell(struct side_core *side, enum side_event event)
{
    if (side == nullptr)
        return true;
    switch (event) {
    case SIDE_REQUIRE_REPAIR:
        registers_require_repair(side->core, side->view->metadata.repair_incarnation);
        break;
    case SIDE_CUT:
        return side_step_plain(side, DECREE_REGISTER_EVENT_CUT);
    case SIDE_START:
        return side_step_plain(side, DECREE_REGISTER_EVENT_START);
    case SIDE_WAKE:
        side->wake_at_ns = side->view->now_ns;
        break;
    case SIDE_TICK:
        if (side->core->losses > side->losses_reported)
            effects_report(side->out, ENGINE_EVENT_VERSIONS_LOST, 0,
                           side->core->losses - side->losses_reported);
        side->losses_reported = side->core->losses;
        catch_up_tick(side->core, side->view->now_ns);
        break;
    case SIDE_REWRITE:
        return side_step_plain(side, DECREE_REGISTER_EVENT_REWRITE);
    case SIDE_REPAIR:
        if (side->is_repairing)
            break;
        registers_begin_repair(side->core, side->view->now_ns);
        side->is_repairing = side->stepped = true;
        break;
    case SIDE_END_REPAIR:
        registers_end_repair(side->core, side->view->now_ns);
        side->stepped = true;
        break;
    case SIDE_REST:
        if (side->waiters_open > 0 || side->calls_open > 0)
            break;
        register_outbox_rest(&side->core->outbox);
        side_free_tables(side);
        break;
    case SIDE_RISE:
        return register_outbox_reserve(&side->core->outbox);
    case SIDE_EXPORT:
        side->export = register_backup_new(side->core);
        side->has_copied_export = false;
        side->wake_at_ns = side->view->now_ns;
        return side->export != nullptr;
    case SIDE_END_EXPORT:
        register_backup_free(side->export);
        side->export = nullptr;
    }
    return true;
}

struct side_status side_core_status(const struct side_core *side)
{
    if (side == nullptr)
        return (struct side_status){};
    return (struct side_status){.is_rewriting = side->stepped ||
                                                decree_registers_is_rewriting(side->core),
                                .lacks_copy = !registers_have_moved(side->core),
                                .lacks_salvaged = !registers_are_salvaged(side->core),
                                .lacks_repair = !registers_are_repaired(side->core),
                                .lacks_roster = side->lacks_roster,
                                .open_requests = side->waiters_open + side->calls_open,
                                .incarnation = registers_incarnation(side->core),
                                .kept_bytes = registers_kept_bytes(side->core)};
}

void side_core_set_roster(struct side_core *side, const struct roster *roster)
{
    struct register_members members = {.era = roster == nullptr ? 0 : roster->era};

    if (side == nullptr)
        return;
    assert(!side->view->is_busy);
    if (roster != nullptr)
        roster_membership(roster, side->view->self, &members.now);
    if (roster != nullptr && (roster->flags & ROSTER_MOVING) != 0) {
        members.voters_before = roster_set(roster, ROSTER_WAS_VOTER);
        members.prepare_quorum_before = roster->quorums_before.prepare;
        members.vote_quorum_before = roster->quorums_before.vote;
    }
    registers_set_members(side->core, &members, side->view->now_ns);
    side->lacks_roster = roster == nullptr;
    side->stepped = true;
}

void side_core_skip_numbers(struct side_core *side, const struct engine_numbers *numbers)
{
    if (side != nullptr)
        registers_skip_numbers(side->core, numbers->sequences, numbers->requests);
}

void side_core_mask_ballots(struct side_core *side, uint64_t bits)
{
    if (side != nullptr)
        registers_mask_ballots(side->core, bits);
}

int side_core_restore(struct side_core *side, uint64_t number, struct decree_value *record)
{
    if (side == nullptr)
        return 0;
    if (record == nullptr)
        return DECREE_CORRUPT;
    side->persisted = number;
    return side_step(side, (struct decree_register_event){.type = DECREE_REGISTER_EVENT_RESTORE,
                                                          .u.restore = {number, record}});
}

int side_core_salvage(struct side_core *side, struct decree_value *record)
{
    return side == nullptr || record == nullptr ? 0 : registers_salvage(side->core, record);
}

int side_core_export(struct side_core *side, uint8_t *data, size_t size, size_t *ret_size,
                     const char **ret_reason)
{
    int more;

    *ret_size = 0;
    if (side == nullptr)
        return 0;
    if (side->has_copied_export)
        return register_backup_read(side->export, data, size, ret_size);
    if (!register_backup_is_confirmed(side->export, side->core)) {
        *ret_reason = "no quorum confirms that this member has all registers";
        return DECREE_FULL;
    }
    more = register_backup_copy(side->export, side->core);
    side->has_copied_export = more == 0;
    if (more < 0)
        *ret_reason = "out of memory";
    return more < 0 ? more : 1;
}

/* ---- turns ---- */

void side_core_step_due(struct side_core *side, uint64_t persisted)
{
    if (side != nullptr && persisted > side->persisted) {
        side->persisted = persisted;
        (void)side_step_plain(side, DECREE_REGISTER_EVENT_PERSISTED);
    }
    if (side != nullptr && side->view->now_ns >= side->wake_at_ns)
        (void)side_step_plain(side, DECREE_REGISTER_EVENT_WAKE);
}

uint64_t side_core_wake_at(const struct side_core *side)
{
    return side == nullptr ? UINT64_MAX : side->stepped ? side->view->now_ns : side->wake_at_ns;
}

struct side_effects side_core_take(struct side_core *side)
{
    bool needs_sync;

    if (side == nullptr || !side->stepped)
        return (struct side_effects){};
    assert(!side->view->is_busy);
    side->stepped = false;
    decree_registers_take(side->core, &side->taken);
    side->wake_at_ns = side->taken.wake_at_ns;
    if (decree_registers_is_rewriting(side->core))
        side->wake_at_ns = min_u64(side->wake_at_ns, side->view->now_ns + REWRITE_PAUSE_NS);
    if (side->core->catch_up.has_notes)
        side->out->wants |= WANT_TURN;
    needs_sync = side->taken.sync_number > side->sync_asked;
    side->sync_asked = max_u64(side->sync_asked, side->taken.sync_number);
    return (struct side_effects){true, needs_sync, side->taken.record_count,
                                 side->taken.message_count};
}

struct decree_value *side_core_record(const struct side_core *side, uint32_t index, uint64_t number)
{
    assert(side->taken.records[index].number == number);
    return side->taken.records[index].value;
}

struct peer_message side_core_message(const struct side_core *side, uint32_t index)
{
    return (struct peer_message){.protocol = PEER_REGISTER, .u.reg = &side->taken.messages[index]};
}

static void side_reply(struct side_core *side, const struct decree_register_message *reply)
{
    struct register_call *place = &side->calls[reply->number & (CALLS_MAX - 1)], call = *place;

    if (call.done == nullptr || call.number != reply->number)
        return; /* the call was reported as lost */
    place->done = nullptr;
    side->calls_open--;
    call.done(call.argument, 0, reply);
}

void side_core_answer(struct side_core *side)
{
    assert(side->view->is_busy);
    for (uint32_t i = 0; i < side->taken.message_count; i++)
        if (side->taken.messages[i].to == 0 && side->calls_open > 0)
            side_reply(side, &side->taken.messages[i]);
    for (uint32_t i = 0; i < side->taken.answer_count; i++) {
        const struct decree_register_answer *answer = &side->taken.answers[i];
        struct register_waiter waiter;

        assert(answer->name < side->waiters_used);
        waiter = side->waiters[answer->name];
        assert(waiter.done != nullptr);
        side->waiters[answer->name] = (struct register_waiter){.next_free = side->waiters_free};
        side->waiters_free = (uint32_t)answer->name;
        side->waiters_open--;
        waiter.done(waiter.argument, answer);
    }
}

/* ---- engine_registers.h ---- */

/* Returns true if so many voters run without registers that the operation cannot get its quorums. */
static bool side_lacks_voters(const struct side_core *side,
                              enum decree_register_operation operation)
{
    const struct roster *roster = &side->view->metadata.roster;
    struct roster_quorums sizes;
    uint32_t voters, serving;

    if (side->seats_without == 0)
        return false;
    voters = roster_set(roster, ROSTER_VOTER);
    sizes = roster_quorum_sizes(roster->quorums, membership_size(voters));
    serving = membership_size(voters & ~roster_set_of_seats(roster, side->seats_without));
    return serving < sizes.prepare || (serving < sizes.vote && (operation == DECREE_REGISTER_SET ||
                                                                operation == DECREE_REGISTER_CAS));
}

int engine_register(struct engine *engine, const struct decree_register_request *request,
                    decree_register_done *done, void *argument)
{
    struct decree_register_event event = {.type = DECREE_REGISTER_EVENT_REQUEST,
                                          .u.request = *request};
    struct side_core *side = engine->side;
    uint32_t place;
    int error;

    assert(engine->view.is_started && done != nullptr);
    if (side == nullptr || side_lacks_voters(side, request->operation))
        return DECREE_MISUSE;
    if (side->waiters == nullptr)
        side->waiters = pages_take(side->pages, side->core->requests_max * sizeof(*side->waiters));
    if (side->waiters == nullptr || side->waiters_open == side->core->requests_max)
        return side->waiters == nullptr ? DECREE_NOMEM : DECREE_FULL;
    place = side->waiters_open < side->waiters_used ? side->waiters_free : side->waiters_used;
    event.u.request.name = place;
    if (request->deadline_ns != 0 && request->deadline_ns != UINT64_MAX)
        event.u.request.deadline_ns -= min_u64(engine->paused_ns, request->deadline_ns - 1);
    error = side_step(side, event);
    if (error != 0)
        return error;
    assert(side->waiters[place].done == nullptr);
    side->waiters_free = side->waiters[place].next_free;
    side->waiters[place] = (struct register_waiter){.done = done, .argument = argument};
    side->waiters_used += place == side->waiters_used;
    side->waiters_open++;
    engine->counters.side_requests++;
    return 0;
}

int engine_register_call(struct engine *engine, const struct decree_register_message *message,
                         engine_register_replied *done, void *argument)
{
    struct decree_register_event event = {.type = DECREE_REGISTER_EVENT_MESSAGE,
                                          .u.message = *message};
    struct side_core *side = engine->side;
    struct register_call *place, lost;
    int error;

    if (side == nullptr || side->lacks_roster)
        return side == nullptr ? DECREE_MISUSE : DECREE_FULL;
    assert(engine->view.is_started && done != nullptr);
    if (side->calls == nullptr)
        side->calls = pages_take(side->pages, CALLS_MAX * sizeof(*side->calls));
    if (side->calls == nullptr)
        return DECREE_NOMEM;
    place = &side->calls[(side->calls_numbered + 1) & (CALLS_MAX - 1)];
    lost = *place;
    if (lost.done != nullptr && side->view->now_ns < lost.asked_ns + CALL_LOST_AFTER_NS)
        return DECREE_FULL;
    event.u.message.from = 0;
    event.u.message.to = side->view->self;
    event.u.message.number = side->calls_numbered + 1;
    error = side_step(side, event);
    if (error != 0)
        return error;
    *place = (struct register_call){done, argument, ++side->calls_numbered, side->view->now_ns};
    if (lost.done == nullptr)
        side->calls_open++;
    else
        lost.done(lost.argument, DECREE_LOST, nullptr);
    return 0;
}

struct decree_registers *engine_register_core(const struct engine *engine)
{
    assert(engine->side != nullptr);
    return engine->side->core;
}

uint64_t engine_register_first(const struct engine *engine, struct decree_register_key key)
{
    const struct cell *cell = registers_find_cell(engine_register_core(engine), key);

    return cell == nullptr ? 1 : cell->first;
}

bool engine_register_keeps(const struct engine *engine, struct decree_register_key key,
                           uint64_t version)
{
    const struct cell *cell = registers_find_cell(engine_register_core(engine), key);

    return cell != nullptr && cell_version_is_filled(cell_find(cell, version));
}
