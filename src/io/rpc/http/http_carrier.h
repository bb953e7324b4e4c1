/* SPDX-License-Identifier: MIT */
/* http_carrier.h -- the interface between a call and the protocol that carries it, HTTP/1.1 or
 * HTTP/2.
 *
 * That protocol, the carrier, fills in the request, lets http_call_judge() find its route, collects
 * the body, and calls http_call_dispatch().
 */
#ifndef DECREE_RPC_HTTP_CARRIER_H
#define DECREE_RPC_HTTP_CARRIER_H

#include "http_call.h"

#define HTTP_SIZE_UNKNOWN UINT64_MAX
#define HTTP_REFUSAL_BYTES 160u
#define HTTP_TEXT_TYPE "text/plain; charset=utf-8"

/* The routes and limits of a port; see http1_options and http1_limits. */
struct http_site {
    void *context;
    const struct http_route *routes;
    unsigned (*admit)(struct http_call *call, const char **ret_text);
    uint32_t calls_max; /* the most calls that the handlers may have open at a time */
    uint32_t body_bytes_max;
    size_t unsent_bytes_max;
    uint32_t unread_ms;
};

/* The operations of one protocol. Each implements the function of the same name in http_call.h. */
struct http_carrier {
    void (*answer)(struct http_call *call, unsigned status, const char *content_type,
                   const void *body, size_t size);
    void (*drop_body)(struct http_call *call);
    void (*forget_body)(struct http_call *call);
    bool (*resume)(struct http_call *call);
    void (*stream_begin)(struct http_call *call, unsigned status, const char *content_type);
    int (*stream_write)(struct http_call *call, const void *data, size_t size);
    void (*stream_end)(struct http_call *call);
    void (*stream_break)(struct http_call *call);
};

struct http_call {
    const struct http_carrier *carrier;
    const struct http_site *site;
    const struct channel_peer *peer;
    struct http_request request;
    /* The request's headers, as name NUL value NUL ... NUL. The names are in lower case. */
    const char *headers;
    const struct http_route *route;
    const struct http_stream_events *events; /* NULL unless the handler waits or streams */
    void *context;                           /* the context of `events` */
    struct http_field added[HTTP_ADDED_HEADERS_MAX];
    uint32_t added_count;
    uint32_t kept;
    bool is_head; /* the method is HEAD, so the answer has no body */
    bool wants_writable;
};

/* Sets method, path and query. url is split in place; both texts are borrowed. */
void http_call_set_target(struct http_call *call, const char *method, char *url);

/* Admits and routes a request by its headers. Returns 0 if the request goes to a handler.
 * Otherwise returns the HTTP status to answer with, and ret_text has the answer's text, which
 * may be empty. */
unsigned http_call_judge(struct http_call *call, uint64_t body_size,
                         char ret_text[static HTTP_REFUSAL_BYTES]);

/* Gives a whole request to its handler. */
void http_call_dispatch(struct http_call *call, const uint8_t *body, size_t size);

/* These report an event to a handler that waits for it. */
void http_call_report_writable(struct http_call *call);
void http_call_report_gone(struct http_call *call);

static inline bool http_status_has_body(unsigned status)
{
    return status != 204 && status != 304;
}

#endif
