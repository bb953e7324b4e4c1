/* SPDX-License-Identifier: MIT */
/* engine.c -- the turns of an engine: step, take, hand out. engine.h has the picture; engine_open.c
 * opens and closes it.
 *
 * The order in which the effects of a take are handed out only affects latency: the core itself
 * holds back every message that needs a durable record.
 *   1. Records, so that the disk, which is the slowest part, starts at once.
 *   2. Messages, flushed at once: other nodes work on them while this one applies decisions.
 *   3. Decisions and their completions: only clients of this node wait for them.
 *   4. Reads, which are answered from the state after these decisions.
 *   5. Fetches for peers. Their answers may arrive during the call, so nothing may use the effects
 *      after it.
 *
 * Open proposals are in a ring, by sequence. The core numbers them without gaps and bounds the
 * number of undecided ones, so each has its own place. If the place of the next sequence is still
 * taken, because its decision has not been handed out, the proposal is refused as FULL. Open reads
 * are in a table with a list of free places. The index of the place is the read's name in the core.
 */
#include "engine_cores.h"
#include "engine_inside.h"
#include "engine_votes.h"

#include <assert.h>

#include "repair.h"

#define TAKES_PER_TURN_MAX 64u /* then the loop serves its sockets first */

/* ---- stepping the core ---- */

int engine_step(struct engine *engine, struct decree_event *event)
{
    int error;

    assert(!engine->busy);
    event->now_ns = engine->now_ns;
    error = decree_paxos_step(engine->paxos, event);
    if (error == 0) {
        engine->stepped = true;
        engine->full_reported = false;
    }
    return error;
}

void engine_step_surely(struct engine *engine, struct decree_event *event)
{
    int error = engine_step(engine, event);

    assert(error == 0);
    (void)error;
}

/* Reports to the core how far its records are durable, by its own lsns. */
static void engine_step_persisted(struct engine *engine)
{
    decree_lsn own = lsn_map_persisted(&engine->lsns, engine->persisted);
    struct decree_event event = {.type = DECREE_EVENT_PERSISTED, .u.persisted = own};

    engine->persisted_seen = engine->persisted;
    if (own == engine->persisted_stepped)
        return;
    engine->persisted_stepped = own;
    engine_step_surely(engine, &event);
}

static void engine_step_due(struct engine *engine)
{
    if (engine->persisted > engine->persisted_seen)
        engine_step_persisted(engine);
    if (engine->now_ns >= engine->wake_at_ns) {
        struct decree_event event = {.type = DECREE_EVENT_WAKE};

        engine_step_surely(engine, &event);
    }
    engine_registers_step_due(engine);
}

/* ---- handing out effects ---- */

/* Completes the proposal, if the command was proposed at this node in this run. */
static void engine_complete_proposal(struct engine *engine, const struct decree_pvalue *decision,
                                     int error, void *result)
{
    const struct decree_command *command = &decision->command;
    struct waiter *place = &engine->proposals[command->sequence & (engine->proposals_max - 1)];
    struct waiter waiter = *place;

    if (command->origin != engine->self ||
        (command->incarnation & ~DECREE_CONFIGURES) != engine->incarnation)
        return;
    if (waiter.done == NULL || waiter.sequence != command->sequence)
        return;
    place->done = NULL;
    assert(engine->proposals_open > 0);
    engine->proposals_open--;
    waiter.done(waiter.argument, error, error == 0 ? decision->slot : 0, result);
}

void engine_hand_out_decision(struct engine *engine, const struct decree_pvalue *decision)
{
    const struct decree_value *value = decision->command.value;
    void *result = NULL;

    assert(decision->slot == engine->applied + 1);
    if ((decision->command.incarnation & DECREE_CONFIGURES) != 0 && value != NULL &&
        engine->members != NULL)
        members_on_configuration(engine, value);
    if (decision->slot <= engine->machine_slot) { /* the loaded state contains it */
        engine->applied = decision->slot;
        if (decision->command.origin != 0)
            engine_complete_proposal(engine, decision, DECREE_LOST, NULL);
        return;
    }
    if (engine->hooks.on_decision != NULL)
        engine->hooks.on_decision(engine->hooks.context, decision->slot, &decision->command);
    engine->applied = decision->slot;
    engine->counters.decisions++;
    if (decision->command.origin == 0)
        return;
    assert(value != NULL);
    if ((decision->command.incarnation & DECREE_CONFIGURES) == 0)
        result = engine->machine.apply(engine->machine.context, decision->slot, value->data,
                                       value->size);
    if (engine->proposals_open > 0)
        engine_complete_proposal(engine, decision, 0, result);
}

static void engine_hand_out_read(struct engine *engine, uint64_t name)
{
    struct waiter *place, waiter;

    if (name == MARKS_READ) {
        marks_on_read(engine);
        return;
    }
    assert(name < engine->reads_max);
    place = &engine->reads[name];
    waiter = *place;
    assert(waiter.done != NULL);
    *place = (struct waiter){.next_free = engine->reads_free};
    engine->reads_free = (uint32_t)name;
    engine->reads_open--;
    /* The machine may lack commands. */
    if (engine_fate(engine) == ENGINE_FATE_EMPTIED || engine->machine_slot == UINT64_MAX)
        waiter.done(waiter.argument, DECREE_LOST, 0, NULL);
    else
        waiter.done(waiter.argument, 0, engine->applied, NULL);
}

static void engine_count_sent(struct engine *engine, const struct decree_message *message)
{
    engine->counters.sent[message->type]++;
    if (message->type != DECREE_HEARTBEAT || message->round == engine->round)
        return;
    engine->round = message->round;
    engine->round_sent_ns = engine->now_ns;
}

static void engine_count_received(struct engine *engine, const struct decree_message *message)
{
    engine->counters.messages_in++;
    if (message->type == DECREE_HEARTBEAT)
        abilities_on_heartbeat(engine, message);
    if (message->type == DECREE_CATCH_UP && message->count > 0)
        engine->asking_again |= engine_member_bit(message->from);
    else if (message->type == DECREE_CATCH_UP)
        engine->asking_again &= ~engine_member_bit(message->from);
    if (message->type <= 0 || message->type >= DECREE_MESSAGE_TYPES)
        return;
    engine->counters.received[message->type]++;
    if (message->type == DECREE_HEARTBEAT_ACK && message->round == engine->round &&
        roster_seat(message->from) != 0)
        histogram_add(&engine->round_trips[roster_seat(message->from) - 1],
                      engine->now_ns - engine->round_sent_ns);
}

const struct histogram *engine_round_trips(const struct engine *engine, decree_node_id member)
{
    assert(roster_seat(member) != 0);
    return &engine->round_trips[roster_seat(member) - 1];
}

/* A journal in memory has no place for a checkpoint. */
bool engine_can_load(const struct engine *engine)
{
    return engine->machine.load_begin != NULL && engine->journal->ops->write_checkpoint != NULL;
}

bool engine_send(struct engine *engine, const struct peer_message *message)
{
    if (engine->members != NULL && !members_may_send(engine, message))
        return false;
    engine->transport->ops->send(engine->transport, message);
    return true;
}

void engine_send_now(struct engine *engine, struct decree_message *message)
{
    struct peer_message wrapped = {PEER_PAXOS, {.paxos = message}};

    message->from = engine->self;
    if (engine_send(engine, &wrapped))
        engine->transport->ops->flush(engine->transport);
}

void engine_send_note(struct engine *engine, decree_node_id to, struct decree_value *bytes)
{
    struct decree_pvalue pvalue = {.slot = 1,
                                   .ballot = {1, engine->self},
                                   .command = {.origin = engine->self, .value = bytes}};
    struct decree_message message = {
        .type = DECREE_HEARTBEAT_ACK, .to = to, .pvalue_count = 1, .pvalues = &pvalue};

    engine_send_now(engine, &message);
}

decree_lsn engine_sync_decided(struct engine *engine)
{
    if (!paxos_has_recorded(engine->paxos))
        return 0;
    if (engine->persisted < engine->lsns.appended)
        engine->journal->ops->append(engine->journal, NULL, 0, engine->lsns.appended);
    return engine->lsns.appended;
}

static void engine_hand_out_messages(struct engine *engine, const struct decree_effects *effects,
                                     const struct decree_register_effects *registers)
{
    struct transport *transport = engine->transport;
    bool flush = engine_registers_send(engine, registers);

    for (uint32_t i = 0; i < effects->message_count; i++) {
        struct decree_message completed;
        struct peer_message message = {PEER_PAXOS, {.paxos = &effects->messages[i]}};

        if (message.u.paxos->type == DECREE_CATCH_UP && engine_transfer_is_moving(engine))
            continue; /* these slots come with the checkpoint */
        if (message.u.paxos->type == DECREE_HEARTBEAT) {
            completed = *message.u.paxos;
            completed.count = abilities_describe(engine);
            completed.last = engine->members != NULL ? HEARTBEAT_GREETS : 0;
            message.u.paxos = &completed;
        } else if (marks_travel_with(message.u.paxos->type)) {
            completed = *message.u.paxos;
            marks_stamp(engine, &completed.last, &completed.age_ns);
            message.u.paxos = &completed;
        }
        if (engine_send(engine, &message))
            engine_count_sent(engine, message.u.paxos);
    }
    if (flush || effects->message_count > 0)
        transport->ops->flush(transport);
    engine->counters.messages_out += effects->message_count;
}

static void engine_hand_out_fetches(struct engine *engine, const struct decree_effects *effects)
{
    struct decree_fetch fetches[DECREE_MEMBERS_MAX];
    uint32_t count = effects->fetch_count;

    assert(count <= DECREE_MEMBERS_MAX);
    for (uint32_t i = 0; i < count; i++)
        fetches[i] = effects->fetches[i];
    engine->busy = false; /* nothing uses the effects from here on */
    for (uint32_t i = 0; i < count; i++)
        engine->journal->ops->fetch(engine->journal, &fetches[i]);
}

/* A sync covers all records appended so far, because the journal writes them in one piece. */
static void engine_append_records(struct engine *engine, const struct decree_effects *effects,
                                  const struct decree_register_effects *registers)
{
    struct journal *journal = engine->journal;
    bool sync = engine_registers_append(engine, registers);

    if (effects->sync_lsn > engine->sync_asked) {
        engine->sync_asked = effects->sync_lsn;
        sync = true;
    }
    if (engine->sync_wanted > engine->sync_asked) {
        engine->sync_asked = engine->sync_wanted;
        sync = true;
    }
    for (uint32_t i = 0; i < effects->record_count; i++)
        if (effects->records[i].type != DECREE_RECORD_BOOT)
            engine_checkpoint_count(engine, effects->records[i].pvalue.command.value, false);
    engine_checkpoint_appended(engine);
    if (effects->record_count == 0 && !sync)
        return;
    lsn_map_append_own(&engine->lsns, effects->record_count);
    if (sync)
        engine->awaited = engine->lsns.appended;
    journal->ops->append(journal, effects->records, effects->record_count,
                         sync ? engine->lsns.appended : 0);
    engine->counters.records += effects->record_count;
}

static void engine_hand_out(struct engine *engine, const struct decree_effects *effects,
                            const struct decree_register_effects *registers)
{
    assert(!engine->busy);
    engine->busy = true;
    engine_append_records(engine, effects, registers);
    engine_hand_out_messages(engine, effects, registers);
    journal_port_flush(engine->journal); /* the peers' writes have further to go */
    if (effects->decision_count > 0)
        marks_check_twin(engine);
    for (uint32_t i = 0; i < effects->decision_count; i++) {
        engine_hand_out_decision(engine, &effects->decisions[i]);
        compare_on_decision(engine, &effects->decisions[i]);
    }
    for (uint32_t i = 0; i < effects->read_count; i++)
        engine_hand_out_read(engine, effects->reads[i]);
    engine_registers_answer(engine, registers);
    engine_hand_out_fetches(engine, effects);
    assert(!engine->busy);
}

static bool engine_is_due(const struct engine *engine)
{
    return engine->stepped || engine->persisted != engine->persisted_seen ||
           engine->now_ns >= engine->wake_at_ns || engine_registers_due(engine) ||
           engine_checkpoint_due(engine) || engine->now_ns >= engine_transfer_wake_at(engine) ||
           engine->now_ns >= members_wake_at(engine);
}

bool engine_turn(struct engine *engine)
{
    struct decree_register_effects registers;
    struct decree_effects effects;

    assert(engine->started);
    assert(!engine->busy);
    if (!engine_is_due(engine))
        return false;
    engine->counters.turns++;
    for (uint32_t takes = 0; takes < TAKES_PER_TURN_MAX; takes++) {
        engine_step_due(engine);
        engine->stepped = false;
        decree_paxos_take(engine->paxos, &effects);
        engine->counters.takes++;
        engine->wake_at_ns = effects.wake_at_ns;
        engine_registers_take(engine, &registers);
        engine_hand_out(engine, &effects, &registers);
        engine_checkpoint_turn(engine);
        engine_transfer_turn(engine);
        members_turn(engine);
        if (!engine_is_due(engine))
            break;
    }
    return true;
}

/* ---- messages and requests ---- */

void engine_on_message(struct engine *engine, const struct decree_message *message)
{
    struct decree_event event = {.type = DECREE_EVENT_MESSAGE, .u.message = *message};
    int error = engine_votes_have_room(engine, message) ? engine_step(engine, &event) : DECREE_FULL;

    assert(engine->started);
    engine_count_received(engine, message);
    if (error == DECREE_FULL) {
        engine->stepped = true; /* take, to make room in the core */
        engine_turn(engine);
        error = engine_votes_have_room(engine, message) ? engine_step(engine, &event) : DECREE_FULL;
    }
    if (error != 0)
        engine->counters.messages_refused++;
}

/* On FULL, schedules one take to drain the core. Only one: a caller that retries after each turn
 * must not keep the loop spinning. */
static int engine_refuse(struct engine *engine, int error)
{
    if (!engine->full_reported)
        engine->stepped = true;
    engine->full_reported = true;
    return error;
}

/* event: a PROPOSE or CONFIGURE. */
static int engine_offer(struct engine *engine, struct decree_event *event, decree_done *done,
                        void *argument)
{
    uint64_t sequence = decree_paxos_last_sequence(engine->paxos) + 1;
    struct waiter *place = &engine->proposals[sequence & (engine->proposals_max - 1)];
    int error;

    assert(engine->started);
    assert(done != NULL);
    if (place->done != NULL)
        return engine_refuse(engine, DECREE_FULL);
    error = engine_step(engine, event);
    if (error != 0)
        return engine_refuse(engine, error);
    assert(decree_paxos_last_sequence(engine->paxos) == sequence);
    *place = (struct waiter){.done = done, .argument = argument, .sequence = sequence};
    engine->proposals_open++;
    engine->counters.proposals++;
    return 0;
}

int engine_propose(struct engine *engine, struct decree_value *value, decree_done *done,
                   void *argument)
{
    struct decree_event event = {.type = DECREE_EVENT_PROPOSE, .u.propose = value};

    return engine_offer(engine, &event, done, argument);
}

int engine_configure(struct engine *engine, struct decree_value *value, decree_done *done,
                     void *argument)
{
    struct decree_event event = {.type = DECREE_EVENT_CONFIGURE, .u.configure = value};

    return engine_offer(engine, &event, done, argument);
}

int engine_read(struct engine *engine, decree_done *done, void *argument)
{
    struct decree_event event = {.type = DECREE_EVENT_READ, .u.read = engine->reads_free};
    struct waiter *place;
    int error;

    assert(engine->started);
    assert(done != NULL);
    if (engine->reads_free == NO_PLACE)
        return engine_refuse(engine, DECREE_FULL);
    error = engine_step(engine, &event);
    if (error != 0)
        return engine_refuse(engine, error);
    place = &engine->reads[engine->reads_free];
    engine->reads_free = place->next_free;
    *place = (struct waiter){.done = done, .argument = argument, .next_free = NO_PLACE};
    engine->reads_open++;
    engine->counters.reads++;
    return 0;
}

void engine_campaign(struct engine *engine)
{
    struct decree_event event = {.type = DECREE_EVENT_CAMPAIGN};

    engine_step_surely(engine, &event);
}

void engine_hand_over(struct engine *engine, decree_node_id to)
{
    struct decree_event event = {.type = DECREE_EVENT_HAND_OVER, .u.hand_over = to};

    engine_step_surely(engine, &event);
}

struct decree_paxos *engine_log_core(const struct engine *engine)
{
    return engine->paxos;
}
