/* SPDX-License-Identifier: MIT */
/* http2_web.h -- serves plain HTTP requests (http_call.h) over HTTP/2. It is private to the HTTP/2
 * server.
 *
 *     http2_web_head.c     collects and checks the headers of a request that gRPC has not claimed
 *     http2_web_call.c     a call from its headers to its end; time limits
 *     http2_web_client.c   decides when a whole request gets to its handler
 *     http2_web_answer.c   answers and streams
 *
 * A call is freed once its stream is closed and its handler no longer keeps it. So a call may outlive the connection
 * and the server, and therefore owns its headers.
 */
#ifndef DECREE_RPC_HTTP2_WEB_H
#define DECREE_RPC_HTTP2_WEB_H

#include <nghttp2/nghttp2.h>

#include "http2.h"
#include "http_carrier.h"

/* The state that each server has for plain HTTP calls. */
struct http2_web {
    struct list_link calls; /* all calls that have a stream */
    struct list_link ready; /* clients whose next request may start */
    /* The number of calls that have is_working or is_lasting set. */
    uint32_t open_count;
};

#define HTTP2_METHOD_BYTES_MAX 32u

/* Collects the headers that are arriving on a connection, in case the request is plain HTTP. Most
 * requests are gRPC, and are recognized by their path. Only the method comes before the path, and
 * it has a fixed buffer here, so those requests cause no allocation. */
struct http2_web_head {
    uint8_t method[HTTP2_METHOD_BYTES_MAX];
    size_t method_size; /* the length of the method; 0 if it is missing or too long */
    bool has_method, has_path, has_authority;
    struct byte_buffer path, authority;
    struct byte_buffer fields; /* the header fields, as name NUL value NUL ... */
    struct byte_buffer cookies;
    const char *fault; /* what is wrong with the request; NULL while it is well-formed */
};

/* The state that a connection has for plain HTTP calls. It lives until the connection and all of
 * its calls are gone. */
struct http2_web_client {
    struct http2_connection *connection; /* NULL once it is closed */
    struct channel_peer peer;
    struct list_link ready_link;
    struct list_link queue; /* whole requests that have not started, oldest first */
    uint64_t moved_ms;      /* when a call last ended, or a part of its answer was read */
    uint32_t call_count, working_count;
};

struct http2_web_call {
    struct http_call shared;
    struct http2_web_client *client;
    struct http2_stream *stream; /* NULL once it is closed */
    struct list_link link, queue_link;
    struct byte_buffer head; /* the strings of the request */
    struct budget_claim head_claim;
    uint64_t body_size;     /* as announced, or HTTP_SIZE_UNKNOWN */
    uint64_t written_bytes; /* the bytes written to the answer's body */
    uint64_t sent_bytes;    /* how many of written_bytes had been sent at the last check */
    uint64_t since_ms;      /* the time of the last progress */
    bool is_lasting;        /* its handler waits or streams, as for a watch */
    bool is_working;        /* its handler has started, and neither waits nor streams */
    bool is_reset;
};

/* These functions are in http2_web_head.c. */
void http2_web_head_add(struct http2_web_head *head, nghttp2_vec name, nghttp2_vec value);
/* Builds the call's request from the headers. Returns NULL, or the text of a fault. If memory runs
 * out, it sets call->head.failed. */
const char *http2_web_head_finish(const struct http2_web_head *head, struct http2_web_call *call);
void http2_web_head_release(struct http2_web_head *head);
/* Wipes and frees the strings that http2_web_head_finish() has given to the call. */
void http2_web_head_forget(struct http2_web_call *call);

/* These are in http2_web_call.c. */
extern const struct http2_handler http2_web_handler;
void http2_web_limit_time(struct http2_server *server, uint64_t now_ms);

/* These functions are in http2_web_client.c. */
struct http2_web_client *http2_web_client_join(
    struct http2_connection *connection); /* NULL when out of memory */
void http2_web_call_free_if_unused(struct http2_web_call *call);
void http2_web_client_wake(struct http2_web_client *client);
void http2_web_client_detach(struct http2_web_client *client);
/* Starts the requests whose turn has come. Returns false if no client was ready. */
bool http2_web_turn(struct http2_server *server);

/* These are in http2_web_answer.c. */
extern const struct http_carrier http2_carrier;
void http2_web_continue(struct http2_web_call *call);
void http2_web_reset(struct http2_web_call *call, uint32_t code);

#endif
