/* SPDX-License-Identifier: MIT */
/* giver.c -- sends the machine's state to peers, as a stream; see giver.h. */
#include "giver.h"

#include <string.h>

#include "arithmetic.h"
#include "value.h"

/* A stream is ended when its peer has been silent for this long. As long as the stream exists,
 * the machine may have to keep old data for it. */
#define SILENCE_NS UINT64_C(30000000000)
/* A stream handles at most this many pieces in one turn, so that it does not hold up the loop. */
#define GIVEN_PIECES_PER_TURN 4u

enum giving_state {
    GIVING_REQUESTED = 1,
    GIVING_SENDING,
    /* The transfer has ended, perhaps by a failure. The journal may still keep old records, so that
     * the peer can catch up. */
    GIVING_OVER
};

struct giving {
    enum giving_state state;
    decree_node_id to;
    uint64_t run;                  /* the id of the peer's start, to detect a restart */
    struct stream_message request; /* the peer's request, without its body */
    struct exchange_hint hint;
    uint64_t making;
    void *give; /* The machine's handle for the stream. It is NULL once all pieces are made. */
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

static void giver_say(struct giver *giver, decree_node_id to, enum stream_kind kind,
                      uint64_t request, uint64_t making)
{
    effects_send_stream(
        giver->out, to,
        &(struct stream_message){.kind = kind, .request = request, .making = making});
}

/* ---- freeing pieces and streams ---- */

static void giving_confirm(struct giving *giving, uint64_t index)
{
    for (; giving->confirmed < index; giving->confirmed++)
        decree_value_unref(giving->pieces[giving->confirmed % STREAM_PIECES_MAX]);
}

static void giver_end_making(struct giver *giver, struct giving *giving)
{
    if (giving->give != NULL)
        giver->exchange->give_end(giver->exchange->context, giving->give);
    giving->give = NULL;
}

static void giver_stop(struct giver *giver, struct giving *giving)
{
    giver_end_making(giver, giving);
    giving_confirm(giving, giving->made);
    giving->state = GIVING_OVER;
}

static void giver_fail(struct giver *giver, struct giving *giving)
{
    giver_say(giver, giving->to, STREAM_GONE, giving->request.request, giving->making);
    giver_stop(giver, giving);
}

static void giver_forget(struct giver *giver, uint32_t index)
{
    if (giver->streams[index] == NULL)
        return;
    giver_stop(giver, giver->streams[index]);
    free(giver->streams[index]);
    giver->streams[index] = NULL;
    giver->count--;
}

void giver_release(struct giver *giver)
{
    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++)
        giver_forget(giver, i);
}

/* ---- messages ---- */

static void giver_on_request(struct giver *giver, decree_node_id from,
                             const struct stream_message *request)
{
    const struct peer *peer = peers_find(giver->peers, from);
    uint32_t index = roster_seat(from) - 1;
    struct giving *giving;

    if (peer == NULL || request->size > EXCHANGE_HINT_BYTES_MAX)
        return;
    giver_forget(giver, index);
    giving = calloc(1, sizeof(*giving));
    if (giving == NULL)
        return;
    giving->state = GIVING_REQUESTED;
    giving->to = from;
    giving->run = peer->greeting.mark.run;
    giving->request = *request;
    giving->request.body = NULL;
    giving->hint.size = request->size;
    memcpy(giving->hint.bytes, request->body, request->size);
    /* view->run is odd, so the id of the stream is odd too, and never 0. */
    giving->making = giver->view->run + 2 * ++giver->makings;
    giving->limit = STREAM_PIECES_FIRST;
    giving->heard_ns = giving->next_ns = giver->view->now_ns;
    giver->streams[index] = giving;
    giver->count++;
}

static void giver_on_ask(struct giver *giver, struct giving *giving,
                         const struct stream_message *ask)
{
    giving->heard_ns = giving->next_ns = giver->view->now_ns;
    if (ask->index > giving->sent_once || ask->index < giving->confirmed)
        return;
    giving_confirm(giving, ask->index);
    giving->limit = max_u64(giving->limit, min_u64(ask->number, ask->index + STREAM_PIECES_MAX));
    if (ask->is_repeated || giving->sent < ask->index)
        giving->sent = ask->index;
    if (ask->is_repeated)
        giver_say(giver, giving->to, STREAM_ALIVE, ask->request, giving->making);
}

void giver_on_message(struct giver *giver, decree_node_id from,
                      const struct stream_message *message)
{
    struct giving *giving = giver->streams[roster_seat(from) - 1];
    bool is_known = giving != NULL && giving->to == from &&
                    giving->request.request == message->request;

    if (message->kind == STREAM_REQUEST && !is_known) {
        giver_on_request(giver, from, message);
    } else if (message->kind == STREAM_STOP) {
        if (is_known)
            giver_stop(giver, giving);
    } else if (!is_known || giving->state == GIVING_OVER ||
               (message->kind == STREAM_ASK && message->making != giving->making)) {
        giver_say(giver, from, STREAM_GONE, message->request, message->making);
    } else if (message->kind == STREAM_ASK) {
        giver_on_ask(giver, giving, message);
    } else {
        /* The request is a repetition, so the peer has received no piece. */
        giving->sent = giving->confirmed;
        giving->heard_ns = giving->next_ns = giver->view->now_ns;
    }
}

/* ---- pieces ---- */

/* Writes the header of a piece, and keeps the piece for sending. The piece already has a body of
 * `size` bytes, which begins after the room for the header. */
static void giver_keep(struct giver *giver, struct giving *giving, struct decree_value *piece,
                       size_t size)
{
    struct stream_message message = {.kind = STREAM_PIECE,
                                     .is_last = giving->give == NULL,
                                     .request = giving->request.request,
                                     .making = giving->making,
                                     .index = giving->made,
                                     .size = size};

    giving->bytes += size;
    if (giving->give != NULL)
        giving->estimate = giver->exchange->give_size(giver->exchange->context, giving->give);
    message.number = giving->estimate = max_u64(giving->estimate, giving->bytes);
    stream_seal(piece, &message);
    assert(giving->made - giving->confirmed < STREAM_PIECES_MAX);
    giving->pieces[giving->made++ % STREAM_PIECES_MAX] = piece;
}

/* Begins to send the state. It saves the machine and the Paxos core at the same moment, so that
 * the two match. If the peer's machine has already reached this slot, only the core's state is
 * sent. */
static void giver_begin(struct giver *giver, struct giving *giving, const struct giver_state *state)
{
    const struct stream_message *request = &giving->request;
    bool needs_machine = request->is_part || giver->view->applied > request->number;
    size_t size = 0;
    struct decree_value *piece;

    if (!request->is_part && (!state->is_whole || giver->view->applied < request->index)) {
        giver_fail(giver, giving);
        return;
    }
    piece = value_new(PIECE_BYTES);
    if (piece != NULL && needs_machine)
        giving->give = giver->exchange->give_begin(giver->exchange->context, &giving->hint);
    if (piece == NULL || (needs_machine && giving->give == NULL)) {
        decree_value_unref(piece);
        giver_fail(giver, giving);
        return;
    }
    if (!request->is_part)
        size = loader_write_head(state->paxos, state->sum, NULL, giver->view->version,
                                 value_room(piece) + STREAM_HEAD_BYTES, STREAM_BODY_BYTES);
    giving->state = GIVING_SENDING;
    giving->slot = giver->view->applied;
    giver_keep(giver, giving, piece, size);
}

/* Asks the machine for the next piece of its state. Returns true if the machine may be asked again
 * in this turn. It may not if the piece is less than half full, which shows that the machine has
 * used up its time. */
static bool giver_make(struct giver *giver, struct giving *giving)
{
    struct decree_value *piece = value_new(PIECE_BYTES);
    size_t size = 0;
    int step = piece == NULL ? EXCHANGE_WAIT
                             : giver->exchange->give_next(giver->exchange->context, giving->give,
                                                          value_room(piece) + STREAM_HEAD_BYTES,
                                                          STREAM_BODY_BYTES, &size);

    assert(size <= STREAM_BODY_BYTES);
    giving->next_ns = stream_next_ns(giver->view, step);
    if (step == EXCHANGE_DONE)
        giver_end_making(giver, giving);
    if (step == EXCHANGE_DONE || (step > 0 && size > 0))
        giver_keep(giver, giving, piece, size);
    else
        decree_value_unref(piece);
    if (step < 0)
        giver_fail(giver, giving);
    return step == EXCHANGE_MORE && size >= STREAM_BODY_BYTES / 2;
}

static bool giving_has_work(const struct giving *giving)
{
    return giving->state == GIVING_REQUESTED ||
           (giving->state == GIVING_SENDING && giving->sent < giving->limit &&
            (giving->sent < giving->made || giving->give != NULL));
}

static void giver_send_some(struct giver *giver, struct giving *giving)
{
    bool may_make = true;

    for (uint32_t i = 0; i < GIVEN_PIECES_PER_TURN && giving_has_work(giving); i++) {
        struct decree_value *piece;

        if (giving->sent == giving->made && may_make)
            may_make = giver_make(giver, giving);
        if (giving->sent == giving->made || giving->state != GIVING_SENDING)
            return;
        piece = decree_value_ref(giving->pieces[giving->sent % STREAM_PIECES_MAX]);
        effects_send(giver->out, stream_pack(giving->to, piece, giving->sent < giving->sent_once));
        giving->sent_once = max_u64(giving->sent_once, ++giving->sent);
    }
}

/* ---- turns ---- */

/* Returns false if the peer needs neither the state transfer nor the journal's old records any
 * more. */
static bool giver_is_needed(struct giver *giver, struct giving *giving)
{
    const struct peer *peer = peers_find(giver->peers, giving->to);
    struct engine_progress progress = peers_progress(giver->peers, giving->to);

    if (peer == NULL || peer->greeting.mark.run != giving->run ||
        giver->view->fate != ENGINE_FATE_NONE)
        return false;
    if (giver->view->now_ns - giving->heard_ns >= SILENCE_NS && giving->state != GIVING_OVER)
        giver_stop(giver, giving);
    if (giving->state != GIVING_OVER)
        return true;
    if (progress.heard)
        giving->heard_ns = giver->view->now_ns;
    return !giving->request.is_part && giver->view->now_ns - giving->heard_ns < SILENCE_NS &&
           !(progress.caught_up && progress.applied >= giving->slot);
}

void giver_turn(struct giver *giver, uint32_t index, const struct giver_state *state)
{
    struct giving *giving = giver->streams[index];

    if (giving == NULL)
        return;
    if (!giver_is_needed(giver, giving)) {
        giver_forget(giver, index);
        return;
    }
    if (!giving_has_work(giving) || giver->view->now_ns < giving->next_ns)
        return;
    giving->next_ns = stream_next_ns(giver->view, EXCHANGE_MORE);
    if (giving->state == GIVING_REQUESTED)
        giver_begin(giver, giving, state);
    if (giving->state == GIVING_SENDING)
        giver_send_some(giver, giving);
}

/* Returns when a stream next has work to do. The timeout for a silent peer needs no wake-up,
 * because it is checked at each heartbeat anyway. */
uint64_t giver_wake_at(const struct giver *giver)
{
    uint64_t wake_ns = UINT64_MAX;

    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++)
        if (giver->streams[i] != NULL && giving_has_work(giver->streams[i]))
            wake_ns = min_u64(wake_ns, giver->streams[i]->next_ns);
    return wake_ns;
}

uint64_t giver_tail_bytes(const struct giver *giver)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++)
        if (giver->streams[i] != NULL && !giver->streams[i]->request.is_part)
            bytes = max_u64(bytes, giver->streams[i]->estimate);
    return bytes;
}
