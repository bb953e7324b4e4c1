/* SPDX-License-Identifier: MIT */
/* http_port.h -- a server's listening port, on one or a few addresses. The first bytes of a connection
 * show whether it speaks HTTP/1.1 or HTTP/2.
 *
 *     accept -> newcomer -> "PRI " ?  HTTP/2 : HTTP/1.1 -> sink.take()
 *
 * HTTP/2 with prior knowledge begins with "PRI * HTTP/2.0", and no method of HTTP/1.1 begins so. A
 * connection is called a newcomer until it has sent its first bytes, and is closed if they take too long.
 *
 * With TLS, those bytes come after the handshake.
 *
 * A full port accepts a few more connections, to see their first bytes. It keeps those that ask for its
 * reserve (port_reserve.h), and closes the others without an answer. Beyond that it closes its oldest
 * newcomer, so silent connections cannot lock other clients out.
 */
#ifndef DECREE_RPC_HTTP_PORT_H
#define DECREE_RPC_HTTP_PORT_H

#include <stddef.h>
#include <stdint.h>

#include <uv.h>

#include "channel.h"
#include "client_budget.h"
#include "linked_list.h"
#include "listener.h"
#include "logger.h"
#include "loop_part.h"
#include "refusal_log.h"

/* A new connection's first read is small, because no memory budget counts its bytes yet. */
#define HTTP_PORT_READ_BYTES BUDGET_SMALL_BYTES
#define HTTP_PORT_GRACES_MAX 5u

struct http_port_sink {
    void *context;
    /* Returns how many of the sink's connections are open. */
    uint32_t (*connections)(void *context);
    /* Takes a connection and the bytes that it has sent already. The callee owns channel: it closes it
     * with channel_close(), then frees its memory with free(). */
    void (*take)(void *context, struct channel *channel, bool is_http2, const uint8_t *bytes,
                 size_t size);
    bool takes_http2;
};

struct http_port {
    uv_loop_t *loop;
    /* Each listening socket takes a hold on this loop_part, and so does each connection whose protocol is
     * not known yet. The part's timer closes such connections if they stay silent too long. */
    struct loop_part part;
    const struct logger *logger;
    struct http_port_sink sink;
    uint64_t full_line_due_ms; /* when client_refused may be logged again */
    uint32_t connections_max;  /* without the reserve */
    uint32_t greeting_ms;      /* the time within which the first bytes must come */
    uint64_t accepted, refused;
    uint64_t broken; /* connections closed for an unexpected TLS handshake */
    struct refusal_log refusals;
    /* A connection waits there if memory ran out, or if this turn's limit was reached. */
    struct listener listener;
    /* How many more connections this turn of the loop may accept, and how many it may hand to the
     * HTTP servers. */
    uint32_t accepts_left, greetings_left;
    struct list_link waiting;   /* new connections whose first bytes wait for a later turn */
    struct list_link newcomers; /* connections whose protocol is not known yet, oldest first */
    uint32_t newcomer_count;
    uint8_t read_bytes[HTTP_PORT_READ_BYTES];
};

/* The grace period in which a closing server lets its connections finish. */
struct http_grace {
    uint64_t began_ms;
    uint32_t ms;
};

/* Tracks whether a client is still receiving its answers while the server closes. It is all zero
 * at first. */
struct http_delivery {
    uint64_t acked_bytes;
    uint64_t moved_ms;
};

/* Returns true if a connection of a closing server has to close now. Call it repeatedly, both
 * during and after the grace period. A connection whose client is still receiving answers stays
 * open beyond that period, up to HTTP_PORT_GRACES_MAX times as long. has_unsent says that the
 * server has bytes that the kernel has not taken. */
bool http_grace_is_over(const struct http_grace *grace, struct http_delivery *delivery,
                        const struct channel *channel, bool has_unsent);

/* Initializes a port, which does not listen yet. `logger` is borrowed. */
void http_port_init(struct http_port *port, uv_loop_t *loop, const struct http_port_sink *sink,
                    const struct logger *logger, uint32_t connections_max, uint32_t greeting_ms);

/* Accepts connections on one more host; see listener_add(). */
[[nodiscard]] int http_port_listen(struct http_port *port, const char *host, uint16_t number,
                                   const struct tls_policy *tls, uint16_t *ret_number);

/* Closes the listeners, and the new connections that have not been handed to a server yet.
 * closed(context) is called from the loop. */
void http_port_close(struct http_port *port, void (*closed)(void *context), void *context);

/* Logs that a connection is closed because its client has exceeded a limit or violated the
 * protocol. */
void http_port_log_dropped(struct http_port *port, const struct channel_peer *peer,
                           const char *reason);

/* Logs that a request is refused for lack of room. */
void http_port_log_refused(struct http_port *port, const struct channel_peer *peer,
                           const char *reason);

/* Returns the number of open connections, with the newcomers. */
uint32_t http_port_connections(const struct http_port *port);

/* Returns the number of accepted connections that have not been handed to a server yet. */
uint32_t http_port_newcomers(const struct http_port *port);

#endif
