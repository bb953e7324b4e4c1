/* SPDX-License-Identifier: MIT */
/* engine_members.c -- the roster of an engine, and which messages may pass; see engine_members.h.
 *
 * A node knows two sets of members. The latest roster, from the log or from a peer's greeting, decides whom
 * it talks to, and the quorums of the registers. Its core counts by the configuration of the last applied
 * slot, which may be older.
 */
#include <assert.h>
#include <stdlib.h>

#include "configuration.h"
#include "engine_inside.h"
#include "engine_repair.h"
#include "numbers.h"
#include "repair.h"

void members_report(const struct engine *engine, enum engine_event_type type, decree_node_id peer,
                    decree_slot slot)
{
    const struct engine_members_config *config = &engine->members->config;
    struct engine_event event = {type, peer, slot};

    if (config->on_event != NULL)
        config->on_event(config->context, &event);
}

/* ---- the standing ---- */

/* contents is NULL without memory. */
static struct journal_members members_to_keep(const struct standing *standing)
{
    return (struct journal_members){.contents = standing_encode(standing),
                                    .binding = standing->roster.identity != 0 ||
                                               standing->doubt != 0 || standing->recovering,
                                    .repaired = standing->doubt == 0};
}

static void members_save(struct engine *engine)
{
    struct journal *journal = engine->journal;
    struct journal_members kept;

    if (!engine->members->unsaved || journal->ops->keep_members == NULL)
        return;
    kept = members_to_keep(&engine->members->standing);
    if (kept.contents == NULL)
        return;
    kept.recovered = engine->members->recovery.complete ||
                     (engine->members->keeps_files && kept.repaired);
    journal->ops->keep_members(journal, &kept);
    decree_value_unref(kept.contents);
    engine->members->unsaved = false;
}

void members_end(struct engine *engine, enum engine_fate fate, decree_node_id peer)
{
    if (engine->members->fate != ENGINE_FATE_NONE)
        return;
    engine->members->fate = fate;
    paxos_set_passive(engine->paxos, true);
    members_save(engine);
    members_report(engine, ENGINE_EVENT_FATE, peer, 0);
}

/* ---- rosters ---- */

void members_learn(struct engine *engine, const struct roster *roster)
{
    struct engine_members *members = engine->members;
    struct roster *latest = &members->standing.roster;
    bool succeeds = latest->identity != 0 && roster->former == latest->identity;

    if (!succeeds && roster->epoch <= latest->epoch)
        return;
    roster_copy(latest, roster);
    members->unsaved = members->new_roster = members->has_news = members->due = true;
}

static void members_apply(struct engine *engine, const struct decree_members *configuration)
{
    struct engine_members *members = engine->members;

    members->applied_epoch = configuration->epoch;
    members->applied_lsn = 0;
    members->has_news = members->due = true;
    (void)membership_init(&members->applied, configuration->ids, configuration->count,
                          engine->self);
    if (roster_decode(configuration->notes, configuration->notes_size, &members->scratch))
        members_learn(engine, &members->scratch);
}

void members_on_configuration(struct engine *engine, const struct decree_value *command)
{
    struct engine_members *members = engine->members;
    struct decree_members configuration;
    struct membership checked;

    members->took_effect = configuration_decode(command->data, command->size, &configuration) ==
                               0 &&
                           configuration.epoch == members->applied_epoch + 1 &&
                           configuration_check(&configuration, engine->self, &checked) == 0;
    if (members->took_effect)
        members_apply(engine, &configuration);
}

void members_on_load(struct engine *engine)
{
    struct decree_members configuration;

    if (engine->members == NULL)
        return;
    decree_paxos_members(engine->paxos, &configuration);
    members_apply(engine, &configuration);
}

/* Returns true while the folder may be an old copy (engine_marks.h), or an emptied one: neither the roster nor a
 * peer has accepted it. */
static bool members_is_unconfirmed(const struct engine_members *members)
{
    const struct standing *standing = &members->standing;
    const struct roster_member *self = roster_find(&standing->roster, standing->self);

    if (!members->marks.answers)
        return true;
    if (self == NULL || self->folder == members->config.folder || !standing->fresh ||
        standing->roster.count == 1)
        return false;
    for (uint32_t i = 0; i < members->peer_count; i++)
        if (peers_is_partner(members, &members->peers[i]))
            return false;
    return true;
}

/* The registers need no peer to promise, to vote for an outside proposer, or to read with a quorum of one. */
static void members_update_registers(struct engine *engine)
{
    struct engine_members *members = engine->members;
    const struct roster *roster = &members->standing.roster;

    members->registers_wait = members_is_unconfirmed(members);
    engine_registers_set_members(engine, members->registers_wait ? NULL : roster);
}

/* Passes the latest roster on to all that depend on it. */
static void members_spread_roster(struct engine *engine)
{
    struct engine_members *members = engine->members;
    const struct roster *roster = &members->standing.roster;
    const struct roster_member *self = roster_find(roster, engine->self);

    members->new_roster = false;
    members_update_registers(engine);
    peers_follow_roster(engine);
    members_report(engine, ENGINE_EVENT_ROSTER, 0, 0);
    if (members->standing.recovering)
        return;
    if (roster_has_dismissed(roster, engine->self))
        members_end(engine, ENGINE_FATE_REMOVED, 0);
    else if (self != NULL && self->folder != 0 && self->folder != members->config.folder)
        members_end(engine,
                    members->config.is_volatile || engine_is_blank(engine) ? ENGINE_FATE_EMPTIED
                                                                           : ENGINE_FATE_FOREIGN,
                    0);
}

/* The former voters leave when the move ends. So a voter reports its part as done only when it has the log
 * up to the change and the registers, and both are durable. */
static void members_check_moved(struct engine *engine)
{
    struct engine_members *members = engine->members;
    const struct roster *roster = &members->standing.roster;

    if ((roster->flags & ROSTER_MOVING) == 0 || members->moved_era == roster->era ||
        members->applied_epoch != roster->epoch || members->new_roster)
        return;
    if (members->applied_lsn == 0)
        members->applied_lsn = engine_sync_decided(engine);
    if (members->applied_lsn == 0 || engine->persisted < members->applied_lsn ||
        !engine_registers_have_moved(engine))
        return;
    members->moved_era = roster->era;
    members->has_news = members->due = true;
}

/* ---- messages ---- */

bool members_takes_part(const struct engine_members *members)
{
    return members->repair == NULL && members->applied.self != DECREE_MEMBERS_MAX;
}

/* These messages promise nothing and count in no quorum. */
static bool members_is_about_the_past(const struct decree_message *message)
{
    return message->type == DECREE_CATCH_UP || message->type == DECREE_DECISION ||
           message->type == DECREE_CHECKPOINT || message->type == DECREE_CHECKPOINT_ASK ||
           message->type == DECREE_SURVEY || message->type == DECREE_SURVEY_ASK;
}

static bool members_is_silent(const struct engine_members *members)
{
    return members->fate != ENGINE_FATE_NONE || members->standing.recovering;
}

bool members_may_send(const struct engine *engine, const struct peer_message *message)
{
    struct engine_members *members = engine->members;

    if (members_is_silent(members))
        return false;
    if (peer_message_is_greeting(message))
        return true;
    return members->marks.has_heard &&
           peers_is_partner(members, peers_find(members, peer_message_to(message))) &&
           (message->protocol != PEER_PAXOS || members_takes_part(members) ||
            members_is_about_the_past(message->u.paxos));
}

static bool members_receive_paxos(struct engine *engine, const struct decree_message *message)
{
    struct engine_members *members = engine->members;
    bool takes_part = members_takes_part(members);

    if (message->type == DECREE_SURVEY_ASK)
        survey_on_ask(engine, message);
    else if (message->type == DECREE_SURVEY)
        survey_on_answer(engine, message);
    else if (message->type == DECREE_CATCH_UP &&
             follow_lacks_base(members, message->from, message->slot))
        engine_transfer_offer_base(engine, message->from);
    else if (message->type == DECREE_DECISION &&
             (!takes_part || !membership_has(&members->applied, message->from)))
        follow_on_decision(engine, message);
    else
        return takes_part || members_is_about_the_past(message);
    return false;
}

bool members_receive(struct engine *engine, const struct peer_message *message)
{
    struct engine_members *members = engine->members;
    struct engine_peer *peer;

    if (members_is_silent(members) || peer_message_to(message) != engine->self)
        return false;
    if (peer_message_is_greeting(message) && engine_catch_up_receive(engine, message->u.paxos))
        return false;
    if (peer_message_is_greeting(message)) {
        if (!compare_on_note(engine, message->u.paxos))
            greet_on_message(engine, message->u.paxos);
        if (members->new_roster)
            members_spread_roster(engine);
        marks_hear(engine);
        members_save(engine); /* the node may be closed before its next turn */
        return false;
    }
    peer = peers_find(members, peer_message_from(message));
    if (peer != NULL && message->protocol == PEER_PAXOS &&
        message->u.paxos->type == DECREE_HEARTBEAT)
        peers_on_heartbeat(engine, peer, message->u.paxos);
    if (!members->marks.has_heard || !peers_is_partner(members, peer))
        return false;
    if (message->protocol == PEER_REGISTER && message->u.reg->type == DECREE_REGISTER_ACCEPTED)
        marks_on_vote(engine, peer, message->u.reg->first, message->u.reg->next);
    if (message->protocol != PEER_PAXOS)
        return true;
    if (marks_travel_with(message->u.paxos->type))
        marks_on_vote(engine, peer, message->u.paxos->last, message->u.paxos->age_ns);
    return members_receive_paxos(engine, message->u.paxos);
}

/* ---- turns ---- */

uint64_t members_wake_at(const struct engine *engine)
{
    const struct engine_members *members = engine->members;
    uint64_t marks_ns;

    if (members == NULL || members->fate != ENGINE_FATE_NONE)
        return UINT64_MAX;
    if (members->due)
        return engine->now_ns;
    marks_ns = marks_wake_at(engine);
    return marks_ns < members->tick_ns ? marks_ns : members->tick_ns;
}

/* The first leader proposes the first roster at once: until then, folders are not recognised after a restart. */
static void members_check_first_leader(struct engine *engine)
{
    struct engine_members *members = engine->members;
    struct decree_status status;

    if (members->standing.roster.identity != 0 || members->has_led)
        return;
    decree_paxos_status(engine->paxos, &status);
    if (status.leading)
        members->has_led = members->due = true;
}

/* A long start takes further incarnations (paxos/numbers.h). The bound stays far ahead of them. */
static void members_raise_start_bound(struct engine *engine)
{
    struct engine_members *members = engine->members;
    uint64_t of_log = paxos_last_incarnation(engine->paxos);
    uint64_t of_registers = engine_registers_incarnation(engine);
    uint64_t incarnation = of_log > of_registers ? of_log : of_registers;

    if (incarnation + STANDING_STARTS / 2 < members->standing.start_bound)
        return;
    members->standing.start_bound = incarnation + STANDING_STARTS;
    members->unsaved = true;
}

void members_turn(struct engine *engine)
{
    struct engine_members *members = engine->members;

    if (members == NULL || members->fate != ENGINE_FATE_NONE)
        return;
    marks_turn(engine);
    members_check_moved(engine);
    members_check_first_leader(engine);
    if (members->repair == NULL && engine->now_ns < members_wake_at(engine))
        return;
    members->due = false;
    if (members->new_roster)
        members_spread_roster(engine);
    if (members->registers_wait && !members_is_unconfirmed(members))
        members_update_registers(engine);
    if (engine->now_ns >= members->tick_ns) {
        members->tick_ns = engine->now_ns + members->heartbeat_ns;
        peers_tick(engine);
        marks_hear(engine);
        members_raise_start_bound(engine);
    }
    if (members->new_peers)
        members_report(engine, ENGINE_EVENT_PEERS, 0, 0);
    members->new_peers = false;
    if (members->repair != NULL)
        repair_turn(engine);
    greet_turn(engine);
    engine_catch_up_turn(engine);
    follow_turn(engine);
    change_turn(engine);
    compare_turn(engine);
    members_save(engine);
}

/* ---- open, start, close ---- */

int members_open(struct engine *engine, const struct engine_members_config *config)
{
    struct engine_members *members = malloc(sizeof(*members));
    const struct decree_config *core = paxos_config(engine->paxos);

    if (members == NULL)
        return DECREE_NOMEM;
    memset(members, 0, offsetof(struct engine_members, peers));
    engine->members = members;
    engine->machine_slot = config->machine_slot;
    members->config = *config;
    members->contact = *config->contact;
    members->standing = *config->standing;
    members->heartbeat_ns = core->heartbeat_every_ns;
    members->election_ns = core->suspect_after_ns;
    prng_init(&members->prng, ~core->seed ^ config->folder);
    members->run = prng_next(&members->prng) | 1;
    members_on_load(engine);
    return members->standing.doubt != 0 || members->standing.recovering ? repair_open(engine) : 0;
}

int engine_prepare(struct engine *engine, struct journal_members *ret_members)
{
    struct engine_members *members = engine->members;
    struct standing *standing = &members->standing;
    uint64_t incarnation = engine_registers_incarnation(engine);
    struct decree_status status;

    assert(!engine->started);
    engine_apply_all_restored(engine);
    if (standing->recovering && !repair_can_recover(engine))
        return DECREE_CORRUPT;
    marks_prepare(engine);
    paxos_skip_incarnations(engine->paxos, standing->doubt);
    decree_paxos_status(engine->paxos, &status);
    if (status.incarnation > incarnation)
        incarnation = status.incarnation;
    *ret_members = (struct journal_members){.contents = NULL};
    if (incarnation + 1 >= standing->start_bound)
        standing->start_bound = incarnation + STANDING_STARTS;
    else if (!standing->recovering)
        return 0;
    *ret_members = members_to_keep(standing);
    members->unsaved = false;
    return ret_members->contents == NULL ? DECREE_NOMEM : 0;
}

void members_start(struct engine *engine)
{
    struct engine_members *members = engine->members;

    members->started_ns = engine->now_ns;
    members->recent[0] = members->recent[1] = engine->applied;
    members_spread_roster(engine);
    marks_start(engine);
    members_update_registers(engine);
    members->new_peers = false;
    members_report(engine, ENGINE_EVENT_PEERS, 0, 0);
}

void members_close(struct engine *engine)
{
    if (engine->members == NULL)
        return;
    change_close(engine);
    repair_close(engine);
    free(engine->members);
    engine->members = NULL;
}

const struct roster *engine_roster(const struct engine *engine)
{
    return &engine->members->standing.roster;
}

bool engine_takes_part(const struct engine *engine)
{
    return engine->members == NULL || members_takes_part(engine->members);
}

enum engine_fate engine_fate(const struct engine *engine)
{
    return engine->members == NULL ? ENGINE_FATE_NONE : engine->members->fate;
}

struct engine_recovery engine_recovery(const struct engine *engine)
{
    return engine->members->recovery;
}
