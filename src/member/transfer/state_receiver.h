/* SPDX-License-Identifier: MIT */
/* state_receiver.h -- implements the receiver of a state transfer. A member needs one if it lacks slots
 * that its peers have already cut from their journals. The state comes as a stream of pieces.
 *
 * A MACHINE WITH LOCAL CHECKPOINTS makes the stream on demand (machine_exchange.h).
 *
 *     this member                                  a peer; see state_sender.h
 *     catch_up (slot) ---------------------------> its journal no longer has the slot
 *     <------------------------------------------- offer
 *     request (the machine's hint) --------------> saves its core, and begins the machine's stream
 *     <------------------------------------------- piece 0: the head (loader.h); an annex may fill more
 *     ask (has all before i, has room up to k) --> makes these pieces
 *     <------------------------------------------- piece ..., the last piece
 *     stop -------------------------------------->
 *
 * When all pieces have arrived:
 *
 *  1. The machine checks the new state, and switches to it.
 *  2. The saver writes a local checkpoint, from the head and the machine's new state.
 *  3. Once the checkpoint has its final name, the Paxos core continues after the checkpoint's slot.
 *
 * So a crash leaves either the old checkpoint with its journal, or the new checkpoint. Between
 * steps 1 and 3 the machine is ahead of the core, and decisions that its state already contains
 * are not applied again.
 *
 * This member's machine may be ahead of the peer's. That happens if it switched just before a
 * crash, or has replayed a damaged journal up to the damage. The machine then keeps its state, and
 * the checkpoint records both the machine's slot and the core's (loader.h). The member does not
 * wait for a peer that is further ahead, because the others may need its vote to get further.
 *
 * A peer may answer the same request twice, with states of different slots. So the peer gives each
 * stream a number, called `making`, and the receiver never mixes pieces with different numbers. If
 * the machine refuses a stream, the next request asks for the whole state.
 *
 * FOR ANY OTHER MACHINE, the stream is the file of the peer's latest checkpoint, and its first piece is
 * the offer. Each piece goes to the machine's load functions, and to a checkpoint file of this member.
 * So step 2 only completes that file. `making` is the file's checksum, so any peer with an equal file
 * can continue the stream.
 */
#ifndef DECREE_MEMBER_STATE_RECEIVER_H
#define DECREE_MEMBER_STATE_RECEIVER_H

#include "backlog.h"
#include "loader.h"
#include "peers.h"

enum receiver_phase {
    RECEIVER_NONE = 0,
    RECEIVER_ASKING, /* The request is sent, and the head is not complete yet. */
    RECEIVER_RECEIVING,
    RECEIVER_FINISHING,
    /* The state is complete. The engine calls state_receiver_accept() or state_receiver_abandon(). */
    RECEIVER_READY,
    RECEIVER_SWITCHING,
    /* The engine now writes or completes a checkpoint of the new state, and then calls
     * state_receiver_on_saved(). */
    RECEIVER_SAVING,
    /* The checkpoint is durable. The engine moves the Paxos core to it, and calls
     * state_receiver_on_followed(). */
    RECEIVER_DURABLE,
    /* The checkpoint is durable, but the Paxos core cannot move to it until the journal has written
     * more. */
    RECEIVER_WAITING
};

enum receiver_need { RECEIVER_NEEDS_SLOTS = 1, RECEIVER_NEEDS_STATE, RECEIVER_NEEDS_PART };

struct incoming_stream { /* a state that is being received */
    enum receiver_phase state;
    enum receiver_need need;
    bool is_checkpoint; /* The stream is a checkpoint's file, and `take` is NULL. */
    decree_node_id from;
    void *take; /* the result of take_begin(); NULL after take_end() */
    uint64_t request, making;
    /* The lowest slot that the received state must include. An older state is of no use. */
    decree_slot least;
    uint64_t bytes, estimate;
    /* These are indexes of the stream's pieces. The machine has consumed all pieces before `taken`.
     * All before `received` have arrived, and all before `limit` were requested. `end` is the total
     * number of pieces, or 0 until the last piece has arrived. */
    uint64_t taken, received, limit, end;
    size_t offset; /* The machine has consumed this many bytes of the next piece. */
    struct decree_value *pieces[STREAM_PIECES_MAX];
    uint32_t window, doublings;
    /* A round is the time in which one window of pieces arrives, and the window adapts to that
     * time. The present round began at round_ns, and ends when `received` reaches round_end.
     * quickest_ns is the length of the shortest round so far. */
    uint64_t round_end, round_ns, quickest_ns;
    uint64_t heard_ns, again_ns, next_ns;
    /* The time of the first offer of a state since this transfer stalled, or 0. An offer that comes
     * an election timeout later ends the stalled transfer. */
    uint64_t rival_ns;
    struct exchange_hint hint;
    /* The commands that were passed to the machine's take_spare(). The machine only borrows them,
     * so this array holds a reference on each. */
    struct decree_value **spares;
    size_t spare_count, spare_capacity;
};

struct state_receiver {
    const struct view *view;
    struct effects *out;
    const struct peers *peers;
    const struct decree_machine *machine;
    const struct machine_exchange *exchange;
    const struct decree_paxos *paxos;
    const struct backlog *backlog;
    struct loader *loader;

    uint64_t requests;
    /* The index of the peer that was last asked for lost data. */
    uint32_t turn;
    /* The last stream has failed, so the next request asks for the whole state. */
    bool wants_all;
    struct incoming_stream incoming;
};

/* Returns true while a peer's state is arriving, so that this node need not ask for slots. */
bool state_receiver_is_moving(const struct state_receiver *receiver);

/* Call this when a peer offers its state. Returns true if the offer may be accepted. That is so if
 * no stream is under way, or if this call has abandoned a stalled one. */
bool state_receiver_yields(struct state_receiver *receiver, decree_node_id from);

/* Call these two only while no state is being received. state_receiver_begin() asks a peer for its state.
 * state_receiver_look_for_losses() asks a peer for data that the machine has lost; call it once in each
 * heartbeat. */
void state_receiver_begin(struct state_receiver *receiver, decree_node_id from,
                          enum receiver_need need);
void state_receiver_look_for_losses(struct state_receiver *receiver, bool may_replace);

/* Works like state_receiver_begin(), but asks for a whole state that is at least as recent as this
 * member's. Returns the number of the request. */
uint64_t state_receiver_begin_whole(struct state_receiver *receiver, decree_node_id from);

/* Works like state_receiver_begin(), for the first piece of a checkpoint of this slot. Pass that
 * piece to state_receiver_on_message() afterwards. */
void state_receiver_begin_checkpoint(struct state_receiver *receiver, decree_node_id from,
                                     const struct stream_message *first, decree_slot slot);

/* Returns true if the message belongs to the stream that is being received. */
bool state_receiver_knows(const struct state_receiver *receiver, decree_node_id from,
                          const struct stream_message *message);

/* Handles a piece or another message from the sender. `bytes` is the encoded message. */
void state_receiver_on_message(struct state_receiver *receiver, decree_node_id from,
                               const struct stream_message *message, struct decree_value *bytes);

/* state_receiver_turn() advances the transfer, and returns true if the machine has just switched to the
 * received state. state_receiver_wake_at() returns when the next turn is due. Call these functions only
 * during a transfer. */
bool state_receiver_turn(struct state_receiver *receiver);
uint64_t state_receiver_wake_at(const struct state_receiver *receiver);
void state_receiver_accept(struct state_receiver *receiver);
/* For a checkpoint, the engine also reports each earlier write of the journal. */
void state_receiver_on_written(struct state_receiver *receiver, int error);
void state_receiver_on_saved(struct state_receiver *receiver);
void state_receiver_on_followed(struct state_receiver *receiver, int error);

/* Call this before decisions are applied. If the machine is switching to a received state, this
 * completes the switch, and returns true. If a stream is still arriving, this abandons it,
 * because new commands would make it useless. */
bool state_receiver_make_way(struct state_receiver *receiver);

/* Abandons the stream, if there is one. While the machine is switching, this is allowed only when
 * the engine closes. */
void state_receiver_abandon(struct state_receiver *receiver);

#endif
