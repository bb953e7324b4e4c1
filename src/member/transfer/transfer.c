/* SPDX-License-Identifier: MIT */
/* transfer.c -- receives a peer's checkpoint; see transfer.h. */
#include "transfer.h"

#include <assert.h>
#include <stddef.h>
#include <string.h>

/* When no piece of the checkpoint has arrived for this long, the request is repeated. */
#define RETRY_NS UINT64_C(1000000000)
/* After this time without a piece, another peer's checkpoint is accepted too. */
#define MOVING_NS UINT64_C(3000000000)
/* After this time without a piece, the transfer is abandoned. */
#define GIVE_UP_NS UINT64_C(60000000000)
/* The number of pieces that are requested at once doubles if they arrive within QUICK_NS, and
 * halves if they take longer than SLOW_NS. */
#define QUICK_NS UINT64_C(50000000)
#define SLOW_NS UINT64_C(200000000)

void transfer_abandon(struct transfer *transfer)
{
    for (; transfer->queue_count > 0; transfer->queue_count--)
        decree_value_unref(transfer->queue[transfer->queue_first++ % TRANSFER_PIECES_MAX]);
    if (transfer->from != 0)
        loader_drop(transfer->loader, transfer->machine);
    memset(&transfer->from, 0, sizeof(*transfer) - offsetof(struct transfer, from));
}

/* Ends the transfer, and reports it. `slot` is that of the loaded state, or 0 after an error. */
static void transfer_end(struct transfer *transfer, decree_slot slot, int error)
{
    effects_add(transfer->out,
                (struct effect){EFFECT_TRANSFER_ENDS,
                                {.transfer = {transfer->from, slot, transfer->received, error}}});
    transfer_abandon(transfer);
}

bool transfer_is_moving(const struct transfer *transfer)
{
    return transfer->from != 0 &&
           (transfer->accepted || transfer->view->now_ns - transfer->moved_ns < MOVING_NS);
}

/* ---- pieces ---- */

static void transfer_ask(struct transfer *transfer)
{
    uint32_t room = TRANSFER_PIECES_MAX - transfer->queue_count;
    uint64_t limit = transfer->received +
                     (transfer->window < room ? transfer->window : room) * (uint64_t)PIECE_BYTES;
    struct piece_ask ask = {.digest = transfer->digest, .offset = transfer->asked};

    assert(transfer->queue_count <= TRANSFER_PIECES_MAX);
    assert(transfer->window > 0 && transfer->window <= TRANSFER_PIECES_MAX);
    if (limit > transfer->bytes)
        limit = transfer->bytes;
    if (transfer->asked >= limit)
        return;
    ask.count = (uint32_t)((limit - transfer->asked + PIECE_BYTES - 1) / PIECE_BYTES);
    transfer->asked += ask.count * (uint64_t)PIECE_BYTES;
    transfer->asked_ns = transfer->view->now_ns;
    effects_send(transfer->out, (struct peer_letter){.protocol = PEER_MEMBER,
                                                     .u.member = {.type = MEMBER_CHECKPOINT_ASK,
                                                                  .to = transfer->from,
                                                                  .u.piece_ask = ask}});
}

/* Adapts the number of pieces that are requested at once, when all requested ones have arrived. */
static void transfer_adapt(struct transfer *transfer)
{
    uint64_t took_ns = transfer->view->now_ns - transfer->asked_ns;

    if (took_ns < QUICK_NS && transfer->window < TRANSFER_PIECES_MAX)
        transfer->window *= 2;
    if (took_ns > SLOW_NS && transfer->window > 1)
        transfer->window /= 2;
}

/* Passes the next piece of the checkpoint to the machine, and queues it for the journal. */
static void transfer_take(struct transfer *transfer, struct decree_value *piece)
{
    int error = loader_add(transfer->loader, transfer->paxos, transfer->machine, piece->data,
                           piece->size);

    if (error != 0) {
        transfer_end(transfer, 0, error);
        return;
    }
    assert(transfer->queue_count < TRANSFER_PIECES_MAX);
    transfer->queue[(transfer->queue_first + transfer->queue_count++) % TRANSFER_PIECES_MAX] =
        decree_value_ref(piece);
    transfer->received += piece->size;
    transfer->moved_ns = transfer->view->now_ns;
    if (transfer->received >= transfer->asked)
        transfer_adapt(transfer);
}

static bool transfer_knows(const struct transfer *transfer, const struct journal_piece *piece)
{
    return transfer->from != 0 && transfer->digest == piece->digest &&
           transfer->bytes == piece->bytes;
}

bool transfer_wants(struct transfer *transfer, const struct journal_piece *piece)
{
    if (transfer_knows(transfer, piece) || piece->offset != 0 || transfer_is_moving(transfer) ||
        transfer->durable)
        return false;
    transfer_abandon(transfer);
    return loader_peek(transfer->paxos, piece->value->data, piece->value->size) >
           transfer->view->applied;
}

void transfer_begin(struct transfer *transfer, decree_node_id from,
                    const struct journal_piece *piece)
{
    assert(transfer->from == 0);
    assert(transfer->received == 0 && transfer->queue_count == 0);
    assert(piece->offset == 0);
    transfer->from = from;
    transfer->digest = piece->digest;
    transfer->bytes = piece->bytes;
    transfer->asked = piece->value->size;
    transfer->asked_ns = transfer->view->now_ns;
    transfer->window = 1;
}

void transfer_on_piece(struct transfer *transfer, decree_node_id from,
                       const struct journal_piece *piece)
{
    if (!transfer_knows(transfer, piece))
        return;
    if (from != transfer->from && !transfer_is_moving(transfer)) {
        /* The old sender is silent, and this peer has the same checkpoint. */
        transfer->from = from;
        transfer->asked = transfer->received;
        transfer_ask(transfer);
    }
    /* Drop a piece that is out of order, is a duplicate, or finds the queue full. A missing piece
     * is requested again. */
    if (piece->offset != transfer->received || transfer->queue_count == TRANSFER_PIECES_MAX)
        return;
    transfer->from = from; /* Any peer with an equal checkpoint may send the pieces. */
    transfer_take(transfer, piece->value);
}

/* ---- to the journal, and the end ---- */

static void transfer_write(struct transfer *transfer)
{
    struct decree_value *piece = transfer->queue[transfer->queue_first++ % TRANSFER_PIECES_MAX];

    assert(transfer->queue_count > 0);
    assert(!transfer->view->is_writing);
    assert(!transfer->accepted);
    transfer->queue_count--;
    effects_add(transfer->out, (struct effect){EFFECT_WRITE, {.write = {piece, !transfer->begun}}});
    transfer->begun = true;
}

bool transfer_accept(struct transfer *transfer)
{
    int error = transfer->loader->machine_slot <= transfer->view->machine_slot
                    ? 0
                    : loader_accept(transfer->loader, transfer->machine);

    assert(!transfer->accepted);
    assert(transfer->received == transfer->bytes);
    assert(transfer->queue_count == 0);
    if (error != 0) {
        transfer_end(transfer, 0, error);
        return false;
    }
    transfer->accepted = true;
    return true;
}

void transfer_on_followed(struct transfer *transfer, int error)
{
    transfer->waits = error == DECREE_FULL;
    if (!transfer->waits)
        transfer_end(transfer, transfer->loader->slot, error == DECREE_MISUSE ? 0 : error);
}

void transfer_on_written(struct transfer *transfer, uint64_t bytes, int error)
{
    assert(transfer->begun);
    transfer->moved_ns = transfer->view->now_ns;
    if (error != 0)
        /* The disk may be full. A peer will offer its checkpoint again. */
        transfer_abandon(transfer);
    else if (transfer->accepted && bytes > 0)
        transfer->durable = true;
}

uint64_t transfer_wake_at(const struct transfer *transfer)
{
    if (transfer->waits || (transfer->accepted && !transfer->durable))
        return UINT64_MAX;
    if (transfer->durable || (!transfer->view->is_writing && transfer->queue_count > 0) ||
        (!transfer->view->is_writing && transfer->received == transfer->bytes))
        return transfer->view->now_ns;
    if (transfer->received == transfer->bytes || transfer->queue_count == TRANSFER_PIECES_MAX)
        return UINT64_MAX; /* the journal is writing */
    return transfer->asked_ns + RETRY_NS;
}

bool transfer_turn(struct transfer *transfer)
{
    const struct view *view = transfer->view;
    bool is_written = !view->is_writing && transfer->queue_count == 0 &&
                      transfer->received == transfer->bytes;

    if (transfer->accepted)
        return false;
    if (view->now_ns - transfer->moved_ns > GIVE_UP_NS ||
        (is_written &&
         transfer->loader->slot <= view->applied)) { /* the slots have arrived in another way */
        transfer_abandon(transfer);
        return false;
    }
    if (!view->is_writing && transfer->queue_count > 0)
        transfer_write(transfer);
    if (transfer->received == transfer->bytes)
        return is_written;
    if (view->now_ns - transfer->asked_ns >= RETRY_NS)
        transfer->asked = transfer->received;
    if (transfer->asked <= transfer->received + transfer->window * (uint64_t)PIECE_BYTES / 2)
        transfer_ask(transfer);
    return false;
}
