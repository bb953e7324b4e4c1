/* SPDX-License-Identifier: MIT */
/* state_sender.h -- implements the sender of a state transfer. It streams the machine's state
 * (machine_exchange.h) to peers. state_receiver.h has a diagram of the messages.
 *
 * The machine makes each piece once, and only when the peer has room for it. The sender keeps a
 * piece until the peer has confirmed it, so a stream can continue after a broken connection. The
 * machine may have to keep old data while a stream exists. Therefore a stream is ended when its
 * peer has restarted, or has been silent for 30 seconds.
 *
 * After the transfer, the peer needs the slots that were decided meanwhile. So the journal keeps
 * old records, up to the size of the stream, until the peer has caught up or falls silent. That
 * amount is enough if the link carries bytes faster than the journal grows.
 */
#ifndef DECREE_MEMBER_STATE_SENDER_H
#define DECREE_MEMBER_STATE_SENDER_H

#include "loader.h"
#include "peers.h"

struct outgoing_stream;

struct state_sender {
    const struct view *view;
    struct effects *out;
    const struct peers *peers;
    const struct machine_exchange *exchange;

    /* The index is the peer's seat (roster.h) minus 1. An entry is NULL if it has no transfer. */
    struct outgoing_stream *streams[DECREE_MEMBERS_MAX];
    uint32_t count;
    uint64_t makings; /* the number of streams begun so far */
};

struct state_source { /* what the sender needs to begin a stream now */
    struct head_parts head;
    bool is_whole; /* the machine has the state of the applied slot */
};

/* Handles STREAM_REQUEST, STREAM_ASK and STREAM_STOP. */
void state_sender_on_message(struct state_sender *sender, decree_node_id from,
                             const struct stream_message *message);

/* Does the next short step of the state transfer in streams[index], if there is one. */
void state_sender_turn(struct state_sender *sender, uint32_t index,
                       const struct state_source *state);
uint64_t state_sender_wake_at(const struct state_sender *sender);

/* Returns how many bytes of records from before its checkpoint the journal should keep, so that the
 * peers can catch up after their transfers. */
uint64_t state_sender_tail_bytes(const struct state_sender *sender);

void state_sender_release(struct state_sender *sender);

#endif
