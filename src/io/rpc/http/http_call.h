/* SPDX-License-Identifier: MIT */
/* http_call.h -- a request and its answer as handlers see them, the same over HTTP/1.1 and HTTP/2.
 *
 * An answer is given in one piece,
 *
 *     handler -> http_call_answer()                                               at once
 *     handler -> http_call_keep() ... http_call_resume() -> http_call_answer()    later
 *
 * or as a stream, each piece flushed:
 *
 *     http_stream_begin() -> http_stream_write() x N -> http_stream_end()
 *
 * All calls on the loop thread.
 */
#ifndef DECREE_RPC_HTTP_CALL_H
#define DECREE_RPC_HTTP_CALL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "channel.h"

#define HTTP_ADDED_HEADERS_MAX 10u

struct http_call;
struct http_stream_events;

typedef void http_handle(struct http_call *call);

struct http_route {
    const char *method; /* "POST"; NULL takes any */
    const char *path;   /* "/handle"; with an asterisk at its end, "/v3/" and all that begins so */
    http_handle *handle;
};

/* The request. Borrowed until the call is answered. */
struct http_request {
    const char *method;
    const char *path;  /* as it came, up to the question mark; escapes are not decoded */
    const char *query; /* what is behind the question mark, or "" */
    const uint8_t *body;
    size_t body_size;
};

struct http_field {
    const char *name, *value;
};

/* ---- for handlers ---- */

void *http_call_context(const struct http_call *call);
const struct http_request *http_call_request(const struct http_call *call);

/* The client of a call; borrowed while the call lives. */
const struct channel_peer *http_call_peer(const struct http_call *call);

/* The value of a header, whose name is given in lower case; NULL: there is none. The authority of
 * HTTP/2 is the header "host". */
const char *http_call_header(const struct http_call *call, const char *name);

/* Adds a header to the answer, at most HTTP_ADDED_HEADERS_MAX times; its texts are borrowed until then. */
void http_call_add_header(struct http_call *call, struct http_field field);

/* Answers. content_type may be NULL if there is no body; body is copied. */
void http_call_answer(struct http_call *call, unsigned status, const char *content_type,
                      const void *body, size_t size);

/* Answers with a sentence, text/plain. */
void http_call_fail(struct http_call *call, unsigned status, const char *text);

/* Frees the body, for a handler that keeps a copy of it. The port's budget counts the copy in its place until the
 * call is answered. */
void http_call_drop_body(struct http_call *call);

/* The call will be answered later: it lives until http_call_resume(). */
void http_call_keep(struct http_call *call);

/* The call will be answered later, or be gone: its client has reset the stream, or closed its side of the
 * connection. Of the events only gone is called. */
void http_call_wait(struct http_call *call, const struct http_stream_events *events, void *context);

/* Ends an http_call_keep(). True: somebody still waits, answer now. False: forget the call. */
bool http_call_resume(struct http_call *call);

/* ---- streams ---- */

struct http_stream_events {
    /* After a write was FULL: there is room again. May be NULL if nobody writes that much. */
    void (*writable)(struct http_call *call, void *context);
    /* The client is gone before the end; forget the call. Not after http_stream_end() or an
     * answer. */
    void (*gone)(struct http_call *call, void *context);
};

/* Begins an answer in pieces; the call lives until http_stream_end() or gone. The request is gone
 * already. events are borrowed as long. */
void http_stream_begin(struct http_call *call, unsigned status, const char *content_type,
                       const struct http_stream_events *events, void *context);

/* One piece, which is sent at once. FULL: the client does not read, and nothing was taken; a piece is
 * always taken when all before it was sent. CLOSED: gone is about to be called. Does not call
 * back. */
int http_stream_write(struct http_call *call, const void *data, size_t size);

void http_stream_end(struct http_call *call);

/* Closes the connection or resets the stream, so that the client sees that the answer is not whole; gone
 * follows. */
void http_stream_break(struct http_call *call);

/* "Not Found" and the like. */
const char *http_reason(unsigned status);

#endif
