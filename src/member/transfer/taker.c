/* SPDX-License-Identifier: MIT */
/* taker.c -- receives a peer's state, as a stream; see taker.h. */
#include "taker.h"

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
/* The wait before a request is repeated doubles at most this many times. */
#define DOUBLINGS_MAX 2u
/* The machine gets at most this many pieces in one turn, so that a stream does not hold up the
 * loop. */
#define PIECES_PER_TURN 4u

static void *taker_context(const struct taker *taker)
{
    return taker->exchange->context;
}

static bool taking_expects_pieces(const struct taking *taking)
{
    return (taking->state == TAKER_ASKING || taking->state == TAKER_TAKING) &&
           (taking->end == 0 || taking->received < taking->end);
}

/* ---- messages to the sender ---- */

static void taker_say(struct taker *taker, struct stream_message message)
{
    message.request = taker->taking.request;
    message.making = taker->taking.making;
    effects_send_stream(taker->out, taker->taking.from, &message);
}

static void taker_request(struct taker *taker)
{
    const struct taking *taking = &taker->taking;
    bool needs_slots = taking->need == TAKER_NEEDS_SLOTS;

    taker_say(taker, (struct stream_message){.kind = STREAM_REQUEST,
                                             .is_part = taking->need == TAKER_NEEDS_PART,
                                             .index = taking->least,
                                             .number = needs_slots ? taker->view->machine_slot : 0,
                                             .body = taking->hint.bytes,
                                             .size = taking->hint.size});
}

static void taker_wait_again(struct taker *taker)
{
    taker->taking.again_ns = taker->view->now_ns + backoff_next_ns(taker->view->election_ns / 2,
                                                                   &taker->taking.doublings,
                                                                   DOUBLINGS_MAX);
}

/* Asks the sender for more pieces, if that is due. A repeated request also shows the sender that
 * this node is still there. */
static void taker_ask(struct taker *taker)
{
    struct taking *taking = &taker->taking;
    bool is_repeated = taker->view->now_ns >= taking->again_ns;
    uint64_t limit = min_u64(taking->received + taking->window, taking->taken + STREAM_PIECES_MAX);

    if (is_repeated)
        taker_wait_again(taker);
    if (is_repeated && taking->making == 0)
        taker_request(taker);
    if (taking->making == 0 ||
        (!is_repeated && limit < taking->limit + max_u64(1, taking->window / 4)))
        return;
    taking->limit = max_u64(taking->limit, limit);
    taker_say(taker, (struct stream_message){.kind = STREAM_ASK,
                                             .is_part = taking->need == TAKER_NEEDS_PART,
                                             .is_repeated = is_repeated,
                                             .index = taking->received,
                                             .number = taking->limit});
}

/* ---- ending a transfer ---- */

/* Stops the sender, and drops the pieces that the machine has not taken. */
static void taker_end_stream(struct taker *taker)
{
    struct taking *taking = &taker->taking;

    if (taking_expects_pieces(taking) && taking->from != 0)
        taker_say(taker, (struct stream_message){.kind = STREAM_STOP});
    for (uint32_t i = 0; i < STREAM_PIECES_MAX; i++) {
        decree_value_unref(taking->pieces[i]);
        taking->pieces[i] = NULL;
    }
    if (taking->take != NULL)
        taker->exchange->take_end(taker_context(taker), taking->take);
    taking->take = NULL;
    while (taking->spare_count > 0)
        decree_value_unref(taking->spares[--taking->spare_count]);
    free(taking->spares);
    taking->spares = NULL;
    taking->spare_room = 0;
}

void taker_abandon(struct taker *taker)
{
    if (taker->taking.state == TAKER_NONE)
        return;
    taker_end_stream(taker);
    if (taker->taking.need != TAKER_NEEDS_PART)
        loader_drop(taker->loader, taker->machine);
    taker->taking = (struct taking){.state = TAKER_NONE};
}

/* Ends the stream, and reports its outcome. A stream that only mends a part of the state is not
 * reported here, because the machine reports such a repair itself. */
static void taker_end(struct taker *taker, int error)
{
    const struct taking *taking = &taker->taking;
    decree_slot slot = error == 0 ? taker->loader->slot : 0;

    if (taking->need != TAKER_NEEDS_PART) {
        effects_add(taker->out,
                    (struct effect){EFFECT_TRANSFER_ENDS,
                                    {.transfer = {taking->from, slot, taking->bytes, error}}});
        taker->wants_all = error != 0;
    }
    taker_abandon(taker);
}

/* ---- beginning a transfer ---- */

static bool taker_is_stalled(const struct taker *taker)
{
    return taking_expects_pieces(&taker->taking) &&
           taker->view->now_ns - taker->taking.heard_ns >= STREAM_MOVING_NS;
}

bool taker_is_moving(const struct taker *taker)
{
    return taker->taking.state != TAKER_NONE && taker->taking.need != TAKER_NEEDS_PART &&
           !taker_is_stalled(taker);
}

/* A stalled stream is not given up at the first offer from another peer. The stall may be due to
 * this node's own link, and when that link comes back, the offer may simply arrive before the
 * sender's next piece. So the sender is asked once more, and gets an election timeout to answer. */
bool taker_yields(struct taker *taker, decree_node_id from)
{
    struct taking *taking = &taker->taking;

    if (!taker_is_stalled(taker))
        return taking->state == TAKER_NONE;
    if (taking->rival_ns == 0 || from == taking->from)
        taking->again_ns = taker->view->now_ns;
    if (taking->rival_ns == 0)
        taking->rival_ns = taker->view->now_ns;
    if (taker->view->now_ns - taking->rival_ns < taker->view->election_ns)
        return false;
    taker_abandon(taker);
    return true;
}

/* Asks a peer for its state. With is_proof, the answer must prove that the peer has a whole
 * state, because this member may then delete its own (shortage.h). Such a request has no hint
 * about the data that the machine has already. With a hint, a peer could leave out parts that
 * are damaged in its own state. */
static void taker_begin_from(struct taker *taker, decree_node_id from, enum taker_need need,
                             decree_slot least, bool is_proof)
{
    struct taking *taking = &taker->taking;
    bool wants_all = is_proof || taker->wants_all;

    assert(taking->state == TAKER_NONE);
    taking->hint.size = 0;
    taking->take = need == TAKER_NEEDS_PART
                       ? taker->exchange->mend_begin(taker_context(taker), &taking->hint)
                       : taker->exchange->take_begin(taker_context(taker), wants_all,
                                                     &taking->hint);
    if (taking->take == NULL)
        return;
    assert(taking->hint.size <= EXCHANGE_HINT_BYTES_MAX);
    if (is_proof)
        taking->hint.size = 0;
    taking->state = TAKER_ASKING;
    taking->need = need;
    taking->from = from;
    taking->least = least;
    taking->request = taker->view->run + ++taker->requests;
    taking->limit = taking->round_end = taking->window = STREAM_PIECES_FIRST;
    taking->heard_ns = taking->round_ns = taker->view->now_ns;
    taking->quickest_ns = STREAM_GIVE_UP_NS;
    taker_wait_again(taker);
    taker_request(taker);
}

void taker_begin(struct taker *taker, decree_node_id from, enum taker_need need)
{
    decree_slot least = taker->view->applied + (need == TAKER_NEEDS_SLOTS);

    if (need == TAKER_NEEDS_STATE && taker->view->held_slot != 0)
        least = taker->view->held_slot;
    taker_begin_from(taker, from, need, least, false);
}

uint64_t taker_begin_whole(struct taker *taker, decree_node_id from)
{
    taker_begin_from(taker, from, TAKER_NEEDS_STATE,
                     max_u64(taker->view->applied, taker->view->machine_slot), true);
    return taker->taking.request;
}

void taker_look_for_losses(struct taker *taker, bool may_replace)
{
    const struct machine_exchange *exchange = taker->exchange;
    const struct peers *peers = taker->peers;
    bool lacks_state = exchange->lacks_state != NULL && exchange->lacks_state(taker_context(taker));

    if (lacks_state ? !may_replace : exchange->mend_begin == NULL)
        return;
    for (uint32_t i = 1; i <= peers->count; i++) {
        uint32_t turn = (taker->turn + i) % peers->count;
        const struct peer *peer = &peers->all[turn];

        if (!peers_is_partner(peers, peer) || !peer->greeting.can_exchange ||
            !peers_progress(peers, peer->id).heard)
            continue;
        taker->turn = turn;
        taker_begin(taker, peer->id, lacks_state ? TAKER_NEEDS_STATE : TAKER_NEEDS_PART);
        return;
    }
}

/* ---- pieces ---- */

/* Adapts the number of pieces that are requested at once, so that they fill the link but delay
 * other messages only briefly. */
static void taker_adapt(struct taker *taker)
{
    struct taking *taking = &taker->taking;
    uint64_t took_ns = taker->view->now_ns - taking->round_ns;

    taking->quickest_ns = min_u64(taking->quickest_ns, took_ns);
    if (took_ns < taking->quickest_ns * 5 / 4 + STREAM_QUICK_NS &&
        taking->window < STREAM_PIECES_MAX)
        taking->window *= 2;
    else if (took_ns > taking->quickest_ns * 3 / 2 + STREAM_SLOW_NS && taking->window > 1)
        taking->window /= 2;
    taking->round_end = taking->received + taking->window;
    taking->round_ns = taker->view->now_ns;
}

static void taker_on_piece(struct taker *taker, const struct stream_message *piece,
                           struct decree_value *bytes)
{
    struct taking *taking = &taker->taking;
    struct decree_value **place = &taking->pieces[piece->index % STREAM_PIECES_MAX];

    if (piece->index < taking->received || piece->index >= taking->limit || *place != NULL)
        return;
    *place = decree_value_ref(bytes);
    taking->estimate = max_u64(taking->estimate, piece->number);
    if (piece->is_last)
        taking->end = piece->index + 1;
    if (piece->index != taking->received)
        return;
    while (taking->received < taking->taken + STREAM_PIECES_MAX && taking_expects_pieces(taking) &&
           taking->pieces[taking->received % STREAM_PIECES_MAX] != NULL)
        taking->received++;
    taking->next_ns = taker->view->now_ns;
    taking->doublings = 0;
    taker_wait_again(taker);
    if (taking->received >= taking->round_end)
        taker_adapt(taker);
    if (!taking_expects_pieces(taking))
        taker_say(taker, (struct stream_message){.kind = STREAM_STOP});
}

void taker_on_message(struct taker *taker, decree_node_id from,
                      const struct stream_message *message, struct decree_value *bytes)
{
    struct taking *taking = &taker->taking;

    if (!taking_expects_pieces(taking) || from != taking->from ||
        message->request != taking->request)
        return;
    if (taking->making == 0)
        taking->making = message->making;
    if (message->making != taking->making)
        return;
    taking->heard_ns = taker->view->now_ns;
    taking->rival_ns = 0;
    if (message->kind == STREAM_GONE)
        taker_abandon(taker);
    else if (message->kind == STREAM_PIECE)
        taker_on_piece(taker, message, bytes);
}

static bool taker_lend_spare(struct taker *taker, struct decree_value *command)
{
    struct taking *taking = &taker->taking;

    if (!ARRAY_RESERVE(taking->spares, taking->spare_room, taking->spare_count + 1, 64))
        return false;
    taking->spares[taking->spare_count++] = decree_value_ref(command);
    return taker->exchange->take_spare(taker_context(taker), taking->take, command->data,
                                       command->size);
}

/* Lends the machine the unapplied commands that the new state replaces, because they may hold the
 * last good copy of data that are damaged in the stream. These are the commands that wait for a
 * repair, and those that this member has voted for. Returns false when out of memory.
 *
 * Votes that this member gives after this call do not matter, because a quorum had voted for each
 * command before the sender applied it.
 */
static bool taker_lend_spares(struct taker *taker)
{
    const struct holder *holder = taker->holder;
    decree_slot applied = taker->view->applied;
    decree_slot last = min_u64(taker->loader->slot,
                               applied + paxos_config(taker->paxos)->log_slots_max);

    for (size_t i = holder->first; i < holder->end; i++)
        if (!taker_lend_spare(taker, holder->commands[i].value))
            return false;
    for (decree_slot slot = applied + 1; slot <= last; slot++) {
        const struct decree_pvalue *vote = paxos_vote(taker->paxos, slot);

        if (vote != NULL && vote->command.value != NULL &&
            (vote->command.incarnation & DECREE_CONFIGURES) == 0 &&
            !taker_lend_spare(taker, vote->command.value))
            return false;
    }
    return true;
}

/* Reads the first piece of a stream, which has the state of the Paxos core. Returns false if it
 * has ended the transfer, because of an error or because the state is too old to be of use. */
static bool taker_take_head(struct taker *taker, const uint8_t *data, size_t size)
{
    struct taking *taking = &taker->taking;
    const struct view *view = taker->view;
    bool needs_slots = taking->need == TAKER_NEEDS_SLOTS;
    int error = loader_add_head(taker->loader, taker->paxos, data, size);

    if (error == 0 && taker->exchange->take_spare != NULL && !taker_lend_spares(taker))
        error = DECREE_NOMEM;
    if (error != 0) {
        taker_end(taker, error);
        return false;
    }
    if (taker->loader->slot < taking->least) {
        taker_abandon(taker);
        return false;
    }
    effects_add(taker->out,
                (struct effect){EFFECT_TRANSFER_BEGINS,
                                {.transfer = {.from = taking->from, .bytes = taking->estimate}}});
    taking->bytes = size;
    if (!needs_slots || taker->loader->slot > view->machine_slot)
        return true;
    taker_end_stream(taker);
    taking->state = TAKER_READY;
    return false;
}

/* Passes the next piece to the machine. Returns true if the whole piece is taken, and the next may
 * follow. */
static bool taker_take_piece(struct taker *taker)
{
    struct taking *taking = &taker->taking;
    struct decree_value **place = &taking->pieces[taking->taken % STREAM_PIECES_MAX];
    const uint8_t *data = (*place)->data + STREAM_HEAD_BYTES + taking->offset;
    size_t size = (*place)->size - STREAM_HEAD_BYTES - taking->offset, taken = size;
    int step = EXCHANGE_MORE;

    if (taking->state == TAKER_ASKING) {
        if (taking->need != TAKER_NEEDS_PART && !taker_take_head(taker, data, size))
            return false;
        taking->state = TAKER_TAKING;
    } else if (size > 0) {
        taken = 0;
        step = taker->exchange->take_next(taker_context(taker), taking->take, data, size, &taken);
        taking->bytes += taken;
    }
    if (step < 0) {
        taker_end(taker, step);
        return false;
    }
    assert(taken <= size);
    taking->next_ns = stream_next_ns(taker->view, step);
    taking->offset = taken < size ? taking->offset + taken : 0;
    if (taken < size)
        return false;
    decree_value_unref(*place);
    *place = NULL;
    if (++taking->taken == taking->end)
        taking->state = TAKER_FINISHING;
    return step != EXCHANGE_WAIT && taking->state == TAKER_TAKING;
}

/* ---- the new state ---- */

static void taker_finish(struct taker *taker)
{
    struct taking *taking = &taker->taking;
    int step = taker->exchange->take_finish(taker_context(taker), taking->take);

    taking->next_ns = stream_next_ns(taker->view, step);
    if (step < 0) {
        taker_end(taker, step);
    } else if (step == EXCHANGE_DONE && taking->need == TAKER_NEEDS_PART) {
        decree_node_id from = taking->from;

        taker_abandon(taker);
        /* this peer may also have the next lost part of the state */
        taker_begin(taker, from, TAKER_NEEDS_PART);
    } else if (step == EXCHANGE_DONE) {
        taking->state = TAKER_READY;
    }
}

void taker_accept(struct taker *taker)
{
    assert(taker->taking.state == TAKER_READY);
    taker->taking.state = taker->taking.take != NULL ? TAKER_SWITCHING : TAKER_SAVING;
}

static bool taker_switch(struct taker *taker)
{
    struct taking *taking = &taker->taking;
    int step = taker->exchange->take_switch(taker_context(taker), taking->take,
                                            taker->loader->slot);

    taking->next_ns = stream_next_ns(taker->view, step);
    if (step < 0)
        taker_end(taker, step);
    if (step != EXCHANGE_DONE)
        return false;
    taker_end_stream(taker);
    taking->state = TAKER_SAVING;
    return true;
}

/* The request for a state has told the sender which data the machine has already, and the transfer
 * builds on those data. A new command would change them, so the transfer is abandoned. */
bool taker_make_way(struct taker *taker)
{
    struct taking *taking = &taker->taking;
    bool has_switched = false;

    if (taker->view->held_slot != 0)
        return false;
    while (taking->state == TAKER_SWITCHING)
        has_switched = taker_switch(taker);
    if (taking->take != NULL && taking->need != TAKER_NEEDS_PART)
        taker_abandon(taker);
    return has_switched;
}

void taker_on_saved(struct taker *taker)
{
    assert(taker->taking.state == TAKER_SAVING);
    taker->taking.state = TAKER_DURABLE;
}

/* Handles the result of moving the Paxos core to the received state. MISUSE means that the slots
 * have arrived in another way meanwhile, which is no error. */
void taker_on_followed(struct taker *taker, int error)
{
    taker->taking.state = TAKER_WAITING;
    if (error != DECREE_FULL)
        taker_end(taker, error == DECREE_MISUSE ? 0 : error);
}

/* ---- turns ---- */

bool taker_turn(struct taker *taker)
{
    struct taking *taking = &taker->taking;
    uint64_t now_ns = taker->view->now_ns;
    bool is_due = now_ns >= taking->next_ns;
    bool is_patient = taking->need == TAKER_NEEDS_SLOTS && taking->making != 0;

    if (taking->state == TAKER_SWITCHING)
        return is_due && taker_switch(taker);
    if (taking->state == TAKER_FINISHING && is_due)
        taker_finish(taker);
    if (taking_expects_pieces(taking) &&
        now_ns - taking->heard_ns >=
            (is_patient ? STREAM_GIVE_UP_NS : STREAM_MOVING_NS + 2 * taker->view->election_ns))
        taker_abandon(taker);
    for (uint32_t i = 0; is_due && i < PIECES_PER_TURN && taking->state <= TAKER_TAKING; i++)
        is_due = taking->taken < taking->received && taker_take_piece(taker);
    if (taking_expects_pieces(taking))
        taker_ask(taker);
    return false;
}

uint64_t taker_wake_at(const struct taker *taker)
{
    const struct taking *taking = &taker->taking;
    uint64_t again_ns = taking_expects_pieces(taking) ? taking->again_ns : UINT64_MAX;

    switch (taking->state) {
    case TAKER_ASKING:
    case TAKER_TAKING:
        return taking->taken < taking->received ? min_u64(again_ns, taking->next_ns) : again_ns;
    case TAKER_FINISHING:
    case TAKER_SWITCHING:
        return taking->next_ns;
    case TAKER_READY:
    case TAKER_DURABLE:
        return taker->view->now_ns;
    /* These states need no timer here. While a checkpoint is written, the saver has its own
     * timer. After a failure, the next heartbeat causes a new attempt. */
    case TAKER_SAVING:
    case TAKER_WAITING:
    case TAKER_NONE:
        break;
    }
    return UINT64_MAX;
}
