/* SPDX-License-Identifier: MIT */
/* http1_client.h -- one kept HTTP/1.1 connection to a server, with TLS if the endpoint has a context.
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

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <uv.h>

#include "endpoints.h"

struct http1_client;

struct http1_client_sink {
    void *context;
    void (*ready)(void *context);                      /* connected; may be NULL */
    void (*closed)(void *context, const char *reason); /* reason is borrowed for the call */
};

struct http1_client_options { /* 0 takes the default */
    size_t unsent_bytes_max;  /* of requests that wait for the socket; default 4 MiB */
    size_t answer_bytes_max;  /* of one answer's body; a larger one ends the connection; 4 MiB */
    uint32_t in_flight_max;   /* requests sent and not answered; default 64 */
};

/* The answer. Status 0: the connection ended without an answer, and body is the reason. body is borrowed
 * for the call. */
typedef void http1_client_done(void *context, unsigned status, const uint8_t *body, size_t size);

struct http1_client_request {  /* all of it is copied */
    const char *method, *path; /* path with its query */
    const char *content_type;  /* NULL if there is no body */
    const void *body;
    size_t body_size;
    http1_client_done *done; /* may be NULL */
    void *context;           /* of done */
};

/* Begins to connect; options may be NULL. Returns NULL only when out of memory. */
struct http1_client *http1_client_open(uv_loop_t *loop, const struct endpoint *endpoint,
                                       const struct http1_client_options *options,
                                       const struct http1_client_sink *sink);

/* FULL: too much is unsent, and nothing was taken; if no request waits, one of any size is taken. NOMEM.
 * CLOSED: the connection has ended, and sink.closed comes soon. */
int http1_client_send(struct http1_client *client, const struct http1_client_request *request);

/* Returns true if the connection has ended because its TLS handshake failed, so the server has seen no
 * request. May be called until sink.closed returns. */
bool http1_client_handshake_failed(const struct http1_client *client);

/* For socket_progress.h; borrowed. The connection must be ready. */
const uv_tcp_t *http1_client_socket(const struct http1_client *client);

/* Begins to close. Requests without an answer are done, with status 0, before sink.closed. */
void http1_client_close(struct http1_client *client, const char *reason);

#endif
