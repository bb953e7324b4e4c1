/* SPDX-License-Identifier: MIT */
/* engine_send.c -- sends the messages of the cores, and adds what only the engine knows: how far its
 * journal is durable, and whether it can vote, lead and load a checkpoint. */
#include "engine_inside.h"

#include <assert.h>

#include "ballot.h"
#include "give_way.h"

/* If a message has more commands than this, the leader sends it to all peers before it writes to
 * its own journal; see engine_early_messages(). */
#define EARLY_COMMANDS_MAX 8u

/* Returns true if the transport needs a flush. */
static bool engine_send_of_side(struct engine *engine, uint32_t count)
{
    uint32_t sent = 0;

    for (uint32_t i = 0; i < count; i++) {
        struct peer_message message = side_core_message(engine->side, i);

        if (side_message_is_vote(&message) && engine->rollback_check.gives_positions)
            message.extra.stamp = rollback_check_stamp(&engine->rollback_check);
        sent += peer_message_to(&message) != 0 && engine_send(engine, &message);
    }
    return sent > 0;
}

/* Returns true if the vote need not be sent, because the leader has announced that its slots are
 * decided. The vote would only wake the leader. It is not enough that this node knows of the
 * decision from elsewhere, because a leader that does not know of it still needs the vote. */
static bool engine_vote_is_late(const struct engine *engine, const struct decree_message *vote)
{
    assert(vote->type == DECREE_P2B);
    return vote->count > 0 && ballot_equal(vote->ballot, engine->told.ballot) &&
           vote->slot + vote->count - 1 <= engine->told.decided;
}

/* Returns true if this member should tell its peers that it cannot vote. Otherwise a peer might
 * count on this member's vote, and pause or delete its own state (disk_pressure.h).
 *
 * The Paxos core cannot find this out by itself. It never sees the commands that the engine
 * drops, and it notices a stuck journal only while a vote waits.
 */
static bool engine_cannot_vote(const struct engine *engine)
{
    return engine_refuses_commands(engine, false) || engine_is_paused(engine) ||
           engine_is_left_behind(engine) || engine->disk_pressure.room.is_stuck ||
           engine_gets_state(engine) || engine->backlog.bytes > BACKLOG_BYTES_MAX;
}

bool engine_cannot_lead(const struct engine *engine)
{
    return engine_takes_state(engine) || engine_is_paused(engine) || engine_is_left_behind(engine);
}

static uint32_t engine_ack_flags(const struct engine *engine)
{
    return (engine_cannot_vote(engine) ? ACK_CANNOT_VOTE : 0u) |
           (engine_cannot_lead(engine) ? ACK_DECLINES_LEAD : 0u);
}

static void engine_begin_round_trip(struct engine *engine, const struct decree_message *heartbeat)
{
    struct round_trips *trips = &engine->round_trips[roster_seat(heartbeat->to) - 1];

    engine->round = heartbeat->round;
    if (trips->peer != heartbeat->to)
        *trips = (struct round_trips){.peer = heartbeat->to, .times = engine->no_round_trips};
    if (trips->round == 0) {
        trips->round = heartbeat->round;
        trips->sent_ns = engine->view.now_ns;
    }
}

static void engine_send_of_log(struct engine *engine, struct decree_message own)
{
    struct peer_message message = {.protocol = PEER_PAXOS, .u.paxos = &own};

    assert(own.type > 0 && own.type < DECREE_MESSAGE_TYPES);
    if (own.type == DECREE_P2B && engine_vote_is_late(engine, &own))
        return;
    if (own.type == DECREE_CATCH_UP && engine_gets_state(engine))
        return; /* The checkpoint that is being received includes these slots. */
    if (own.type == DECREE_CATCH_UP &&
        (engine_refuses_commands(engine, false) || engine_is_paused(engine)))
        return;
    if (own.type == DECREE_HEARTBEAT)
        message.extra = (struct peer_extra){.greets = engine->view.has_roster,
                                            .can_load = engine->view.can_load,
                                            .has_checkpoint = engine->view.can_load &&
                                                              engine->saver.has_checkpoint};
    else if (own.type == DECREE_HEARTBEAT_ACK)
        own.count |= engine_ack_flags(engine);
    else if (own.type == DECREE_HAND_OVER)
        message.extra.is_requested = engine->preference.is_requested &&
                                     !paxos_is_giving_way(engine->log.paxos);
    else if (stamp_travels_with(own.type) && engine->rollback_check.gives_positions)
        message.extra.stamp = rollback_check_stamp(&engine->rollback_check);
    if (!engine_send(engine, &message))
        return;
    engine->counters.sent[own.type]++;
    if (own.type == DECREE_HEARTBEAT && roster_seat(own.to) != 0)
        engine_begin_round_trip(engine, &own);
}

/* Returns how many messages to send before the journal is flushed, or 0 to send all of them first.
 * The leader can begin its own write as soon as it has sent a proposal to enough peers for a
 * majority. It does not do so for a proposal with many commands, which would then be encoded
 * twice. */
static uint32_t engine_early_messages(const struct engine *engine,
                                      const struct decree_effects *effects)
{
    if (effects->message_count < 2 || engine->peers_poll ||
        !engine->transport->ops->flushes_early || engine->journal->ops->flush == NULL ||
        effects->messages[0].type != DECREE_P2A ||
        effects->messages[0].pvalue_count > EARLY_COMMANDS_MAX)
        return 0;
    return (effects->message_count + 1) / 2;
}

void engine_send_messages(struct engine *engine, const struct decree_effects *effects,
                          uint32_t side_count)
{
    bool flush = engine_send_of_side(engine, side_count);

    assert(engine->view.is_started);
    assert(engine->view.is_busy);
    for (uint32_t i = 0, early = engine_early_messages(engine, effects); i < effects->message_count;
         i++) {
        engine_send_of_log(engine, effects->messages[i]);
        if (i + 1 == early) {
            engine->transport->ops->flush(engine->transport);
            journal_port_flush(engine->journal);
        }
    }
    if (flush || effects->message_count > 0)
        engine->transport->ops->flush(engine->transport);
}
