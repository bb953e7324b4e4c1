/* SPDX-License-Identifier: MIT */
/* http1.h -- an HTTP/1.1 server with or without TLS, on a libuv loop.
 *
 *     socket -> HTTP parser -> request -> route -> handler(call)
 *     socket <- out         <- http_call_answer(), or a stream of chunks
 *
 * A connection is kept for further requests. Pipelined requests are answered in order, one at a
 * time: while a request is being served, the later requests wait in a small buffer, and then in the
 * socket. Bodies come with Content-Length or chunked, and are handed over whole. A client that
 * sends "Expect: 100-continue" learns at once whether the body is wanted.
 *
 * A faulty request is answered with a status of 4xx or 5xx and a sentence in the body, text/plain.
 * The server limits the size of headers and bodies, the time for a request to arrive, and the time
 * for which an answer may stay unread. If the port's memory budget has no room for a body, the body
 * waits in the socket.
 *
 * Handlers see the calls of http_call.h.
 *
 * All functions are for the loop's thread.
 */
#ifndef DECREE_RPC_HTTP1_H
#define DECREE_RPC_HTTP1_H

#include <stddef.h>
#include <stdint.h>

#include <uv.h>

#include "channel.h"
#include "http_call.h"
#include "logger.h"

struct http1_server;
struct http_site;
struct client_budget;

/* Fields that are 0 take their defaults. */
struct http1_limits {
    uint32_t connections_max;  /* default 20,000 */
    uint32_t header_bytes_max; /* for request line and headers; default 32 KiB */
    uint32_t header_count_max; /* per request; default 256 */
    uint32_t body_bytes_max;   /* per request; default 4 MiB */
    /* The size of the server's memory budget for requests. It does not apply after
     * http1_share_budget(). The default is 256 MiB. */
    size_t request_bytes_max;
    /* The limit for the unsent bytes of a stream, or of pipelined answers. The default is 1 MiB. */
    size_t unsent_bytes_max;
    uint32_t request_ms; /* the time for a request to arrive; default 30,000 */
    uint32_t unread_ms;  /* how long the client may read nothing; default 30,000 */
    uint32_t idle_ms;    /* the time between two requests; default 120,000 */
};

struct http1_options { /* `limits` is copied. The other pointers are borrowed until http1_free(). */
    void *context;     /* handlers get it from http_call_context() */
    const struct http_route *routes;   /* the first match is used; a NULL path ends the list */
    const struct http1_limits *limits; /* NULL: the defaults */
    const struct logger *logger;
    /* If set, this is called for every request once its headers are complete. It returns 0 to
     * admit the request. Any other result is the HTTP status to answer with, and *ret_text, if
     * set, is the answer's text. Without it, the requests of browsers are refused. */
    unsigned (*admit)(struct http_call *call, const char **ret_text);
};

/* Creates a server, which does not listen yet. Errors: NOMEM. */
[[nodiscard]] int http1_open(struct http1_server **ret_server, uv_loop_t *loop,
                             const struct http1_options *options);

/* Starts to accept connections on one more host; see listener_add(). A server that shares a port with gRPC
 * (grpc_port_options.http1) does not listen itself. */
[[nodiscard]] int http1_listen(struct http1_server *server, const char *host, uint16_t port,
                               const struct tls_policy *tls, uint16_t *ret_port);

/* Begins to close the server. It stops accepting, and closes idle connections. Open calls get at
 * most grace_ms to end. A client that is still receiving an answer gets longer, as in
 * http2_close(). closed(context) is called from the loop when no connection is left. */
void http1_close(struct http1_server *server, uint32_t grace_ms, void (*closed)(void *context),
                 void *context);

/* Frees the server. Before that, closed() must have been called, and each handler that has
 * postponed its answer with http_call_keep() must have called http_call_resume(). */
void http1_free(struct http1_server *server);

/* Returns the number of open connections. */
uint32_t http1_connections(const struct http1_server *server);

/* Returns how many connections were closed because of what they sent. */
uint64_t http1_broken(const struct http1_server *server);

/* Takes over a connection from a shared port, with the bytes that it has sent already. The server
 * owns `channel` from here on; see http_port.h. */
void http1_adopt(struct http1_server *server, struct channel *channel, const uint8_t *bytes,
                 size_t size);

/* Makes the server use the budget of a shared port. Call it before the first connection. `budget`
 * is borrowed until the server is closed. */
void http1_share_budget(struct http1_server *server, struct client_budget *budget);

/* Returns the routes and limits, so that HTTP/2 can serve them on a shared port. They are borrowed
 * until http1_free(). */
const struct http_site *http1_site(const struct http1_server *server);

#endif
