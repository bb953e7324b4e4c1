/* SPDX-License-Identifier: MIT */
/* http1.h -- an HTTP/1.1 server with or without TLS, on a libuv loop.
 *
 *     socket -> HTTP parser -> request -> route -> handler(call)
 *     socket <- out         <- http_call_answer(), or a stream of chunks
 *
 * A connection is kept for further requests. Pipelined requests are answered in order, one at a
 * time: while one is under way, what comes behind it waits, in a small buffer first and then in the
 * client's socket. Bodies come with Content-Length or chunked, and are handed over whole. Who asks
 * with "Expect: 100-continue" hears at once whether the body is wanted.
 *
 * What is wrong with a request is answered with a status of 4xx or 5xx and a sentence in the body,
 * text/plain. Headers, bodies, the time that a request may take to come, and the time that an answer
 * may go unread are bounded. A body that the port's budget has no room for waits in the client's socket.
 *
 * Handlers see the calls of http_call.h.
 *
 * All calls on the loop thread.
 */
#ifndef DECREE_RPC_HTTP1_H
#define DECREE_RPC_HTTP1_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <uv.h>

#include "channel.h"
#include "http_call.h"
#include "logger.h"

struct http1_server;
struct http_site;
struct request_budget;

struct http1_limits {          /* 0 takes the default */
    uint32_t connections_max;  /* default 20,000 */
    uint32_t header_bytes_max; /* request line and headers; default 32 KiB */
    uint32_t header_count_max; /* of one request; default 256 */
    uint32_t body_bytes_max;   /* of one request; default 4 MiB */
    size_t request_bytes_max;  /* the budget, unless it is shared; default 256 MiB */
    size_t unsent_bytes_max;   /* of a stream, and of pipelined answers; default 1 MiB */
    uint32_t request_ms;       /* for a request to come whole; default 30,000 */
    uint32_t unread_ms;        /* for the client to read something; default 30,000 */
    uint32_t idle_ms;          /* between two requests; default 120,000 */
};

struct http1_options {                 /* limits is copied, the rest borrowed until http1_free() */
    void *context;                     /* of the handlers: http_call_context() */
    const struct http_route *routes;   /* the first that fits; ends with a NULL path */
    const struct http1_limits *limits; /* NULL: the defaults */
    const struct logger *logger;
    /* Every request passes here when its headers are whole; NULL: nobody looks. Not 0: it is answered
     * with this status, and with the text if there is any. */
    unsigned (*admit)(struct http_call *call, const char **ret_text);
};

/* Errors: NOMEM. */
int http1_open(struct http1_server **ret_server, uv_loop_t *loop,
               const struct http1_options *options);

/* Starts to accept on a numeric address, one of a few; port 0 takes a free one. tls is copied; NULL: without
 * TLS. Returns 0 or libuv's error. A server that shares a port with gRPC (grpc_options.http1) does not
 * listen itself. */
int http1_listen(struct http1_server *server, const char *host, uint16_t port,
                 const struct tls_policy *tls, uint16_t *ret_port);

/* Stops to accept, closes what is idle, lets open calls end for at most grace_ms, then closes. A client that is
 * still receiving an answer gets longer, as in http2_close(). closed(context) is called from the loop when no connection is left. */
void http1_close(struct http1_server *server, uint32_t grace_ms, void (*closed)(void *context),
                 void *context);

/* After closed() was called, and every kept call was resumed. */
void http1_free(struct http1_server *server);

/* How many connections there are now. */
uint32_t http1_connections(const struct http1_server *server);

/* How many were closed for what they sent. */
uint64_t http1_broken(const struct http1_server *server);

/* For a port that is shared: takes over a connection, with what it has sent already. Owns channel from
 * here on, see http_port.h. */
void http1_adopt(struct http1_server *server, struct channel *channel, const uint8_t *bytes,
                 size_t size);

/* For a port that is shared, before its first connection. budget is borrowed until the server is closed. */
void http1_share_budget(struct http1_server *server, struct request_budget *budget);

/* For a port that is shared: the routes and limits that HTTP/2 serves too; borrowed until http1_free(). */
const struct http_site *http1_site(const struct http1_server *server);

#endif
