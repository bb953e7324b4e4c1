/* SPDX-License-Identifier: MIT */
/* engine_transfer.h -- a member that was away for long gets a peer's checkpoint, because the journals
 * no longer have the slots that it lacks.
 *
 *     this member                              a peer, not only the leader
 *     catch_up (slot) ------------------------> its journal no longer has the slot
 *     <------------------------- checkpoint (the first piece)
 *     checkpoint_ask (some pieces) -----------> reads them from its latest checkpoint
 *     <------------------------- checkpoint ...
 *
 * Each piece goes to the state machine, which builds the new state beside the present one, and to a
 * checkpoint of this member's own. When all have come, the machine changes over, the checkpoint gets its
 * name, which is the one durable step, and the core continues after its slot.
 *
 * The number of pieces under way adapts to the link. After a break the transfer goes on where it was. If
 * the sender falls silent, a peer with an equal checkpoint continues the transfer. An offer of another
 * checkpoint begins a new one.
 *
 * Only the files of the engine include it.
 */
#ifndef DECREE_NODE_ENGINE_TRANSFER_H
#define DECREE_NODE_ENGINE_TRANSFER_H

#include "engine.h"

#define TRANSFER_PIECES_MAX 16u

struct engine_transfer {
    decree_node_id from;      /* 0: no transfer */
    uint64_t digest, bytes;   /* of the peer's checkpoint */
    uint64_t received, asked; /* offsets: all before them has come, or was asked for */
    uint64_t moved_ns, asked_ns;
    uint32_t window;                                 /* pieces under way at most */
    struct decree_value *queue[TRANSFER_PIECES_MAX]; /* have come, and wait for the journal */
    uint32_t queue_first, queue_count;
    bool begun;    /* the journal has the first piece */
    bool accepted; /* the machine has the new state */
    bool durable;  /* the checkpoint has its name; the core must follow */
    bool waits;    /* the core must follow, but is full until the journal has written more */
};

/* A message of one of the two types above. */
void engine_transfer_on_message(struct engine *engine, const struct decree_message *message);

/* This node's journal no longer has the slots that a peer wants. */
void engine_transfer_offer(struct engine *engine, decree_node_id to);

/* The same for a peer that lacks the state before the first slot: writes a checkpoint if there is none. */
void engine_transfer_offer_base(struct engine *engine, decree_node_id to);

/* The journal has read a piece for a peer. */
void engine_transfer_send(struct engine *engine, decree_node_id to,
                          const struct journal_piece *piece);

/* The journal has carried out an order of the transfer. */
void engine_transfer_written(struct engine *engine, uint64_t bytes, int error);

/* The end of a turn. */
void engine_transfer_turn(struct engine *engine);
uint64_t engine_transfer_wake_at(const struct engine *engine);

/* Returns true while pieces arrive, so that this node need not ask for slots. */
bool engine_transfer_is_moving(const struct engine *engine);

/* Gives up, if there is a transfer. */
void engine_transfer_abandon(struct engine *engine);

#endif
