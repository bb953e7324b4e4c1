/* SPDX-License-Identifier: MIT */
/* engine_checkpoints.c -- writes checkpoints, and transfers the state between members
 * (state_receiver.h). */
#include "engine_inside.h"

#include <assert.h>

#include "applier_state.h"
#include "engine_room.h"
#include "numbers.h"
#include "pieces_0_6.h"
#include "repair.h"

/* ---- checkpoints ---- */

uint64_t engine_side_bytes(const struct engine *engine)
{
    return side_core_status(engine->side).kept_bytes;
}

/* Returns true if the next checkpoint may be a local one, which relies on the machine's own
 * files. A peer gets no state from it. So it is allowed only if all peers can receive the
 * state as a stream instead. For a peer that is down, its last greeting counts. */
static bool engine_saves_locally(struct engine *engine)
{
    if (!engine->view.can_exchange || engine->machine.save_begin == NULL)
        return engine->view.can_exchange;
    for (uint32_t i = 0; i < engine->peers.count; i++) {
        const struct peer *peer = &engine->peers.all[i];

        if (peers_is_partner(&engine->peers, peer) && !peer->greeting.can_exchange)
            return false;
    }
    return members_have_met(engine) || peers_have_greeted(&engine->peers, true);
}

/* Returns true if a checkpoint should begin. A checkpoint lets the journal delete old records,
 * so the first one waits until all members are able to load checkpoints (abilities.h). */
static bool engine_wants_checkpoint(struct engine *engine)
{
    struct journal *journal = engine->journal;
    struct saver *saver = &engine->saver;
    bool is_smaller = false, is_asked = saver->answered < saver->asked;
    uint64_t bytes;

    if (abilities_permit_cut(&engine->abilities) || saver->is_needed)
        journal->ops->permit_checkpoints(journal);
    if (engine->machine.save_size != NULL &&
        engine->view.now_ns - saver->sized_ns >= SAVER_SIZE_NS) {
        is_smaller = saver_measure(saver, &bytes);
        if (journal->ops->note_state_size != NULL)
            journal->ops->note_state_size(journal,
                                          bytes == 0 ? 0 : bytes + engine_side_bytes(engine));
    }
    if (engine->exchange.wants_checkpoint != NULL && !is_smaller)
        is_smaller = engine->exchange.wants_checkpoint(engine->exchange.context) &&
                     engine_saves_locally(engine);
    return journal->ops->wants_checkpoint(journal, is_smaller || is_asked || saver->is_needed) &&
           (saver->has_checkpoint || saver->is_needed || !abilities_delay_cut(&engine->abilities));
}

static struct head_parts engine_head_parts(const struct engine *engine, bool has_sum)
{
    return (struct head_parts){.paxos = engine->log.paxos,
                               .annex = &engine->annex,
                               .sum = has_sum ? &engine->compare.commands : NULL,
                               .position = engine->applier != NULL ? engine->applier->last.slot : 0,
                               .version = engine->view.version};
}

/* Begins a checkpoint, and asks both cores to append again the records that are still needed when
 * the older journal is deleted. */
static void engine_begin_checkpoint(struct engine *engine)
{
    struct decree_event event = {.type = DECREE_EVENT_REWRITE};

    assert(engine->view.held_slot == 0);
    assert(!engine_takes_state(engine));
    if (!saver_begin(&engine->saver, engine_saves_locally(engine)))
        engine_carry_out(engine);
    else if (log_core_step(&engine->log, &event) != 0 ||
             !rollback_check_rewrite(&engine->rollback_check) ||
             !side_core_tell(engine->side, SIDE_REWRITE))
        saver_abandon(&engine->saver);
    else
        saver_write_head(
            &engine->saver,
            engine_head_parts(engine, engine->config.compares && members_have_met(engine)),
            engine->lsns.appended + 1);
}

void engine_turn_saver(struct engine *engine)
{
    if (engine->saver.saving.state != SAVER_NONE) {
        bool is_rewriting = engine->log.stepped || side_core_status(engine->side).is_rewriting;

        saver_turn(&engine->saver, is_rewriting ? 0 : engine->lsns.appended);
        engine_carry_out(engine);
    } else if (!engine_export_holds_machine(engine) && engine->can_save &&
               !engine_takes_state(engine) && !versions_are_awaited(&engine->view) &&
               saver_is_ready(&engine->saver) && engine_wants_checkpoint(engine) &&
               !engine_awaits_digest(engine)) {
        replay_check_on_checkpoint(&engine->replay);
        engine_begin_checkpoint(engine);
    }
}

static void engine_tell_machine_of_checkpoint(struct engine *engine)
{
    if (engine->exchange.on_checkpoint != NULL)
        engine->exchange.on_checkpoint(engine->exchange.context);
}

void engine_on_checkpointed(void *context, uint64_t bytes, int error, const char *)
{
    struct engine *engine = context;
    const struct saving *saving = &engine->saver.saving;
    const struct incoming_stream *incoming = &engine->receiver.incoming;

    engine->view.is_writing = false;
    if (incoming->is_checkpoint) {
        state_receiver_on_written(&engine->receiver, error);
        if (incoming->state == RECEIVER_DURABLE && engine->loader.slot >= engine->view.machine_slot)
            engine_tell_machine_of_checkpoint(engine);
        return;
    }
    if (!saver_on_written(&engine->saver, error))
        return;
    engine_tell_machine_of_checkpoint(engine);
    if (incoming->state == RECEIVER_SAVING) {
        state_receiver_on_saved(&engine->receiver);
        return;
    }
    engine->counters.checkpoints++;
    if (engine->hooks.on_checkpoint != NULL)
        engine->hooks.on_checkpoint(engine->hooks.context, saving->slot, bytes,
                                    engine->view.now_ns - saving->began_ns);
}

/* ---- checkpoints for peers ---- */

/* Returns true if this member may send its checkpoint to a peer. It may not if its state may be
 * wrong. The peer would get a copy of that state, and would then vouch for it when the members
 * compare their states (engine_compare.h). */
static bool engine_may_give_checkpoint(struct engine *engine, decree_node_id to)
{
    if (engine->journal->ops->read_checkpoint == NULL || versions_are_awaited(&engine->view))
        return false;
    if (!compare_is_contradicted(&engine->compare))
        return engine->compare.status.is_checked || !engine->config.compares;
    engine_warn(engine, ENGINE_WITHHOLDS, to);
    return false;
}

void engine_offer_checkpoint(struct engine *engine, decree_node_id to)
{
    const struct peer *peer = peers_find(&engine->peers, to);
    struct stream_message offer = {.kind = STREAM_OFFER, .number = engine->view.applied};
    /* Such a member offers even a local checkpoint; see applier_state.h. */
    bool lacks_state = engine->applier != NULL && engine->applier->lacks_state &&
                       engine->view.metadata.diverged == 0;

    if (peer != NULL)
        vote_pause_on_lack(&engine->vote_pause, to);
    if (!engine_may_give_checkpoint(engine, to))
        return;
    if (!lacks_state && peer != NULL && peer->greeting.can_exchange &&
        engine_saves_locally(engine)) {
        effects_send_stream(&engine->out, to, &offer);
        engine_carry_out(engine);
    } else if (lacks_state || !engine->saver.may_be_local) {
        engine->journal->ops->read_checkpoint(engine->journal, to, 0, 0);
    } else if (engine->machine.save_begin != NULL) {
        engine->saver.is_needed = true;
    } else {
        engine_warn(engine, ENGINE_PEER_CANNOT_LOAD, to);
    }
}

/* Offers a checkpoint to a peer that lacks the restored state with which the cluster began. If this
 * node has no checkpoint, it writes one first. */
void engine_offer_base(struct engine *engine, decree_node_id to)
{
    if (engine->saver.has_checkpoint || (engine->view.applied > 0 && engine_saves_locally(engine)))
        engine_offer_checkpoint(engine, to);
    else if (engine->view.applied > 0)
        engine->saver.is_needed = true;
}

/* If an operator's request has just ended the objections, it may wait for peers that are too far
 * behind to vote. These ask only seldom by now, so they get an offer at once. */
void engine_end_withholding(struct engine *engine)
{
    uint32_t window = paxos_config(engine->log.paxos)->log_slots_max / 2;
    bool has_withheld = engine->was_contradicted;

    engine->was_contradicted = compare_is_contradicted(&engine->compare);
    if (!has_withheld || engine->was_contradicted || engine->compare.leaving == 0 ||
        engine->view.fate != ENGINE_FATE_NONE)
        return;
    for (uint32_t i = 0; i < engine->peers.count; i++) {
        struct engine_progress progress = peers_progress(&engine->peers, engine->peers.all[i].id);

        if (progress.heard && progress.applied + window <= engine->view.applied)
            engine_offer_checkpoint(engine, engine->peers.all[i].id);
    }
}

static void engine_on_piece_ask(struct engine *engine, decree_node_id from,
                                const struct stream_message *ask)
{
    if (!engine_may_give_checkpoint(engine, from))
        return;
    for (uint64_t i = ask->index; i < ask->number && i - ask->index < STREAM_CHECKPOINT_PIECES_MAX;
         i++)
        engine->journal->ops->read_checkpoint(engine->journal, from, ask->making, i * PIECE_BYTES);
}

void engine_on_checkpoint_read(void *context, decree_node_id to, const struct journal_piece *piece)
{
    struct engine *engine = context;

    effects_send_stream(&engine->out, to,
                        &(struct stream_message){.kind = STREAM_PIECE,
                                                 .is_checkpoint = true,
                                                 .making = piece->digest,
                                                 .index = piece->offset / PIECE_BYTES,
                                                 .number = piece->bytes,
                                                 .body = piece->value->data,
                                                 .size = piece->value->size});
    engine_carry_out(engine);
}

/* ---- the state of a peer; see state_receiver.h ---- */

int engine_follow_loader(struct engine *engine)
{
    struct decree_event event = {
        .type = DECREE_EVENT_LOAD,
        .u.load = {.data = engine->loader.saved, .size = engine->loader.saved_size}};
    int error = log_core_step(&engine->log, &event);

    if (error != 0)
        return error;
    assert(engine->loader.slot >= engine->view.applied); /* the core refuses an older state */
    engine->view.applied = engine->loader.slot;
    annex_follow_core(&engine->annex, &engine->loader.annex);
    if (engine->applier == NULL && engine->replay.changed < engine->loader.slot)
        replay_check_on_change(&engine->replay, engine->loader.slot);
    engine_on_loaded_version(engine);
    engine->saver.has_checkpoint = true;
    engine->saver.saved_slot = engine->loader.slot;
    engine->saver.may_be_local = engine->loader.is_local ||
                                 (engine_takes_state(engine) &&
                                  !engine->receiver.incoming.is_checkpoint);
    if (engine->view.has_roster)
        members_on_load(engine);
    if (engine->config.compares)
        compare_on_load(&engine->compare, &engine->loader);
    if (replay_check_is_on(&engine->replay))
        engine_check_slot(engine);
    return 0;
}

static int engine_follow_peer(struct engine *engine)
{
    int error = engine_follow_loader(engine);

    if (error == 0) {
        log_core_lose_dropped(&engine->log);
        disk_pressure_on_state(&engine->disk_pressure);
    }
    engine->counters.transfers += error != DECREE_FULL;
    return error;
}

/* Abandons the checkpoint that this member is writing, before it receives a peer's state. That
 * checkpoint is useless now. Besides, the running save holds on to the machine's state, which
 * the machine may need for the transfer. A peer has cut its journal, so this member may do so too. */
static void engine_clear_for_stream(struct engine *engine)
{
    if (engine->saver.saving.state != SAVER_NONE)
        saver_abandon(&engine->saver);
    engine_drop_export(engine);
    engine->journal->ops->permit_checkpoints(engine->journal);
}

/* No stream begins while the journal is finishing a checkpoint, because the machine must first be
 * told that this checkpoint exists. */
static void engine_on_offer(struct engine *engine, decree_node_id from, decree_slot slot)
{
    if (slot <= engine->view.applied || engine->saver.saving.state == SAVER_FINISHING ||
        !state_receiver_yields(&engine->receiver, from))
        return;
    engine_clear_for_stream(engine);
    state_receiver_begin(&engine->receiver, from, RECEIVER_NEEDS_SLOTS);
}

/* A peer's local checkpoint has no state, so only a machine on disk that has the state can use it. */
static void engine_on_first_piece(struct engine *engine, decree_node_id from,
                                  const struct stream_message *piece)
{
    decree_slot slot = loader_peek(engine->log.paxos, piece->body, piece->size);

    if (slot <= engine->view.applied || !state_receiver_yields(&engine->receiver, from))
        return;
    if (loader_peek_marker(piece->body, piece->size) &&
        (engine->applier == NULL ||
         !applier_prepare_checkpoint(engine->applier, piece->body, piece->size)))
        return;
    if (!engine->view.can_load) {
        engine_warn(engine, ENGINE_NEEDS_LOAD, from);
        return;
    }
    saver_abandon(&engine->saver); /* That also delays the next checkpoint. */
    engine_clear_for_stream(engine);
    state_receiver_begin_checkpoint(&engine->receiver, from, piece, slot);
}

static void engine_on_checkpoint_stream(struct engine *engine, decree_node_id from,
                                        const struct stream_message *message)
{
    if (message->kind == STREAM_ASK)
        engine_on_piece_ask(engine, from, message);
    if (message->kind != STREAM_PIECE || !stream_piece_fits(message))
        return;
    if (message->index == 0 && !state_receiver_knows(&engine->receiver, from, message))
        engine_on_first_piece(engine, from, message);
    state_receiver_on_message(&engine->receiver, from, message, NULL);
}

/* Passes a message of a state transfer to the sender (state_sender.h) or the receiver (state_receiver.h). A member
 * whose state may be wrong refuses requests for its whole state. It still answers a request for a
 * part (is_part), because the receiver verifies a part with its own checksums. */
static void engine_on_stream_message(struct engine *engine, decree_node_id from,
                                     const struct stream_message *message,
                                     struct decree_value *bytes)
{
    if (message->kind == STREAM_OFFER)
        engine_on_offer(engine, from, message->number);
    else if (message->kind > STREAM_OFFER)
        state_receiver_on_message(&engine->receiver, from, message, bytes);
    else if (message->kind == STREAM_STOP || message->is_part ||
             engine_may_give_checkpoint(engine, from))
        state_sender_on_message(&engine->sender, from, message);
}

void engine_on_checkpoint_message(struct engine *engine, const struct member_message *message)
{
    struct decree_value *value = message->value;
    struct stream_message stream;

    if (!(message->type == MEMBER_STREAM && value != NULL && stream_decode(value, &stream)) &&
        !pieces_0_6_read(message, &stream)) /* PROTOCOL_0_6 */
        return;
    if (stream.is_checkpoint)
        engine_on_checkpoint_stream(engine, message->from, &stream);
    else if (engine->view.can_exchange)
        engine_on_stream_message(engine, message->from, &stream, value);
    engine_carry_out(engine);
}

static void engine_on_switched(struct engine *engine)
{
    if (engine->view.machine_slot != UINT64_MAX)
        engine->view.machine_slot = engine->loader.slot;
    engine_on_loaded_version(engine);
    engine->saver.saved_bytes = 0;
    engine->saver.saving.next_ns = engine->view.now_ns;
}

void engine_make_way(struct engine *engine)
{
    if (engine->receiver.incoming.state == RECEIVER_NONE)
        return;
    if (state_receiver_make_way(&engine->receiver))
        engine_on_switched(engine);
    engine_carry_out(engine);
}

/* Writes a checkpoint of the state that a peer has sent. If the core has meanwhile applied later
 * slots than that state has, this only asks for an ordinary checkpoint, which will include the
 * new state. */
static void engine_save_received(struct engine *engine)
{
    struct saver *saver = &engine->saver;

    assert(engine->receiver.incoming.state == RECEIVER_SAVING);
    if (saver->saving.state != SAVER_NONE || engine->view.is_writing)
        return;
    if (engine->view.applied > engine->loader.slot || engine->view.fate != ENGINE_FATE_NONE) {
        saver->is_needed = true;
        state_receiver_on_followed(&engine->receiver, 0);
    } else if (engine->view.now_ns >= saver->saving.next_ns && saver_begin(saver, true)) {
        saver_copy_head(saver, &engine->loader, engine_head_parts(engine, false));
    }
}

/* Switches to a state that has arrived. A checkpoint's file then only lacks its final name. */
static void engine_accept_received(struct engine *engine)
{
    struct state_receiver *receiver = &engine->receiver;

    paxos_look_for_twin(engine->log.paxos, engine->loader.saved, engine->loader.saved_size);
    members_check_twin(engine);
    if (engine->view.fate == ENGINE_FATE_NONE)
        state_receiver_accept(receiver);
    else
        state_receiver_abandon(receiver);
    if (!receiver->incoming.is_checkpoint)
        return;
    engine->view.machine_slot = max_u64(engine->view.machine_slot, engine->loader.machine_slot);
    engine_on_loaded_version(engine);
    engine->saver.saved_bytes = 0;
    if (engine_check_replay(engine))
        effects_add(&engine->out, (struct effect){EFFECT_FINISH, {.finish = {0, 0}}});
}

static void engine_turn_receiver(struct engine *engine)
{
    struct state_receiver *receiver = &engine->receiver;

    engine_judge_stream(engine);
    if (receiver->incoming.state != RECEIVER_NONE && state_receiver_turn(receiver))
        engine_on_switched(engine);
    (void)engine_check_versions(engine);
    if (receiver->incoming.state == RECEIVER_READY)
        engine_accept_received(engine);
    if (receiver->incoming.state == RECEIVER_SAVING && !receiver->incoming.is_checkpoint)
        engine_save_received(engine);
    else if (receiver->incoming.state >= RECEIVER_DURABLE)
        state_receiver_on_followed(receiver, engine_follow_peer(engine));
    engine_carry_out(engine);
}

static void engine_turn_sender(struct engine *engine)
{
    struct journal *journal = engine->journal;
    struct state_source state = {.head = engine_head_parts(engine, engine->config.compares),
                                 .is_whole = view_is_in_step(&engine->view) &&
                                             !engine_takes_state(engine)};
    uint64_t tail_bytes;

    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++) {
        state_sender_turn(&engine->sender, i, &state);
        engine_carry_out(engine);
    }
    tail_bytes = state_sender_tail_bytes(&engine->sender);
    if (tail_bytes != engine->tail_bytes && journal->ops->keep_tail != NULL)
        journal->ops->keep_tail(journal, tail_bytes);
    engine->tail_bytes = tail_bytes;
}

static void engine_turn_vote_pause(struct engine *engine)
{
    decree_node_id peer = vote_pause_turn(&engine->vote_pause,
                                          engine->exchange.is_damaged(engine->exchange.context));

    if (peer != 0)
        engine_warn(engine, ENGINE_ABSTAINS, peer);
}

void engine_turn_streams(struct engine *engine)
{
    bool is_due = engine->view.can_exchange && engine->view.now_ns >= engine->tick_ns;

    if (is_due && engine->exchange.is_damaged != NULL)
        engine_turn_vote_pause(engine);
    if (is_due && engine_disk_pressure(engine).is_on)
        engine_leave_lead(engine);
    if (engine->receiver.incoming.state != RECEIVER_NONE) {
        engine_turn_receiver(engine);
    } else if (is_due && !engine_is_silent(engine)) {
        if (!engine->disk_pressure.is_paused || (!engine_ask_for_smaller_state(engine) &&
                                                 engine->receiver.incoming.state == RECEIVER_NONE))
            state_receiver_look_for_losses(&engine->receiver,
                                           engine->saver.saving.state == SAVER_NONE);
        if (engine_takes_state(engine))
            engine_clear_for_stream(engine);
        engine_carry_out(engine);
    }
    if (engine->sender.count > 0)
        engine_turn_sender(engine);
}

/* ---- commands that wait for a damaged machine; see backlog.h ---- */

void engine_leave_lead(struct engine *engine)
{
    decree_node_id to = 0;

    for (uint32_t i = 0; i < engine->peers.count; i++) {
        const struct roster_member *member = roster_find(&engine->view.metadata.roster,
                                                         engine->peers.all[i].id);
        struct engine_progress progress = peers_progress(&engine->peers, engine->peers.all[i].id);

        if (member != NULL && (member->flags & ROSTER_VOTER) != 0 && progress.heard &&
            !progress.declines_lead && (to == 0 || prng_below(&engine->prng, 2) == 0))
            to = member->id;
    }
    if (to != 0)
        preference_hand_over(&engine->preference, to, false);
}

uint64_t engine_backlog_wake_at(const struct engine *engine)
{
    bool is_receiving = engine_takes_state(engine) && engine->receiver.incoming.take != NULL;

    return is_receiving || engine->view.fate != ENGINE_FATE_NONE ? UINT64_MAX
                                                                 : engine->backlog.next_ns;
}

/* Returns true if this leader should hand over, because its commands wait for a damaged machine.
 *
 * If the queue of those commands is full, it hands over at once, because it can accept no new
 * command. Otherwise it first waits two election timeouts, since the other members may be damaged
 * as well. It must still hand over then, because a leader's machine may have duties, such as ending
 * leases.
 */
static bool engine_holds_too_long(struct engine *engine)
{
    struct backlog *backlog = &engine->backlog;
    uint64_t now_ns = engine->view.now_ns;
    bool is_due = backlog->leave_ns != 0 && now_ns >= backlog->leave_ns;

    if (is_due || backlog->leave_ns == 0)
        backlog->leave_ns = now_ns + 2 * engine->view.election_ns;
    return is_due || (backlog->bytes > BACKLOG_BYTES_MAX && now_ns >= engine->tick_ns);
}

void engine_turn_backlog(struct engine *engine)
{
    assert(!engine->view.is_busy);
    assert(engine->view.held_slot != 0);
    if (engine->backlog.has_failed)
        engine_end(engine, (struct ending){.fate = ENGINE_FATE_FAILED});
    if (engine->view.fate == ENGINE_FATE_NONE && engine_holds_too_long(engine))
        engine_leave_lead(engine);
    if (engine->view.now_ns < engine_backlog_wake_at(engine))
        return;
    engine->view.is_busy = true;
    engine->view.held_slot = backlog_turn(&engine->backlog);
    engine->view.is_busy = false;
}
