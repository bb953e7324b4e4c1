/* SPDX-License-Identifier: MIT */
/* memory_hub.h -- the transport for several nodes in one process: queues in memory.
 *
 *     node A, its thread                    hub                     node B, its thread
 *     send: encode  -> outbox -- flush --> [ B's inbox ]  -- poll -->  decode, sink
 *                                              |
 *                                              +-- wake(context) ---->
 *
 * The hub connects the transports that are open on it, and each of them may have its own thread. Nodes must not share
 * values, because reference counts are not atomic. So a message is copied once, into a frame of codec.h, and the values
 * that the receiver gets point into that copy.
 *
 * flush() moves the messages that send() has queued into the inboxes, and calls each receiver's wake(). The receiver's
 * owner then calls memory_transport_poll() on its own thread. In a program with one thread wake() may be NULL, and the
 * owner polls when it wants the messages.
 *
 * An inbox is bounded by bytes, and drops the oldest messages. A message to a node that has no transport on the hub is
 * dropped. The sender's next poll then reports that node as unreachable. It is not reported again until it has been back.
 */
#ifndef DECREE_NET_MEMORY_HUB_H
#define DECREE_NET_MEMORY_HUB_H

#include <decree/node.h>

#include "logger.h"
#include "transport.h"

/* Fields that are 0 take their defaults. */
struct memory_config {
    decree_node_id self;
    uint64_t cluster_id;         /* messages of another cluster are dropped */
    const struct logger *logger; /* may be NULL; borrowed */
    uint64_t inbox_bytes_max;    /* default 64 MiB */
    uint32_t frame_bytes_max;    /* the limit for one message; default 64 MiB */
    /* Called when a message arrives in an empty inbox. It runs on any thread and under the hub's
     * lock, so it must not call the hub. It may call uv_async_send(). It is not called after
     * close() has returned. */
    void (*wake)(void *context);
    void *wake_context;
};

/* Opens a transport on the hub. `sink` is copied. The transport's close() leaves the hub, and calls
 * closed() before it returns. Errors: NOMEM; INVALID if the hub already has a transport with this
 * id. */
int memory_transport_open(struct transport **ret_transport, struct decree_hub *hub,
                          const struct memory_config *config, const struct transport_sink *sink);

/* Delivers the messages in the inbox. Returns false if it was empty. Do not call it from inside the
 * sink. */
bool memory_transport_poll(struct transport *transport);

/* Returns the number of dropped messages to this transport, plus those that it could not send. */
uint64_t memory_transport_dropped(struct transport *transport);

#endif
