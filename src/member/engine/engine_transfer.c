/* SPDX-License-Identifier: MIT */
/* engine_transfer.c -- see engine_transfer.h.
 *
 * A crash before the checkpoint has its name leaves the old state, a crash after it the new one. In
 * between, the machine may have the new state and the core the old one: then decisions that the state
 * contains are not applied again (engine_hand_out_decision).
 */
#include "engine_transfer.h"

#include <assert.h>

#include "engine_inside.h"
#include "numbers.h"

#define RETRY_NS UINT64_C(1000000000)    /* without a piece: ask again */
#define MOVING_NS UINT64_C(3000000000)   /* without a piece: also take another peer's checkpoint */
#define GIVE_UP_NS UINT64_C(60000000000) /* without a piece */
#define QUICK_NS UINT64_C(50000000)      /* a window that arrives within this time may grow */
#define SLOW_NS UINT64_C(200000000)      /* one that takes longer must shrink */
#define PIECE_BYTES (UINT64_C(128) << 10)

/* ---- the peer that sends ---- */

void engine_transfer_offer(struct engine *engine, decree_node_id to)
{
    struct journal *journal = engine->journal;

    if (journal->ops->read_checkpoint == NULL || !abilities_may_offer(engine, to))
        return;
    if (compare_may_offer(engine))
        journal->ops->read_checkpoint(journal, to, 0, 0);
    else if (compare_is_contradicted(engine))
        abilities_report_rarely(engine, ENGINE_WITHHOLDS, to);
}

void engine_transfer_offer_base(struct engine *engine, decree_node_id to)
{
    if (engine->has_checkpoint)
        engine_transfer_offer(engine, to);
    else if (engine->applied > 0)
        engine->needs_checkpoint = true;
}

void engine_transfer_send(struct engine *engine, decree_node_id to,
                          const struct journal_piece *piece)
{
    struct decree_pvalue pvalue = {.slot = 1,
                                   .ballot = {1, engine->self},
                                   .command = {.origin = engine->self, .value = piece->value}};
    struct decree_message message = {.type = DECREE_CHECKPOINT,
                                     .to = to,
                                     .slot = piece->bytes,
                                     .last = piece->offset,
                                     .round = piece->digest,
                                     .pvalue_count = 1,
                                     .pvalues = &pvalue};

    engine_send_now(engine, &message);
}

static void transfer_on_ask(struct engine *engine, const struct decree_message *message)
{
    struct journal *journal = engine->journal;
    uint32_t count = message->count < TRANSFER_PIECES_MAX ? message->count : TRANSFER_PIECES_MAX;

    if (journal->ops->read_checkpoint == NULL || !compare_may_offer(engine))
        return;
    for (uint32_t i = 0; i < count; i++)
        journal->ops->read_checkpoint(journal, message->from, message->round,
                                      message->last + i * PIECE_BYTES);
}

/* ---- the member that receives ---- */

void engine_transfer_abandon(struct engine *engine)
{
    struct engine_transfer *transfer = &engine->transfer;

    for (; transfer->queue_count > 0; transfer->queue_count--)
        decree_value_unref(transfer->queue[transfer->queue_first++ % TRANSFER_PIECES_MAX]);
    if (transfer->from != 0)
        engine_loader_drop(&engine->loader, &engine->machine);
    *transfer = (struct engine_transfer){.from = 0};
}

bool engine_transfer_is_moving(const struct engine *engine)
{
    const struct engine_transfer *transfer = &engine->transfer;

    return transfer->from != 0 &&
           (transfer->accepted || engine->now_ns - transfer->moved_ns < MOVING_NS);
}

static void transfer_ask(struct engine *engine)
{
    struct engine_transfer *transfer = &engine->transfer;
    uint32_t room = TRANSFER_PIECES_MAX - transfer->queue_count;
    uint64_t limit = transfer->received +
                     (transfer->window < room ? transfer->window : room) * PIECE_BYTES;
    struct decree_message message = {.type = DECREE_CHECKPOINT_ASK,
                                     .to = transfer->from,
                                     .round = transfer->digest,
                                     .last = transfer->asked};

    if (limit > transfer->bytes)
        limit = transfer->bytes;
    if (transfer->asked >= limit)
        return;
    message.count = (uint32_t)((limit - transfer->asked + PIECE_BYTES - 1) / PIECE_BYTES);
    transfer->asked += message.count * PIECE_BYTES;
    transfer->asked_ns = engine->now_ns;
    engine_send_now(engine, &message);
}

/* All that was asked for has come. */
static void transfer_adapt(struct engine *engine)
{
    struct engine_transfer *transfer = &engine->transfer;
    uint64_t took_ns = engine->now_ns - transfer->asked_ns;

    if (took_ns < QUICK_NS && transfer->window < TRANSFER_PIECES_MAX)
        transfer->window *= 2;
    if (took_ns > SLOW_NS && transfer->window > 1)
        transfer->window /= 2;
}

/* Hands a piece that has come in order to the machine, and keeps it for the journal. */
static void transfer_take(struct engine *engine, struct decree_value *piece)
{
    struct engine_transfer *transfer = &engine->transfer;
    int error = engine_loader_add(&engine->loader, engine->paxos, &engine->machine, piece->data,
                                  piece->size);

    if (error != 0) {
        if (engine->hooks.on_transfer != NULL)
            engine->hooks.on_transfer(engine->hooks.context, transfer->from, 0, transfer->received,
                                      error);
        engine_transfer_abandon(engine);
        return;
    }
    assert(transfer->queue_count < TRANSFER_PIECES_MAX);
    transfer->queue[(transfer->queue_first + transfer->queue_count++) % TRANSFER_PIECES_MAX] =
        decree_value_ref(piece);
    transfer->received += piece->size;
    transfer->moved_ns = engine->now_ns;
    if (transfer->received >= transfer->asked)
        transfer_adapt(engine);
}

/* The first piece of a checkpoint: is it of use? */
static bool transfer_begin(struct engine *engine, const struct decree_message *message,
                           struct decree_value *piece)
{
    struct engine_transfer *transfer = &engine->transfer;
    struct journal *journal = engine->journal;

    if (engine_transfer_is_moving(engine) || transfer->durable)
        return false;
    engine_transfer_abandon(engine);
    if (engine_loader_peek(engine->paxos, piece->data, piece->size) <= engine->applied)
        return false;
    if (!engine_can_load(engine)) {
        abilities_report_rarely(engine, ENGINE_NEEDS_LOAD, message->from);
        return false;
    }
    engine_checkpoint_abandon(engine);
    journal->ops->permit_checkpoints(journal); /* the peer has one, so all members know them */
    *transfer = (struct engine_transfer){.from = message->from,
                                         .digest = message->round,
                                         .bytes = message->slot,
                                         .asked = piece->size,
                                         .asked_ns = engine->now_ns,
                                         .window = 1};
    if (engine->hooks.on_transfer_begin != NULL)
        engine->hooks.on_transfer_begin(engine->hooks.context, transfer->from, transfer->bytes);
    return true;
}

static void transfer_on_piece(struct engine *engine, const struct decree_message *message)
{
    struct engine_transfer *transfer = &engine->transfer;
    struct decree_value *piece = message->pvalue_count == 1 ? message->pvalues[0].command.value
                                                            : NULL;
    bool known;

    if (piece == NULL || piece->size == 0 || piece->size > PIECE_BYTES ||
        message->last + piece->size > message->slot)
        return;
    known = transfer->from != 0 && transfer->digest == message->round;
    if (!known && (message->last != 0 || !transfer_begin(engine, message, piece)))
        return;
    if (known && message->from != transfer->from && !engine_transfer_is_moving(engine)) {
        transfer->from = message->from; /* the sender is silent, and this peer has the same bytes */
        transfer->asked = transfer->received;
        transfer_ask(engine);
    }
    if (message->last != transfer->received || transfer->queue_count == TRANSFER_PIECES_MAX)
        return;                     /* out of order, a copy, or no room: it is asked for again */
    transfer->from = message->from; /* equal checkpoints may come from anyone */
    transfer_take(engine, piece);
}

void engine_transfer_on_message(struct engine *engine, const struct decree_message *message)
{
    if (message->to != engine->self || (engine->peers & engine_member_bit(message->from)) == 0)
        return;
    if (message->type == DECREE_CHECKPOINT_ASK)
        transfer_on_ask(engine, message);
    else
        transfer_on_piece(engine, message);
}

/* ---- to the journal, and the end ---- */

static void transfer_write(struct engine *engine)
{
    struct engine_transfer *transfer = &engine->transfer;
    struct decree_value *piece = transfer->queue[transfer->queue_first % TRANSFER_PIECES_MAX];

    transfer->queue_first++;
    transfer->queue_count--;
    engine->checkpoint.writing = true;
    engine->journal->ops->write_checkpoint(engine->journal, piece, !transfer->begun);
    transfer->begun = true;
    decree_value_unref(piece);
}

/* All pieces are written: the machine changes over, and the checkpoint gets its name. */
static void transfer_accept(struct engine *engine)
{
    struct engine_transfer *transfer = &engine->transfer;
    int error;

    if (engine->loader.slot <= engine->applied) {
        engine_transfer_abandon(engine); /* the missing slots have come otherwise */
        return;
    }
    paxos_look_for_twin(engine->paxos, engine->loader.saved, engine->loader.saved_size);
    marks_check_twin(engine);
    error = engine->loader.slot <= engine->machine_slot
                ? 0
                : engine_loader_accept(&engine->loader, &engine->machine);
    if (error != 0) {
        if (engine->hooks.on_transfer != NULL)
            engine->hooks.on_transfer(engine->hooks.context, transfer->from, 0, transfer->received,
                                      error);
        engine_transfer_abandon(engine);
        return;
    }
    transfer->accepted = true;
    if (engine->machine_slot < engine->loader.slot)
        engine->machine_slot = engine->loader.slot;
    engine->saved_bytes = 0;
    engine->checkpoint.writing = true;
    engine->journal->ops->finish_checkpoint(engine->journal, 0, 0);
}

/* The core continues after the slot of the checkpoint. */
static void transfer_complete(struct engine *engine)
{
    struct engine_transfer *transfer = &engine->transfer;
    struct decree_event event = {.type = DECREE_EVENT_LOAD};
    decree_slot slot = engine->loader.slot;
    int error;

    event.u.load.data = engine->loader.saved;
    event.u.load.size = engine->loader.saved_size;
    error = engine_step(engine, &event);
    transfer->waits = error == DECREE_FULL;
    if (transfer->waits)
        return;
    if (error == 0) {
        engine->applied = slot;
        engine->has_checkpoint = true;
        members_on_load(engine);
        compare_on_load(engine);
        engine_lose_dropped(engine);
    }
    if (engine->hooks.on_transfer != NULL)
        engine->hooks.on_transfer(engine->hooks.context, transfer->from, slot, transfer->received,
                                  error == DECREE_MISUSE ? 0 : error);
    engine->counters.transfers++;
    engine_transfer_abandon(engine);
}

void engine_transfer_written(struct engine *engine, uint64_t bytes, int error)
{
    struct engine_transfer *transfer = &engine->transfer;

    transfer->moved_ns = engine->now_ns;
    if (error != 0)
        engine_transfer_abandon(engine); /* the disk is full, say; a peer offers it again */
    else if (transfer->accepted && bytes > 0)
        transfer->durable = true;
}

decree_node_id engine_transfer_progress(const struct engine *engine, uint64_t *ret_received,
                                        uint64_t *ret_bytes)
{
    *ret_received = engine->transfer.received;
    *ret_bytes = engine->transfer.bytes;
    return engine->transfer.from;
}

uint64_t engine_transfer_wake_at(const struct engine *engine)
{
    const struct engine_transfer *transfer = &engine->transfer;

    if (transfer->from == 0 || transfer->waits || (transfer->accepted && !transfer->durable))
        return UINT64_MAX;
    if (transfer->durable || (!engine->checkpoint.writing && transfer->queue_count > 0) ||
        (!engine->checkpoint.writing && transfer->received == transfer->bytes))
        return engine->now_ns;
    if (transfer->received == transfer->bytes || transfer->queue_count == TRANSFER_PIECES_MAX)
        return UINT64_MAX; /* the journal is writing */
    return transfer->asked_ns + RETRY_NS;
}

void engine_transfer_turn(struct engine *engine)
{
    struct engine_transfer *transfer = &engine->transfer;

    if (transfer->from == 0)
        return;
    if (transfer->durable) {
        transfer_complete(engine);
        return;
    }
    if (transfer->accepted)
        return;
    if (engine->now_ns - transfer->moved_ns > GIVE_UP_NS) {
        engine_transfer_abandon(engine);
        return;
    }
    if (!engine->checkpoint.writing && transfer->queue_count > 0)
        transfer_write(engine);
    else if (!engine->checkpoint.writing && transfer->received == transfer->bytes)
        transfer_accept(engine);
    if (transfer->from == 0 || transfer->received == transfer->bytes)
        return;
    if (engine->now_ns - transfer->asked_ns >= RETRY_NS)
        transfer->asked = transfer->received;
    if (transfer->asked <= transfer->received + transfer->window * PIECE_BYTES / 2)
        transfer_ask(engine);
}
