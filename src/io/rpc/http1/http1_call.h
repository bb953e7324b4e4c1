/* SPDX-License-Identifier: MIT */
/* http1_call.h -- makes one HTTP/1.1 request, on a connection of its own and with a time limit. All
 * of it happens on the loop's thread. */
#ifndef DECREE_RPC_HTTP1_CALL_H
#define DECREE_RPC_HTTP1_CALL_H

#include "http1_client.h"

struct http1_call;

/* The result of a request. Its pointers are valid during the callback. */
struct http1_outcome {
    unsigned status; /* 0: no answer has come */
    const uint8_t *body;
    size_t size;
    /* These fields are set if no answer has come. */
    const char *reason;
    bool handshake_failed; /* the TLS handshake has failed, so the server has seen no request */
    /* The server has accepted the connection, and has closed it before the timeout. */
    bool was_hung_up;
};

/* The options are copied, with their strings and the body. */
struct http1_call_options {
    const char *path; /* with its query */
    /* The request's body. With a body the request is a POST of binary data, and without it a
     * GET. */
    const void *body;
    size_t body_size;
    uint64_t timeout_ms; /* includes the lookup of the name, and the handshake */
    /* The limit for the answer's body. 0 selects the default of struct http1_client_options. */
    size_t answer_bytes_max;
    /* Is called once, from the loop, when the connection has closed. The caller must not use the
     * call any more then. */
    void (*done)(void *context, const struct http1_outcome *outcome);
    void *context;
};

/* Begins a request. Returns NULL, and makes no callback, when out of memory. The call frees itself
 * in a later turn of the loop. */
struct http1_call *http1_call_begin(uv_loop_t *loop, const struct endpoint *endpoint,
                                    const struct http1_call_options *options);

/* Ends the call early. Its callback follows, with this reason. */
void http1_call_give_up(struct http1_call *call, const char *reason);

/* Ends the call without its callback. `call` may be NULL. The endpoint's TLS context must stay
 * valid until the loop has closed the connection. */
void http1_call_cancel(struct http1_call *call);

#endif
