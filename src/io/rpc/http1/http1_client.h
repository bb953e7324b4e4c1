/* SPDX-License-Identifier: MIT */
/* http1_client.h -- a client's persistent HTTP/1.1 connection to a server, with TLS if the endpoint
 * has a context.
 *
 *     http1_client_open() --> sink.ready --> http1_client_send() ... request.done
 *                      \--> sink.closed      (always the last; the client has then freed itself)
 *
 * Requests may be sent from the start; they wait for the connection. Up to in_flight_max requests are
 * sent before the answer to the first has come (pipelining), which suits a server that answers at once.
 * The client does not connect again. All calls and callbacks are on the loop's thread.
 */
#ifndef DECREE_RPC_HTTP1_CLIENT_H
#define DECREE_RPC_HTTP1_CLIENT_H

#include <stddef.h>
#include <stdint.h>

#include <uv.h>

#include "endpoints.h"

struct http1_client;

struct http1_client_sink {
    void *context;
    void (*ready)(void *context);                      /* is called once connected; may be NULL */
    void (*closed)(void *context, const char *reason); /* reason is borrowed for the call */
};

/* Fields that are 0 take their defaults. */
struct http1_client_options {
    /* The limit for the requests that wait for the socket. The default is 4 MiB. */
    size_t unsent_bytes_max;
    /* The limit for one answer's body. A larger one ends the connection. The default is 4 MiB. */
    size_t answer_bytes_max;
    uint32_t in_flight_max; /* requests sent and not answered; default 64 */
};

/* Gets the answer to a request. Status 0 means that the connection ended without an answer, and
 * `body` is then the reason. `body` is borrowed for the call. */
typedef void http1_client_done(void *context, unsigned status, const uint8_t *body, size_t size);

/* The request is copied, with its strings and the body. */
struct http1_client_request {
    const char *method, *path; /* path with its query */
    const char *content_type;  /* NULL if there is no body */
    const void *body;
    size_t body_size;
    http1_client_done *done; /* may be NULL */
    void *context;           /* passed to done() */
};

/* Begins to connect; options may be NULL. Returns NULL only when out of memory. */
struct http1_client *http1_client_open(uv_loop_t *loop, const struct endpoint *endpoint,
                                       const struct http1_client_options *options,
                                       const struct http1_client_sink *sink);

/* Queues a request. Errors: NOMEM; CLOSED: the connection has ended, and sink.closed follows soon;
 * FULL: too much is unsent, and the request was not taken. A request of any size is taken if no
 * other request is waiting. */
[[nodiscard]] int http1_client_send(struct http1_client *client,
                                    const struct http1_client_request *request);

/* Returns true if the connection has ended because its TLS handshake failed, so the server has seen no
 * request. May be called until sink.closed returns. */
bool http1_client_handshake_failed(const struct http1_client *client);

/* Returns the socket, which is borrowed, for socket_progress.h. The connection must be ready. */
const uv_tcp_t *http1_client_socket(const struct http1_client *client);

/* Begins to close. Requests without an answer complete with status 0, before sink.closed. */
void http1_client_close(struct http1_client *client, const char *reason);

#endif
