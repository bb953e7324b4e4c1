/* SPDX-License-Identifier: MIT */
/* http2.h -- an HTTP/2 server with TLS or in clear text (prior knowledge), on a libuv loop.
 *
 *     socket -> frames -> stream.in -> ready list -> handler.request()
 *     socket <- frames <- stream.out <- http2_answer()
 *
 * The server knows connections, streams and limits, and leaves the meaning of requests to the handler. A complete
 * request waits in its connection's ready list. It goes to the handler after the read from the socket.
 *
 * Bodies and answers stay within the port's budget (client_budget.h). Flow control holds back a client that is too fast.
 *
 * A port may be shared with an HTTP/1.1 server. The handler then claims its own requests by their headers, and all
 * others go to the HTTP/1.1 server's routes (http2_web.h). For those, the handler gets closed() in place of head().
 *
 * Writes are deferred and batched. In each turn, just before the loop sleeps, every connection with
 * output gets one write for all its frames.
 *
 * All functions are for the loop's thread.
 */
#ifndef DECREE_RPC_HTTP2_H
#define DECREE_RPC_HTTP2_H

#include <uv.h>

#include "byte_buffer.h"
#include "channel.h"
#include "client_budget.h"
#include "http2_writer.h"
#include "linked_list.h"
#include "logger.h"

struct http1_server;
struct http2_server;
struct http2_connection;
struct http2_handler;
struct http2_web_call;

/* One request and its answer. The handler's own struct for a stream must begin with this struct. */
struct http2_stream {
    const struct http2_handler *handler;
    struct http2_connection *connection; /* NULL once the stream is closed */
    struct list_link link; /* in the connection's list of streams, or the server's free list */
    struct list_link ready_link; /* in the connection's list ready, held or large */
    struct list_link send_link;  /* in one of the connection's lists of streams with output */
    struct http2_stream *next_in_bucket;
    struct byte_buffer in, out; /* the request's body; the answer's body */
    size_t out_sent;            /* bytes of `out` that have been put into DATA frames */
    /* The trailers that follow the body. They must live as long as the stream. */
    const struct http2_field *trailers;
    size_t trailer_count;
    struct list_link arriving_link;  /* in the server's list of incomplete requests */
    struct http2_web_call *web_call; /* set if the request goes to an HTTP route */
    uint64_t began_ms;
    size_t header_bytes;
    uint32_t header_count;
    struct budget_claim claim;   /* accounts for the memory of `in` */
    struct budget_claim unsent;  /* accounts for the unsent bytes of `out` */
    struct list_link spent_link; /* in the server's list of streams whose `in` is to be freed */
    /* The handler sets the next two fields when it knows them; they are 0 at first. They determine
     * how much room the stream requests from the port's memory budget. */
    size_t expected_bytes; /* the size of the body, or of its first part */
    size_t body_bytes_max; /* the limit for a body of unannounced size */
    /* Received bytes that have not been credited back to the client's flow-control window yet. */
    int64_t unconsumed;
    /* The bytes by which the client has enlarged this stream's window, minus the bytes sent. */
    int64_t send_credit;
    /* The reference count. The connection has one reference, and so does each running operation. */
    uint32_t refs;
    int32_t id;
    bool claimed;  /* set by handler.header(): the request is for the handler */
    bool has_head; /* all header fields have come */
    bool complete; /* the request is whole */
    bool answered; /* the answer is complete, or the stream was refused */
    /* The handler gets the request piece by piece; see http2_take_parts(). */
    bool in_parts;
    bool paused;      /* the handler wants no pieces now */
    bool begun;       /* the answer is given piece by piece, and has begun */
    bool is_bulk;     /* the answer has lower priority than small ones */
    bool has_no_body; /* the answer consists only of headers */
    bool is_sent;     /* the whole answer has gone into frames */
    bool is_reset;    /* The server has reset the stream, which closes at the next flush. */
    /* The handler waits for room for its answer. handler.request() is called again when at least
     * half of the bytes in `out` have been sent. */
    bool wants_room;
    bool awaits_reader; /* see http2_await_reader() */
};

struct http2_handler {
    size_t stream_bytes; /* the size of the handler's struct for a stream */
    /* Begins a new stream. Stream structs are reused: the handler's own fields are zero in a new
     * struct, but keep their old values in a reused one. */
    void (*begin)(struct http2_stream *stream);
    /* Gets one header field, whose bytes are borrowed. Not called for trailers. */
    void (*header)(struct http2_stream *stream, const uint8_t *name, size_t name_size,
                   const uint8_t *value, size_t value_size);
    /* Is called when all header fields have come. From here on the handler may answer. */
    void (*head)(struct http2_stream *stream);
    /* Is called when stream->in has grown. It may grow further. */
    void (*body)(struct http2_stream *stream);
    /* Is called when the request is complete. The request then waits in the ready list until
     * request() is called for it. */
    void (*whole)(struct http2_stream *stream);
    /* Is called if the body has not come within the time limit. The handler must answer with an
     * error. */
    void (*late)(struct http2_stream *stream, uint32_t limit_ms);
    /* Serves a request. Returns 0, or FULL to have it offered again after a turn of the loop. */
    int (*request)(struct http2_stream *stream);
    /* Returns true if a request may pass earlier ones that got FULL. Needed only if request() returns that. */
    bool (*may_pass)(struct http2_stream *stream);
    /* Is called when the server has refused the stream on its own. The handler must not answer
     * it. May be NULL. */
    void (*refused)(struct http2_stream *stream);
    /* Is called just before a stream ends without an answer. The stream's request and peer are
     * still valid during the call. May be NULL. */
    void (*abandoned)(struct http2_stream *stream);
    /* Is called when the stream has ended, answered or not. It is also called when the stream
     * turns out to be for an HTTP route and not for this handler. The struct lives on while it
     * is referenced. */
    void (*closed)(struct http2_stream *stream);
};

/* Fields that are 0 take their defaults. */
struct http2_limits {
    uint32_t connections_max;        /* default 20,000 */
    uint32_t streams_max;            /* over all connections; default 262,144 */
    uint32_t connection_streams_max; /* default 8192 */
    uint32_t header_bytes_max;       /* per request, as HTTP/2 counts them; default 64 KiB */
    uint32_t header_count_max;       /* per request; default 256 */
    size_t request_bytes_max;        /* the budget of the whole port; default 512 MiB */
    size_t answer_bytes_max;         /* unsent bytes over all connections; default 1 GiB */
    size_t watch_bytes_max;          /* the memory of all watches; default 1 GiB */
    /* The limit for the unsent bytes of one connection. The default is 16 MiB, but a single answer
     * may be larger. */
    size_t connection_answer_bytes_max;
    /* A connection may send at most this many frames per second that carry no request. The default
     * is 10,000. */
    uint32_t control_frames_max;
    uint32_t greeting_ms; /* the time limit for the client's preface; default 10,000 */
    /* The time limit for a request to arrive. If the handler takes the body in pieces, the limit
     * applies only to the headers. The default is 30,000. */
    uint32_t request_ms;
    /* A client that is silent for ping_interval_ms gets a ping, and must answer within
     * ping_timeout_ms. Both are measured in whole seconds. If either is 0, the server sends no
     * pings. */
    uint32_t ping_interval_ms, ping_timeout_ms;
    /* The least time between a client's pings. By default it may ping at any rate. */
    uint32_t ping_gap_ms_min;
};

struct http2_counters {
    /* These count connections: all accepted ones, those refused because of connections_max, and
     * those closed because of what they sent. */
    uint64_t accepted, refused, broken;
    uint32_t connections, streams;      /* the current numbers */
    size_t request_bytes, answer_bytes; /* the current sizes */
};

/* Creates a server, which does not listen yet. `limits` may be NULL. `handler` and `logger` are
 * borrowed until http2_free(). Errors: NOMEM.
 *
 * `http1` gets the port's connections that speak HTTP/1. It is closed together with this server,
 * but not freed. If `http1` is NULL, such clients get an error.
 */
[[nodiscard]] int http2_open(struct http2_server **ret_server, uv_loop_t *loop,
                             const struct http2_handler *handler, struct http1_server *http1,
                             const struct http2_limits *limits, const struct logger *logger);

/* Starts to accept connections on one more host; see listener_add(). */
[[nodiscard]] int http2_listen(struct http2_server *server, const char *host, uint16_t port,
                               const struct tls_policy *tls, uint16_t *ret_port);

/* Writes the pending frames now, instead of at the end of the loop's turn. Do not call this from a
 * handler. */
void http2_flush(struct http2_server *server);

/* Begins to close the server. It stops accepting, and sends GOAWAY to the clients. Open streams
 * get at most grace_ms to end. A client that is still receiving an answer gets up to
 * HTTP_PORT_GRACES_MAX times as long. closed(context) is called from the loop when no connection
 * is left. */
void http2_close(struct http2_server *server, uint32_t grace_ms, void (*closed)(void *context),
                 void *context);

/* Frees the server. Call this after closed() was called and the last reference to a stream was
 * dropped. */
void http2_free(struct http2_server *server);

struct client_budget *http2_budget(struct http2_server *server);
void http2_counters(const struct http2_server *server, struct http2_counters *ret_counters);

/* Returns the limit of connections if it is reached, or else 0. */
uint32_t http2_reached_limit(const struct http2_server *server);

/* Logs that a request is refused for lack of room, or because of a limit. The rate of these lines
 * is limited. */
void http2_log_refused(struct http2_server *server, const struct channel_peer *peer,
                       const char *reason);

/* Returns the client of a stream, which is borrowed until handler.closed(). From then on its fields
 * are empty. */
const struct channel_peer *http2_stream_peer(const struct http2_stream *stream);

/* Gives the stream's whole answer: the headers, the body in stream->out, and any trailers. Call
 * it only once. `headers` is borrowed for the call, but `trailers` must live as long as the
 * stream. If the request is still arriving, the stream is reset after the answer, because the
 * rest is not needed. */
void http2_answer(struct http2_stream *stream, const struct http2_field *headers, size_t count,
                  const struct http2_field *trailers, size_t trailer_count);

/* Returns the size of the largest answer that may be given now. It is SIZE_MAX if the client has
 * read enough of the earlier answers. */
size_t http2_largest_answer(const struct http2_stream *stream);

/* These queue the stream for another call of handler.request(). After the second, that call comes
 * only when an answer of any size may be given. */
void http2_offer(struct http2_stream *stream);
void http2_await_reader(struct http2_stream *stream);

/* Drops the request's body. Call this when the handler no longer needs the body. */
void http2_forget_request(struct http2_stream *stream);

/* Returns true if the memory budget has room for decompressing a body. If not, handler.request()
 * is called again for the stream once there is room. */
bool http2_may_inflate(struct http2_stream *stream);

/* Replaces the request's body with its inflated form. Returns false if memory runs out. */
bool http2_replace_request(struct http2_stream *stream, const uint8_t *data, size_t size);

/* Charges the connection for work that the size of a request does not show, such as
 * decompression. A connection may use only a certain amount of work in one turn of the loop.
 * After that, its requests wait for the next turn. */
void http2_charge(struct http2_stream *stream, size_t bytes);
bool http2_turn_is_spent(const struct http2_stream *stream);

/* ---- requests and answers in pieces ---- */

/* Call this from handler.head() to get the request piece by piece, while it is still arriving.
 * In each call, handler.request() takes what it can from stream->in, and removes those bytes
 * with http2_drop_part(). While the stream waits for that call, or is paused, the client can
 * send no more than its window. */
void http2_take_parts(struct http2_stream *stream);
void http2_drop_part(struct http2_stream *stream, size_t size);
void http2_pause(struct http2_stream *stream, bool paused);

/* Begins an answer whose body comes in pieces. */
void http2_answer_begin(struct http2_stream *stream, const struct http2_field *headers,
                        size_t count);

/* Reserves room for a piece in stream->out. The caller fills it, and sends it with
 * http2_answer_more(). Errors: NOMEM; FULL: too much is unsent. After FULL, handler.request() is
 * called again once there is room. */
[[nodiscard]] int http2_answer_room(struct http2_stream *stream, size_t size,
                                    size_t unsent_bytes_max, uint8_t **ret_room);
void http2_answer_more(struct http2_stream *stream, size_t size);

/* Returns the size of the largest piece that the budget allows a stream with nothing unsent. It is
 * SIZE_MAX for other streams, which http2_answer_room() limits. After the result 0,
 * http2_await_event_room() queues the stream for a call of handler.request(). */
size_t http2_event_room(const struct http2_stream *stream);
void http2_await_event_room(struct http2_stream *stream);

/* Ends an answer in pieces, with trailers as in http2_answer(). */
void http2_answer_end(struct http2_stream *stream, const struct http2_field *trailers,
                      size_t trailer_count);

void http2_stream_ref(struct http2_stream *stream);
void http2_stream_unref(struct http2_stream *stream, struct http2_server *server);

#endif
