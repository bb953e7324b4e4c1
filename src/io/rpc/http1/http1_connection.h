/* SPDX-License-Identifier: MIT */
/* http1_connection.h -- shared by the files of the HTTP/1.1 server, and included by no other. Each calls only those below it.
 *
 *     http1_server.c      opens, checks time limits, closes
 *     http1_connection.c  reads, hands requests to the handlers, answers
 *     http1_parse.c       the reader's callbacks: bytes to requests
 *
 * A connection is in one of these phases:
 *
 *     READING --whole--> ASKED --http_call_answer()----------------------> READING
 *                           \---http_stream_begin()---> STREAMING --end--> READING, or LEAVING
 *     any --something is wrong--> LEAVING: the answer is being sent, what comes in is dropped
 */
#ifndef DECREE_RPC_HTTP1_CONNECTION_H
#define DECREE_RPC_HTTP1_CONNECTION_H

#include "byte_buffer.h"
#include "http1.h"
#include "http1_reader.h"
#include "http_carrier.h"
#include "http_port.h"
#include "linked_list.h"

#define HTTP1_READ_BYTES 65536u
#define HTTP1_TIMER_MS 1000u /* Time limits are checked at this interval. */
/* The socket is not read while this many bytes wait behind the request that is being served. */
#define HTTP1_PENDING_BYTES_MAX 65536u
/* After the last answer, the server waits at most this long for the client to stop sending. Then it
 * closes the connection. */
#define HTTP1_LINGER_MS 2000u

enum http1_part { HTTP1_URL = 1, HTTP1_NAME, HTTP1_VALUE, HTTP1_DONE };
enum http1_phase { HTTP1_READING = 1, HTTP1_ASKED, HTTP1_STREAMING, HTTP1_LEAVING };

struct http1_server {
    uv_loop_t *loop;
    struct http_site site;
    struct http1_limits limits;
    struct http_port port;
    struct loop_part part; /* its timer checks the time limits while there are connections */
    struct list_link connections;
    uint32_t connection_count;
    struct list_link waiting; /* the connections whose whole requests wait for a later turn */
    uint64_t spent_ns;        /* the time that the handlers have taken in this turn */
    /* Counts the connections that were closed because of a faulty request. */
    uint64_t broken_count;
    struct client_budget own_budget, *budget;
    bool closing;
    struct http_grace grace;
    void (*closed)(void *context);
    void *closed_context;
    char read_bytes[HTTP1_READ_BYTES];
};

struct http1_connection {
    /* A connection has one call at a time. This must be first, so that pointers can be cast. */
    struct http_call call;
    struct channel *channel; /* the connection frees it; NULL once it is closed */
    uv_write_t write;
    uv_shutdown_t shutdown;
    struct http1_server *server;
    struct list_link link;
    struct list_link waiting_link; /* in server->waiting */
    struct http1_reader reader;
    enum http1_phase phase;
    struct byte_buffer head; /* the URL and the headers; see http1_parse.c */
    enum http1_part part;    /* the part of the head that came last */
    struct byte_buffer body;
    struct budget_account account;
    /* Counts the memory of `body` in the port's budget. While the claim waits for room in the
     * budget, the socket is not read. */
    struct budget_claim claim;
    void (*on_granted)(struct budget_claim *claim); /* ends that wait */
    struct budget_claim unread; /* counts the buffers of a stream while its socket is full */
    struct http_delivery delivery;
    /* The bytes that came while an earlier request was being served. Those before pending_at
     * have been parsed. */
    struct byte_buffer pending;
    size_t pending_at;
    struct byte_buffer out; /* output that was not offered to the socket yet */
    /* The output that libuv is writing, from the offset writing_at on. The buffer is empty if no
     * write is pending. */
    struct byte_buffer writing;
    size_t writing_at;
    size_t header_bytes;
    uint32_t header_count;
    unsigned wrong_status; /* the HTTP status for a faulty request, or 0 */
    char wrong[HTTP_REFUSAL_BYTES];
    uint64_t since_ms;    /* when the request began, or the last one ended */
    uint64_t progress_ms; /* when the output last moved */
    uint64_t mark;        /* for socket_has_moved() */
    bool begun, whole;    /* `begun`: the request has begun to arrive; `whole`: it is complete */
    bool keep_alive;      /* the connection stays open after this answer */
    /* The client speaks HTTP/1.0, which has no chunked encoding. */
    bool is_http10;
    bool busy; /* this connection's requests are being parsed right now */
    bool reading, saw_end, shut;
    bool failed;  /* the connection is to be closed */
    bool closing; /* its handle is being closed */
    struct channel_peer peer;
};

/* These functions are in http1_connection.c. */
void http1_turn(struct http1_server *server); /* gives the waiting requests to their handlers */
void http1_answer_wrong(struct http1_connection *connection);
size_t http1_connection_unsent(const struct http1_connection *connection);
void http1_connection_close(struct http1_connection *connection);
/* If the server has no connection, this stops its timer, and completes its closing. */
void http1_server_rest_without_connections(struct http1_server *server);

/* These functions are in http1_parse.c. */
void http1_parse_init(struct http1_connection *connection);
size_t http1_parse(struct http1_connection *connection, const uint8_t *bytes, size_t size);

#endif
