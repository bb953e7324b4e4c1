/* SPDX-License-Identifier: MIT */
/* solo_transport.h -- the transport of a node that has no address. It drops all messages. */
#ifndef DECREE_PORT_SOLO_TRANSPORT_H
#define DECREE_PORT_SOLO_TRANSPORT_H

#include "transport.h"

static inline void solo_send(struct transport *transport, const struct peer_message *message)
{
    (void)transport, (void)message;
}

static inline void solo_flush(struct transport *) {}

/* Closes a transport that has nothing to release, so the callback `closed` runs before this returns.
 * Other such transports use this function too. */
static inline void solo_close(struct transport *, void (*closed)(void *context), void *context)
{
    closed(context);
}

static inline struct transport solo_transport(void)
{
    static const struct transport_ops ops = {
        .send = solo_send, .flush = solo_flush, .close = solo_close};

    return (struct transport){.ops = &ops};
}

#endif
