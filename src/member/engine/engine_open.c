/* SPDX-License-Identifier: MIT */
/* engine_open.c -- opens, restores, starts and closes an engine; and the functions that return its state. */
#include "engine_calls.h"
#include "engine_inside.h"

#include <assert.h>
#include <stdlib.h>

#include "engine_annex.h"
#include "engine_machine.h"
#include "rest.h"

/* The first bucket of the histogram of round trips ends here, as in etcd. */
#define ROUND_TRIP_FIRST_NS UINT64_C(100000)
#define ROUND_TRIP_BOUNDS 16u

/* ---- open and close ---- */

/* Sets the pointers between the parts of the engine. A part knows the others only through them. */
static void engine_connect_parts(struct engine *engine)
{
#define CONNECT(part) engine->part.view = &engine->view, engine->part.out = &engine->out
    CONNECT(rollback_check), CONNECT(peers), CONNECT(abilities), CONNECT(saver);
    CONNECT(follow), CONNECT(compare), CONNECT(scrubber), CONNECT(reconfigurer), CONNECT(repair);
    CONNECT(sender), CONNECT(receiver);
    CONNECT(preference);
    CONNECT(stall);
#undef CONNECT
    engine->versions.view = engine->replay.view = engine->switcher.view = &engine->view;
    engine->switcher.peers = &engine->peers;
    engine->reconfigurer.switcher = &engine->switcher;
    engine->loader.versions = &engine->versions;
    engine->loader.present = &engine->annex;
    engine->stall.peers = engine->preference.peers = &engine->peers;
    engine->stall.log = engine->preference.log = &engine->log;
    engine->log.view = &engine->view;
    engine->rollback_check.log = engine->follow.log = engine->reconfigurer.log =
        engine->repair.log = &engine->log;
    engine->peers.rollback_check = &engine->rollback_check;
    engine->follow.peers = engine->compare.peers = engine->reconfigurer.peers =
        engine->repair.peers = &engine->peers;
    engine->reconfigurer.prng = engine->repair.prng = &engine->prng;
    engine->saver.machine = &engine->machine;
    engine->backlog.view = engine->vote_pause.view = &engine->view;
    engine->backlog.machine = engine->receiver.machine = &engine->machine;
    engine->saver.exchange = engine->sender.exchange = engine->receiver.exchange =
        &engine->exchange;
    engine->sender.peers = engine->receiver.peers = engine->vote_pause.peers = &engine->peers;
    engine->receiver.backlog = &engine->backlog;
    engine->receiver.loader = &engine->loader;
    engine->scrubber.checks = &engine->compare.checks;
}

/* Gives the core the founders as its initial members. The log begins with the founders, even if
 * the members have changed since. `ids` must have room for all founders. */
static void engine_set_founders(struct decree_config *core, const struct member_metadata *metadata,
                                decree_node_id *ids)
{
    for (uint32_t i = 0; i < metadata->roster.founders; i++)
        ids[i] = i + 1;
    core->self = metadata->self;
    core->members = ids;
    core->member_count = metadata->roster.founders;
    core->prepare_quorum = metadata->roster.first_quorums.prepare;
    core->vote_quorum = metadata->roster.first_quorums.vote;
}

static int engine_open_cores(struct engine *engine, const struct engine_config *config)
{
    struct decree_config core = config->core;
    decree_node_id founders[DECREE_MEMBERS_MAX];
    int error;

    if (config->members != NULL)
        engine_set_founders(&core, config->members->metadata, founders);
    engine->view.self = core.self;
    for (uint32_t i = 0; i < core.member_count; i++)
        engine->view.seats |= roster_seat_bit(core.members[i]);
    error = log_core_open(&engine->log, &core,
                          config->members != NULL && roster_added_in(core.self) != 0);
    engine->receiver.paxos = engine->log.paxos;
    if (error == 0 && config->side != NULL)
        error = side_core_open(&engine->side, config->side, config->members != NULL, &engine->view,
                               &engine->out, config->pages);
    engine->rollback_check.side = engine->repair.side = engine->side;
    return error;
}

static void engine_free(struct engine *engine)
{
    if (engine->applier != NULL)
        applier_close(engine->applier);
    free(engine->applier);
    annex_release(&engine->annex);
    backlog_release(&engine->backlog);
    repair_release(&engine->repair);
    side_core_close(engine->side);
    log_core_close(&engine->log);
    pages_give(engine->log.pages, engine, sizeof(*engine));
}

int engine_open(struct engine **ret_engine, const struct engine_config *config)
{
    struct engine *engine = pages_take(config->pages, sizeof(*engine));
    int error;

    assert(config->machine.apply != NULL || config->disk.machine != NULL);
    if (engine == NULL)
        return DECREE_NOMEM;
    engine->log.pages = config->pages;
    engine_connect_parts(engine);
    engine_connect_sinks(engine);
    engine->machine = config->machine;
    engine->exchange = config->exchange;
    if (engine->exchange.context == NULL)
        engine->exchange.context = engine->machine.context;
    engine->sessions_max = config->sessions_max != 0 ? config->sessions_max : SESSIONS_DEFAULT;
    engine->reconfigurer.notes_protocols = engine_takes_requests(&config->machine,
                                                                 config->disk.machine);
    engine->hooks = config->hooks;
    engine->peers_poll = config->peers_poll;
    engine->repair.leap = config->recovery_leap;
    engine->log.vote_bytes_max = config->vote_bytes_max;
    engine->tick_ns = UINT64_MAX;
    engine->rollback_check.wake_ns = engine->rollback_check.latest_ns = UINT64_MAX;
    histogram_init(&engine->no_round_trips, ROUND_TRIP_FIRST_NS, 2, ROUND_TRIP_BOUNDS);
    error = engine_open_cores(engine, config);
    if (error != 0) {
        engine_free(engine);
        return error;
    }
    if (config->keeps_recent)
        paxos_keep_recent(engine->log.paxos);
    if (config->announces_promptly)
        paxos_announce_promptly(engine->log.paxos);
    if (config->machine.load_begin != NULL || config->disk.machine != NULL)
        engine->abilities.loading = roster_seat_bit(engine->view.self);
    engine_open_versions(engine, config);
    engine_open_clock(engine, config);
    if (config->members != NULL)
        members_open(engine, config->members);
    if (config->disk.machine != NULL && (error = engine_open_applier(engine, config)) != 0) {
        engine_free(engine);
        return error;
    }
    *ret_engine = engine;
    return 0;
}

void engine_abandon(struct engine *engine)
{
    assert(!engine->view.is_busy);
    engine_drop_export(engine);
    engine->view.is_busy = true; /* completions must not make new requests */
    log_core_lose_all(&engine->log);
    side_core_close(engine->side);
    engine->side = engine->rollback_check.side = engine->repair.side = NULL;
    reconfigurer_lose_all(&engine->reconfigurer);
    engine->view.is_busy = false;
}

void engine_close(struct engine *engine)
{
    if (engine == NULL)
        return;
    engine_drop_export(engine);
    saver_abandon(&engine->saver);
    state_sender_release(&engine->sender);
    /* The transport is closed. Clearing the sender keeps state_receiver_abandon() from sending
     * STREAM_STOP. */
    engine->receiver.incoming.from = 0;
    state_receiver_abandon(&engine->receiver);
    loader_drop(&engine->loader, &engine->machine);
    engine_abandon(engine);
    engine_free(engine);
}

/* ---- the start ---- */

struct engine_numbers engine_numbers_draw(uint64_t seed)
{
    struct engine_numbers numbers;
    struct prng prng;

    prng_init(&prng, seed);
    numbers.sequences = prng_next(&prng) >> 16;
    numbers.rounds = prng_next(&prng) >> 33;
    numbers.requests = prng_next(&prng) >> 25;
    numbers.ballots = 1 + prng_below(&prng, UINT16_MAX);
    return numbers;
}

int engine_salvage(struct engine *engine, const struct decree_record *record)
{
    assert(!engine->view.is_started);
    assert(engine->view.metadata.repair_incarnation != 0);
    if (record->type == DECREE_RECORD_BOOT)
        rollback_check_restore(&engine->rollback_check, record, true);
    if (engine->view.metadata.diverged == 0 && !engine->view.metadata.recovering)
        (void)replay_check_restore(&engine->replay, record);
    return repair_salvage(&engine->repair, record);
}

void engine_salvage_end(struct engine *engine, decree_slot last_slot)
{
    repair_salvage_end(&engine->repair, last_slot);
}

int engine_load(struct engine *engine, const uint8_t *data, size_t size)
{
    return loader_add(&engine->loader, engine->log.paxos, &engine->machine, data, size);
}

int engine_load_end(struct engine *engine)
{
    int error = 0;

    assert(!engine->view.is_started);
    if (engine->view.machine_slot == 0 || engine->loader.machine_slot > engine->view.machine_slot)
        error = loader_accept(&engine->loader, &engine->machine);
    if (error == 0 && engine->loader.machine_slot > engine->loader.slot)
        engine->view.machine_slot = max_u64(engine->view.machine_slot, engine->loader.machine_slot);
    if (error == 0)
        error = engine_follow_loader(engine);
    if (error == 0)
        (void)side_core_tell(engine->side, SIDE_CUT);
    loader_drop(&engine->loader, &engine->machine);
    return error;
}

static bool engine_machine_has_failed(const struct engine *engine)
{
    return engine->versions.trouble.kind != 0 ||
           (engine->applier != NULL && engine->applier->has_failed);
}

/* Applies the decisions that were restored so far. Returns false if there were none. */
static bool engine_apply_restored(struct engine *engine)
{
    struct decree_effects effects;

    assert(!engine->view.is_started);
    decree_paxos_take(engine->log.paxos, &effects);
    assert(effects.record_count == 0);
    assert(effects.message_count == 0);
    engine->view.is_busy = true;
    engine_apply(engine, &effects);
    engine->view.is_busy = false;
    return effects.decision_count > 0;
}

int engine_restore(struct engine *engine, const struct decree_record *record)
{
    struct decree_event event = {.type = DECREE_EVENT_RESTORE, .u.restore = *record};
    int error;

    assert(!engine->view.is_started);
    lsn_map_restored(&engine->lsns, record->lsn, record->type == DECREE_RECORD_FOREIGN);
    engine->view.persisted = engine->persisted_seen = engine->lsns.appended;
    if (record->type == DECREE_RECORD_FOREIGN)
        return side_core_restore(engine->side, engine->lsns.side_appended,
                                 record->pvalue.command.value);
    if (record->type == DECREE_RECORD_BOOT && engine->view.has_roster)
        rollback_check_restore(&engine->rollback_check, record, false);
    engine->log.persisted = engine->lsns.appended - engine->lsns.side_appended;
    event.u.restore.lsn = engine->log.persisted;
    do
        error = log_core_step(&engine->log, &event);
    while (error == DECREE_FULL && engine_apply_restored(engine));
    if (error == 0 && !engine_reads_ahead(engine, record) && record->type == DECREE_RECORD_DECIDE)
        while (engine_apply_restored(engine) && engine->view.applied < record->pvalue.slot)
            continue;
    if (error == 0 && record->type == DECREE_RECORD_BOOT)
        engine_restore_note(engine, record);
    return engine_machine_has_failed(engine) ? DECREE_CLOSED : error;
}

bool engine_lacks_records(const struct engine *engine)
{
    return engine->log.persisted == 0 && engine->lsns.appended > engine->lsns.side_appended;
}

int engine_prepare(struct engine *engine, struct journal_members *ret_members)
{
    assert(!engine->view.is_started);
    while (engine_apply_restored(engine))
        continue;
    if (engine->applier != NULL)
        applier_drain(engine->applier);
    if (engine_machine_has_failed(engine))
        return DECREE_CLOSED;
    return members_prepare(engine, ret_members);
}

/* Counts the votes that no digest covers. `accepted` is the last slot with a vote. */
static void engine_end_replay(struct engine *engine, decree_slot accepted)
{
    struct replay_check *check = &engine->replay;

    check->paid_ns = 0;
    for (decree_slot slot = max_u64(engine->view.applied, check->changed); slot < accepted; slot++)
        check->unchecked_votes += engine_voted_command(engine, slot + 1) != NULL;
}

/* Starts the cores. A node whose journal is in memory can neither save nor load its state,
 * because such a journal cannot store a checkpoint. */
void engine_start(struct engine *engine, struct journal *journal, struct transport *transport)
{
    struct decree_event event = {.type = DECREE_EVENT_START};
    struct decree_status status;

    assert(!engine->view.is_started);
    assert(journal != NULL);
    assert(transport != NULL);
    engine->journal = journal;
    engine->transport = transport;
    engine->view.can_exchange = engine->exchange.local_begin != NULL && engine->view.has_roster &&
                                journal->ops->write_checkpoint != NULL;
    engine->can_save = (engine->machine.save_begin != NULL || engine->view.can_exchange) &&
                       journal->ops->wants_checkpoint != NULL;
    engine->view.can_load = engine->machine.load_begin != NULL &&
                            journal->ops->write_checkpoint != NULL;
    log_core_step_surely(&engine->log, &event);
    (void)side_core_tell(engine->side, SIDE_START);
    engine->view.is_started = true;
    decree_paxos_status(engine->log.paxos, &status);
    engine_end_replay(engine, status.accepted);
    engine->view.incarnation = status.incarnation;
    if (engine->view.has_roster)
        members_start(engine);
    engine_turn(engine);
}

/* ---- engine.h ---- */

void engine_set_now(struct engine *engine, uint64_t now_ns)
{
    assert(now_ns >= engine->view.now_ns + engine->paused_ns);
    engine->view.now_ns = now_ns - engine->paused_ns;
}

const struct journal_sink *engine_journal_sink(struct engine *engine)
{
    return &engine->journal_sink;
}

const struct transport_sink *engine_transport_sink(struct engine *engine)
{
    return &engine->transport_sink;
}

decree_slot engine_applied(const struct engine *engine)
{
    return engine->view.applied;
}

decree_slot engine_machine_slot(const struct engine *engine)
{
    decree_slot held = engine->view.held_slot;

    return max_u64(held != 0 ? held - 1 : engine->view.applied, engine->view.machine_slot);
}

void engine_status(const struct engine *engine, struct decree_status *ret_status)
{
    decree_paxos_status(engine->log.paxos, ret_status);
}

void engine_members(const struct engine *engine, struct decree_members *ret_members)
{
    decree_paxos_members(engine->log.paxos, ret_members);
}

const struct histogram *engine_round_trips(const struct engine *engine, decree_node_id member)
{
    const struct round_trips *trips;

    assert(roster_seat(member) != 0);
    trips = &engine->round_trips[roster_seat(member) - 1];
    return trips->peer == member ? &trips->times : &engine->no_round_trips;
}

decree_node_id engine_transfer_progress(const struct engine *engine, uint64_t *ret_received,
                                        uint64_t *ret_bytes)
{
    const struct incoming_stream *incoming = &engine->receiver.incoming;

    *ret_received = *ret_bytes = 0;
    if (!engine_takes_state(engine))
        return 0;
    *ret_received = incoming->bytes;
    *ret_bytes = incoming->state > RECEIVER_RECEIVING
                     ? incoming->bytes
                     : max_u64(incoming->estimate, incoming->bytes + 1);
    return incoming->from;
}

uint32_t engine_open_count(const struct engine *engine)
{
    return engine->log.proposals_open + engine->log.reads_open +
           side_core_status(engine->side).open_requests;
}

uint64_t engine_proposal_bytes(const struct engine *engine)
{
    return engine->log.proposal_bytes;
}

void engine_refuse_peers(struct engine *engine, bool is_on)
{
    engine->refuses_peers = is_on;
}

void engine_counters(const struct engine *engine, struct engine_counters *ret_counters)
{
    *ret_counters = engine->counters;
    ret_counters->proposals = engine->log.proposals_made;
    ret_counters->reads = engine->log.reads_made;
}

/* ---- engine_calls.h ---- */

/* Two counts show the calls under way: the slots with a vote but no decision, and this node's own
 * open requests. The result is the larger count, because the sum would count some calls twice. For
 * example, a proposal of this node is in both counts. Also, a follower may learn of a slot's
 * decision only with the next write, while that slot's client already waits for a read. */
struct engine_calls engine_calls(const struct engine *engine)
{
    const struct log_core *log = &engine->log;
    const uint64_t *received = engine->counters.received;
    struct decree_status status;

    decree_paxos_status(log->paxos, &status);
    return (struct engine_calls){
        .begun = status.accepted + log->proposals_made + log->reads_made + received[DECREE_READ] +
                 received[DECREE_HEARTBEAT],
        .open = max_u64(max_u64(status.accepted, status.decided) - status.decided,
                        (uint64_t)log->proposals_open + log->reads_open)};
}

/* ---- engine_members.h ---- */

const struct roster *engine_roster(const struct engine *engine)
{
    return &engine->view.metadata.roster;
}

bool engine_takes_part(const struct engine *engine)
{
    return !engine->view.has_roster || view_takes_part(&engine->view);
}

enum engine_fate engine_fate(const struct engine *engine)
{
    return engine->view.fate;
}

struct engine_recovery engine_recovery(const struct engine *engine)
{
    return engine->repair.recovery;
}

decree_node_id engine_peer(const struct engine *engine, uint32_t index,
                           const struct roster_contact **ret_contact)
{
    const struct roster_member *member;
    const struct peer *peer;

    if (index >= engine->peers.count)
        return 0;
    peer = &engine->peers.all[index];
    member = roster_find(engine_roster(engine), peer->id);
    *ret_contact = member != NULL ? &member->contact : &peer->greeting.contact;
    return peer->id;
}

struct engine_witness engine_witness(const struct engine *engine, decree_node_id member)
{
    const struct rollback_check *rollback_check = &engine->rollback_check;
    struct journal_position position = rollback_check_of_peer(rollback_check, member).position;

    return (struct engine_witness){position.incarnation, position.lsn,
                                   !rollback_check->peers_due &&
                                       rollback_check->peers_lsn <= engine->log.persisted};
}

/* ---- engine_compare.h ---- */

void engine_scrub_within(struct engine *engine, uint64_t within_ns)
{
    scrubber_hurry(&engine->scrubber, within_ns);
}

struct engine_comparison engine_comparison(const struct engine *engine)
{
    struct engine_comparison status = engine->compare.status;

    status.base = engine->compare.commands.base;
    status.rot = engine->scrubber.rot;
    status.scrubs = engine->scrubber.passes;
    status.is_checked = status.is_checked || !engine->config.compares;
    status.is_contradicted = compare_is_contradicted(&engine->compare);
    status.is_repaired_next = engine->view.fate == ENGINE_FATE_DIVERGED &&
                              engine->view.metadata.diverged == METADATA_FILES_WRONG;
    return status;
}

void engine_concede(struct engine *engine)
{
    assert(!engine->view.is_busy);
    assert(engine->config.compares);
    engine_end(engine, (struct ending){.fate = ENGINE_FATE_DIVERGED});
}

/* ---- the cores ---- */

struct decree_paxos *engine_log_core(const struct engine *engine)
{
    return engine->log.paxos;
}

void engine_wake_cores(struct engine *engine)
{
    engine->log.wake_at_ns = engine->view.now_ns;
    (void)side_core_tell(engine->side, SIDE_WAKE);
}
