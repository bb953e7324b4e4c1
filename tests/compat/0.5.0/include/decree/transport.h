/* SPDX-License-Identifier: MIT */
/* transport.h -- a transport of your own: nodes can use any medium that moves bytes.
 *
 *     static void send_frame(void *context, decree_node_id to, const uint8_t *frame, size_t size)
 *     {
 *         sendto(socket, frame, size, MSG_DONTWAIT, address_of[to], ...);
 *     }
 *
 *     struct decree_transport_options how = {.send = send_frame, .frame_bytes_max = 60000};
 *     decree_transport_new(&transport, &how);
 *     struct decree_node_options options = {.transport = transport, .cluster = "n1,n2,n3", ...};
 *     decree_node_open(&node, &options, NULL);
 *
 *     for (;;) {                                       // in your own thread
 *         size = recv(socket, frame, sizeof(frame), 0);
 *         decree_transport_deliver(transport, frame, size);
 *     }
 *
 * The node passes frames to send, each with the id of a member (1, 2, ... in the order of the
 * cluster). Your program carries each frame, whole, to that member and passes it to the member's
 * transport. Frames may be lost, delayed, duplicated, reordered or damaged. They contain the
 * cluster, sender, receiver and a checksum, and a transport drops and counts all bytes that are not
 * a frame for its node. So a program may deliver any bytes, even from strangers. But a frame does
 * not prove its sender: on a medium that attackers can reach, your program has to keep them out.
 *
 * The members of the cluster can change (node.h) only after decree_transport_allow_any_id().
 *
 * A transport serves one node at a time. Free it after the node is closed.
 */
#ifndef DECREE_TRANSPORT_H
#define DECREE_TRANSPORT_H

#include <decree/paxos.h>

#ifdef __cplusplus
extern "C" {
#endif

#define DECREE_FRAME_BYTES_MIN 256u

struct decree_transport;

struct decree_transport_options {
    /* Sends one frame to a member, which is never the node itself. Called on the node's loop
     * thread, so it must not block: drop a frame that cannot be sent at once. frame is valid during
     * the call. Never called after decree_node_close() has returned. */
    void (*send)(void *context, decree_node_id to, const uint8_t *frame, size_t size);
    void *context;
    uint32_t frame_bytes_max; /* of one frame; longer messages are split; at least
                                 DECREE_FRAME_BYTES_MIN; default 1 MiB */
};

struct decree_transport_counters {
    uint64_t frames_sent, frames_received;
    uint64_t garbage; /* received bytes that are not a frame, or a damaged or incomplete one */
    /* Frames of another cluster, from an id that is not allowed, for another node, or before a
     * node is open. */
    uint64_t foreign;
    /* Frames without room or memory, oldest first; messages too long to send, or incomplete. */
    uint64_t dropped;
};

/* Creates a transport and copies options. Errors: INVALID, NOMEM. */
int decree_transport_new(struct decree_transport **ret_transport,
                         const struct decree_transport_options *options);

/* Lets the transport carry frames of members that were added later. Call this at all members, before
 * the node opens. send then receives any id up to 2^31 - 1, even one that only a stray frame has
 * named, because a node answers strangers: it drops frames for ids that the program does not know.
 * Without this call, send receives only the ids of the option cluster. */
void decree_transport_allow_any_id(struct decree_transport *transport);

/* Passes a received frame to the node, and copies it. Any thread may call this at any time between
 * decree_transport_new() and decree_transport_free(), even from send. */
void decree_transport_deliver(struct decree_transport *transport, const uint8_t *frame,
                              size_t size);

/* An optional hint that this member is not reachable, because its process has ended. An election
 * then starts sooner. Any thread may call this. */
void decree_transport_unreachable(struct decree_transport *transport, decree_node_id member);

/* Returns the id of the node that uses the transport, or 0 without a node. Any thread may call
 * this. */
decree_node_id decree_transport_address(struct decree_transport *transport);

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow" /* in C++, the function hides its struct */

/* Copies the counters. Any thread may call this. */
void decree_transport_counters(struct decree_transport *transport,
                               struct decree_transport_counters *ret_counters);

#pragma GCC diagnostic pop

/* Frees the transport. First close the node, and stop all threads that deliver. NULL is allowed. */
void decree_transport_free(struct decree_transport *transport);

#ifdef __cplusplus
}
#endif

#endif
