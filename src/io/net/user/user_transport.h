/* SPDX-License-Identifier: MIT */
/* user_transport.h -- a transport in which the user's program carries the frames between the nodes;
 * see <decree/transport.h>.
 *
 *     loop thread                                              any thread
 *     send:  encode -> queue of the peer
 *     flush: a batch -> frames ---> user's send  . . . . .>  decree_transport_deliver
 *                                                              checks receiver and checksum
 *     sink <- messages <- batch <- frames <-- poll -- inbox <--- copy, wake
 *
 * A batch consists of the messages that one flush sends to a peer: frames of codec.h, end to end. It travels as one
 * frame of user_frame.h, or as several if it is too long. The inbox is bounded by bytes and drops the oldest frames.
 */
#ifndef DECREE_NET_USER_TRANSPORT_H
#define DECREE_NET_USER_TRANSPORT_H

#include <decree/transport.h>

#include "logger.h"
#include "transport.h"

/* This many peers can be tracked at a time. That covers as many links as a transport over sockets
 * has, and some nodes that are not members. */
#define USER_PEERS_MAX (2u * DECREE_MEMBERS_MAX + 16u)

/* Fields that are 0 take their defaults. */
struct user_transport_config {
    decree_node_id self;
    uint32_t member_count; /* the number of founders, whose ids are 1 to member_count */
    uint64_t cluster_id;
    const struct logger *logger; /* may be NULL; borrowed */
    uint64_t inbox_bytes_max;    /* default 80 MiB */
    /* Called when a frame arrives in an empty inbox. It runs on any thread and under the
     * transport's lock, so it must not call the transport. It is not called after close() has
     * returned. */
    void (*wake)(void *context);
    void *wake_context;
    /* May be NULL. close() calls it with the context of `send`, and it may free the transport. */
    void (*detached)(void *context);
};

/* Connects the node to the transport. sink is copied. close() disconnects the node, and calls
 * closed() before it returns. Errors: INVALID if another node is using the transport. */
[[nodiscard]] int user_transport_open(struct transport **ret_transport,
                                      struct decree_transport *user,
                                      const struct user_transport_config *config,
                                      const struct transport_sink *sink);

/* Delivers the messages in the inbox. Returns false if it was empty. Do not call it from inside the
 * sink. */
bool user_transport_poll(struct transport *transport);

/* Returns true if the program has called decree_transport_allow_any_id(). */
bool user_transport_allows_any_id(struct decree_transport *user);

/* Returns the size of the largest frame that the user's program moves. */
uint32_t user_transport_frame_bytes_max(const struct decree_transport *user);

#endif
