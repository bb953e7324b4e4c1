/* SPDX-License-Identifier: MIT */
/* engine_receive.c -- passes what the transport and the journal report to a core, or to the part of
 * the member that it is for. A message of the log goes through engine_on_peer_message(),
 * engine_admit() and engine_on_message(). The next turn (engine.c) carries out its effects. */
#include "engine_inside.h"

#include "ballot.h"
#include "give_way.h"
#include "repair.h"

/* Peers that have lost their files at the same moment notice that within this time. */
#define SPARED_NS UINT64_C(3000000000)

/* ---- messages ---- */

/* Adds the round-trip time of the answered heartbeat to the peer's histogram.
 *
 * An answer is late if it arrives after the next round has begun. On a slow link all answers are
 * late, so these count too. But an isolated late answer, or one that takes an election timeout,
 * points to a paused process, and is not counted.
 */
static void engine_end_round_trip(struct engine *engine, const struct decree_message *ack)
{
    struct round_trips *trips = &engine->round_trips[roster_seat(ack->from) - 1];
    uint64_t ns = engine->view.now_ns - trips->sent_ns;
    bool is_late = ack->round != engine->round;

    if (trips->peer != ack->from || trips->round == 0 || ack->round < trips->round)
        return;
    if (ack->round == trips->round &&
        (!is_late || (trips->was_late && ns < paxos_config(engine->log.paxos)->suspect_after_ns)))
        histogram_add(&trips->times, ns);
    trips->was_late = is_late;
    trips->round = 0;
}

static void engine_note_received(struct engine *engine, const struct decree_message *message,
                                 const struct peer_extra *extra)
{
    uint32_t seat = roster_seat(message->from);

    if (message->type <= 0 || message->type >= DECREE_MESSAGE_TYPES)
        return;
    engine->counters.received[message->type]++;
    if (message->type == DECREE_HEARTBEAT_ACK) {
        peers_on_ack(&engine->peers, message->from, (message->count & ACK_DECLINES_LEAD) != 0,
                     (message->count & ACK_CANNOT_VOTE) != 0);
        engine->not_voting &= ~roster_seat_bit(message->from);
        if ((message->count & ACK_CANNOT_VOTE) != 0)
            engine->not_voting |= roster_seat_bit(message->from);
        else if (seat != 0)
            engine->voting_until_ns[seat - 1] = engine->view.now_ns + engine->view.election_ns;
    }
    if (message->type == DECREE_HEARTBEAT) {
        const struct peer *peer = peers_find(&engine->peers, message->from);

        side_core_on_heartbeat(engine->side, message->from,
                               peer != NULL && peer->state == PEER_RECOGNISED &&
                                   !peer->greeting.has_side_core);
        abilities_on_heartbeat(&engine->abilities, message->from, *extra);
        engine_carry_out(engine);
    } else if (message->type == DECREE_P2A && message->from == message->ballot.node) {
        engine->told.ballot = message->ballot;
        engine->told.decided = message->decided;
    } else if (message->type == DECREE_HAND_OVER) {
        preference_on_hand_over(&engine->preference, message->from, extra->is_requested);
    } else if (message->type == DECREE_CATCH_UP) {
        engine->asking_again &= ~roster_seat_bit(message->from);
        if (message->count > 0)
            engine->asking_again |= roster_seat_bit(message->from);
    } else if (message->type == DECREE_HEARTBEAT_ACK && seat != 0) {
        engine_end_round_trip(engine, message);
    }
}

/* If the core is full, the engine runs a turn and tries again. If the core is still full, it drops the
 * message and counts it. */
static void engine_on_message(struct engine *engine, const struct decree_message *message,
                              const struct peer_extra *extra)
{
    struct decree_event event = {.type = DECREE_EVENT_MESSAGE, .u.message = *message};
    struct log_core *log = &engine->log;
    int error = log_core_has_room(log, message) ? log_core_step(log, &event) : DECREE_FULL;

    assert(engine->view.is_started);
    engine_note_received(engine, message, extra);
    if (error == DECREE_FULL) {
        log->stepped = true; /* Taking the effects makes room in the core. */
        engine_turn(engine);
        error = log_core_has_room(log, message) ? log_core_step(log, &event) : DECREE_FULL;
    }
    if (error != 0)
        engine->counters.messages_refused++;
}

static void engine_on_survey_ask(struct engine *engine, decree_node_id from, struct survey_ask ask)
{
    struct peer_letter letter = letter_of(MEMBER_SURVEY, from, NULL);
    struct decree_pvalue votes[SURVEY_SLOTS];

    if (ask.first > INT64_MAX || ask.epoch != engine->view.metadata.roster.epoch)
        return;
    letter.u.member.u.survey = repair_answer(&engine->repair, ask, votes);
    letter.u.member.again = ask.is_repeated;
    engine_send_now(engine, letter);
}

void engine_listen(struct engine *engine, engine_told *told, void *context)
{
    engine->told_owner = told;
    engine->told_context = context;
}

/* Takes a message from a peer that this node works with. */
static void engine_on_member_message(struct engine *engine, const struct member_message *message)
{
    if (message->type == MEMBER_SERVICE && message->value != nullptr &&
        engine->told_owner != nullptr)
        engine->told_owner(engine->told_context, message->from, message->value);
    else if (message->type == MEMBER_SURVEY && engine->view.is_repairing)
        repair_on_answer(&engine->repair, message->from, &message->u.survey);
    else if (message->type == MEMBER_SURVEY_ASK && engine->view.has_roster)
        engine_on_survey_ask(engine, message->from, message->u.survey_ask);
    else if (message->type == MEMBER_CLOCK)
        engine_on_clock_message(engine, message);
    else if (message->to == engine->view.self &&
             (engine->view.seats & roster_seat_bit(message->from)) != 0)
        engine_on_checkpoint_message(engine, message);
}

/* Filters an incoming message, in an engine whose members can change. Returns true if it is for the
 * core. Otherwise it was handled here, or dropped. */
static bool engine_admit(struct engine *engine, const struct peer *peer,
                         const struct decree_message *message, const struct peer_extra *extra)
{
    bool takes_part = view_takes_part(&engine->view);

    if (message->type == DECREE_HEARTBEAT) {
        peers_on_heartbeat(&engine->peers, message, extra->greets);
        engine_carry_out(engine);
    }
    if (!engine_works_with(engine, peer))
        return false;
    if (engine->backlog.bytes > BACKLOG_BYTES_MAX &&
        (message->type == DECREE_P2A || message->type == DECREE_DECISION ||
         message->type == DECREE_PROPOSE))
        return false;
    if (message->pvalue_count > 0 &&
        (message->type == DECREE_P2A || message->type == DECREE_DECISION ||
         message->type == DECREE_PROPOSE) &&
        (engine_refuses_commands(engine, false) || !engine_has_room_for(engine, message)))
        return false;
    if (message->type == DECREE_HAND_OVER && engine_cannot_lead(engine))
        return false;
    if (stamp_travels_with(message->type))
        rollback_check_on_stamp(&engine->rollback_check, peer->id, extra->stamp);
    if (message->type == DECREE_CATCH_UP &&
        (view_needs_base(&engine->view, peer->id, peer->greeting.lacks_base, message->slot) ||
         engine_skips_versions(engine, peer)))
        engine_offer_base(engine, peer->id);
    else if (message->type == DECREE_DECISION &&
             (!takes_part || !membership_has(&engine->view.configured, peer->id)))
        follow_on_decision(&engine->follow, message);
    else
        return (takes_part && !engine->vote_pause.is_on) || engine_is_about_the_past(message->type);
    return false;
}

static void engine_on_other_message(struct engine *engine, const struct peer *peer,
                                    const struct peer_message *message)
{
    int error;

    if (engine->view.has_roster && !engine_works_with(engine, peer))
        return;
    if (message->protocol == PEER_MEMBER)
        engine_on_member_message(engine, message->u.member);
    if (engine->view.has_roster && side_message_is_vote(message))
        rollback_check_on_stamp(&engine->rollback_check, peer->id, message->extra.stamp);
    error = side_core_on_message(engine->side, message);
    if (error == DECREE_FULL) {
        engine_turn(engine);
        error = side_core_on_message(engine->side, message);
    }
    engine->counters.messages_refused += error != 0;
}

/* A heartbeat names a leader only if that leader reaches a quorum. After an election timeout, a
 * silent node is no part of that quorum. */
static void engine_overhear(struct engine *engine, const struct decree_message *message)
{
    const struct view *view = &engine->view;

    if (message->type != DECREE_HEARTBEAT || ballot_is_bottom(message->ballot) ||
        message->ballot.node == view->self || message->decided < view->applied ||
        !peers_is_partner(&engine->peers, peers_find(&engine->peers, message->from)))
        return;
    if (engine->spared_until_ns == 0 || view->now_ns > engine->spared_until_ns + view->election_ns)
        engine->spared_from_ns = view->now_ns;
    engine->spared_until_ns = view->now_ns;
}

bool engine_is_dispensable(const struct engine *engine)
{
    return engine->spared_until_ns >
           engine->spared_from_ns + SPARED_NS + 3 * engine->view.election_ns;
}

/* Returns true if it has dealt with a message in a form of PROTOCOL_0_6; see first_contact.h. */
static bool engine_takes_first_contact(struct engine *engine, const struct peer_message *message)
{
    struct member_message greeting;

    if (!first_contact_is_note(message))
        return first_contact_is_heartbeat(message);
    greeting = first_contact_greeting(message);
    members_on_note(engine, &greeting);
    return true;
}

static void engine_on_peer_message(void *context, const struct peer_message *message)
{
    struct engine *engine = context;
    const struct peer *peer = peers_find(&engine->peers, peer_message_from(message));
    bool has_roster = engine->view.has_roster;

    if (engine->has_lost_file && message->protocol == PEER_PAXOS)
        engine_overhear(engine, message->u.paxos);
    if (has_roster && !engine_is_silent(engine) && peer_message_to(message) != engine->view.self)
        founders_overhear(engine, message);
    if (has_roster && (engine_is_silent(engine) || peer_message_to(message) != engine->view.self ||
                       engine_takes_first_contact(engine, message)))
        return;
    if (peer != NULL && stamp_names_run_in(message) && peer_disowns(peer, message->extra.stamp))
        return;
    if (has_roster && message->protocol == PEER_MEMBER && member_message_is_note(message->u.member))
        members_on_note(engine, message->u.member);
    else if (message->protocol != PEER_PAXOS)
        engine_on_other_message(engine, peer, message);
    else if (!has_roster || engine_admit(engine, peer, message->u.paxos, &message->extra))
        engine_on_message(engine, message->u.paxos, &message->extra);
}

static void engine_on_unreachable(void *context, decree_node_id peer)
{
    struct decree_event event = {.type = DECREE_EVENT_UNREACHABLE, .u.unreachable = peer};
    struct engine *engine = context;

    peers_on_unreachable(&engine->peers, peer);
    log_core_step_surely(&engine->log, &event);
}

/* ---- the journal ---- */

/* The journal calls this when its records up to `lsn` are durable. That may happen during append(),
 * so this only notes the lsn. The next turn reports it to the core. */
static void engine_on_persisted(void *context, decree_lsn lsn)
{
    struct engine *engine = context;

    assert(lsn >= engine->view.persisted);
    engine->view.persisted = lsn;
}

/* Receives the slots that the journal has read for a peer. If the journal no longer has them,
 * the peer is offered a checkpoint. That happens only once the peer has repeated its request,
 * because a checkpoint is expensive, and another member may still have the slots. */
static void engine_on_fetched(void *context, decree_node_id to, const struct decree_pvalue *pvalues,
                              uint32_t count)
{
    struct decree_event event = {.type = DECREE_EVENT_FETCHED,
                                 .u.fetched = {.to = to, .pvalues = pvalues, .count = count}};
    struct engine *engine = context;

    if (count > 0)
        (void)log_core_step(&engine->log, &event); /* if the core is full, the peer asks again */
    else if ((engine->asking_again & roster_seat_bit(to)) != 0)
        engine_offer_checkpoint(engine, to);
}

/* While a file is lost, the member is silent, so its peers count it as failed. It still has
 * its state, which may be the last copy. */
static void engine_on_trouble(void *context, int system_errno, const char *what)
{
    struct engine *engine = context;

    if (engine->has_lost_file != (system_errno == JOURNAL_FILE_LOST))
        engine->log.stepped = true; /* The owner learns of it after the next turn. */
    engine->has_lost_file = system_errno == JOURNAL_FILE_LOST;
    paxos_set_absent(engine->log.paxos, engine->has_lost_file);
    if (!engine->has_lost_file)
        engine->spared_until_ns = 0;
    if (engine->hooks.on_trouble != NULL)
        engine->hooks.on_trouble(engine->hooks.context, system_errno, what);
}

void engine_connect_sinks(struct engine *engine)
{
    engine->journal_sink = (struct journal_sink){engine,
                                                 engine_on_persisted,
                                                 engine_on_fetched,
                                                 engine_on_trouble,
                                                 engine_on_checkpointed,
                                                 engine_on_checkpoint_read};
    engine->transport_sink = (struct transport_sink){engine, engine_on_peer_message,
                                                     engine_on_unreachable};
}
