/* SPDX-License-Identifier: MIT */
/* engine.c -- runs the turns of an engine: it steps the cores, takes their effects, and carries
 * these out. engine.h has the picture. Begin to read at engine_take().
 *
 * A "take" fetches a batch of effects from the cores. The order in which they are carried out only affects
 * latency: the core itself holds back every message that needs a durable record.
 *   1. Records.
 *   2. Messages, flushed at once: other nodes work on them while this one applies decisions. The
 *      journal is flushed after them, or after those that a majority needs.
 *   3. Decisions and their completions: only clients of this node wait for them.
 *   4. Reads, which are answered from the state after these decisions.
 *   5. Fetches for peers. Their answers may arrive during the call, so nothing may use the effects
 *      after it.
 *
 * Then the other parts of the member (part.h) get their turn. They are usually idle, and checking
 * that costs only a few reads of fields.
 */
#include "engine_inside.h"

#include <assert.h>

#include "engine_annex.h"
#include "time_units.h"

/* A turn takes the cores' effects at most this often, so that the loop can serve its sockets. */
#define TAKES_PER_TURN_MAX 64u
/* The side core's records go to the journal in batches of this size. */
#define RECORDS_AT_ONCE 64u

/* ---- records ---- */

static void engine_append_side(struct engine *engine, uint32_t count)
{
    struct decree_record records[RECORDS_AT_ONCE];
    uint64_t first = engine->lsns.side_appended + 1;

    lsn_map_append_side(&engine->lsns, count);
    for (uint32_t i = 0, filled = 0; i < count; i++) {
        struct decree_value *value = side_core_record(engine->side, i, first + i);

        saver_count(&engine->saver, value, true);
        records[filled++] = (struct decree_record){.type = DECREE_RECORD_FOREIGN,
                                                   .pvalue.command.value = value};
        if (filled < RECORDS_AT_ONCE && i + 1 < count)
            continue;
        engine->journal->ops->append(engine->journal, records, filled, 0);
        filled = 0;
    }
    engine->counters.records += count;
}

/* Appends the log's records, and asks for a sync if one is needed. A sync covers all records
 * appended so far, because the journal writes them in one piece. */
static void engine_append(struct engine *engine, const struct decree_effects *effects, bool sync)
{
    struct log_core *log = &engine->log;
    decree_lsn wanted = effects->sync_lsn > log->sync_wanted ? effects->sync_lsn : log->sync_wanted;

    assert(engine->view.is_busy);
    assert(engine->persisted_seen <= engine->lsns.appended);
    assert(engine->view.awaited <= engine->lsns.appended);
    if (wanted > log->sync_asked) {
        log->sync_asked = wanted;
        sync = true;
    }
    if (engine->applier != NULL &&
        applier_on_records(engine->applier, effects->records, effects->record_count,
                           engine->lsns.appended + effects->record_count))
        sync = true;
    for (uint32_t i = 0; i < effects->record_count; i++)
        if (effects->records[i].type != DECREE_RECORD_BOOT)
            saver_count(&engine->saver, effects->records[i].pvalue.command.value, false);
    if (engine->saver.saving.appends_again)
        engine->saver.saving.appends_again = side_core_status(engine->side).is_rewriting;
    if (effects->record_count == 0 && !sync)
        return;
    lsn_map_append_own(&engine->lsns, effects->record_count);
    if (sync)
        engine->view.awaited = engine->lsns.appended;
    engine->journal->ops->append(engine->journal, effects->records, effects->record_count,
                                 sync ? engine->lsns.appended : 0);
    engine->counters.records += effects->record_count;
}

/* ---- decisions, reads and fetches ---- */

static void *engine_call_machine(struct engine *engine, const struct decree_pvalue *decision,
                                 bool is_wake_up)
{
    const struct decree_machine *machine = &engine->machine;
    const struct decree_value *value = decision->command.value;

    if (machine->tick != nullptr && engine_machine_ms(engine) != 0)
        machine->tick(machine->context, engine_machine_ms(engine));
    return is_wake_up ? nullptr
                      : machine->apply(machine->context, decision->slot, value->data, value->size);
}

/* Applies the command to the machine. Returns false if the command must wait until the machine is
 * repaired (backlog.h). */
static bool engine_offer_command(struct engine *engine, const struct decree_pvalue *decision,
                                 bool is_wake_up, void **ret_result)
{
    struct decree_value *value = decision->command.value;

    assert(engine->applier == NULL);
    assert(decision->slot == engine->view.applied);
    assert(decision->slot > engine->view.held_slot);
    replay_check_before_commands(&engine->replay, decision->slot, 1);
    replay_check_on_change(&engine->replay, decision->slot);
    if (engine->view.held_slot == 0) {
        *ret_result = engine_call_machine(engine, decision, is_wake_up);
        if (*ret_result != EXCHANGE_HELD || engine->exchange.repair_part_begin == NULL)
            return true;
        engine->view.held_slot = decision->slot;
    }
    *ret_result = NULL;
    backlog_add(&engine->backlog, decision->slot, value);
    return false;
}

/* Applies a command to a machine in memory, and completes its proposal if that was made here. A
 * command that waits for a repair has no result, so its proposal completes with LOST. */
static void engine_apply_command(struct engine *engine, const struct decree_pvalue *decision,
                                 const struct unwrapped *unwrapped)
{
    void *result;
    bool is_lost = !engine_offer_command(engine, decision, unwrapped_is_wake_up(unwrapped),
                                         &result);

    assert(decision->command.origin != 0);
    assert((decision->command.incarnation & DECREE_CONFIGURES) == 0);
    if (unwrapped != NULL && !is_lost)
        engine_keep_answer(engine, unwrapped, result);
    if (view_has_proposed(&engine->view, &decision->command))
        is_lost |= replay_check_serve(&engine->replay) != 0;
    if (engine->log.proposals_open > 0)
        log_core_complete(&engine->log, decision, is_lost ? DECREE_LOST : 0, result);
}

/* Lets the machine leap, if this configuration is the first of a recovered cluster (member_repair.h). */
static void engine_apply_recovery(struct engine *engine, struct decree_pvalue decision)
{
    void *result;

    if (decision.command.incarnation != DECREE_CONFIGURES || decision.command.sequence == 0 ||
        engine->exchange.recovery_command == NULL)
        return;
    decision.command.value = engine->exchange.recovery_command(decision.command.sequence);
    (void)engine_offer_command(engine, &decision, false, &result);
    decree_value_unref(decision.command.value);
}

/* `unwrapped` is NULL unless the command has come in a wrapper. */
static void engine_apply_one(struct engine *engine, const struct decree_pvalue *decision,
                             const struct unwrapped *unwrapped)
{
    const struct decree_command *command = &decision->command;
    bool configures = (command->incarnation & DECREE_CONFIGURES) != 0;
    /* A state that was loaded may contain the decision already. */
    bool is_loaded = decision->slot <= engine->view.machine_slot;
    bool is_for_machine = !is_loaded && !configures && command->origin != 0;

    assert(decision->slot == engine->view.applied + 1);
    assert(command->origin == 0 || command->value != NULL);
    if (is_for_machine && engine->applier == NULL && versions_are_awaited(&engine->view)) {
        (void)versions_require(&engine->versions, engine->view.version);
        is_for_machine = engine_check_versions(engine);
        is_loaded = !is_for_machine;
    }
    if (configures && command->value != NULL && engine->view.has_roster)
        members_on_configuration(engine, command->value);
    if (!is_loaded && engine->hooks.on_decision != NULL)
        engine->hooks.on_decision(engine->hooks.context, decision->slot, command);
    engine->view.applied = decision->slot;
    engine->counters.decisions += !is_loaded;
    engine->reconfigurer.has_commands |= is_for_machine;
    if (configures && !is_loaded)
        engine_apply_recovery(engine, *decision);
    if (is_for_machine && engine->applier == NULL)
        engine_apply_command(engine, decision, unwrapped);
    else if (is_for_machine) /* the applier completes the proposal */
        applier_on_command(engine->applier, decision, unwrapped, engine_machine_ms(engine));
    else
        log_core_complete(&engine->log, decision, is_loaded ? DECREE_LOST : 0, NULL);
    if (engine->config.compares)
        compare_on_decision(&engine->compare, decision);
    if (replay_check_is_on(&engine->replay))
        engine_check_slot(engine);
}

/* Enters a wrapped command into the annex. All other parts then see a plain command, or a no-op.
 * The members compare their annexes as a part of the sum of their commands. */
static void engine_apply_wrapped(struct engine *engine, const struct decree_pvalue *decision)
{
    struct decree_pvalue plain = *decision, nothing = {decision->ballot, decision->slot, {}};
    struct unwrapped unwrapped = {};
    int error = annex_enter(&engine->annex, decision->command.value, &unwrapped);
    bool is_applied = unwrapped.is_applied;

    plain.command.incarnation &= ~DECREE_WRAPPED;
    plain.command.value = is_applied
                              ? decree_value_copy(unwrapped.wrapper.data, unwrapped.wrapper.size)
                              : NULL;
    if (is_applied && plain.command.value == NULL)
        error = DECREE_NOMEM;
    if (error != 0)
        engine_fail_annex(engine, error);
    engine->compare.commands.sum += annex_digest(&engine->annex);
    engine->decided_place = unwrapped.cell.place;
    engine_apply_one(engine, plain.command.value != NULL ? &plain : &nothing, &unwrapped);
    engine->decided_place = 0;
    if (decision->slot <= engine->view.machine_slot)
        log_core_complete(&engine->log, &plain, DECREE_LOST, NULL);
    else if (!is_applied && view_has_proposed(&engine->view, &plain.command))
        engine_answer(engine, &plain, &unwrapped);
    decree_value_unref(plain.command.value);
}

static void engine_prefetch(struct engine *engine, const struct decree_pvalue *decisions,
                            uint32_t count)
{
    const struct decree_value *commands[EXCHANGE_PREFETCH_MAX];
    uint32_t command_count = 0;

    for (uint32_t i = 0; i < count && i < EXCHANGE_PREFETCH_MAX; i++)
        if (decisions[i].command.value != NULL && decisions[i].slot > engine->view.machine_slot)
            commands[command_count++] = decisions[i].command.value;
    if (command_count > 0 && engine->view.held_slot == 0)
        engine->exchange.prefetch(engine->exchange.context, commands, command_count);
}

void engine_apply(struct engine *engine, const struct decree_effects *effects)
{
    assert(engine->view.is_busy); /* a step of the core would overwrite the effects */
    for (uint32_t i = 0; i < effects->decision_count; i++) {
        if (i % EXCHANGE_PREFETCH_MAX == 0 && i + 1 < effects->decision_count &&
            engine->exchange.prefetch != NULL)
            engine_prefetch(engine, effects->decisions + i, effects->decision_count - i);
        if ((effects->decisions[i].command.incarnation & DECREE_WRAPPED) != 0)
            engine_apply_wrapped(engine, &effects->decisions[i]);
        else
            engine_apply_one(engine, &effects->decisions[i], NULL);
    }
}

static void engine_complete_read(struct engine *engine, uint64_t name)
{
    bool lacks_commands = engine->view.fate == ENGINE_FATE_EMPTIED ||
                          engine->view.machine_slot == UINT64_MAX || engine->view.held_slot != 0;

    assert(engine->view.is_busy);
    engine->replay.is_seen |= name != ROLLBACK_CHECK_READ && name != PROOF_READ;
    if (name == ROLLBACK_CHECK_READ)
        rollback_check_on_read(&engine->rollback_check);
    else if (name == PROOF_READ)
        engine_on_proof_read(engine);
    else if (engine->applier != NULL && !lacks_commands)
        applier_on_read(engine->applier, name);
    else
        log_core_complete_read(&engine->log, name,
                               lacks_commands ? DECREE_LOST : replay_check_serve(&engine->replay),
                               engine->view.applied);
}

static void engine_fetch(struct engine *engine, const struct decree_effects *effects)
{
    struct decree_fetch fetches[DECREE_MEMBERS_MAX];
    uint32_t count = effects->fetch_count;

    assert(!engine->view.is_busy); /* the journal's answer steps the core */
    assert(count <= DECREE_MEMBERS_MAX);
    for (uint32_t i = 0; i < count; i++)
        fetches[i] = effects->fetches[i];
    for (uint32_t i = 0; i < count; i++)
        engine->journal->ops->fetch(engine->journal, &fetches[i]);
}

/* Returns true if these effects only pass work to peers or to the disk, and complete no request of
 * this node. */
static bool engine_only_passes_on(const struct engine *engine, const struct decree_effects *effects)
{
    return effects->message_count + effects->record_count > 0 && effects->read_count == 0 &&
           (effects->decision_count == 0 || engine->log.proposals_open == 0);
}

/* If this node has exactly one open proposal, lets the machine prefetch the data that the
 * command will touch. That makes applying it faster. It adds no latency, because the proposal
 * waits for the disks meanwhile. */
static void engine_prefetch_proposal(struct engine *engine, const struct decree_effects *effects)
{
    if (engine->log.proposals_open != 1 || engine->exchange.prefetch == NULL)
        return;
    for (uint32_t i = 0; i < effects->record_count; i++)
        if (effects->records[i].type == DECREE_RECORD_ACCEPT &&
            effects->records[i].pvalue.command.origin == engine->view.self)
            engine_prefetch(engine, &effects->records[i].pvalue, 1);
}

/* ---- the other parts, which are usually idle ---- */

static int engine_propose_wrapper(struct engine *engine, struct wrapper wrapper, decree_done *done,
                                  void *argument);

static void engine_keep_time(struct engine *engine)
{
    struct clock_entry entry = engine_turn_clock(engine);

    if (entry.flags != 0)
        engine->clock.is_proposing = engine_propose_wrapper(engine,
                                                            (struct wrapper){.flags = entry.flags},
                                                            entry.done, engine) == 0;
}

/* Advances a machine on disk, checkpoints, state transfers, repairs and changes of members. */
static void engine_turn_parts(struct engine *engine)
{
    assert(!engine->view.is_busy);
    assert(engine->view.held_slot <= engine->view.applied);
    if (engine->applier != NULL)
        engine_turn_applier(engine);
    engine_turn_saver(engine);
    engine_turn_streams(engine);
    if (engine->view.held_slot != 0)
        engine_turn_backlog(engine);
    if (members_await(engine) || engine->view.now_ns >= members_wake_at(engine)) {
        members_turn(engine);
        engine_end_withholding(engine);
    }
    if (replay_check_is_on(&engine->replay))
        engine_turn_replay(engine);
    if (engine->clock.is_used)
        engine_keep_time(engine);
}

/* Returns when a checkpoint, a state transfer or a repair needs a turn, but at most wake_ns. */
static uint64_t engine_parts_due(const struct engine *engine, uint64_t wake_ns)
{
    if (engine->saver.saving.state != SAVER_NONE)
        wake_ns = min_u64(wake_ns, saver_wake_at(&engine->saver));
    if (engine->receiver.incoming.state != RECEIVER_NONE)
        wake_ns = min_u64(wake_ns, state_receiver_wake_at(&engine->receiver));
    if (engine->sender.count > 0)
        wake_ns = min_u64(wake_ns, state_sender_wake_at(&engine->sender));
    if (engine->view.held_slot != 0)
        wake_ns = min_u64(wake_ns, engine_backlog_wake_at(engine));
    return engine->clock.is_used ? engine_clock_due(engine, wake_ns) : wake_ns;
}

/* ---- turns ---- */

/* Reports the time to both cores, and how far their records are durable. Each core has its own
 * numbering of records. */
static void engine_step_due(struct engine *engine)
{
    struct log_core *log = &engine->log;

    assert(engine->persisted_seen <= engine->view.persisted);
    if (engine->view.persisted > engine->persisted_seen) {
        decree_lsn own = lsn_map_persisted(&engine->lsns, engine->view.persisted);

        engine->persisted_seen = engine->view.persisted;
        if (own != log->persisted) {
            log->persisted = own;
            log_core_step_surely(
                log, &(struct decree_event){.type = DECREE_EVENT_PERSISTED, .u.persisted = own});
        }
    }
    if (engine->view.now_ns >= log->wake_at_ns)
        log_core_step_surely(log, &(struct decree_event){.type = DECREE_EVENT_WAKE});
    side_core_step_due(engine->side, engine->lsns.side_persisted);
}

static void engine_take_log(struct engine *engine, struct decree_effects *ret_effects)
{
    engine->log.stepped = false;
    decree_paxos_take(engine->log.paxos, ret_effects);
    engine->counters.takes++;
    engine->log.wake_at_ns = ret_effects->wake_at_ns;
}

/* Takes one batch of effects from the cores, and carries it out. */
static void engine_take(struct engine *engine)
{
    struct side_effects side = {};
    struct decree_effects effects;

    engine_step_due(engine);
    engine_take_log(engine, &effects);
    if (lsn_map_has_room(&engine->lsns))
        side = side_core_take(engine->side);
    if (effects.decision_count > 0)
        engine_make_way(engine);
    engine->view.is_busy = true;

    /* 1. Records. */
    if (engine->config.keeps_term)
        members_keep_term(engine);
    if (side.record_count > 0)
        engine_append_side(engine, side.record_count);
    engine_append(engine, &effects, side.needs_sync);

    /* 2. Messages. The journal is flushed after them, because the peers' writes take longer. */
    engine_send_messages(engine, &effects, side.message_count);
    journal_port_flush(engine->journal);
    if (engine->hooks.on_passed_on != NULL && !side.is_taken &&
        engine_only_passes_on(engine, &effects))
        engine->hooks.on_passed_on(engine->hooks.context);
    engine_prefetch_proposal(engine, &effects);

    /* 3. Decisions. */
    if (effects.decision_count > 0)
        members_check_twin(engine);
    engine_apply(engine, &effects);

    /* 4. Reads, and the answers of the side core. */
    for (uint32_t i = 0; i < effects.read_count; i++)
        engine_complete_read(engine, effects.reads[i]);
    if (side.is_taken)
        side_core_answer(engine->side);
    engine->view.is_busy = false;

    /* 5. Fetches. */
    if (effects.fetch_count > 0)
        engine_fetch(engine, &effects);

    engine_turn_parts(engine);
}

static uint64_t engine_earliest_due(const struct engine *engine, uint64_t marks_ns)
{
    uint64_t wake_ns = engine->log.wake_at_ns;

    if (engine->log.stepped || engine->view.persisted > engine->persisted_seen)
        return engine->view.now_ns;
    if (engine->applier != NULL && applier_is_due(engine->applier))
        return engine->view.now_ns;
    wake_ns = min_u64(wake_ns, members_due_at(engine, marks_ns));
    if (lsn_map_has_room(&engine->lsns))
        wake_ns = min_u64(wake_ns, side_core_wake_at(engine->side));
    return engine_parts_due(engine, wake_ns);
}

uint64_t engine_wake_at(const struct engine *engine)
{
    return engine_earliest_due(engine, engine->rollback_check.wake_ns);
}

uint64_t engine_sleep_until(const struct engine *engine)
{
    return engine_earliest_due(engine, engine->rollback_check.latest_ns);
}

bool engine_turn(struct engine *engine)
{
    uint32_t takes = 0;

    assert(engine->view.is_started);
    assert(!engine->view.is_busy);
    for (; takes < TAKES_PER_TURN_MAX && engine_wake_at(engine) <= engine->view.now_ns; takes++)
        engine_take(engine);
    engine->counters.turns += takes > 0;
    return takes > 0;
}

/* ---- requests ---- */

/* The last two questions have effects, such as the start of a comparison, so they are asked only if nothing else is in the way. */
static struct write_facts engine_write_facts(struct engine *engine)
{
    struct write_facts facts = {.is_machine_busy = engine_refuses_commands(engine, true),
                                .leads_without_room = engine_rejects_proposals(engine),
                                .awaits_version = versions_are_awaited(&engine->view)};

    facts.is_founding = !engine->reconfigurer.has_begun && write_admit(&facts) == WRITE_ADMITTED &&
                        reconfigurer_holds_commands(&engine->reconfigurer);
    facts.awaits_state_comparison = write_admit(&facts) == WRITE_ADMITTED &&
                                    engine_defers_request(engine);
    return facts;
}

/* Counts the answer to a proposal, and returns its error. */
static int engine_count_write(struct engine *engine, enum write_reason reason)
{
    write_tally_add(&engine->counters.writes, reason, engine->view.now_ns / MS_NS);
    if (reason == WRITE_ADMITTED)
        return 0;
    return write_reason_row(reason)->verdict == WRITE_WAIT ? DECREE_FULL : DECREE_REFUSED;
}

static int engine_offer(struct engine *engine, struct decree_event *event, decree_done *done,
                        void *argument)
{
    int error = log_core_propose(&engine->log, event, done, argument);
    struct write_facts facts;

    if (error != DECREE_FULL)
        return error != 0 ? error : engine_count_write(engine, WRITE_ADMITTED);
    facts = stall_facts(&engine->stall);
    facts.is_window_full = true;
    return engine_count_write(engine, write_admit(&facts));
}

int engine_propose(struct engine *engine, struct decree_value *value, decree_done *done,
                   void *argument)
{
    struct decree_event event = {.type = DECREE_EVENT_PROPOSE, .u.propose = value};
    struct write_facts facts;
    enum write_reason reason;

    if (engine_stamps(engine))
        return engine_propose_wrapper(
            engine,
            (struct wrapper){.flags = WRAPPER_COMMAND, .data = value->data, .size = value->size},
            done, argument);
    facts = engine_write_facts(engine);
    reason = write_admit(&facts);
    return reason != WRITE_ADMITTED ? engine_count_write(engine, reason)
                                    : engine_offer(engine, &event, done, argument);
}

/* A mere time reaches no machine, so it need not wait for one. */
static int engine_propose_wrapper(struct engine *engine, struct wrapper wrapper, decree_done *done,
                                  void *argument)
{
    struct decree_event event = {.type = DECREE_EVENT_PROPOSE_WRAPPED};
    struct write_facts facts = wrapper.flags != WRAPPER_TIME ? engine_write_facts(engine)
                                                             : (struct write_facts){};
    int error = write_admit(&facts) == WRITE_ADMITTED ? engine_need_protocol(engine) : 0;

    facts.has_old_member = error == DECREE_REFUSED;
    facts.awaits_protocol = error == DECREE_FULL;
    facts.lacks_time = write_admit(&facts) == WRITE_ADMITTED && engine_stamp(engine, &wrapper) != 0;
    if (write_admit(&facts) != WRITE_ADMITTED)
        return engine_count_write(engine, write_admit(&facts));
    if ((event.u.propose = wrapper_encode(&wrapper)) == NULL)
        return DECREE_NOMEM;
    error = engine_offer(engine, &event, done, argument);
    decree_value_unref(event.u.propose);
    return error;
}

int engine_open_session(struct engine *engine, decree_done *done, void *argument)
{
    struct wrapper wrapper = {.flags = WRAPPER_OPENS,
                              .request.session = 1 + prng_below(&engine->prng, INT64_MAX),
                              .sessions_max = engine->sessions_max};

    return engine_propose_wrapper(engine, wrapper, done, argument);
}

int engine_propose_once(struct engine *engine, struct decree_request_id request,
                        const struct decree_value *command, decree_done *done, void *argument)
{
    struct wrapper wrapper = {.flags = WRAPPER_REQUEST | WRAPPER_COMMAND,
                              .request = request,
                              .data = command->data,
                              .size = command->size};

    assert(request.session != 0 && request.number != 0);
    return engine_propose_wrapper(engine, wrapper, done, argument);
}

int engine_configure(struct engine *engine, struct decree_value *value, decree_done *done,
                     void *argument)
{
    struct decree_event event = {.type = DECREE_EVENT_CONFIGURE, .u.configure = value};

    return log_core_propose(&engine->log, &event, done, argument);
}

int engine_read(struct engine *engine, decree_done *done, void *argument)
{
    if (engine->applier != NULL && engine->applier->lacks_state)
        return DECREE_FULL;
    return engine_defers_request(engine) ? DECREE_FULL
                                         : log_core_read(&engine->log, done, argument);
}

int engine_change(struct engine *engine, const struct roster_change *change, uint64_t timeout_ns,
                  engine_changed *done, void *argument)
{
    return engine->view.has_roster
               ? reconfigurer_request(&engine->reconfigurer, change, timeout_ns, done, argument)
               : DECREE_MISUSE;
}

void engine_campaign(struct engine *engine)
{
    struct decree_event event = {.type = DECREE_EVENT_CAMPAIGN};

    preference_keep_lead(&engine->preference);
    log_core_step_surely(&engine->log, &event);
}

void engine_hand_over(struct engine *engine, decree_node_id to)
{
    preference_hand_over(&engine->preference, to, true);
}

void engine_resign(struct engine *engine, decree_node_id to)
{
    preference_hand_over(&engine->preference, to, false);
}
