/* SPDX-License-Identifier: MIT */
/* state_sender.c -- sends the machine's state to peers, as a stream; see state_sender.h. */
#include "state_sender.h"

#include <assert.h>
#include <string.h>

#include "arithmetic.h"
#include "value.h"

/* A stream is ended when its peer has been silent for this long. As long as the stream exists,
 * the machine may have to keep old data for it. */
#define SILENCE_NS UINT64_C(30000000000)
/* A stream handles at most this many pieces in one turn, so that it does not hold up the loop. */
#define SENT_PIECES_PER_TURN 4u

enum outgoing_state {
    OUTGOING_REQUESTED = 1,
    OUTGOING_SENDING,
    /* The transfer has ended, perhaps by a failure. The journal may still keep old records, so that
     * the peer can catch up. */
    OUTGOING_OVER
};

struct outgoing_stream {
    enum outgoing_state state;
    decree_node_id to;
    uint64_t run;                  /* the id of the peer's start, to detect a restart */
    struct stream_message request; /* the peer's request, without its body */
    struct exchange_hint hint;
    uint64_t making;
    void *give; /* The machine's handle for the stream. It is NULL once all pieces are made. */
    struct decree_value *head; /* NULL once all of it is in pieces */
    uint32_t head_at;
    decree_slot slot;
    uint64_t bytes, estimate;
    /* The pieces of the stream are numbered. The next five fields are piece numbers, which describe
     * the sender's window. */
    uint64_t confirmed; /* the peer has all pieces before this one */
    uint64_t sent;      /* the next piece to send; it moves back after a loss */
    uint64_t sent_once; /* the first piece that has never been sent */
    uint64_t made;      /* the next piece that the machine makes */
    uint64_t limit;     /* the peer has room for all pieces before this one */
    struct decree_value *pieces[STREAM_PIECES_MAX];
    uint64_t heard_ns, next_ns;
};

static void state_sender_say(struct state_sender *sender, decree_node_id to, enum stream_kind kind,
                             uint64_t request, uint64_t making)
{
    effects_send_stream(
        sender->out, to,
        &(struct stream_message){.kind = kind, .request = request, .making = making});
}

static bool outgoing_has_more(const struct outgoing_stream *outgoing)
{
    return outgoing->head != NULL || outgoing->give != NULL;
}

/* ---- freeing pieces and streams ---- */

static void outgoing_confirm(struct outgoing_stream *outgoing, uint64_t index)
{
    assert(index >= outgoing->confirmed);
    assert(index <= outgoing->made);
    for (; outgoing->confirmed < index; outgoing->confirmed++)
        decree_value_unref(outgoing->pieces[outgoing->confirmed % STREAM_PIECES_MAX]);
}

static void state_sender_end_making(struct state_sender *sender, struct outgoing_stream *outgoing)
{
    if (outgoing->give != NULL)
        sender->exchange->give_end(sender->exchange->context, outgoing->give);
    decree_value_unref(outgoing->head);
    outgoing->give = NULL;
    outgoing->head = NULL;
}

static void state_sender_stop(struct state_sender *sender, struct outgoing_stream *outgoing)
{
    state_sender_end_making(sender, outgoing);
    outgoing_confirm(outgoing, outgoing->made);
    outgoing->state = OUTGOING_OVER;
}

static void state_sender_fail(struct state_sender *sender, struct outgoing_stream *outgoing)
{
    state_sender_say(sender, outgoing->to, STREAM_GONE, outgoing->request.request,
                     outgoing->making);
    state_sender_stop(sender, outgoing);
}

static void state_sender_forget(struct state_sender *sender, uint32_t index)
{
    if (sender->streams[index] == NULL)
        return;
    state_sender_stop(sender, sender->streams[index]);
    free(sender->streams[index]);
    sender->streams[index] = NULL;
    assert(sender->count > 0);
    sender->count--;
}

void state_sender_release(struct state_sender *sender)
{
    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++)
        state_sender_forget(sender, i);
}

/* ---- messages ---- */

static void state_sender_on_request(struct state_sender *sender, decree_node_id from,
                                    const struct stream_message *request)
{
    const struct peer *peer = peers_find(sender->peers, from);
    uint32_t index = roster_seat(from) - 1;
    struct outgoing_stream *outgoing;

    if (peer == NULL || request->size > EXCHANGE_HINT_BYTES_MAX)
        return;
    state_sender_forget(sender, index);
    outgoing = calloc(1, sizeof(*outgoing));
    if (outgoing == NULL)
        return;
    outgoing->state = OUTGOING_REQUESTED;
    outgoing->to = from;
    outgoing->run = peer->greeting.position.run;
    outgoing->request = *request;
    outgoing->request.body = NULL;
    outgoing->hint.size = request->size;
    memcpy(outgoing->hint.bytes, request->body, request->size);
    /* view->run is odd, so the id of the stream is odd too, and never 0. */
    outgoing->making = sender->view->run + 2 * ++sender->makings;
    outgoing->limit = STREAM_PIECES_FIRST;
    outgoing->heard_ns = outgoing->next_ns = sender->view->now_ns;
    sender->streams[index] = outgoing;
    assert(sender->count < DECREE_MEMBERS_MAX);
    sender->count++;
}

static void state_sender_on_ask(struct state_sender *sender, struct outgoing_stream *outgoing,
                                const struct stream_message *ask)
{
    assert(outgoing->state != OUTGOING_OVER);
    assert(outgoing->sent_once <= outgoing->made);
    outgoing->heard_ns = outgoing->next_ns = sender->view->now_ns;
    if (ask->index > outgoing->sent_once || ask->index < outgoing->confirmed)
        return;
    outgoing_confirm(outgoing, ask->index);
    outgoing->limit = max_u64(outgoing->limit,
                              min_u64(ask->number, ask->index + STREAM_PIECES_MAX));
    if (ask->is_repeated || outgoing->sent < ask->index)
        outgoing->sent = ask->index;
    if (ask->is_repeated)
        state_sender_say(sender, outgoing->to, STREAM_ALIVE, ask->request, outgoing->making);
}

void state_sender_on_message(struct state_sender *sender, decree_node_id from,
                             const struct stream_message *message)
{
    struct outgoing_stream *outgoing = sender->streams[roster_seat(from) - 1];
    bool is_known = outgoing != NULL && outgoing->to == from &&
                    outgoing->request.request == message->request;

    if (message->kind == STREAM_REQUEST && !is_known) {
        state_sender_on_request(sender, from, message);
    } else if (message->kind == STREAM_STOP) {
        if (is_known)
            state_sender_stop(sender, outgoing);
    } else if (!is_known || outgoing->state == OUTGOING_OVER ||
               (message->kind == STREAM_ASK && message->making != outgoing->making)) {
        state_sender_say(sender, from, STREAM_GONE, message->request, message->making);
    } else if (message->kind == STREAM_ASK) {
        state_sender_on_ask(sender, outgoing, message);
    } else {
        /* The request is a repetition, so the peer has received no piece. */
        outgoing->sent = outgoing->confirmed;
        outgoing->heard_ns = outgoing->next_ns = sender->view->now_ns;
    }
}

/* ---- pieces ---- */

/* Writes the header of a piece, and keeps the piece for sending. The piece already has a body of
 * `size` bytes, which begins after the room for the header. */
static void state_sender_keep(struct state_sender *sender, struct outgoing_stream *outgoing,
                              struct decree_value *piece, size_t size)
{
    struct stream_message message = {.kind = STREAM_PIECE,
                                     .is_last = !outgoing_has_more(outgoing),
                                     .request = outgoing->request.request,
                                     .making = outgoing->making,
                                     .index = outgoing->made,
                                     .size = size};

    assert(outgoing->state == OUTGOING_SENDING);
    outgoing->bytes += size;
    if (outgoing->give != NULL)
        outgoing->estimate = sender->exchange->give_size(sender->exchange->context, outgoing->give);
    message.number = outgoing->estimate = max_u64(outgoing->estimate, outgoing->bytes);
    stream_seal(piece, &message);
    assert(outgoing->made - outgoing->confirmed < STREAM_PIECES_MAX);
    outgoing->pieces[outgoing->made++ % STREAM_PIECES_MAX] = piece;
}

/* Fills a piece with the next bytes of the head, and returns their number. */
static size_t outgoing_copy_head(struct outgoing_stream *outgoing, struct decree_value *piece)
{
    uint32_t size = (uint32_t)min_u64(outgoing->head->size - outgoing->head_at, STREAM_BODY_BYTES);

    memcpy(value_buffer(piece) + STREAM_HEAD_BYTES, outgoing->head->data + outgoing->head_at, size);
    outgoing->head_at += size;
    if (outgoing->head_at == outgoing->head->size) {
        decree_value_unref(outgoing->head);
        outgoing->head = NULL;
    }
    return size;
}

/* Begins to send the state. It saves the machine and the Paxos core at the same moment, so that
 * the two match. If the peer's machine has already reached this slot, only the core's state is
 * sent. */
static void state_sender_begin(struct state_sender *sender, struct outgoing_stream *outgoing,
                               const struct state_source *state)
{
    const struct stream_message *request = &outgoing->request;
    bool needs_machine = request->is_part || sender->view->applied > request->number;
    size_t size = 0;
    struct decree_value *piece;

    assert(outgoing->state == OUTGOING_REQUESTED);
    assert(outgoing->made == 0 && outgoing->give == NULL);
    if (!request->is_part && (!state->is_whole || sender->view->applied < request->index)) {
        state_sender_fail(sender, outgoing);
        return;
    }
    piece = value_new(PIECE_BYTES);
    if (piece != NULL && needs_machine)
        outgoing->give = sender->exchange->give_begin(sender->exchange->context, &outgoing->hint);
    if (piece == NULL || (needs_machine && outgoing->give == NULL) ||
        (!request->is_part && (outgoing->head = loader_make_head(&state->head)) == NULL)) {
        decree_value_unref(piece);
        state_sender_fail(sender, outgoing);
        return;
    }
    if (!request->is_part)
        size = outgoing_copy_head(outgoing, piece);
    outgoing->state = OUTGOING_SENDING;
    outgoing->slot = sender->view->applied;
    state_sender_keep(sender, outgoing, piece, size);
}

/* Asks the machine for the next piece of its state. Returns true if the machine may be asked again
 * in this turn. It may not if the piece is less than half full, which shows that the machine has
 * used up its time. */
static bool state_sender_make(struct state_sender *sender, struct outgoing_stream *outgoing)
{
    struct decree_value *piece = value_new(PIECE_BYTES);
    size_t size = 0;
    int step = piece == NULL ? EXCHANGE_WAIT : EXCHANGE_MORE;

    if (piece != NULL && outgoing->head != NULL)
        size = outgoing_copy_head(outgoing, piece);
    else if (piece != NULL)
        step = sender->exchange->give_next(sender->exchange->context, outgoing->give,
                                           value_buffer(piece) + STREAM_HEAD_BYTES,
                                           STREAM_BODY_BYTES, &size);
    assert(outgoing->made < outgoing->limit);
    assert(size <= STREAM_BODY_BYTES);
    outgoing->next_ns = stream_next_ns(sender->view, step);
    if (step == EXCHANGE_DONE)
        state_sender_end_making(sender, outgoing);
    if (step == EXCHANGE_DONE || (step > 0 && size > 0))
        state_sender_keep(sender, outgoing, piece, size);
    else
        decree_value_unref(piece);
    if (step < 0)
        state_sender_fail(sender, outgoing);
    return step == EXCHANGE_MORE && size >= STREAM_BODY_BYTES / 2;
}

static bool outgoing_has_work(const struct outgoing_stream *outgoing)
{
    return outgoing->state == OUTGOING_REQUESTED ||
           (outgoing->state == OUTGOING_SENDING && outgoing->sent < outgoing->limit &&
            (outgoing->sent < outgoing->made || outgoing_has_more(outgoing)));
}

static void state_sender_send_some(struct state_sender *sender, struct outgoing_stream *outgoing)
{
    bool may_make = true;

    for (uint32_t i = 0; i < SENT_PIECES_PER_TURN && outgoing_has_work(outgoing); i++) {
        struct decree_value *piece;

        if (outgoing->sent == outgoing->made && may_make)
            may_make = state_sender_make(sender, outgoing);
        if (outgoing->sent == outgoing->made || outgoing->state != OUTGOING_SENDING)
            return;
        assert(outgoing->sent >= outgoing->confirmed); /* confirmed pieces are freed */
        assert(outgoing->sent < outgoing->made);
        piece = decree_value_ref(outgoing->pieces[outgoing->sent % STREAM_PIECES_MAX]);
        effects_send(sender->out, (struct peer_letter){
                                      .protocol = PEER_MEMBER,
                                      .u.member = {.type = MEMBER_STREAM,
                                                   .to = outgoing->to,
                                                   .again = outgoing->sent < outgoing->sent_once,
                                                   .value = piece}});
        outgoing->sent_once = max_u64(outgoing->sent_once, ++outgoing->sent);
    }
}

/* ---- turns ---- */

/* Returns false if the peer needs neither the state transfer nor the journal's old records any
 * more. */
static bool state_sender_is_needed(struct state_sender *sender, struct outgoing_stream *outgoing)
{
    const struct peer *peer = peers_find(sender->peers, outgoing->to);
    struct engine_progress progress = peers_progress(sender->peers, outgoing->to);

    if (peer == NULL || peer->greeting.position.run != outgoing->run ||
        sender->view->fate != ENGINE_FATE_NONE)
        return false;
    if (sender->view->now_ns - outgoing->heard_ns >= SILENCE_NS && outgoing->state != OUTGOING_OVER)
        state_sender_stop(sender, outgoing);
    if (outgoing->state != OUTGOING_OVER)
        return true;
    if (progress.heard)
        outgoing->heard_ns = sender->view->now_ns;
    return !outgoing->request.is_part && sender->view->now_ns - outgoing->heard_ns < SILENCE_NS &&
           !(progress.caught_up && progress.applied >= outgoing->slot);
}

void state_sender_turn(struct state_sender *sender, uint32_t index,
                       const struct state_source *state)
{
    struct outgoing_stream *outgoing = sender->streams[index];

    if (outgoing == NULL)
        return;
    if (!state_sender_is_needed(sender, outgoing)) {
        state_sender_forget(sender, index);
        return;
    }
    if (!outgoing_has_work(outgoing) || sender->view->now_ns < outgoing->next_ns)
        return;
    outgoing->next_ns = stream_next_ns(sender->view, EXCHANGE_MORE);
    if (outgoing->state == OUTGOING_REQUESTED)
        state_sender_begin(sender, outgoing, state);
    if (outgoing->state == OUTGOING_SENDING)
        state_sender_send_some(sender, outgoing);
}

/* Returns when a stream next has work to do. The timeout for a silent peer needs no wake-up,
 * because it is checked at each heartbeat anyway. */
uint64_t state_sender_wake_at(const struct state_sender *sender)
{
    uint64_t wake_ns = UINT64_MAX;

    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++)
        if (sender->streams[i] != NULL && outgoing_has_work(sender->streams[i]))
            wake_ns = min_u64(wake_ns, sender->streams[i]->next_ns);
    return wake_ns;
}

uint64_t state_sender_tail_bytes(const struct state_sender *sender)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++)
        if (sender->streams[i] != NULL && !sender->streams[i]->request.is_part)
            bytes = max_u64(bytes, sender->streams[i]->estimate);
    return bytes;
}
