/* SPDX-License-Identifier: MIT */
/* http1_connection.h -- shared by the files of the HTTP/1.1 server, and included by no other.
 *
 *     http1_server.c      opens, checks time limits, closes
 *     http1_connection.c  bytes between socket and buffers
 *     http1_parse.c       the reader's callbacks: bytes to requests; the hand-over to handlers
 *     http1_answer.c      answers, in one piece and in many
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
#define HTTP1_PENDING_BYTES_MAX 65536u /* that came while a request was under way */
#define HTTP1_LINGER_MS 2000u          /* for the client to stop sending, after the last answer */

enum http1_part { HTTP1_URL = 1, HTTP1_NAME, HTTP1_VALUE, HTTP1_DONE };
enum http1_phase { HTTP1_READING = 1, HTTP1_ASKED, HTTP1_STREAMING, HTTP1_LEAVING };

struct http1_server {
    uv_loop_t *loop;
    struct http_site site;
    struct http1_limits limits;
    struct http_port port;
    struct loop_part part; /* its timer runs while there are connections */
    struct list_link connections;
    uint32_t connection_count;
    uint64_t broken_count; /* connections closed for what they sent */
    struct request_budget own_budget, *budget;
    bool closing;
    struct http_grace grace;
    void (*closed)(void *context);
    void *closed_context;
    char read_bytes[HTTP1_READ_BYTES];
};

struct http1_connection {
    struct http_call call;   /* first: one at a time */
    struct channel *channel; /* the connection frees it; NULL once it is closed */
    uv_write_t write;
    uv_shutdown_t shutdown;
    struct http1_server *server;
    struct list_link link;
    struct http1_reader reader;
    enum http1_phase phase;
    struct byte_buffer head; /* see http1_parse.c */
    enum http1_part part;    /* of the head: what came last */
    struct byte_buffer body;
    struct budget_account account;
    struct budget_claim claim; /* the memory of body; while it waits, the socket is not read */
    struct http_delivery delivery;
    struct byte_buffer pending; /* came while a request was under way; parsed up to pending_at */
    size_t pending_at;
    struct byte_buffer out;     /* not offered to the socket yet */
    struct byte_buffer writing; /* the socket has it, from writing_at on; empty: nothing */
    size_t writing_at;
    size_t header_bytes;
    uint32_t header_count;
    unsigned wrong_status; /* 0: nothing is wrong with this request so far */
    char wrong[HTTP_REFUSAL_BYTES];
    uint64_t since_ms;    /* when the request began, or the last one ended */
    uint64_t progress_ms; /* when the socket last took something */
    bool begun, whole;    /* something of the request has come; all of it */
    bool keep_alive;      /* after this answer */
    bool is_http10;       /* the client knows no chunks */
    bool busy;            /* requests are being taken in */
    bool reading, saw_end, shut;
    bool failed;  /* to be closed */
    bool closing; /* its handle is */
    struct channel_peer peer;
};

/* http1_server.c */
void http1_server_connection_came(struct http1_server *server);
void http1_server_connection_gone(struct http1_server *server);

/* http1_connection.c */
void http1_connection_drive(struct http1_connection *connection);
void http1_connection_flush(struct http1_connection *connection);
void http1_connection_close(struct http1_connection *connection);
void http1_connection_free(struct http1_connection *connection);
size_t http1_connection_unsent(const struct http1_connection *connection);
/* Returns false if memory runs out. */
bool http1_connection_keep_body(struct http1_connection *connection, const void *bytes,
                                size_t size);
void http1_connection_forget_body(struct http1_connection *connection);

/* http1_parse.c */
void http1_parse_init(struct http1_connection *connection);
size_t http1_parse(struct http1_connection *connection, const uint8_t *bytes, size_t size);
void http1_dispatch(struct http1_connection *connection);

/* http1_answer.c */
void http1_answer_wrong(struct http1_connection *connection);
extern const struct http_carrier http1_carrier;

#endif
