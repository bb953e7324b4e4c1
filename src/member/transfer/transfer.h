/* SPDX-License-Identifier: MIT */
/* transfer.h -- fetches a peer's checkpoint. A member needs this if it was away so long that the
 * peers' journals no longer have the slots that it lacks.
 *
 *     this member                              a peer, not only the leader
 *     catch_up (slot) ------------------------> its journal no longer has the slot
 *     <------------------------- checkpoint (the first piece)
 *     checkpoint_ask (some pieces) -----------> reads them from its latest checkpoint
 *     <------------------------- checkpoint ...
 *
 * Each piece is written to a checkpoint file of this member. It also goes to the state machine,
 * which builds the new state beside the present one. When all pieces have arrived:
 *
 *  1. The machine switches to the new state.
 *  2. The checkpoint file gets its final name. Only this step makes the transfer durable.
 *  3. The Paxos core continues after the checkpoint's slot.
 *
 * A crash before step 2 leaves the old state, and a crash after it the new one. Between steps 1
 * and 3 the machine is ahead of the core, and decisions that its state already contains are not
 * applied again (engine.c).
 *
 * The number of pieces under way adapts to the link. After a broken connection, the transfer
 * resumes where it stopped. If the sender falls silent, a peer with an identical checkpoint can
 * continue the transfer. A peer that offers a different checkpoint then begins a new transfer.
 */
#ifndef DECREE_MEMBER_TRANSFER_H
#define DECREE_MEMBER_TRANSFER_H

#include "loader.h"
#include "part.h"

/* The limit for the window of requested pieces, and also for the queue of pieces that wait for the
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
    /* The Paxos core must still load the checkpoint. It has no room for that until the journal
     * has written more. */
    bool waits;
};

/* Returns true if the piece is the first of a checkpoint that this node can use. In that case it
 * also abandons a stalled transfer. The engine then calls transfer_begin(), provided that the
 * node can load checkpoints. */
bool transfer_wants(struct transfer *transfer, const struct journal_piece *piece);
void transfer_begin(struct transfer *transfer, decree_node_id from,
                    const struct journal_piece *piece);

/* Handles a piece of a peer's checkpoint, including the first one. */
void transfer_on_piece(struct transfer *transfer, decree_node_id from,
                       const struct journal_piece *piece);

/* Call this when the journal has written a piece of the transfer, or finished its checkpoint. */
void transfer_on_written(struct transfer *transfer, uint64_t bytes, int error);

/* Call these four only during a transfer. transfer_turn() returns true when all pieces are
 * written. The engine then calls transfer_accept(), which switches the machine to the new state,
 * and returns false if that fails. The engine checks that state, and finishes the checkpoint. Once
 * that is durable, the engine moves the Paxos core to the checkpoint's slot, and
 * passes the result to transfer_on_followed(). */
bool transfer_turn(struct transfer *transfer);
bool transfer_accept(struct transfer *transfer);
void transfer_on_followed(struct transfer *transfer, int error);
uint64_t transfer_wake_at(const struct transfer *transfer);

/* Returns true while pieces arrive, so that this node need not ask for slots. */
bool transfer_is_moving(const struct transfer *transfer);

/* Abandons the transfer, if there is one. */
void transfer_abandon(struct transfer *transfer);

#endif
