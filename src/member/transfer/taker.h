/* SPDX-License-Identifier: MIT */
/* taker.h -- implements the receiver of a state transfer. It gets a peer's state as a stream, for a machine with
 * local checkpoints (machine_exchange.h).
 *
 *     this member                                  a peer; see giver.h
 *     catch_up (slot) ---------------------------> its journal no longer has the slot
 *     <------------------------------------------- offer
 *     request (the machine's hint) --------------> saves its core, and begins the machine's stream
 *     <------------------------------------------- piece 0: the sum of commands, and the core's part
 *     ask (has all before i, has room up to k) --> makes these pieces
 *     <------------------------------------------- piece ..., the last piece
 *     stop -------------------------------------->
 *
 * Then the machine checks the new state and switches to it. The saver writes a local checkpoint from piece 0 and from
 * this machine. When that checkpoint has its final name, the core continues after its slot. So a crash finds the old
 * checkpoint with the journal that belongs to it, or the new one. In between, decisions that the state contains are
 * not applied again.
 *
 * A machine may be ahead of the peer, because it switched before a crash, or has replayed a journal up to its damage.
 * It then keeps its state, and the checkpoint names both slots (loader.h). Waiting for a peer that is further ahead
 * could last for ever, because the others may need this member's vote to get there.
 *
 * A peer may answer the same request twice, at different slots. So it gives each attempt its own number, called
 * `making`, and pieces of two attempts are never mixed. If the machine refuses a stream, the next request asks for
 * the whole state.
 */
#ifndef DECREE_MEMBER_TAKER_H
#define DECREE_MEMBER_TAKER_H

#include "loader.h"
#include "peers.h"

enum taker_state {
    TAKER_NONE = 0,
    TAKER_ASKING, /* The request is sent, and the first piece has not come yet. */
    TAKER_TAKING,
    TAKER_FINISHING,
    /* The state is complete. The engine calls taker_accept() or taker_abandon(). */
    TAKER_READY,
    TAKER_SWITCHING,
    /* The engine now writes a checkpoint of the new state, and then calls taker_on_saved(). */
    TAKER_SAVING,
    /* The checkpoint is durable. The engine moves the Paxos core to it, and calls
     * taker_on_followed(). */
    TAKER_DURABLE,
    /* The checkpoint is durable, but the Paxos core cannot move to it until the journal has written
     * more. */
    TAKER_WAITING
};

enum taker_need { TAKER_NEEDS_SLOTS = 1, TAKER_NEEDS_STATE, TAKER_NEEDS_PART };

struct taking { /* a state that is being received */
    enum taker_state state;
    enum taker_need need;
    decree_node_id from;
    void *take; /* the machine's handle for it; NULL once it has ended */
    uint64_t request, making;
    decree_slot least; /* a state of an earlier slot is of no use */
    uint64_t bytes, estimate;
    /* These are indexes of the stream's pieces. The machine has consumed all pieces before `taken`.
     * All before `received` have arrived, and all before `limit` were requested. `end` is 0 until
     * the last piece has arrived. */
    uint64_t taken, received, limit, end;
    size_t offset; /* The machine has consumed this many bytes of the next piece. */
    struct decree_value *pieces[STREAM_PIECES_MAX];
    uint32_t window, doublings;
    /* These measure how long one window of pieces takes to arrive, which is called a round. The
     * window adapts to that time. */
    uint64_t round_end, round_ns, quickest_ns;
    uint64_t heard_ns, again_ns, next_ns;
    /* The time of the first offer of a state since the present sender fell silent, or 0. */
    uint64_t rival_ns;
    struct exchange_hint hint;
};

struct taker {
    const struct view *view;
    struct effects *out;
    const struct peers *peers;
    const struct decree_machine *machine;
    const struct machine_exchange *exchange;
    const struct decree_paxos *paxos;
    struct loader *loader;

    uint64_t requests;
    /* The index of the peer that was last asked for lost data. */
    uint32_t turn;
    /* The last stream has failed, so the next request asks for the whole state. */
    bool wants_all;
    struct taking taking;
};

/* Returns true while a state is on its way, so that this node need not ask for slots. */
bool taker_is_moving(const struct taker *taker);

/* Call this when a peer offers its state, in any form. Returns true if the offer may be accepted:
 * there is no stream, or a stalled one was given up for it. */
bool taker_yields(struct taker *taker, decree_node_id from);

/* Call these two only while no state is being received. taker_begin() asks a peer for its state.
 * taker_look_for_losses() asks a peer for data that the machine has lost; call it once in each
 * heartbeat. */
void taker_begin(struct taker *taker, decree_node_id from, enum taker_need need);
void taker_look_for_losses(struct taker *taker, bool may_replace);

/* Works like taker_begin(), but asks for a whole state that contains this member's. Returns the
 * number of the request. */
uint64_t taker_begin_whole(struct taker *taker, decree_node_id from);

/* Handles a piece or another message from the sender. `bytes` is the encoded message. */
void taker_on_message(struct taker *taker, decree_node_id from,
                      const struct stream_message *message, struct decree_value *bytes);

/* These advance the transfer, and return when it needs its next turn. Call them only during a
 * transfer. taker_turn() returns true if the machine has just switched to the received state. */
bool taker_turn(struct taker *taker);
uint64_t taker_wake_at(const struct taker *taker);
void taker_accept(struct taker *taker);
void taker_on_saved(struct taker *taker);
void taker_on_followed(struct taker *taker, int error);

/* Completes a switch of the state that is under way, or abandons a stream that new commands would
 * make useless. Call this before decisions are applied. Returns true if the machine has just
 * switched. */
bool taker_make_way(struct taker *taker);

/* Abandons the stream, if there is one. While the machine is switching, this is allowed only when
 * the engine closes. */
void taker_abandon(struct taker *taker);

#endif
