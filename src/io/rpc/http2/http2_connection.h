/* SPDX-License-Identifier: MIT */
/* http2_connection.h -- shared by the files of the HTTP/2 server, and included by no other.
 *
 * Each file calls only files that are below it in this list.
 *
 *     http2_server.c      opens, flushes once a turn, closes
 *     http2_connection.c  bytes between socket and frames; the hand-over of whole requests
 *     http2_receive.c     what a client's frames do to streams; http2_reader.h finds them in the bytes
 *     http2_web*.c        requests for the routes of HTTP/1.1, see http2_web.h
 *     http2_answer.c      answers, in one piece and in many
 *     http2_send.c        which frames go next; http2_writer.h makes all but DATA
 *     http2_flow.c        bodies, and the windows that keep them within the budget
 *     http2_pings.c       pings to silent clients and at a stop, and the limit on the pings of clients
 *     http2_stream.c      pools, opens, finds and closes streams
 *     http2_web_head.c    collects the headers of a request for a route
 *     http2_limits.c      limits on frames, headers and time
 *     http2_turn.c        the lists of connections and streams that wait for the next flush
 *
 * A connection is never closed while its frames are read or collected. An error there sets failed or broken, and
 * the flush closes the connection.
 */
#ifndef DECREE_RPC_HTTP2_CONNECTION_H
#define DECREE_RPC_HTTP2_CONNECTION_H

#include "http1.h"
#include "http2.h"
#include "http2_reader.h"
#include "http2_web.h"
#include "http_port.h"

#define HTTP2_REASON_BYTES 128u
#define HTTP2_READ_BYTES (256u * 1024)
#define HTTP2_WRITE_BYTES (256u * 1024) /* One write to a socket has at most this many bytes. */
/* When a stream is kept for reuse, each of its buffers keeps at most this much memory. */
#define HTTP2_KEPT_BYTES_MAX 4096u
#define HTTP2_STREAM_WINDOW_BYTES (1024 * 1024)
/* A connection is not read while its socket is full and this many frames are queued. */
#define HTTP2_QUEUED_FRAMES_MAX 16384u
/* Requests for which the handler had no room are offered again after this time. */
#define HTTP2_STALLED_MS 20u
/* One turn of the loop closes at most this many of the connections that their clients have ended.
 * The others wait for the next turn. */
#define HTTP2_CLOSES_PER_TURN 128u
#define HTTP2_CHARGED_BYTES_PER_TURN ((size_t)256 << 10)
/* A connection gets at most this many writes in one turn, so that it does not hold up the other
 * connections. */
#define HTTP2_WRITES_PER_TURN 8u
#define HTTP2_FIRST_BUCKETS 8u
#define HTTP2_TICK_MS 1000u /* the interval at which all connections are checked */

/* The lists of streams that have output (http2_send.c), in the order of their priority. */
enum http2_send_list {
    HTTP2_SEND_ENDING,
    HTTP2_SEND_SMALL,
    HTTP2_SEND_BULK,
    HTTP2_SEND_BLOCKED,
    HTTP2_SEND_WAITING,
    HTTP2_SEND_LISTS
};

struct http2_server {
    uv_loop_t *loop;
    const struct http2_handler *handler;
    const struct logger *logger;
    struct http2_limits limits;
    struct http2_counters counters;
    uint64_t hash_factor;
    /* Takes the port's HTTP/1.1 connections. If it is NULL, they are refused. */
    struct http1_server *http1;
    struct http_port port;
    /* Keeps the loop from sleeping while the list `dirty` is not empty. While the server closes,
     * `port` and `http1` each hold this loop_part until they have closed. */
    struct loop_part part;
    struct list_link newcomers;   /* connections that have sent no preface yet, oldest first */
    struct list_link connections; /* connections that have sent their preface */
    struct list_link dirty;       /* connections with frames to write or requests to hand on */
    struct list_link stalled;     /* connections with requests that the handler has no room for */
    struct list_link gone;        /* connections that their clients have closed */
    /* Counts the answers given and the streams freed so far. Each may make room for a stalled
     * request. */
    uint64_t releases;
    /* The value that `releases` had when the stalled requests were last offered to the handler. */
    uint64_t releases_then;
    uint64_t asked_ms;           /* when the stalled requests were last offered */
    struct list_link arriving;   /* streams whose requests are not whole yet, oldest first */
    struct list_link spent;      /* streams whose large request bodies are waiting to be freed */
    struct client_budget budget; /* shared with http1 */
    struct list_link free_streams;
    uint32_t free_stream_count;
    struct http2_web web;
    bool closing;
    struct http_grace grace;
    void (*closed)(void *context);
    void *closed_context;
    uint8_t read_bytes[HTTP2_READ_BYTES];
    uint8_t write_bytes[HTTP2_WRITE_BYTES];
};

/* The state of a connection's pings. Silence is counted in checks of HTTP2_TICK_MS (ticks) and not
 * by the clock, so that a stall of the server does not count against its clients. */
struct http2_pings {
    uint32_t silent_ticks; /* ticks since the client's last byte */
    /* Counts the pings that the client has sent too early, since it last got a part of an
     * answer. */
    uint32_t strikes;
    uint64_t client_ping_ms; /* when the client last pinged; 0: never */
    bool has_sent_answer;    /* a part of an answer was sent since the client's last ping */
};

struct http2_connection {
    struct channel *channel; /* allocated by the port; the connection frees it */
    uv_write_t write;
    uv_shutdown_t shutdown;
    struct http2_server *server;
    struct http2_reader reader;
    struct http2_writer writer;
    nghttp2_hd_inflater *inflater;
    struct http2_stream **buckets, *first_buckets[HTTP2_FIRST_BUCKETS];
    uint32_t bucket_count;
    /* The highest stream id that the client has used, and the highest id of a stream that the
     * server has accepted. */
    int32_t last_id, last_taken_id;
    /* The connection's flow-control window for sending, and the window with which each new
     * stream starts. */
    int64_t send_window, first_send_window;
    /* The initial window that the arriving SETTINGS frame announces. It becomes first_send_window
     * only at the end of the frame, because a later value in the same frame may replace it. */
    int64_t announced_window;
    struct list_link sending[HTTP2_SEND_LISTS];
    struct list_link link;
    struct list_link turn_link; /* in the server's list dirty, stalled or gone */
    struct list_link streams;
    struct list_link ready;      /* complete requests that wait for the handler, oldest first */
    struct list_link held;       /* requests from the first for which the handler had no room */
    struct list_link large;      /* calls whose large answers wait until earlier ones are read */
    struct http2_stream *latest; /* the stream of the last frame */
    uint8_t *writing;            /* bytes that the socket has not taken yet, or NULL */
    struct budget_account account;
    struct budget_claim burst;
    struct budget_claim unwritten; /* accounts for `writing` */
    struct http_delivery delivery;
    struct http2_pings pings;
    size_t answer_bytes;
    size_t charged_bytes; /* the work counted by http2_charge() since the last flush */
    /* Received bytes that have not been credited back to the client's flow-control window yet. */
    size_t unconsumed;
    uint64_t accepted_ms;
    /* `resets` counts the unanswered requests that the client has reset, and decays with time.
     * reset_ms is the time of the last one. */
    uint64_t resets, reset_ms;
    uint64_t control_since_ms;
    uint64_t bulk_ms; /* when a large part of an answer was last sent, or 0 if never */
    uint32_t control_frames;
    /* extra control frames that the client may send; see http2_limit_earn_frames() */
    uint32_t earned_frames;
    uint32_t settings_unacked;
    uint32_t stream_count;
    bool greeted;
    bool block_ends_stream;  /* the arriving headers end their stream */
    bool block_is_malformed; /* one of them has a character that HTTP/2 forbids */
    bool block_has_begun;    /* a piece of them has been decoded */
    /* The client has sent a malformed header before, so HPACK's table may still hold one. */
    bool has_had_malformed;
    bool has_wider_windows; /* SETTINGS in this read have enlarged the windows */
    /* The client has sent GOAWAY, so the connection closes with its last stream. */
    bool is_told_to_go;
    bool is_dismissed; /* the server has sent its last GOAWAY, and takes no new stream */
    bool reading;
    bool is_narrowed; /* the streams' windows are reduced; see http2_flow.c */
    bool is_leaving;  /* everything is sent, and the client should close first */
    bool broken;      /* the client has broken the protocol or a limit */
    bool failed;      /* the connection is to be closed */
    bool closing;     /* its handle is being closed */
    struct channel_peer peer;
    struct http2_web_head web_head;
    struct http2_web_client *web_client; /* NULL until the first request for a route */
};

static inline int64_t http2_send_window(const struct http2_stream *stream)
{
    return stream->connection->first_send_window + stream->send_credit;
}

/* Returns true if the answer may go on for ever, as that of a watch does. */
static inline bool http2_is_lasting(const struct http2_stream *stream)
{
    const struct http2_web_call *call = stream->web_call;

    return stream->in_parts || (call != NULL && (call->is_lasting || call->shared.events != NULL));
}

/* These functions are in http2_turn.c. */
void http2_server_note_dirty(struct http2_server *server, struct http2_connection *connection);
void http2_server_note_gone(struct http2_server *server, struct http2_connection *connection);
void http2_server_note_stalled(struct http2_server *server, struct http2_connection *connection);

/* These functions are in http2_connection.c. */
void http2_connection_adopt(struct http2_server *server, struct channel *channel,
                            const uint8_t *bytes, size_t size);
void http2_connection_flush(struct http2_connection *connection);
void http2_connection_close(struct http2_connection *connection);
void http2_server_drop(struct http2_server *server, struct channel *channel);
void http2_server_close_without_connections(struct http2_server *server);

/* These functions are in http2_flow.c. */
/* Returns the size of the flow-control window for a whole connection. */
size_t http2_flow_window_bytes(const struct http2_server *server);
/* Narrows the windows of the connection if the budget does not admit a body that has grown. */
void http2_flow_admit(struct http2_stream *stream);
/* Sends a WINDOW_UPDATE for the stream if one is due, or makes the stream wait for room in the
 * port's memory budget. */
void http2_flow_pace(struct http2_stream *stream);
/* Returns true if the stream's window allows this many more bytes. */
bool http2_flow_allows(const struct http2_stream *stream, size_t size);
void http2_flow_on_settings_ack(struct http2_connection *connection);
void http2_flow_renew_connection(struct http2_connection *connection);
/* Returns false while the socket must not be read, because the connection waits for room in the
 * port's memory budget. */
bool http2_flow_may_read(struct http2_connection *connection);
size_t http2_flow_read_bytes(const struct http2_connection *connection);
void http2_flow_check(struct http2_connection *connection); /* call it once a second */

/* These functions are in http2_limits.c. */
void http2_limit_earn_frames(struct http2_connection *connection, size_t data_bytes);
void http2_limit_restart_time(struct http2_stream *stream);
/* Ends a connection with a GOAWAY, because its client has broken the protocol or a limit. */
void http2_connection_break(struct http2_connection *connection, uint32_t code, const char *reason);
void http2_limit_control_frame(struct http2_connection *connection);
void http2_limit_reset(struct http2_stream *stream);
/* Returns false if the connection may open no further stream. */
bool http2_limit_streams(struct http2_connection *connection);
void http2_limit_header(struct http2_stream *stream, size_t size);
void http2_limit_time(struct http2_server *server, uint64_t now_ms);

/* These functions are in http2_pings.c. */
void http2_pings_announce_stop(struct http2_connection *connection);
void http2_pings_dismiss(struct http2_connection *connection);
void http2_pings_on_ack(struct http2_connection *connection, const uint8_t *payload);
void http2_pings_tick(struct http2_connection *connection);
void http2_pings_answer(struct http2_connection *connection, const uint8_t *payload);

/* This function is in http2_receive.c. */
void http2_receive(struct http2_connection *connection, const uint8_t *bytes, size_t size);

/* These functions are in http2_send.c. */
/* Puts the stream into the right list for sending. Call this when its answer or its window has
 * changed. */
void http2_send_note(struct http2_stream *stream);
void http2_send_unblock(struct http2_connection *connection);
bool http2_send_has_frames(const struct http2_connection *connection);
/* Returns true if the next frame belongs to a large answer that is complete. Such an answer can wait
 * for the next turn. The events of a watch cannot, because they must keep up with the writes. */
bool http2_send_can_wait(const struct http2_connection *connection);
size_t http2_send_collect(struct http2_connection *connection, uint8_t *target, size_t room);

/* These functions are in http2_stream.c. */
/* Opens a stream. Returns false if there is no room for it. */
bool http2_stream_open(struct http2_connection *connection, int32_t id);
struct http2_stream *http2_stream_find(struct http2_connection *connection, int32_t id);
void http2_stream_table_release(struct http2_connection *connection);
void http2_stream_reset(struct http2_stream *stream, uint32_t code);
void http2_stream_refuse(struct http2_stream *stream, const char *reason);
void http2_stream_detach(struct http2_stream *stream);
void http2_stream_free_spent(struct http2_server *server);
void http2_stream_pool_release(struct http2_server *server);

#endif
