/* SPDX-License-Identifier: MIT */
/* engine_open.c -- opens, restores, starts and closes an engine; its sinks, and the functions that
 * return its state. */
#include <assert.h>
#include <stdlib.h>

#include "engine_inside.h"

#define PROPOSALS_MAX_DEFAULT 4096u
#define READS_MAX_DEFAULT 8192u
#define ROUND_TRIP_FIRST_NS UINT64_C(100000) /* the first bucket, as in etcd */
#define ROUND_TRIP_BOUNDS 16u

/* ---- sinks ---- */

/* May be called during append(), so it only notes the lsn. The next turn reports it to the core. */
static void engine_on_persisted(void *context, decree_lsn lsn)
{
    struct engine *engine = context;

    assert(lsn >= engine->persisted);
    engine->persisted = lsn;
}

static void engine_on_fetched(void *context, decree_node_id to, const struct decree_pvalue *pvalues,
                              uint32_t count)
{
    struct decree_event event = {.type = DECREE_EVENT_FETCHED};
    const struct engine *engine = context;

    if (count == 0) {
        /* A checkpoint is expensive, and another member may still have the slots. */
        if ((engine->asking_again & engine_member_bit(to)) != 0)
            engine_transfer_offer(context, to);
        return;
    }
    event.u.fetched.to = to;
    event.u.fetched.pvalues = pvalues;
    event.u.fetched.count = count;
    (void)engine_step(context, &event); /* no room: the peer asks again */
}

static void engine_on_trouble(void *context, int system_errno, const char *what)
{
    struct engine *engine = context;

    if (engine->hooks.on_trouble != NULL)
        engine->hooks.on_trouble(engine->hooks.context, system_errno, what);
}

static void engine_on_checkpointed(void *context, uint64_t bytes, int error, const char *what)
{
    engine_checkpoint_written(context, bytes, error, what);
}

static void engine_on_checkpoint_read(void *context, decree_node_id to,
                                      const struct journal_piece *piece)
{
    engine_transfer_send(context, to, piece);
}

static void engine_on_peer_message(void *context, const struct peer_message *message)
{
    struct engine *engine = context;

    if (engine->members != NULL && !members_receive(engine, message))
        return;
    if (message->protocol == PEER_PAXOS && (message->u.paxos->type == DECREE_CHECKPOINT ||
                                            message->u.paxos->type == DECREE_CHECKPOINT_ASK))
        engine_transfer_on_message(engine, message->u.paxos);
    else if (message->protocol == PEER_PAXOS)
        engine_on_message(engine, message->u.paxos);
    else if (message->protocol == PEER_REGISTER)
        engine_registers_on_message(engine, message->u.reg);
    else
        engine->counters.messages_foreign++;
}

static void engine_on_unreachable(void *context, decree_node_id peer)
{
    struct decree_event event = {.type = DECREE_EVENT_UNREACHABLE, .u.unreachable = peer};

    peers_on_unreachable(context, peer);
    engine_step_surely(context, &event);
}

/* ---- open, restore, start, close ---- */

static int engine_allocate_waiters(struct engine *engine)
{
    engine->proposals = calloc(engine->proposals_max, sizeof(*engine->proposals));
    engine->reads = calloc(engine->reads_max, sizeof(*engine->reads));
    if (engine->proposals == NULL || engine->reads == NULL)
        return DECREE_NOMEM;
    for (uint32_t i = 0; i < engine->reads_max; i++)
        engine->reads[i].next_free = i + 1 < engine->reads_max ? i + 1 : NO_PLACE;
    return 0;
}

static void engine_free(struct engine *engine)
{
    compare_close(engine);
    members_close(engine);
    engine_registers_close(engine->registers);
    decree_paxos_close(engine->paxos);
    free(engine->proposals);
    free(engine->reads);
    free(engine);
}

uint32_t engine_member_bit(decree_node_id id)
{
    return UINT32_C(1) << roster_seat(id);
}

static uint32_t engine_member_set(const struct decree_config *core)
{
    uint32_t members = 0;

    for (uint32_t i = 0; i < core->member_count; i++)
        members |= engine_member_bit(core->members[i]);
    return members;
}

/* The log begins with the founders, whoever is a member now. ids has room for all. */
static void engine_set_founders(struct decree_config *core, const struct standing *standing,
                                decree_node_id *ids)
{
    for (uint32_t i = 0; i < standing->roster.founders; i++)
        ids[i] = i + 1;
    core->self = standing->self;
    core->members = ids;
    core->member_count = standing->roster.founders;
    core->prepare_quorum = standing->roster.first_quorums.prepare;
    core->vote_quorum = standing->roster.first_quorums.vote;
}

/* With a roster, the registers get their members at the start. */
static int engine_open_registers(struct engine *engine, const struct engine_config *config)
{
    struct decree_registers_config registers = *config->registers;

    if (config->members != NULL) {
        registers.self = engine->self;
        registers.members = &engine->self;
        registers.member_count = 1;
        registers.prepare_quorum = registers.vote_quorum = 0;
    }
    return engine_registers_open(&engine->registers, &registers);
}

static int engine_open_parts(struct engine *engine, const struct engine_config *config,
                             const struct decree_config *core)
{
    int error = config->members != NULL && roster_added_in(core->self) != 0
                    ? decree_paxos_open_guest(&engine->paxos, core)
                    : decree_paxos_open(&engine->paxos, core);

    if (error == 0)
        error = engine_allocate_waiters(engine);
    if (error == 0 && config->registers != NULL)
        error = engine_open_registers(engine, config);
    if (error == 0 && config->members != NULL)
        error = members_open(engine, config->members);
    if (error == 0 && config->members != NULL)
        error = compare_open(engine);
    return error;
}

int engine_open(struct engine **ret_engine, const struct engine_config *config)
{
    struct engine *engine = calloc(1, sizeof(*engine));
    struct decree_config core = config->core;
    decree_node_id founders[DECREE_MEMBERS_MAX];
    int error;

    assert(config->machine.apply != NULL);
    if (engine == NULL)
        return DECREE_NOMEM;
    if (config->members != NULL)
        engine_set_founders(&core, config->members->standing, founders);
    if (core.proposals_max == 0)
        core.proposals_max = PROPOSALS_MAX_DEFAULT;
    if (core.reads_max == 0)
        core.reads_max = READS_MAX_DEFAULT;
    engine->self = core.self;
    engine->proposals_max = core.proposals_max;
    engine->reads_max = core.reads_max;
    engine->machine = config->machine;
    engine->vote_bytes_max = config->vote_bytes_max;
    engine->peers = engine_member_set(&core);
    engine->loading_peers = config->machine.load_begin == NULL ? 0
                                                               : engine_member_bit(engine->self);
    engine->hooks = config->hooks;
    engine->wake_at_ns = UINT64_MAX;
    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++)
        histogram_init(&engine->round_trips[i], ROUND_TRIP_FIRST_NS, 2, ROUND_TRIP_BOUNDS);
    engine->journal_sink = (struct journal_sink){engine,
                                                 engine_on_persisted,
                                                 engine_on_fetched,
                                                 engine_on_trouble,
                                                 engine_on_checkpointed,
                                                 engine_on_checkpoint_read};
    engine->transport_sink = (struct transport_sink){engine, engine_on_peer_message,
                                                     engine_on_unreachable};
    error = engine_open_parts(engine, config, &core);
    if (error != 0) {
        engine_free(engine);
        return error;
    }
    *ret_engine = engine;
    return 0;
}

static void engine_lose_waiter(struct waiter *place)
{
    struct waiter waiter = *place;

    place->done = NULL;
    if (waiter.done != NULL)
        waiter.done(waiter.argument, DECREE_LOST, 0, NULL);
}

void engine_lose_dropped(struct engine *engine)
{
    uint64_t last = decree_paxos_last_sequence(engine->paxos);
    uint64_t first = last < engine->proposals_max ? 1 : last - engine->proposals_max + 1;

    for (uint64_t sequence = first; sequence <= last; sequence++) {
        struct waiter *place = &engine->proposals[sequence & (engine->proposals_max - 1)];

        if (place->done == NULL || place->sequence != sequence ||
            decree_paxos_is_open(engine->paxos, sequence))
            continue;
        engine->proposals_open--;
        engine_lose_waiter(place);
    }
}

void engine_abandon(struct engine *engine)
{
    uint64_t sequence = decree_paxos_last_sequence(engine->paxos) + 1;

    assert(!engine->busy);
    engine->busy = true; /* completions must not make new requests */
    for (uint32_t i = 0; i < engine->proposals_max; i++)
        engine_lose_waiter(&engine->proposals[(sequence + i) & (engine->proposals_max - 1)]);
    for (uint32_t i = 0; i < engine->reads_max; i++)
        engine_lose_waiter(&engine->reads[i]);
    engine_registers_close(engine->registers);
    engine->registers = NULL;
    engine->proposals_open = engine->reads_open = 0;
    if (engine->members != NULL)
        change_close(engine);
    engine->busy = false;
}

void engine_close(struct engine *engine)
{
    if (engine == NULL)
        return;
    engine_checkpoint_abandon(engine);
    engine_transfer_abandon(engine);
    engine_loader_drop(&engine->loader, &engine->machine);
    engine_abandon(engine);
    engine_free(engine);
}

void engine_set_now(struct engine *engine, uint64_t now_ns)
{
    assert(now_ns >= engine->now_ns);
    engine->now_ns = now_ns;
}

/* Applies the decisions that were restored so far. Returns false if there were none. */
static bool engine_apply_restored(struct engine *engine)
{
    struct decree_effects effects;

    decree_paxos_take(engine->paxos, &effects);
    assert(effects.record_count == 0);
    assert(effects.message_count == 0);
    engine->busy = true;
    for (uint32_t i = 0; i < effects.decision_count; i++) {
        engine_hand_out_decision(engine, &effects.decisions[i]);
        compare_on_decision(engine, &effects.decisions[i]);
    }
    engine->busy = false;
    return effects.decision_count > 0;
}

void engine_apply_all_restored(struct engine *engine)
{
    while (engine_apply_restored(engine))
        continue;
}

int engine_restore(struct engine *engine, const struct decree_record *record)
{
    struct decree_event event = {.type = DECREE_EVENT_RESTORE, .u.restore = *record};
    int error;

    assert(!engine->started);
    if (engine->lsns.appended == 0 && record->lsn > 1)
        lsn_map_begin(&engine->lsns, record->lsn - 1);
    lsn_map_restored(&engine->lsns, record->type == DECREE_RECORD_FOREIGN);
    engine->persisted = engine->persisted_seen = engine->lsns.appended;
    if (record->type == DECREE_RECORD_FOREIGN)
        return engine_registers_restore(engine, record->pvalue.command.value);
    if (record->type == DECREE_RECORD_BOOT && engine->members != NULL)
        marks_restore(engine, record, false);
    engine->persisted_stepped = engine->lsns.appended - engine->lsns.foreign;
    event.u.restore.lsn = engine->persisted_stepped;
    do
        error = engine_step(engine, &event);
    while (error == DECREE_FULL && engine_apply_restored(engine));
    if (error == 0 && record->type == DECREE_RECORD_DECIDE)
        (void)engine_apply_restored(engine);
    return error;
}

int engine_load(struct engine *engine, const uint8_t *data, size_t size)
{
    return engine_loader_add(&engine->loader, engine->paxos, &engine->machine, data, size);
}

int engine_load_end(struct engine *engine)
{
    struct engine_loader *loader = &engine->loader;
    struct decree_event event = {.type = DECREE_EVENT_LOAD};
    int error;

    assert(!engine->started);
    error = engine->machine_slot != 0 && loader->slot <= engine->machine_slot
                ? 0
                : engine_loader_accept(loader, &engine->machine);
    event.u.load.data = loader->saved;
    event.u.load.size = loader->saved_size;
    if (error == 0)
        error = engine_step(engine, &event);
    if (error == 0) {
        engine->applied = loader->slot;
        engine->has_checkpoint = true;
        engine_registers_cut(engine);
        members_on_load(engine);
        compare_on_load(engine);
    }
    engine_loader_drop(loader, &engine->machine);
    return error;
}

void engine_start(struct engine *engine, struct journal *journal, struct transport *transport)
{
    struct decree_event event = {.type = DECREE_EVENT_START};
    struct decree_status status;

    assert(!engine->started);
    assert(journal != NULL);
    assert(transport != NULL);
    engine->journal = journal;
    engine->transport = transport;
    engine_step_surely(engine, &event);
    engine_registers_start(engine);
    engine->started = true;
    decree_paxos_status(engine->paxos, &status);
    engine->incarnation = status.incarnation;
    if (engine->members != NULL)
        members_start(engine);
    engine_turn(engine);
}

/* ---- state ---- */

const struct journal_sink *engine_journal_sink(struct engine *engine)
{
    return &engine->journal_sink;
}

const struct transport_sink *engine_transport_sink(struct engine *engine)
{
    return &engine->transport_sink;
}

static uint64_t engine_earliest(uint64_t a_ns, uint64_t b_ns)
{
    return a_ns < b_ns ? a_ns : b_ns;
}

uint64_t engine_wake_at(const struct engine *engine)
{
    if (engine->stepped || engine->persisted > engine->persisted_seen)
        return engine->now_ns;
    return engine_earliest(
        engine_earliest(engine_earliest(engine->wake_at_ns, members_wake_at(engine)),
                        engine_registers_wake_at(engine)),
        engine_earliest(engine_checkpoint_wake_at(engine), engine_transfer_wake_at(engine)));
}

uint32_t engine_open_count(const struct engine *engine)
{
    return engine->proposals_open + engine->reads_open + engine_registers_open_count(engine);
}

bool engine_is_blank(const struct engine *engine)
{
    struct decree_status status;

    decree_paxos_status(engine->paxos, &status);
    return status.accepted == 0 && status.promised.round == 0 && engine->members->standing.fresh &&
           engine->members->standing.doubt == 0 && engine->lsns.foreign <= status.incarnation;
}

decree_slot engine_applied(const struct engine *engine)
{
    return engine->applied;
}

void engine_status(const struct engine *engine, struct decree_status *ret_status)
{
    decree_paxos_status(engine->paxos, ret_status);
}

void engine_members(const struct engine *engine, struct decree_members *ret_members)
{
    decree_paxos_members(engine->paxos, ret_members);
}

void engine_counters(const struct engine *engine, struct engine_counters *ret_counters)
{
    *ret_counters = engine->counters;
}
