/* SPDX-License-Identifier: MIT */
/* state_receiver.c -- receives a peer's state, as a stream; see state_receiver.h. */
#include "state_receiver.h"

#include <assert.h>
#include <stdlib.h>

#include "arithmetic.h"
#include "array.h"
#include "repair.h"

/* When the sender is silent for this long, another peer may become the sender. */
#define STREAM_MOVING_NS UINT64_C(3000000000)
/* When the sender of a state is silent for this long, the transfer is abandoned. */
#define STREAM_GIVE_UP_NS UINT64_C(60000000000)
/* The window is the number of pieces that are requested at once. It doubles if a whole window
 * arrives in less than STREAM_QUICK_NS plus 5/4 of the shortest time that a window has taken. */
#define STREAM_QUICK_NS UINT64_C(50000000)
/* The window halves if its pieces take more than STREAM_SLOW_NS plus 3/2 of the shortest time that a
 * window has taken. */
#define STREAM_SLOW_NS UINT64_C(200000000)
/* A request for pieces of a checkpoint is repeated after this time. It is long, because the sender
 * cannot tell a repetition, and would crowd a slow link with duplicates. */
#define CHECKPOINT_AGAIN_NS UINT64_C(1000000000)
/* The wait before a request is repeated doubles at most this many times. */
#define DOUBLINGS_MAX 2u
/* The machine gets at most this many pieces in one turn, so that a stream does not hold up the
 * loop. */
#define PIECES_PER_TURN 4u

static void *state_receiver_context(const struct state_receiver *receiver)
{
    return receiver->exchange->context;
}

static bool incoming_expects_pieces(const struct incoming_stream *incoming)
{
    return (incoming->state == RECEIVER_ASKING || incoming->state == RECEIVER_RECEIVING) &&
           (incoming->end == 0 || incoming->received < incoming->end);
}

/* ---- messages to the sender ---- */

/* The sender of a checkpoint keeps no state, so it gets only messages that ask for pieces. */
static void state_receiver_say(struct state_receiver *receiver, struct stream_message message)
{
    message.request = receiver->incoming.request;
    message.making = receiver->incoming.making;
    message.is_checkpoint = receiver->incoming.is_checkpoint;
    if (!message.is_checkpoint || message.index < message.number)
        effects_send_stream(receiver->out, receiver->incoming.from, &message);
}

static void state_receiver_request(struct state_receiver *receiver)
{
    const struct incoming_stream *incoming = &receiver->incoming;
    bool needs_slots = incoming->need == RECEIVER_NEEDS_SLOTS;

    state_receiver_say(
        receiver, (struct stream_message){.kind = STREAM_REQUEST,
                                          .is_part = incoming->need == RECEIVER_NEEDS_PART,
                                          .index = incoming->least,
                                          .number = needs_slots ? receiver->view->machine_slot : 0,
                                          .body = incoming->hint.bytes,
                                          .size = incoming->hint.size});
}

static void state_receiver_wait_again(struct state_receiver *receiver)
{
    struct incoming_stream *incoming = &receiver->incoming;
    uint64_t first_ns = incoming->is_checkpoint ? CHECKPOINT_AGAIN_NS
                                                : receiver->view->election_ns / 2;

    incoming->again_ns = receiver->view->now_ns +
                         backoff_next_ns(first_ns, &incoming->doublings, DOUBLINGS_MAX);
}

/* Asks the sender for more pieces, if that is due. A repeated request also shows the sender that
 * this node is still there. */
static void state_receiver_ask(struct state_receiver *receiver)
{
    struct incoming_stream *incoming = &receiver->incoming;
    bool is_repeated = receiver->view->now_ns >= incoming->again_ns;
    uint64_t pieces_max = incoming->is_checkpoint ? STREAM_CHECKPOINT_PIECES_MAX
                                                  : STREAM_PIECES_MAX;
    uint64_t limit = min_u64(incoming->received + incoming->window, incoming->taken + pieces_max);
    struct stream_message ask = {.kind = STREAM_ASK,
                                 .is_part = incoming->need == RECEIVER_NEEDS_PART,
                                 .is_repeated = is_repeated,
                                 .index = incoming->received,
                                 .number = max_u64(incoming->limit, limit)};

    assert(incoming->taken <= incoming->received);
    assert(incoming->received <= incoming->taken + STREAM_PIECES_MAX);
    if (is_repeated)
        state_receiver_wait_again(receiver);
    if (is_repeated && incoming->making == 0)
        state_receiver_request(receiver);
    if (incoming->making == 0 ||
        (!is_repeated && limit < incoming->limit + max_u64(1, incoming->window / 4)))
        return;
    if (incoming->is_checkpoint) {
        ask.index = is_repeated ? incoming->received : incoming->limit;
        ask.number = min_u64(ask.number, incoming->end);
    }
    incoming->limit = ask.number;
    state_receiver_say(receiver, ask);
}

/* ---- ending a transfer ---- */

/* Stops the sender, and drops the pieces that the machine has not taken. */
static void state_receiver_end_stream(struct state_receiver *receiver)
{
    struct incoming_stream *incoming = &receiver->incoming;

    if (incoming_expects_pieces(incoming) && incoming->from != 0)
        state_receiver_say(receiver, (struct stream_message){.kind = STREAM_STOP});
    for (uint32_t i = 0; i < STREAM_PIECES_MAX; i++) {
        decree_value_unref(incoming->pieces[i]);
        incoming->pieces[i] = NULL;
    }
    if (incoming->take != NULL)
        receiver->exchange->take_end(state_receiver_context(receiver), incoming->take);
    incoming->take = NULL;
    while (incoming->spare_count > 0)
        decree_value_unref(incoming->spares[--incoming->spare_count]);
    free(incoming->spares);
    incoming->spares = NULL;
    incoming->spare_capacity = 0;
}

void state_receiver_abandon(struct state_receiver *receiver)
{
    if (receiver->incoming.state == RECEIVER_NONE)
        return;
    state_receiver_end_stream(receiver);
    if (receiver->incoming.need != RECEIVER_NEEDS_PART)
        loader_drop(receiver->loader, receiver->machine);
    receiver->incoming = (struct incoming_stream){.state = RECEIVER_NONE};
}

/* Ends the stream, and reports its outcome. A stream that only repairs a part of the state is not
 * reported here, because the machine reports such a repair itself. */
static void state_receiver_end(struct state_receiver *receiver, int error)
{
    const struct incoming_stream *incoming = &receiver->incoming;
    decree_slot slot = error == 0 ? receiver->loader->slot : 0;

    if (incoming->need != RECEIVER_NEEDS_PART) {
        effects_add(receiver->out,
                    (struct effect){EFFECT_TRANSFER_ENDS,
                                    {.transfer = {incoming->from, slot, incoming->bytes, error}}});
        receiver->wants_all = error != 0;
    }
    state_receiver_abandon(receiver);
}

/* ---- beginning a transfer ---- */

static bool state_receiver_is_stalled(const struct state_receiver *receiver)
{
    return incoming_expects_pieces(&receiver->incoming) &&
           receiver->view->now_ns - receiver->incoming.heard_ns >= STREAM_MOVING_NS;
}

bool state_receiver_is_moving(const struct state_receiver *receiver)
{
    return receiver->incoming.state != RECEIVER_NONE &&
           receiver->incoming.need != RECEIVER_NEEDS_PART && !state_receiver_is_stalled(receiver);
}

/* A stalled stream is not given up at the first offer from another peer. The stall may be due to
 * this node's own link, and when that link comes back, the offer may simply arrive before the
 * sender's next piece. So the sender is asked once more, and gets an election timeout to answer.
 * A checkpoint is given up at once, because its own sender offers another one when it is replaced. */
bool state_receiver_yields(struct state_receiver *receiver, decree_node_id from)
{
    struct incoming_stream *incoming = &receiver->incoming;

    if (!state_receiver_is_stalled(receiver))
        return incoming->state == RECEIVER_NONE;
    if (incoming->rival_ns == 0 || from == incoming->from)
        incoming->again_ns = receiver->view->now_ns;
    if (incoming->rival_ns == 0)
        incoming->rival_ns = receiver->view->now_ns;
    if (!incoming->is_checkpoint &&
        receiver->view->now_ns - incoming->rival_ns < receiver->view->election_ns)
        return false;
    state_receiver_abandon(receiver);
    return true;
}

/* Asks a peer for its state. With is_proof, the answer must prove that the peer has a whole
 * state, because this member may then delete its own (disk_pressure.h). Such a request has no hint
 * about the data that the machine has already. With a hint, a peer could leave out parts that
 * are damaged in its own state. */
static void state_receiver_begin_from(struct state_receiver *receiver, decree_node_id from,
                                      enum receiver_need need, decree_slot least, bool is_proof)
{
    struct incoming_stream *incoming = &receiver->incoming;
    bool wants_all = is_proof || receiver->wants_all;

    assert(incoming->state == RECEIVER_NONE);
    assert(incoming->take == NULL);
    assert(incoming->received == 0 && incoming->making == 0);
    incoming->hint.size = 0;
    incoming->take = need == RECEIVER_NEEDS_PART
                         ? receiver->exchange->repair_part_begin(state_receiver_context(receiver),
                                                                 &incoming->hint)
                         : receiver->exchange->take_begin(state_receiver_context(receiver),
                                                          wants_all, &incoming->hint);
    if (incoming->take == NULL)
        return;
    assert(incoming->hint.size <= EXCHANGE_HINT_BYTES_MAX);
    if (is_proof)
        incoming->hint.size = 0;
    incoming->state = RECEIVER_ASKING;
    incoming->need = need;
    incoming->from = from;
    incoming->least = least;
    incoming->request = receiver->view->run + ++receiver->requests;
    incoming->limit = incoming->round_end = incoming->window = STREAM_PIECES_FIRST;
    incoming->heard_ns = incoming->round_ns = receiver->view->now_ns;
    incoming->quickest_ns = STREAM_GIVE_UP_NS;
    state_receiver_wait_again(receiver);
    state_receiver_request(receiver);
}

void state_receiver_begin(struct state_receiver *receiver, decree_node_id from,
                          enum receiver_need need)
{
    decree_slot least = receiver->view->applied + (need == RECEIVER_NEEDS_SLOTS);

    if (need == RECEIVER_NEEDS_STATE && receiver->view->held_slot != 0)
        least = receiver->view->held_slot;
    state_receiver_begin_from(receiver, from, need, least, false);
}

uint64_t state_receiver_begin_whole(struct state_receiver *receiver, decree_node_id from)
{
    state_receiver_begin_from(receiver, from, RECEIVER_NEEDS_STATE,
                              max_u64(receiver->view->applied, receiver->view->machine_slot), true);
    return receiver->incoming.request;
}

void state_receiver_begin_checkpoint(struct state_receiver *receiver, decree_node_id from,
                                     const struct stream_message *first, decree_slot slot)
{
    assert(receiver->incoming.state == RECEIVER_NONE);
    assert(first->index == 0 && first->number > 0);
    receiver->incoming = (struct incoming_stream){.state = RECEIVER_RECEIVING,
                                                  .need = RECEIVER_NEEDS_SLOTS,
                                                  .is_checkpoint = true,
                                                  .from = from,
                                                  .making = first->making,
                                                  .least = slot,
                                                  .estimate = first->number,
                                                  .limit = 1,
                                                  .end = (first->number - 1) / PIECE_BYTES + 1,
                                                  .window = 1,
                                                  .round_end = 2,
                                                  .round_ns = receiver->view->now_ns,
                                                  .quickest_ns = STREAM_GIVE_UP_NS};
    effects_add(receiver->out,
                (struct effect){EFFECT_TRANSFER_BEGINS,
                                {.transfer = {.from = from, .bytes = first->number}}});
}

void state_receiver_look_for_losses(struct state_receiver *receiver, bool may_replace)
{
    const struct machine_exchange *exchange = receiver->exchange;
    const struct peers *peers = receiver->peers;
    bool lacks_state = exchange->lacks_state != NULL &&
                       exchange->lacks_state(state_receiver_context(receiver));

    if (lacks_state ? !may_replace : exchange->repair_part_begin == NULL)
        return;
    for (uint32_t i = 1; i <= peers->count; i++) {
        uint32_t turn = (receiver->turn + i) % peers->count;
        const struct peer *peer = &peers->all[turn];

        if (!peers_is_partner(peers, peer) || !peer->greeting.can_exchange ||
            !peers_progress(peers, peer->id).heard)
            continue;
        receiver->turn = turn;
        state_receiver_begin(receiver, peer->id,
                             lacks_state ? RECEIVER_NEEDS_STATE : RECEIVER_NEEDS_PART);
        return;
    }
}

/* ---- pieces ---- */

/* Adapts the number of pieces that are requested at once, so that they fill the link but delay
 * other messages only briefly. */
static void state_receiver_adapt(struct state_receiver *receiver)
{
    struct incoming_stream *incoming = &receiver->incoming;
    uint64_t took_ns = receiver->view->now_ns - incoming->round_ns;

    incoming->quickest_ns = min_u64(incoming->quickest_ns, took_ns);
    if (took_ns < incoming->quickest_ns * 5 / 4 + STREAM_QUICK_NS &&
        incoming->window < STREAM_PIECES_MAX)
        incoming->window *= 2;
    else if (took_ns > incoming->quickest_ns * 3 / 2 + STREAM_SLOW_NS && incoming->window > 1)
        incoming->window /= 2;
    assert(incoming->window > 0 && incoming->window <= STREAM_PIECES_MAX);
    incoming->round_end = incoming->received + incoming->window;
    incoming->round_ns = receiver->view->now_ns;
}

static void state_receiver_on_piece(struct state_receiver *receiver,
                                    const struct stream_message *piece, struct decree_value *bytes)
{
    struct incoming_stream *incoming = &receiver->incoming;
    struct decree_value **place = &incoming->pieces[piece->index % STREAM_PIECES_MAX];

    assert(incoming_expects_pieces(incoming));
    assert(incoming->limit <= incoming->taken + STREAM_PIECES_MAX);
    if (piece->index < incoming->received || piece->index >= incoming->limit || *place != NULL)
        return;
    *place = incoming->is_checkpoint ? decree_value_copy(piece->body, (uint32_t)piece->size)
                                     : decree_value_ref(bytes);
    incoming->estimate = max_u64(incoming->estimate, piece->number);
    if (piece->is_last && !incoming->is_checkpoint)
        incoming->end = piece->index + 1;
    if (piece->index != incoming->received)
        return;
    while (incoming->received < incoming->taken + STREAM_PIECES_MAX &&
           incoming_expects_pieces(incoming) &&
           incoming->pieces[incoming->received % STREAM_PIECES_MAX] != NULL)
        incoming->received++;
    incoming->heard_ns = incoming->next_ns = receiver->view->now_ns;
    incoming->doublings = 0;
    state_receiver_wait_again(receiver);
    if (incoming->received >= incoming->round_end)
        state_receiver_adapt(receiver);
    if (!incoming_expects_pieces(incoming))
        state_receiver_say(receiver, (struct stream_message){.kind = STREAM_STOP});
}

bool state_receiver_knows(const struct state_receiver *receiver, decree_node_id from,
                          const struct stream_message *message)
{
    const struct incoming_stream *incoming = &receiver->incoming;

    if (incoming->is_checkpoint != message->is_checkpoint)
        return false;
    return incoming->is_checkpoint
               ? message->making == incoming->making && message->number == incoming->estimate
               : from == incoming->from && message->request == incoming->request;
}

void state_receiver_on_message(struct state_receiver *receiver, decree_node_id from,
                               const struct stream_message *message, struct decree_value *bytes)
{
    struct incoming_stream *incoming = &receiver->incoming;

    if (!incoming_expects_pieces(incoming) || !state_receiver_knows(receiver, from, message))
        return;
    if (incoming->is_checkpoint) {
        /* The sender is silent, and this peer offers the same file. */
        if (message->index == 0 && state_receiver_is_stalled(receiver)) {
            incoming->from = from;
            incoming->again_ns = receiver->view->now_ns;
        }
        state_receiver_on_piece(receiver, message, bytes);
        return;
    }
    if (incoming->making == 0)
        incoming->making = message->making;
    if (message->making != incoming->making)
        return;
    incoming->heard_ns = receiver->view->now_ns;
    incoming->rival_ns = 0;
    if (message->kind == STREAM_GONE)
        state_receiver_abandon(receiver);
    else if (message->kind == STREAM_PIECE)
        state_receiver_on_piece(receiver, message, bytes);
}

static bool state_receiver_lend_spare(struct state_receiver *receiver, struct decree_value *command)
{
    struct incoming_stream *incoming = &receiver->incoming;

    if (!ARRAY_RESERVE(incoming->spares, incoming->spare_capacity, incoming->spare_count + 1, 64))
        return false;
    incoming->spares[incoming->spare_count++] = decree_value_ref(command);
    return receiver->exchange->take_spare(state_receiver_context(receiver), incoming->take,
                                          command->data, command->size);
}

/* Lends the machine the unapplied commands that the new state replaces, because they may hold the
 * last good copy of data that are damaged in the stream. These are the commands that wait for a
 * repair, and those that this member has voted for. Returns false when out of memory.
 *
 * Votes that this member gives after this call do not matter, because a quorum had voted for each
 * command before the sender applied it.
 */
static bool state_receiver_lend_spares(struct state_receiver *receiver)
{
    const struct backlog *backlog = receiver->backlog;
    decree_slot applied = receiver->view->applied;
    decree_slot last = min_u64(receiver->loader->slot,
                               applied + paxos_config(receiver->paxos)->log_slots_max);

    for (size_t i = backlog->first; i < backlog->end; i++)
        if (!state_receiver_lend_spare(receiver, backlog->commands[i].value))
            return false;
    for (decree_slot slot = applied + 1; slot <= last; slot++) {
        const struct decree_pvalue *vote = paxos_vote(receiver->paxos, slot);

        if (vote != NULL && vote->command.value != NULL &&
            (vote->command.incarnation & DECREE_CONFIGURES) == 0 &&
            !state_receiver_lend_spare(receiver, vote->command.value))
            return false;
    }
    return true;
}

/* Reads a piece of a stream's head, which has the state of the Paxos core. Returns false if it
 * has ended the transfer, because of an error or because the state is too old to be of use. */
static bool state_receiver_take_head(struct state_receiver *receiver, const uint8_t *data,
                                     size_t size)
{
    struct incoming_stream *incoming = &receiver->incoming;
    const struct view *view = receiver->view;
    bool needs_slots = incoming->need == RECEIVER_NEEDS_SLOTS;
    int error = loader_add_head(receiver->loader, receiver->paxos, data, size);

    assert(incoming->need != RECEIVER_NEEDS_PART);
    incoming->bytes += size;
    if (error == 0 && !loader_has_head(receiver->loader)) {
        if (incoming->taken + 1 != incoming->end)
            return true;
        error = DECREE_CORRUPT;
    }
    if (error == 0 && receiver->exchange->take_spare != NULL &&
        !state_receiver_lend_spares(receiver))
        error = DECREE_NOMEM;
    if (error != 0) {
        state_receiver_end(receiver, error);
        return false;
    }
    if (receiver->loader->slot < incoming->least) {
        state_receiver_abandon(receiver);
        return false;
    }
    effects_add(receiver->out, (struct effect){EFFECT_TRANSFER_BEGINS,
                                               {.transfer = {.from = incoming->from,
                                                             .bytes = incoming->estimate}}});
    if (!needs_slots || receiver->loader->slot > view->machine_slot)
        return true;
    state_receiver_end_stream(receiver);
    incoming->state = RECEIVER_READY;
    return false;
}

/* Passes the next piece to the machine. Returns true if the whole piece is taken, and the next may
 * follow. */
static bool state_receiver_take_piece(struct state_receiver *receiver)
{
    struct incoming_stream *incoming = &receiver->incoming;
    struct decree_value **place = &incoming->pieces[incoming->taken % STREAM_PIECES_MAX];
    const uint8_t *data = (*place)->data + STREAM_HEAD_BYTES + incoming->offset;
    size_t size = (*place)->size - STREAM_HEAD_BYTES - incoming->offset, taken = size;
    int step = EXCHANGE_MORE;

    assert(incoming->state == RECEIVER_ASKING || incoming->state == RECEIVER_RECEIVING);
    assert(incoming->taken < incoming->received);
    assert(STREAM_HEAD_BYTES + incoming->offset <= (*place)->size);
    if (incoming->state == RECEIVER_ASKING) {
        if (incoming->need != RECEIVER_NEEDS_PART &&
            !state_receiver_take_head(receiver, data, size))
            return false;
        if (incoming->need == RECEIVER_NEEDS_PART || loader_has_head(receiver->loader))
            incoming->state = RECEIVER_RECEIVING;
    } else if (size > 0) {
        taken = 0;
        step = receiver->exchange->take_next(state_receiver_context(receiver), incoming->take, data,
                                             size, &taken);
        incoming->bytes += taken;
    }
    if (step < 0) {
        state_receiver_end(receiver, step);
        return false;
    }
    assert(taken <= size);
    incoming->next_ns = stream_next_ns(receiver->view, step);
    incoming->offset = taken < size ? incoming->offset + taken : 0;
    if (taken < size)
        return false;
    decree_value_unref(*place);
    *place = NULL;
    if (++incoming->taken == incoming->end)
        incoming->state = RECEIVER_FINISHING;
    return step != EXCHANGE_WAIT && incoming->state == RECEIVER_RECEIVING;
}

/* Passes the next piece of a checkpoint to the machine, and then to the journal as soon as that is
 * free. */
static void state_receiver_copy_piece(struct state_receiver *receiver)
{
    struct incoming_stream *incoming = &receiver->incoming;
    struct decree_value **place = &incoming->pieces[incoming->taken % STREAM_PIECES_MAX];
    size_t size = (*place)->size - incoming->offset;
    int error = loader_add(receiver->loader, receiver->paxos, receiver->machine, (*place)->data,
                           size);

    assert(incoming->state == RECEIVER_RECEIVING);
    incoming->offset += size;
    incoming->bytes += size;
    if (error != 0) {
        state_receiver_end(receiver, error);
    } else if (receiver->view->is_writing) {
        incoming->next_ns = UINT64_MAX;
    } else {
        effects_add(receiver->out,
                    (struct effect){EFFECT_WRITE, {.write = {*place, incoming->taken == 0}}});
        *place = NULL;
        incoming->offset = 0;
        incoming->taken++;
    }
}

/* A write that ends before the first piece was that of an abandoned checkpoint. After an error,
 * such as a full disk, a peer offers its checkpoint again. */
void state_receiver_on_written(struct state_receiver *receiver, int error)
{
    struct incoming_stream *incoming = &receiver->incoming;

    assert(incoming->is_checkpoint);
    incoming->heard_ns = incoming->next_ns = receiver->view->now_ns;
    if (error != 0 && incoming->taken > 0)
        state_receiver_abandon(receiver);
    else if (incoming->state == RECEIVER_SAVING)
        state_receiver_on_saved(receiver);
    else if (incoming->taken == incoming->end)
        incoming->state = RECEIVER_READY;
}

/* ---- the new state ---- */

static void state_receiver_finish(struct state_receiver *receiver)
{
    struct incoming_stream *incoming = &receiver->incoming;
    int step = receiver->exchange->take_finish(state_receiver_context(receiver), incoming->take);

    assert(incoming->state == RECEIVER_FINISHING);
    assert(incoming->taken == incoming->end);
    incoming->next_ns = stream_next_ns(receiver->view, step);
    if (step < 0) {
        state_receiver_end(receiver, step);
    } else if (step == EXCHANGE_DONE && incoming->need == RECEIVER_NEEDS_PART) {
        decree_node_id from = incoming->from;

        state_receiver_abandon(receiver);
        /* this peer may also have the next lost part of the state */
        state_receiver_begin(receiver, from, RECEIVER_NEEDS_PART);
    } else if (step == EXCHANGE_DONE) {
        incoming->state = RECEIVER_READY;
    }
}

void state_receiver_accept(struct state_receiver *receiver)
{
    struct incoming_stream *incoming = &receiver->incoming;
    int error = 0;

    assert(incoming->state == RECEIVER_READY);
    assert(incoming->need != RECEIVER_NEEDS_PART);
    if (incoming->is_checkpoint && receiver->loader->machine_slot > receiver->view->machine_slot)
        error = loader_accept(receiver->loader, receiver->machine);
    incoming->state = incoming->take != NULL ? RECEIVER_SWITCHING : RECEIVER_SAVING;
    if (error != 0)
        state_receiver_end(receiver, error);
}

static bool state_receiver_switch(struct state_receiver *receiver)
{
    struct incoming_stream *incoming = &receiver->incoming;
    int step = receiver->exchange->take_switch(state_receiver_context(receiver), incoming->take,
                                               receiver->loader->slot);

    assert(incoming->state == RECEIVER_SWITCHING);
    incoming->next_ns = stream_next_ns(receiver->view, step);
    if (step < 0)
        state_receiver_end(receiver, step);
    if (step != EXCHANGE_DONE)
        return false;
    state_receiver_end_stream(receiver);
    incoming->state = RECEIVER_SAVING;
    return true;
}

/* The request for a state has told the sender which data the machine has already, and the transfer
 * builds on those data. A new command would change them, so the transfer is abandoned. */
bool state_receiver_make_way(struct state_receiver *receiver)
{
    struct incoming_stream *incoming = &receiver->incoming;
    bool has_switched = false;

    if (receiver->view->held_slot != 0)
        return false;
    while (incoming->state == RECEIVER_SWITCHING)
        has_switched = state_receiver_switch(receiver);
    if (incoming->take != NULL && incoming->need != RECEIVER_NEEDS_PART)
        state_receiver_abandon(receiver);
    return has_switched;
}

void state_receiver_on_saved(struct state_receiver *receiver)
{
    assert(receiver->incoming.state == RECEIVER_SAVING);
    assert(receiver->incoming.take == NULL);
    receiver->incoming.state = RECEIVER_DURABLE;
}

/* Handles the result of moving the Paxos core to the received state. MISUSE means that the slots
 * have arrived in another way meanwhile, which is no error. */
void state_receiver_on_followed(struct state_receiver *receiver, int error)
{
    receiver->incoming.state = RECEIVER_WAITING;
    if (error != DECREE_FULL)
        state_receiver_end(receiver, error == DECREE_MISUSE ? 0 : error);
}

/* ---- turns ---- */

bool state_receiver_turn(struct state_receiver *receiver)
{
    struct incoming_stream *incoming = &receiver->incoming;
    uint64_t now_ns = receiver->view->now_ns;
    bool is_due = now_ns >= incoming->next_ns;
    bool is_patient = incoming->need == RECEIVER_NEEDS_SLOTS && incoming->making != 0;

    if (incoming->state == RECEIVER_SWITCHING)
        return is_due && state_receiver_switch(receiver);
    if (incoming->state == RECEIVER_FINISHING && is_due)
        state_receiver_finish(receiver);
    if (incoming_expects_pieces(incoming) &&
        now_ns - incoming->heard_ns >=
            (is_patient ? STREAM_GIVE_UP_NS : STREAM_MOVING_NS + 2 * receiver->view->election_ns))
        state_receiver_abandon(receiver);
    if (incoming->is_checkpoint && incoming->state <= RECEIVER_READY &&
        receiver->view->applied >= incoming->least) /* the slots have arrived in another way */
        state_receiver_abandon(receiver);
    if (incoming->is_checkpoint && is_due && incoming->taken < incoming->received)
        state_receiver_copy_piece(receiver);
    for (uint32_t i = 0; is_due && i < PIECES_PER_TURN && !incoming->is_checkpoint &&
                         incoming->state <= RECEIVER_RECEIVING;
         i++)
        is_due = incoming->taken < incoming->received && state_receiver_take_piece(receiver);
    if (incoming_expects_pieces(incoming))
        state_receiver_ask(receiver);
    return false;
}

uint64_t state_receiver_wake_at(const struct state_receiver *receiver)
{
    const struct incoming_stream *incoming = &receiver->incoming;
    uint64_t again_ns = incoming_expects_pieces(incoming) ? incoming->again_ns : UINT64_MAX;

    switch (incoming->state) {
    case RECEIVER_ASKING:
    case RECEIVER_RECEIVING:
        return incoming->taken < incoming->received ? min_u64(again_ns, incoming->next_ns)
                                                    : again_ns;
    case RECEIVER_FINISHING:
    case RECEIVER_SWITCHING:
        return incoming->next_ns;
    case RECEIVER_READY:
    case RECEIVER_DURABLE:
        return receiver->view->now_ns;
    /* These states need no timer here. While a checkpoint is written, the saver has its own
     * timer. After a failure, the next heartbeat causes a new attempt. */
    case RECEIVER_SAVING:
    case RECEIVER_WAITING:
    case RECEIVER_NONE:
        break;
    }
    return UINT64_MAX;
}
