/* SPDX-License-Identifier: MIT */
/* transport.h -- the interface through which a node sends messages to the other nodes.
 *
 * An adapter embeds struct transport as its first member. All calls and callbacks happen on the
 * owner's thread. A transport may lose, duplicate, reorder and delay messages, but it never blocks.
 * It limits the bytes in each queue by dropping the oldest messages. It reconnects by itself, with
 * back-off and jitter. It delivers a message only if `from` is a member and `to` is this node.
 */
#ifndef DECREE_PORT_TRANSPORT_H
#define DECREE_PORT_TRANSPORT_H

#include "first_contact.h"
#include "peer_message.h"

/* Returns true for the messages by which a node introduces itself to a peer: the notes, and the urgent
 * bundles of a process with groups. An unknown node may send no others. */
static inline bool peer_message_is_greeting(const struct peer_message *message)
{
    if (message->protocol != PEER_MEMBER)
        return first_contact_is_note(message); /* PROTOCOL_0_6 */
    return member_message_is_note(message->u.member) ||
           peer_message_is(message, MEMBER_URGENT_BUNDLE);
}

struct transport {
    const struct transport_ops *ops;
};

struct transport_ops {
    /* Queues one message for its receiver. Borrows the message for the call; takes references on the
     * values that it keeps. */
    void (*send)(struct transport *transport, const struct peer_message *message);

    /* The node calls this at the end of a turn. It sends the queued messages in as few system calls
     * as possible. */
    void (*flush)(struct transport *transport);

    /* Begins to close the transport. When all its resources are closed, the transport calls
     * closed(context) from the loop, and frees itself. */
    void (*close)(struct transport *transport, void (*closed)(void *context), void *context);

    /* If this is set, the node may also flush between the messages of one turn. Failpoints and
     * traces cannot allow that, because they need a turn's messages together. */
    bool flushes_early;
};

/* The traffic with one peer since the transport opened. Not every transport counts it. */
struct peer_traffic {
    uint64_t bytes_sent, bytes_received;
    bool connected;   /* A message that is sent now leaves at once. */
    bool is_plain;    /* A connection to the peer is open, and has no TLS. */
    uint64_t dropped; /* counts the messages or packets for the peer that were not sent */
};

struct transport_sink {
    void *context;
    /* Delivers a message from a peer. It is borrowed for the call. */
    void (*message)(void *context, const struct peer_message *message);
    /* Reports that the peer's port has just refused a connection. */
    void (*on_unreachable)(void *context, decree_node_id peer);
};

#endif
