/* SPDX-License-Identifier: MIT */
/* engine_members.c -- maintains an engine's roster, and drives the parts that depend on it; see
 * engine_members.h.
 *
 * A node knows two sets of members. One is the latest roster, which it has from the log or from
 * a peer's greeting. That determines whom the node talks to, and the quorums of the side core.
 * The other is the configuration at the last applied slot, which may be older. The Paxos core
 * counts its quorums by that configuration.
 */
#include "engine_inside.h"

#include <assert.h>

#include "configuration.h"
#include "engine_founding.h"
#include "numbers.h"
#include "repair.h"
#include "time_units.h"

/* The comparison after a start needs the log too, so a stall is the cause of that wait. */
enum write_reason engine_write_reason(const struct engine *engine)
{
    struct write_facts facts = stall_facts(&engine->stall);
    enum write_reason reason = write_tally_lasting(&engine->counters.writes,
                                                   engine->view.now_ns / MS_NS);

    return facts.is_stalled && (engine->log.proposals_open > 0 || reason == WRITE_FOR_COMPARING)
               ? write_admit(&facts)
               : reason;
}

/* Makes the journal sync everything that the core knows. Returns the lsn to wait for. Returns 0
 * if the core has not handed out all its records yet; call this again after the core's effects
 * have been taken. */
static decree_lsn members_sync_decided(struct engine *engine)
{
    if (!paxos_has_recorded(engine->log.paxos))
        return 0;
    if (engine->view.persisted < engine->lsns.appended)
        engine->journal->ops->append(engine->journal, NULL, 0, engine->lsns.appended);
    return engine->lsns.appended;
}

/* Returns true if this node has never promised or voted: its only records are those of its starts. */
static bool members_is_blank(const struct engine *engine)
{
    struct decree_status status;

    decree_paxos_status(engine->log.paxos, &status);
    return status.accepted <= engine->config.base_slot && status.promised.round == 0 &&
           engine->view.metadata.fresh && engine->view.metadata.repair_incarnation == 0 &&
           engine->lsns.side_appended <= status.incarnation;
}

/* ---- rosters ---- */

/* Makes a decided roster this node's latest roster, unless the node already knows a later one. */
static void members_learn(struct engine *engine, const struct roster *roster)
{
    struct roster *latest = &engine->view.metadata.roster;
    bool succeeds = latest->identity != 0 && roster->former == latest->identity;

    if (!succeeds && roster->epoch <= latest->epoch)
        return;
    roster_copy(latest, roster);
    engine->new_roster = true;
    engine->out.wants |= WANT_TURN | WANT_GREETINGS | WANT_SAVE;
}

/* Installs a decided configuration and its roster. Returns the version of the machine that is in
 * force in that configuration. */
static uint32_t members_apply(struct engine *engine, const struct decree_members *configuration)
{
    int error = configuration_check(configuration, engine->view.self, &engine->view.configured);

    engine->view.applied_epoch = configuration->epoch;
    engine->applied_lsn = 0;
    engine->out.wants |= WANT_TURN | WANT_GREETINGS;
    /* This cannot fail, because the core has accepted the same configuration. */
    assert(error == 0);
    if (!roster_decode(configuration->notes, configuration->notes_size, &engine->scratch))
        return 1;
    members_learn(engine, &engine->scratch);
    return roster_version(&engine->scratch);
}

void members_on_configuration(struct engine *engine, const struct decree_value *command)
{
    struct decree_members configuration;
    struct membership checked;

    assert(engine->view.has_roster);
    assert(engine->view.is_busy);
    engine->view.took_effect = configuration_decode(command->data, command->size, &configuration) ==
                                   0 &&
                               configuration.epoch == engine->view.applied_epoch + 1 &&
                               configuration_check(&configuration, engine->view.self, &checked) ==
                                   0;
    if (engine->view.took_effect)
        engine_on_version(engine, members_apply(engine, &configuration));
}

void members_on_load(struct engine *engine)
{
    struct decree_members configuration;

    decree_paxos_members(engine->log.paxos, &configuration);
    (void)members_apply(engine, &configuration);
}

/* Returns true while neither the roster nor a peer has accepted this node's data directory.
 * Until then, the directory may be an old copy (rollback_check.h) or an emptied one. If
 * engine_found_first() was called, this also returns true until the member knows its cluster's
 * identity. */
static bool members_is_unconfirmed(const struct engine *engine)
{
    const struct member_metadata *metadata = &engine->view.metadata;
    const struct roster_member *self = roster_find(&metadata->roster, metadata->self);

    if (!engine->rollback_check.answers || engine->founders.is_on)
        return true;
    if (engine->reconfigurer.founds_first && metadata->roster.identity == 0 &&
        metadata->roster.count > 1)
        return true;
    if (self == NULL || self->folder == engine->view.folder || !metadata->fresh ||
        metadata->roster.count == 1)
        return false;
    for (uint32_t i = 0; i < engine->peers.count; i++)
        if (peers_is_partner(&engine->peers, &engine->peers.all[i]))
            return false;
    return true;
}

/* Lets the side core begin to work, once the roster or a peer has accepted this node's data directory. That core can act
 * without any peer: it can promise, vote for an outside proposer, and read with a quorum of one. */
static void members_update_side(struct engine *engine)
{
    side_core_set_roster(engine->side,
                         members_is_unconfirmed(engine) ? NULL : &engine->view.metadata.roster);
}

/* Passes the latest roster to the parts of the member that depend on it. */
static void members_spread_roster(struct engine *engine)
{
    const struct roster *roster = &engine->view.metadata.roster;
    const struct roster_member *self = roster_find(roster, engine->view.self);

    engine->new_roster = false;
    members_update_side(engine);
    engine->view.seats = roster_seat_bit(engine->view.self) | peers_follow_roster(&engine->peers);
    engine->abilities.loading &= engine->view.seats;
    engine_report(engine, ENGINE_EVENT_ROSTER, 0, 0);
    if (!roster_has_dismissed(roster, engine->view.self))
        engine_follow_versions(engine);
    if (engine->view.metadata.recovering)
        return;
    /* Groups are founded by the thousand, so one write of the metadata stores the roster and this. */
    if (engine->reconfigurer.founds_first && engine->config.compares && roster->identity != 0)
        (void)members_have_met(engine);
    if (roster_has_dismissed(roster, engine->view.self))
        engine_end(engine, (struct ending){.fate = ENGINE_FATE_REMOVED});
    else if (self != NULL && self->folder != 0 && self->folder != engine->view.folder)
        engine_end(engine,
                   (struct ending){.fate = engine->view.is_volatile || members_is_blank(engine)
                                               ? ENGINE_FATE_EMPTIED
                                               : ENGINE_FATE_FOREIGN});
}

/* Checks whether this voter has copied all data after a change of voters. It must have stored the
 * side core's data, and the log up to the change, durably. The former voters leave when enough voters have
 * completed their copies. */
static void members_check_moved(struct engine *engine)
{
    const struct roster *roster = &engine->view.metadata.roster;

    assert(engine->applied_lsn <= engine->lsns.appended);
    if ((roster->flags & ROSTER_MOVING) == 0 || engine->moved_era == roster->era ||
        engine->view.applied_epoch != roster->epoch || engine->new_roster ||
        !engine_has_state(engine))
        return;
    if (engine->applied_lsn == 0)
        engine->applied_lsn = members_sync_decided(engine);
    if (engine->applied_lsn == 0 || engine->view.persisted < engine->applied_lsn ||
        side_core_status(engine->side).lacks_copy)
        return;
    engine->moved_era = roster->era;
    engine->out.wants |= WANT_TURN | WANT_GREETINGS;
}

void members_check_twin(struct engine *engine)
{
    uint64_t twin = paxos_twin(engine->log.paxos);

    if (twin == 0 || !engine->view.has_roster || engine->view.metadata.recovering)
        return;
    engine->view.machine_slot = UINT64_MAX; /* the machine gets no further command */
    engine_end(engine, (struct ending){.fate = engine->view.is_volatile ? ENGINE_FATE_EMPTIED
                                                                        : ENGINE_FATE_OUTDATED,
                                       .twin = twin < GREETING_INCARNATION_MAX ? twin : 0});
}

bool members_have_met(struct engine *engine)
{
    if (!engine->view.metadata.has_met_all && peers_have_greeted(&engine->peers, false)) {
        engine->view.metadata.has_met_all = true;
        engine->out.wants |= WANT_SAVE;
    }
    return engine->view.metadata.has_met_all;
}

/* ---- the term ---- */

void members_keep_term(struct engine *engine)
{
    struct decree_status status;
    uint64_t term;

    decree_paxos_status(engine->log.paxos, &status);
    term = max_u64(status.leader_ballot.round, engine->kept_term);
    if (term <= engine->view.metadata.term || term == 1)
        return;
    engine->view.metadata.term = term;
    engine->out.wants |= WANT_SAVE;
    engine_save_metadata(engine);
}

uint64_t engine_term(struct engine *engine)
{
    if (engine->view.metadata.term > engine->kept_term && engine_has_kept_metadata(engine))
        engine->kept_term = engine->view.metadata.term;
    return engine->kept_term;
}

/* ---- the progress of members ---- */

static bool members_share_side(const struct engine *engine, const struct peer *peer)
{
    return peers_is_partner(&engine->peers, peer) && peer->greeting.has_side_core;
}

static void members_turn_side(struct engine *engine)
{
    (void)side_core_tell(engine->side, SIDE_TICK);
    engine_carry_out(engine);
    for (uint32_t i = 0; i < engine->peers.count; i++) {
        const struct peer *peer = &engine->peers.all[i];

        if (members_share_side(engine, peer) && peers_progress(&engine->peers, peer->id).heard)
            side_core_send_notes(engine->side, peer->id, peer->greeting.position.run);
        engine_carry_out(engine);
    }
}

bool engine_note_emptied(struct engine *engine, decree_node_id member)
{
    return peers_on_emptied(&engine->peers, member);
}

struct engine_progress engine_progress(const struct engine *engine, decree_node_id member)
{
    struct engine_progress progress = peers_progress(&engine->peers, member);
    bool is_self = member == engine->view.self;

    progress.is_stalled = is_self && stall_is_on(&engine->stall);
    progress.is_founding = is_self && engine->founders.is_on;
    progress.emptied |= is_self && engine->has_lost_file;
    progress.has_open_port |= is_self && engine->config.has_open_port;
    progress.differs = compare_has_objection(&engine->compare, member);
    progress.rank = preference_rank_of(&engine->preference, member);
    if (is_self || members_share_side(engine, peers_find(&engine->peers, member)))
        progress.side = side_core_progress(engine->side, member);
    return progress;
}

/* ---- messages ---- */

static void members_on_greeting(struct engine *engine, decree_node_id from,
                                const struct greeting *greeting, const struct roster *roster)
{
    struct peer *peer = greet_receive(&engine->peers, from, greeting, roster,
                                      members_is_blank(engine));

    if (peer != NULL && roster->count > 0)
        members_learn(engine, roster);
    if (peer != NULL && greet_recognise(&engine->peers, peer) && greeting->can_load &&
        peer->is_member)
        engine->abilities.loading |= roster_seat_bit(from);
    /* A member that has just started needs its peers' samples before the slots that it has missed. */
    if (engine->compare.is_prompt && peers_is_partner(&engine->peers, peer) &&
        engine->compare.witnesses[roster_seat(from) - 1].note.run != greeting->position.run) {
        engine->compare.sample_ns = 0;
        engine->out.wants |= WANT_TURN;
    }
}

void members_on_note(struct engine *engine, const struct member_message *note)
{
    const struct peer *peer = peers_find(&engine->peers, note->from);
    struct samples_note samples;
    struct greeting greeting;

    assert(!engine->view.is_busy);
    if (note->value == NULL)
        return;
    if (note->type != MEMBER_GREETING && note->type != MEMBER_SAMPLES) {
        if (members_share_side(engine, peer))
            side_core_on_note(engine->side, note, peer->greeting.position.run);
        return;
    }
    if (note->type == MEMBER_SAMPLES) {
        if (engine->config.compares && samples_decode(note->value, &samples))
            compare_on_note(&engine->compare, note->from, &samples);
    } else if (greeting_decode(note->value, &greeting, &engine->scratch)) {
        greeting.checked = note->u.greeting.checked;
        if (note->u.greeting.protocol != 0) /* PROTOCOL_0_6 */
            greeting.protocol = note->u.greeting.protocol;
        if (founders_yield(engine, &greeting))
            return;
        members_on_greeting(engine, note->from, &greeting, &engine->scratch);
    }
    engine_carry_out(engine);
    if (engine->new_roster)
        members_spread_roster(engine);
    peers_hear(&engine->peers);
    engine_save_metadata(engine); /* the node may be closed before its next turn */
}

void engine_learn_roster(struct engine *engine, const struct roster *roster)
{
    const struct roster *own = &engine->view.metadata.roster;

    assert(!engine->view.is_busy);
    if (engine->view.fate != ENGINE_FATE_NONE || engine->view.metadata.recovering ||
        roster->wire_id != own->wire_id || roster->former != own->former ||
        (own->identity != 0 && roster->identity != own->identity))
        return;
    members_learn(engine, roster);
    if (engine->new_roster)
        members_spread_roster(engine);
    engine_save_metadata(engine);
}

void engine_found_first(struct engine *engine)
{
    engine->reconfigurer.founds_first = true;
}

bool engine_is_rival(const struct engine *engine, decree_node_id member)
{
    const struct roster *roster = &engine->view.metadata.roster;
    const struct peer *peer = peers_find(&engine->peers, member);

    return peer != NULL && roster->identity != 0 && peer->greeting.identity != 0 &&
           peer->greeting.identity != roster->identity && roster->former == 0 &&
           peer->greeting.former == 0;
}

bool engine_lead_is_chosen(const struct engine *engine)
{
    return engine->preference.is_chosen;
}

bool engine_choose_own_lead(struct engine *engine)
{
    return preference_choose_own_lead(&engine->preference);
}

/* ---- turns ---- */

/* Lets the first leader propose the first roster at once. Until there is a roster, members cannot
 * recognise each other's data directories after a restart. */
static void members_check_first_leader(struct engine *engine)
{
    struct decree_status status;

    if (engine->view.metadata.roster.identity != 0 || engine->has_led)
        return;
    decree_paxos_status(engine->log.paxos, &status);
    engine->has_led = status.leading;
    if (status.leading)
        engine->out.wants |= WANT_TURN;
}

/* Keeps metadata.start_bound, a stored upper bound for the node's incarnation number, far above the
 * numbers in use. Raising it at each start is not enough, because a node that runs for long moves
 * on to further incarnations (paxos/numbers.h). */
static void members_raise_start_bound(struct engine *engine)
{
    uint64_t incarnation = max_u64(paxos_last_incarnation(engine->log.paxos),
                                   side_core_status(engine->side).incarnation);

    if (incarnation + METADATA_STARTS / 2 < engine->view.metadata.start_bound)
        return;
    engine->view.metadata.start_bound = incarnation + METADATA_STARTS;
    engine->out.wants |= WANT_SAVE;
}

static void members_report_peers(struct engine *engine)
{
    engine->out.wants &= ~(uint32_t)WANT_PEERS;
    engine_report(engine, ENGINE_EVENT_PEERS, 0, 0);
}

/* Advances the repair of a node that has lost records. The node votes again when everything that
 * the repair has fetched is durable. */
static void members_repair(struct engine *engine)
{
    struct member_metadata *metadata = &engine->view.metadata;

    assert(engine->view.is_repairing);
    assert(engine->repaired_lsn <= engine->lsns.appended);
    if (engine->repair.end == 0)
        repair_turn(&engine->repair);
    engine_carry_out(engine);
    /* Do not finish the repair yet, or a restart would trust the machine's wrong state. */
    if (metadata->diverged != 0 && !engine_has_state(engine))
        return;
    if (engine->repair.end != 0 && engine->repaired_lsn == 0)
        engine->repaired_lsn = members_sync_decided(engine);
    if (engine->repaired_lsn == 0 || engine->view.persisted < engine->repaired_lsn)
        return;
    repair_finish(&engine->repair);
    engine->keeps_files = metadata->diverged != 0;
    metadata->diverged = 0;
    metadata->repair_incarnation = 0;
    metadata->recovering = engine->view.is_repairing = false;
    engine->out.wants |= WANT_GREETINGS | WANT_SAVE;
    engine_report(engine, engine->repair.end, 0, engine->view.applied);
}

/* Returns the message in which this node describes itself to its peers. */
static struct greeting members_describe(const struct engine *engine)
{
    const struct view *view = &engine->view;

    return (struct greeting){.can_load = view->can_load,
                             .can_exchange = view->can_exchange,
                             .has_side_core = engine->side != NULL,
                             .has_side_data = side_core_status(engine->side).kept_bytes > 0,
                             .lacks_part = engine->config.lacks_part,
                             .has_open_port = engine->config.has_open_port,
                             .is_server = view->metadata.holder == HOLDER_SERVER,
                             .is_program = view->metadata.holder == HOLDER_PROGRAM,
                             .is_fresh = view->metadata.fresh,
                             .is_volatile = view->is_volatile,
                             .lacks_base = view->lacks_base,
                             .wants_renewal = view->is_repairing &&
                                              repair_wants_renewal(&engine->repair),
                             .leads_first = engine->config.rank == ENGINE_RANK_FIRST,
                             .leads_last = engine->config.rank == ENGINE_RANK_LAST,
                             .is_stalled = engine->stall.is_announced,
                             .versions = view->versions,
                             .agrees = engine_agrees(engine),
                             .is_before_oldest = versions_are_awaited(view),
                             .identity = view->metadata.roster.identity,
                             .former = view->metadata.roster.former,
                             .epoch = view->metadata.roster.epoch,
                             .applied_epoch = view->applied_epoch,
                             .applied = view->applied,
                             .moved_era = engine->moved_era,
                             .folder = view->folder,
                             .repair_incarnation = view->metadata.repair_incarnation,
                             .position = rollback_check_position(&engine->rollback_check),
                             .contact = view->contact};
}

static void members_compare(struct engine *engine)
{
    scrubber_turn(&engine->scrubber, engine->counters.decisions);
    engine_carry_out(engine);
    if (engine->view.now_ns < engine->compare.sample_ns || engine->view.fate != ENGINE_FATE_NONE)
        return;
    if (engine->view.metadata.roster.identity != 0)
        (void)members_have_met(engine);
    compare_turn(&engine->compare);
    engine_carry_out(engine);
}

static void members_step_parts(struct engine *engine)
{
    struct greeting own = members_describe(engine);

    greet_turn(&engine->peers, &own);
    engine_carry_out(engine);
    members_turn_side(engine);
    if (!engine_gets_state(engine) && !engine->disk_pressure.is_paused)
        follow_turn(&engine->follow);
    engine_carry_out(engine);
    reconfigurer_turn(&engine->reconfigurer, &own);
    engine->compare.leaving = engine->reconfigurer.leaving;
    engine_warn_of_versions(engine);
    if (engine->config.compares && !engine->view.metadata.recovering)
        members_compare(engine);
}

void members_turn(struct engine *engine)
{
    if (engine->view.fate != ENGINE_FATE_NONE)
        return;
    rollback_check_turn(&engine->rollback_check);
    members_check_moved(engine);
    members_check_first_leader(engine);
    if (!engine->view.is_repairing && engine->view.now_ns < members_wake_at(engine))
        return;
    engine->out.wants &= ~(uint32_t)WANT_TURN;
    if (engine->new_roster)
        members_spread_roster(engine);
    if (engine->founders.is_on)
        founders_turn(engine);
    if (side_core_status(engine->side).lacks_roster && !members_is_unconfirmed(engine))
        members_update_side(engine);
    if (engine->view.now_ns >= engine->tick_ns) {
        engine->tick_ns = engine->view.now_ns + engine->view.heartbeat_ns;
        peers_tick(&engine->peers);
        peers_hear(&engine->peers);
        members_raise_start_bound(engine);
        preference_tick(&engine->preference);
        stall_tick(&engine->stall);
        /* Proposals that are open do not ask again, so they are counted here. */
        if (engine->log.proposals_open > 0 && stall_facts(&engine->stall).is_stalled)
            engine->counters.writes.counts[engine_write_reason(engine)]++;
        engine_carry_out(engine);
    }
    if ((engine->out.wants & WANT_PEERS) != 0)
        members_report_peers(engine);
    if (engine->view.is_repairing)
        members_repair(engine);
    members_step_parts(engine);
    engine_save_metadata(engine);
}

/* ---- the start ---- */

void members_open(struct engine *engine, const struct engine_members_config *config)
{
    const struct decree_config *core = paxos_config(engine->log.paxos);
    struct view *view = &engine->view;

    engine->config = *config;
    engine->tick_ns = 0;
    prng_init(&engine->prng, ~core->seed ^ config->folder);
    engine->preference.rank = config->rank;
    engine->reconfigurer.saves_slots = config->saves_slots;
    engine->kept_term = max_u64(config->metadata->term, 1);
    engine->reconfigurer.may_promote = config->may_promote;
    engine->reconfigurer.context = config->context;
    view->has_roster = true;
    view->is_volatile = config->is_volatile;
    view->lacks_base = config->lacks_base;
    view->machine_slot = config->machine_slot;
    view->run = prng_next(&engine->prng) | 1;
    view->folder = config->folder;
    view->heartbeat_ns = core->heartbeat_every_ns;
    view->election_ns = core->suspect_after_ns;
    view->contact = *config->contact;
    view->metadata = *config->metadata;
    view->is_repairing = view->metadata.repair_incarnation != 0 || view->metadata.recovering;
    members_on_load(engine);
    if (config->founds_by_quorum)
        founders_waive(engine);
    if (view->is_repairing)
        repair_begin(&engine->repair);
}

int members_prepare(struct engine *engine, struct journal_members *ret_members)
{
    struct member_metadata *metadata = &engine->view.metadata;
    struct decree_status status;
    uint64_t incarnation;

    if (metadata->recovering && !repair_can_recover(&engine->repair))
        return DECREE_CORRUPT;
    rollback_check_prepare(&engine->rollback_check, &engine->config.numbers, engine->lsns.appended);
    paxos_skip_incarnations(engine->log.paxos, metadata->repair_incarnation);
    decree_paxos_status(engine->log.paxos, &status);
    incarnation = max_u64(status.incarnation, side_core_status(engine->side).incarnation);
    *ret_members = (struct journal_members){.contents = NULL};
    if (incarnation + 1 >= metadata->start_bound)
        metadata->start_bound = incarnation + METADATA_STARTS;
    else if (!metadata->recovering)
        return 0;
    *ret_members = engine_metadata_to_keep(engine);
    engine->out.wants &= ~(uint32_t)WANT_SAVE;
    return ret_members->contents == NULL ? DECREE_NOMEM : 0;
}

void members_start(struct engine *engine)
{
    engine->view.started_ns = engine->view.now_ns;
    engine->peers.recent[0] = engine->peers.recent[1] = engine->view.applied;
    founders_start(engine);
    members_spread_roster(engine);
    rollback_check_start(&engine->rollback_check, &engine->config.numbers);
    peers_hear(&engine->peers);
    members_update_side(engine);
    members_report_peers(engine);
}
