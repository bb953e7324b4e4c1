/* SPDX-License-Identifier: MIT */
/* transfer.h -- fetches a peer's checkpoint, for a member that was away so long that the journals
 * no longer have the slots that it lacks.
 *
 *     this member                              a peer, not only the leader
 *     catch_up (slot) ------------------------> its journal no longer has the slot
 *     <------------------------- checkpoint (the first piece)
 *     checkpoint_ask (some pieces) -----------> reads them from its latest checkpoint
 *     <------------------------- checkpoint ...
 *
 * Each piece goes to the state machine, which builds the new state beside the present one, and to a
 * checkpoint of this member's own. When all have come, the machine switches to the new state, the
 * checkpoint gets its final name, which is the one durable step, and the core continues after its slot.
 *
 * The number of pieces under way adapts to the link. After a break the transfer resumes where it
 * stopped. If the sender falls silent, a peer with an equal checkpoint continues the transfer. An offer
 * of another checkpoint begins a new one.
 *
 * A crash before the checkpoint has its name leaves the old state, a crash after it the new one. In
 * between, the machine may have the new state and the core the old one: then decisions that the state
 * contains are not applied again (engine.c).
 */
#ifndef DECREE_MEMBER_TRANSFER_H
#define DECREE_MEMBER_TRANSFER_H

#include "loader.h"
#include "part.h"

/* This limits both the window of requested pieces and the queue of those that wait for the
 * journal. */
#define TRANSFER_PIECES_MAX 16u

struct transfer {
    const struct view *view;
    struct effects *out;
    const struct decree_machine *machine;
    const struct decree_paxos *paxos;
    struct loader *loader;

    decree_node_id from;    /* 0: no transfer */
    uint64_t digest, bytes; /* these identify the peer's checkpoint */
    /* All bytes before `received` have arrived, and all before `asked` were requested. */
    uint64_t received, asked;
    uint64_t moved_ns, asked_ns;
    uint32_t window; /* At most this many pieces are requested at once. */
    /* These pieces have arrived, and wait for the journal. */
    struct decree_value *queue[TRANSFER_PIECES_MAX];
    uint32_t queue_first, queue_count;
    bool begun;    /* the journal has the first piece */
    bool accepted; /* the machine has the new state */
    /* The checkpoint's file is complete and renamed. The Paxos core must now continue after its
     * slot. */
    bool durable;
    /* The core must load the checkpoint, but is full until the journal has written more. */
    bool waits;
};

/* Returns true if the piece is the first of a checkpoint that this node can use. A stalled transfer
 * is then abandoned. The engine calls transfer_begin() next, if the node can load checkpoints. */
bool transfer_wants(struct transfer *transfer, const struct journal_piece *piece);
void transfer_begin(struct transfer *transfer, decree_node_id from,
                    const struct journal_piece *piece);

/* Handles a piece of a peer's checkpoint, including the first one. */
void transfer_on_piece(struct transfer *transfer, decree_node_id from,
                       const struct journal_piece *piece);

/* Call this when the journal has written a piece of the transfer, or finished its checkpoint. */
void transfer_on_written(struct transfer *transfer, uint64_t bytes, int error);

/* Call these four only during a transfer. When transfer_turn() returns true, all pieces are
 * written, and the engine calls transfer_accept(). That switches the machine to the new state, or
 * returns false. Once the checkpoint is durable, the engine moves the core to it, and passes the
 * result of that step to transfer_on_followed(). */
bool transfer_turn(struct transfer *transfer);
bool transfer_accept(struct transfer *transfer);
void transfer_on_followed(struct transfer *transfer, int error);
uint64_t transfer_wake_at(const struct transfer *transfer);

/* Returns true while pieces arrive, so that this node need not ask for slots. */
bool transfer_is_moving(const struct transfer *transfer);

/* Abandons the transfer, if there is one. */
void transfer_abandon(struct transfer *transfer);

#endif
