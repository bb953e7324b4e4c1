/* SPDX-License-Identifier: MIT */
/* http_call.h -- the interface through which handlers read a request and answer it, over both
 * HTTP/1.1 and HTTP/2.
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
 * All functions are for the loop's thread.
 */
#ifndef DECREE_RPC_HTTP_CALL_H
#define DECREE_RPC_HTTP_CALL_H

#include <stddef.h>
#include <stdint.h>

#include "channel.h"

#define HTTP_ADDED_HEADERS_MAX 10u

struct http_call;
struct http_stream_events;

typedef void http_handle(struct http_call *call);

struct http_route {
    const char *method; /* such as "POST"; NULL matches any */
    /* A path such as "/handle". With an asterisk at its end, it matches all paths with that
     * prefix. */
    const char *path;
    http_handle *handle;
};

/* An HTTP request. Its pointers are valid until the call is answered. */
struct http_request {
    const char *method;
    const char *path;  /* as received, up to the question mark, and not decoded */
    const char *query; /* the text after the question mark, or "" */
    const uint8_t *body;
    size_t body_size;
};

struct http_field {
    const char *name, *value;
};

/* ---- for handlers ---- */

void *http_call_context(const struct http_call *call);
const struct http_request *http_call_request(const struct http_call *call);

/* Returns the client of a call, which is borrowed while the call lives. */
const struct channel_peer *http_call_peer(const struct http_call *call);

/* Returns the value of a header, or NULL. `name` must be in lower case. The authority of HTTP/2
 * appears as the header "host". */
const char *http_call_header(const struct http_call *call, const char *name);

/* Returns true if a web page may have made the request. A browser names the page's Origin, except
 * in a GET or HEAD. Those have its Accept-Language, which a page cannot remove. */
bool http_call_is_of_browser(const struct http_call *call);

/* Adds a header to the answer. An answer can get at most HTTP_ADDED_HEADERS_MAX such headers. The
 * field's strings are borrowed until the answer is given. */
void http_call_add_header(struct http_call *call, struct http_field field);

/* Answers the call. content_type may be NULL if there is no body. The body is copied. */
void http_call_answer(struct http_call *call, unsigned status, const char *content_type,
                      const void *body, size_t size);

/* Answers the call with this status and a text, as text/plain. */
void http_call_fail(struct http_call *call, unsigned status, const char *text);

/* Frees the request's body. A handler calls this after it has made its own copy. The port's
 * memory budget still counts the body's size until the call is answered, to account for that
 * copy. */
void http_call_drop_body(struct http_call *call);

/* Takes a dropped body out of the port's budget. A call that may wait without end must do this,
 * because other requests would wait for that room. */
void http_call_forget_body(struct http_call *call);

/* Keeps the call for a later answer. It lives until http_call_resume(). */
void http_call_keep(struct http_call *call);

/* Keeps the call for a later answer, and calls events->gone() if the client leaves first. A
 * client leaves by resetting the stream or closing its side of the connection. No other event is
 * called. */
void http_call_wait(struct http_call *call, const struct http_stream_events *events, void *context);

/* Takes up a call that was kept with http_call_keep(). If this returns true, the client still
 * waits, and the handler answers now. Otherwise the handler must forget the call. */
bool http_call_resume(struct http_call *call);

/* ---- streams ---- */

struct http_stream_events {
    /* Reports that there is room again after a write has returned FULL. It may be NULL if the
     * handler never writes that much. */
    void (*writable)(struct http_call *call, void *context);
    /* Reports that the client has left early, so the handler must forget the call. It is not called
     * after http_stream_end() or an answer. */
    void (*gone)(struct http_call *call, void *context);
};

/* Begins an answer in pieces. The call lives until http_stream_end() or gone(), and `events` is
 * borrowed until then. The call's struct http_request is no longer valid from here on. */
void http_stream_begin(struct http_call *call, unsigned status, const char *content_type,
                       const struct http_stream_events *events, void *context);

/* Sends one piece at once, and makes no callback. Errors: CLOSED: gone() is about to be called;
 * FULL: the client does not read, and the piece was not taken. FULL never occurs if all earlier
 * pieces were sent. */
[[nodiscard]] int http_stream_write(struct http_call *call, const void *data, size_t size);

void http_stream_end(struct http_call *call);

/* Closes the connection or resets the stream, so that the client sees that the answer is
 * incomplete. gone() is called later. */
void http_stream_break(struct http_call *call);

/* Returns the reason phrase of a status, such as "Not Found". */
const char *http_reason(unsigned status);

#endif
