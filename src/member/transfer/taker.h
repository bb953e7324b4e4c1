/* SPDX-License-Identifier: MIT */
/* taker.h -- gets a peer's state as a stream, for a machine with local checkpoints (machine_exchange.h).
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
 * Then the machine checks the new state and changes over. The saver writes a local checkpoint from piece 0 and from
 * this machine. When that has its name, the core continues after its slot. So a crash finds the old checkpoint with
 * the journal that belongs to it, or the new one. In between, decisions that the state contains are not applied again.
 *
 * A machine may be further than the peer: it has changed over before a crash, or has replayed a journal up to its
 * damage. It then keeps its state, and the checkpoint names both slots (loader.h). To wait for a peer that is further
 * could last for ever, because the others may need this member's vote to get there.
 *
 * A peer may begin the same request twice, at different slots. So it gives each making a number of its own, and
 * pieces of two makings are never mixed. A refused stream is followed by one without a hint.
 */
#ifndef DECREE_MEMBER_TAKER_H
#define DECREE_MEMBER_TAKER_H

#include "loader.h"
#include "peers.h"

enum taker_state {
    TAKER_NONE = 0,
    TAKER_ASKING, /* piece 0 has not come */
    TAKER_TAKING,
    TAKER_FINISHING,
    TAKER_READY, /* the engine calls taker_accept() or taker_abandon() */
    TAKER_SWITCHING,
    TAKER_SAVING,  /* the engine has the saver write the checkpoint, and calls taker_on_saved() */
    TAKER_DURABLE, /* it lets the core follow, and calls taker_on_followed() */
    TAKER_WAITING  /* the same, but the core is full until the journal has written more */
};

enum taker_need { TAKER_NEEDS_SLOTS = 1, TAKER_NEEDS_STATE, TAKER_NEEDS_PART };

struct taking { /* one stream */
    enum taker_state state;
    enum taker_need need;
    decree_node_id from;
    void *take; /* of the machine; NULL: it has ended */
    uint64_t request, making;
    decree_slot least; /* of use */
    uint64_t bytes, estimate;
    /* Indexes of pieces: all before them are taken, have come, and were asked for. end is 0 until the last has come. */
    uint64_t taken, received, limit, end;
    size_t offset; /* in the next piece: so many bytes are taken */
    struct decree_value *pieces[STREAM_PIECES_MAX];
    uint32_t window, doublings;
    uint64_t round_end, round_ns, quickest_ns; /* a round is the arrival of one window */
    uint64_t heard_ns, again_ns, next_ns;
    uint64_t rival_ns; /* of the first offer since the sender is silent; 0: none */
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
    uint32_t turn;  /* the index of the peer that was asked last for something lost */
    bool wants_all; /* the last stream was refused */
    struct taking taking;
};

/* Returns true while a state is on its way, so that this node need not ask for slots. */
bool taker_is_moving(const struct taker *taker);

/* A peer offers its state, in any form. Returns true if there is no stream, or a stalled one was given up for it. */
bool taker_yields(struct taker *taker, decree_node_id from);

/* These two need that there is no stream. The second is called once in a heartbeat, and asks for what the machine
 * has lost. */
void taker_begin(struct taker *taker, decree_node_id from, enum taker_need need);
void taker_look_for_losses(struct taker *taker, bool may_replace);

/* As taker_begin(), but it asks for a whole state that contains this member's. Returns the number of the request. */
uint64_t taker_begin_whole(struct taker *taker, decree_node_id from);

/* A piece, or word from the sender. bytes are those of the message. */
void taker_on_message(struct taker *taker, decree_node_id from,
                      const struct stream_message *message, struct decree_value *bytes);

/* These need a stream. The turn returns true if the machine has changed over to the loader's slot in it. */
bool taker_turn(struct taker *taker);
uint64_t taker_wake_at(const struct taker *taker);
void taker_accept(struct taker *taker);
void taker_on_saved(struct taker *taker);
void taker_on_followed(struct taker *taker, int error);

/* Decisions are about to be applied. Returns true as the turn does. */
bool taker_make_way(struct taker *taker);

/* Gives up, if there is a stream. While the machine changes over, only for the end of the engine. */
void taker_abandon(struct taker *taker);

#endif
