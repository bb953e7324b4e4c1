/* SPDX-License-Identifier: MIT */
/* engine_room.c -- handles a full disk: passes facts about the peers to disk_pressure.h, and
 * carries out its decisions. */
#include "engine_room.h"

#include "ballot.h"
#include "engine_inside.h"
#include "repair.h"

/* A command takes about this many bytes in the journal besides its value. */
#define RECORD_BYTES 64u

/* Collects the facts about the peers that disk_pressure.h needs. */
static struct disk_pressure_peers engine_disk_pressure_peers(const struct engine *engine)
{
    const struct view *view = &engine->view;
    const struct roster *roster = &view->metadata.roster;
    struct disk_pressure_peers peers = {.able = 0};
    uint32_t voters = 0;
    bool is_voter = false;

    for (uint32_t i = 0; i < roster->count; i++) {
        decree_node_id id = roster->members[i].id;
        const struct peer *peer = peers_find(&engine->peers, id);
        struct engine_progress progress = peers_progress(&engine->peers, id);
        bool votes = (roster->members[i].flags & ROSTER_VOTER) != 0;
        uint32_t seat = UINT32_C(1) << (roster_seat(id) - 1);

        voters += votes;
        is_voter = is_voter || (votes && id == view->self);
        if (id == view->self || peer == NULL || !progress.heard || progress.needs_repair)
            continue;
        peers.able |= votes && (engine->not_voting & roster_seat_bit(id)) == 0 ? seat : 0;
        peers.ahead |= peer->greeting.can_exchange && progress.applied > view->applied ? seat : 0;
        peers.level |= peer->greeting.can_exchange && progress.applied == view->applied ? seat : 0;
    }
    peers.quorum = (uint32_t)max_u64(roster_quorums_need(roster->quorums, voters), 1);
    peers.is_needed = is_voter && membership_size(peers.able) < peers.quorum &&
                      (roster->count == 1 || !peers_are_stale(&engine->peers));
    return peers;
}

struct engine_disk_pressure engine_disk_pressure(const struct engine *engine)
{
    const struct disk_pressure *disk_pressure = &engine->disk_pressure;
    struct engine_disk_pressure state = {.admitted_bytes = disk_pressure->admitted_bytes,
                                         .voted_bytes = paxos_ahead_bytes(engine->log.paxos),
                                         .is_paused = disk_pressure->is_paused,
                                         .gives_up = disk_pressure->gives_up};

    if (state.is_paused) {
        struct disk_pressure_peers peers = engine_disk_pressure_peers(engine);

        state.is_on = disk_pressure_is_on(disk_pressure, &peers, engine->view.now_ns);
        state.is_left_behind = engine_is_left_behind(engine);
    }
    return state;
}

void engine_note_room(struct engine *engine, const struct disk_room *room, uint64_t admitted)
{
    assert(engine->view.has_roster);
    disk_pressure_on_room(&engine->disk_pressure, room, admitted, engine->view.now_ns);
    /* A member without a checkpoint must not delete the machine's files to make room. Its next
     * start may need them, because they hold the restored state that the cluster began with. */
    if (!engine->saver.has_checkpoint)
        engine->disk_pressure.room.instead_bytes = 0;
}

bool engine_is_paused(const struct engine *engine)
{
    return engine->disk_pressure.is_paused && !engine_disk_pressure_peers(engine).is_needed;
}

bool engine_is_left_behind(const struct engine *engine)
{
    uint32_t window = paxos_config(engine->log.paxos)->log_slots_max / 2;

    if (log_core_is_full(&engine->log))
        window = 1;
    for (uint32_t i = 0; engine->disk_pressure.is_paused && i < engine->peers.count; i++)
        if (peers_progress(&engine->peers, engine->peers.all[i].id).applied >=
            engine->view.applied + window)
            return true;
    return false;
}

static bool engine_has_voted(const struct engine *engine, decree_slot slot,
                             struct decree_ballot ballot)
{
    const struct decree_pvalue *vote = paxos_vote(engine->log.paxos, slot);

    return vote != NULL && ballot_equal(vote->ballot, ballot);
}

/* Returns true if this member must catch up before it can apply the commands of a p2a. */
static bool engine_has_gap_before(const struct engine *engine, const struct decree_message *p2a)
{
    decree_slot next = engine->view.applied + 1;

    return p2a->slot > next && !(engine_has_voted(engine, next, p2a->ballot) &&
                                 engine_has_voted(engine, p2a->slot - 1, p2a->ballot));
}

/* Returns true if the other voters lack a quorum without this member, and not only for a moment. A
 * peer that could vote within the last election timeout still counts, because a peer with little
 * disk space briefly stops voting during each of its checkpoints. */
static bool engine_is_needed_for_long(const struct engine *engine)
{
    const struct roster *roster = &engine->view.metadata.roster;
    struct disk_pressure_peers peers = engine_disk_pressure_peers(engine);

    /* A member that is dropping commands for lack of space skips that grace period. It tells its
     * peers that it can vote as soon as it is needed, and another such member relies on that. With
     * the grace period, each could keep the other waiting. */
    if (engine->disk_pressure.is_paused)
        return peers.is_needed;
    for (uint32_t i = 0; i < roster->count; i++) {
        uint32_t seat = roster_seat(roster->members[i].id) - 1;

        if ((roster->members[i].flags & ROSTER_VOTER) != 0 &&
            engine->view.now_ns < engine->voting_until_ns[seat])
            peers.able |= UINT32_C(1) << seat;
    }
    return peers.is_needed && membership_size(peers.able) < peers.quorum;
}

static bool engine_rejects_gaps(const struct engine *engine)
{
    return disk_pressure_rejects_gaps(
        &engine->disk_pressure, paxos_ahead_bytes(engine->log.paxos),
        engine_takes_state(engine) ? engine->receiver.incoming.estimate : 0);
}

bool engine_rejects_proposals(const struct engine *engine)
{
    return paxos_leads_after_gap(engine->log.paxos) && engine_rejects_gaps(engine);
}

/* Returns true if the message must be dropped, because votes after a gap in the log would take the
 * disk space that is needed to fill the gap. A follower still votes if the others need it for a
 * quorum. A leader makes no such exception, because it decides nothing before it has caught up. */
static bool engine_rejects_vote(const struct engine *engine, const struct decree_message *message)
{
    if (message->type == DECREE_PROPOSE)
        return engine_rejects_proposals(engine);
    return message->type == DECREE_P2A && engine_rejects_gaps(engine) &&
           engine_has_gap_before(engine, message) && !engine_is_needed_for_long(engine);
}

bool engine_has_room_for(struct engine *engine, const struct decree_message *message)
{
    struct disk_pressure_peers peers;
    uint64_t bytes = 0;

    if (engine_rejects_vote(engine, message))
        return false;
    for (uint32_t i = 0; i < message->pvalue_count; i++) {
        const struct decree_value *value = message->pvalues[i].command.value;

        bytes += RECORD_BYTES + (value != NULL ? value->size : 0);
    }
    if (disk_pressure_admits_at_once(&engine->disk_pressure, bytes))
        return true;
    peers = engine_disk_pressure_peers(engine);
    return disk_pressure_admits(&engine->disk_pressure, &peers, bytes,
                                message->type != DECREE_DECISION, engine->view.now_ns);
}

void engine_judge_stream(struct engine *engine)
{
    const struct incoming_stream *incoming = &engine->receiver.incoming;
    struct disk_pressure_peers peers;

    if (incoming->state != RECEIVER_ASKING || incoming->received == 0 || incoming->taken > 0 ||
        !engine_takes_state(engine))
        return;
    peers = engine_disk_pressure_peers(engine);
    if (disk_pressure_judge(&engine->disk_pressure, &peers, roster_seat(incoming->from) - 1,
                            incoming->estimate, incoming->request == engine->whole_request,
                            engine->view.now_ns) != DISK_PRESSURE_TAKE)
        state_receiver_abandon(&engine->receiver);
}

bool engine_ask_for_smaller_state(struct engine *engine)
{
    struct disk_pressure *disk_pressure = &engine->disk_pressure;
    struct disk_pressure_peers peers = engine_disk_pressure_peers(engine);
    struct state_receiver *receiver = &engine->receiver;

    if (engine->saver.saving.state == SAVER_NONE &&
        disk_pressure_asks(disk_pressure, &peers, engine->view.now_ns)) {
        for (uint32_t i = 0; i < engine->peers.count; i++) {
            decree_node_id id = engine->peers.all[i].id;

            if (roster_seat(id) - 1 != disk_pressure->asked_seat ||
                receiver->incoming.state != RECEIVER_NONE)
                continue;
            if (disk_pressure->asks_whole)
                engine->whole_request = state_receiver_begin_whole(receiver, id);
            else
                state_receiver_begin(receiver, id, RECEIVER_NEEDS_SLOTS);
        }
    }
    return peers.ahead != 0;
}
