/* SPDX-License-Identifier: MIT */
/* peer_links_parts.h -- the inside of peer_links.h, for the wires. A wire is the part that differs between tcp,
 * http and grpc.
 *
 *     peer_links.c    the peers, the choice between two links, opening and closing
 *     peer_link.c     one link: its state, its timer, its back-off
 *     a wire          a struct peer_wire: encodes messages, makes connections, writes to them
 *
 * A link:
 *
 *     WAITING --timer--> CONNECTING --peer_link_ready()--> UP
 *        ^                   |                             |
 *        |                timeout,                      timeout,
 *        |             peer_link_fail()             peer_link_fail()
 *        |                   v                             |
 *        |                CLOSING <------------------------+
 *        |                   |
 *        |          peer_link_closed()
 *        |                   |
 *        +--- back-off <-----+-----> CONNECTING, at once, if the link was UP for 500 ms
 *
 * A wire may also call peer_link_closed() without a peer_link_fail() before, from CONNECTING and from UP.
 *
 * Each link takes a hold on the transport's loop_part, and so do the listener and its connections.
 * The transport is freed when the last hold is released.
 */
#ifndef DECREE_NET_PEER_LINKS_PARTS_H
#define DECREE_NET_PEER_LINKS_PARTS_H

#include <stdint.h>

#include "drop_log.h"
#include "endpoints.h"
#include "link_pace.h"
#include "link_silence.h"
#include "loop_part.h"
#include "peer_links.h"
#include "prng.h"
#include "send_queue.h"

#define LOG_BOUND_WINDOW_MS 1000u
#define LOG_BOUND_LINES_MAX 5u /* At most this many lines are written in LOG_BOUND_WINDOW_MS. */

/* Limits the rate of log lines about the faults of other programs. */
struct log_bound { /* begins as zero */
    uint64_t window_ms;
    uint32_t count, suppressed;
};

/* Returns true if one more line may be written now. *ret_suppressed is then the number of lines
 * that were left out before it. */
static inline bool log_bound_allows(struct log_bound *bound, uint64_t now_ms,
                                    uint32_t *ret_suppressed)
{
    if (now_ms - bound->window_ms >= LOG_BOUND_WINDOW_MS) {
        bound->window_ms = now_ms;
        bound->count = 0;
    }
    if (bound->count == LOG_BOUND_LINES_MAX) {
        bound->suppressed++;
        return false;
    }
    bound->count++;
    *ret_suppressed = bound->suppressed;
    bound->suppressed = 0;
    return true;
}

#define PEER_LINK_TLS_REASONS_MAX 4u

struct peer_link;
struct peer_links;

struct peer_wire {
    const char *name; /* such as "tcp" */
    /* The size of the wire's own struct for a link, which begins with struct peer_link. */
    size_t link_bytes;
    uint32_t message_bytes_max; /* the default of peer_links_config.message_bytes_max */
    /* True if the peer answers each message. The link then relies on the answers, because the
     * kernel of a stopped peer still sends TCP acknowledgements until its buffer is full.
     * Acknowledgements count as progress only while at least 4 KiB still wait in the socket. */
    bool has_answers;

    /* Encodes a message as a frame. Errors: NOMEM, TOO_LARGE. */
    int (*encode)(struct peer_links *links, const struct peer_message *message,
                  struct frame **ret_frame);
    /* Begins to connect to link->endpoint. The wire later calls peer_link_ready() if it succeeds,
     * and peer_link_closed() in any case. Returns false when out of memory; then neither
     * follows. */
    bool (*connect)(struct peer_link *link);
    /* Returns true while connecting is still looking up the name. May be NULL. */
    bool (*is_looking_up)(const struct peer_link *link);
    /* Closes the connection, or gives up connecting; peer_link_closed() follows. reason is copied. */
    void (*disconnect)(struct peer_link *link, const char *reason);
    /* Takes messages from link->queue, which is not empty, and sends as many as it can now. */
    void (*send)(struct peer_link *link);
    /* Queues a vote on a connection that the peer has opened, for flush() to write. Returns false
     * if the vote cannot go that way. May be NULL. */
    bool (*send_back)(struct peer_links *links, decree_node_id peer, struct frame *frame);
    /* Writes what send() has queued, at the end of a turn. It is NULL if send() does the writing
     * itself. */
    void (*flush)(struct peer_link *link);
    /* Is called at each check of a link that is UP. It sends a probe at once, unless something is
     * in flight. A probe does not count as a message. */
    void (*probe)(struct peer_link *link);
    /* Returns the bytes that were sent and that the peer has not acknowledged, or not answered. */
    uint64_t (*pending_bytes)(const struct peer_link *link);
    const uv_tcp_t *(*socket)(const struct peer_link *link); /* only for a link that is UP */

    void (*stop_listening)(struct peer_links *links);
    void (*release)(struct peer_links *links); /* the last call; frees the transport's struct */
};

enum peer_link_state {
    PEER_LINK_WAITING = 1, /* waits for its timer, and then connects */
    PEER_LINK_CONNECTING,
    PEER_LINK_UP,
    PEER_LINK_CLOSING, /* waits for the wire to close the connection */
    /* This state is final. The link frees itself when its connection and its timer are closed. */
    PEER_LINK_CLOSED
};

struct peer_link {
    struct peer_links *links;
    decree_node_id peer;
    /* The link carries urgent messages only. Only the urgent link reports whether the peer is
     * reachable, because it is rarely idle. */
    bool is_urgent;
    /* The address as it was given. Its strings point to first_host and more_urls. */
    struct peer_address address;
    char first_host[ENDPOINT_HOST_BYTES], more_urls[PEER_MORE_URLS_BYTES];
    /* The index of the address in use, which `host`, `port` and is_https describe. */
    uint32_t url_index;
    char host[ENDPOINT_HOST_BYTES];
    uint16_t port;
    bool is_https;
    /* The peer has answered at the present address since the link switched to it. */
    bool has_proved_url;
    bool falls_back; /* the TLS handshake has failed, so the next connection has no TLS */
    uint32_t tls_reason_count;
    /* These are checksums of the reasons for TLS failures that were logged since the peer last
     * answered. They keep a reason from being logged twice. */
    uint64_t tls_reasons[PEER_LINK_TLS_REASONS_MAX];
    /* The target of the next connection. After a connection has succeeded, endpoint.host is the
     * numeric address that it reached. */
    struct endpoint endpoint;
    enum peer_link_state state;
    uv_timer_t timer; /* the next time to connect, or to check the connection */
    uint64_t timer_due_ms;
    bool has_timer; /* the libuv handle of `timer` is not closed yet */
    /* A connection is open or being made, so peer_link_closed() is still to be called. */
    bool has_connection;
    bool was_up;       /* the connection that is closing had been UP */
    bool has_answered; /* the peer has answered on this connection */
    bool is_unwelcome; /* the last call was refused: the address may belong to another node now */
    /* A connection has timed out, and the peer has not answered on a later one yet. */
    bool is_suspect;
    struct link_silence quiet; /* for tcp: how long the peer has been silent here */
    struct link_pace pace;     /* for http and grpc: how slow the network path may be */
    uint32_t silences;         /* unanswered attempts in a row; see peer_link_note_silence() */
    uint64_t silence_ms;       /* the time of the last unanswered attempt */
    /* A failure after this time is logged. It is 0 while the link works. */
    uint64_t warning_due_ms;
    uint64_t received_bytes; /* the pair's bytes_received at the last failure */
    uint64_t received_ms;    /* when a failure last found that number changed */
    uint32_t backoff_ms;
    uint64_t up_since_ms;
    /* The bytes that the other side had acknowledged at the last check. */
    uint64_t acked_bytes;
    /* The packets that the connection had sent and lost when they were last counted. */
    uint32_t packets_sent, packets_lost;
    uint64_t packets_due_ms;
    uint64_t progress_ms; /* when the link last made progress; the timeout counts from here */
    struct send_queue queue;
    struct peer_traffic traffic;
};

struct peer_pair {
    decree_node_id peer;
    struct peer_link *urgent, *ordinary;
    uint64_t bytes_received;
};

/* The links to all peers. This is the first field of a transport's own struct. */
struct peer_links {
    struct transport transport;
    const struct peer_wire *wire;
    uv_loop_t *loop;
    struct loop_part part;
    struct peer_links_config config;
    struct transport_sink sink;
    struct peer_links_counters counters;
    struct drop_log drops;
    struct log_bound log_bound;
    struct prng prng;
    const char *caller; /* see peer_links_caller() */
    uint16_t port;
    uint32_t pair_count;
    struct peer_pair pairs[PEER_LINKS_MAX];
    void (*closed)(void *context);
    void *closed_context;
};

/* Returns the two links to a peer, or NULL if the node is not a peer. */
static inline struct peer_pair *peer_links_find(struct peer_links *links, decree_node_id peer)
{
    for (uint32_t i = 0; i < links->pair_count; i++)
        if (links->pairs[i].peer == peer)
            return &links->pairs[i];
    return NULL;
}

/* Limits the rate of log lines about faults of the remote side, such as rejected connections.
 * Returns true if one more line may be logged now. *ret_suppressed is the number of lines that
 * were left out before it. */
static inline bool peer_links_may_log(struct peer_links *links, uint32_t *ret_suppressed)
{
    return log_bound_allows(&links->log_bound, uv_now(links->loop), ret_suppressed);
}

/* ---- peer_links.c ---- */

/* Initializes a transport. `calls` are the callbacks of its loop_part, and get `links` as their
 * context. Errors: NOMEM. After an error, the caller frees the transport. */
[[nodiscard]] int peer_links_init(struct peer_links *links, const struct peer_wire *wire,
                                  uv_loop_t *loop, const struct loop_part_calls *calls,
                                  const struct peer_links_config *config,
                                  const struct transport_sink *sink);

/* Writes the text of libuv's error for a failed listen into error_text, a buffer of
 * PEER_LINKS_ERROR_BYTES. Returns DECREE_IO. */
[[nodiscard]] int peer_links_listen_failed(const struct peer_links *links, int error,
                                           char *error_text);

/* Returns the TLS policy for one address of config.more_listen. */
struct tls_policy peer_links_more_policy(const struct peer_links *links,
                                         const struct peer_address *address);

/* Logs a warning that listening on an address of config.more_listen has failed. `error` comes from
 * libuv. */
void peer_links_more_failed(const struct peer_links *links, const struct peer_address *address,
                            int error);

/* Closes a transport that could not listen; it frees itself later. */
void peer_links_abandon(struct peer_links *links);

/* Returns true if the node may connect: it is a peer, or the members can change and it may be a new
 * one. */
bool peer_links_admits(struct peer_links *links, decree_node_id sender);

/* Returns true if this node takes messages for that receiver. */
bool peer_links_receives(const struct peer_links *links, decree_node_id receiver);

/* Returns true if this message should be delivered to the node. Its sender must have passed
 * peer_links_admits(). */
bool peer_links_wants(struct peer_links *links, const struct peer_message *message);

/* Encodes a probe, which tests a connection, or a receipt, which answers a probe. Both are the same
 * message. Returns NULL when out of memory. */
struct frame *peer_links_encode_probe(struct peer_links *links, decree_node_id peer);

/* Delivers a message to the node's callback (the sink), unless it is a probe or unknown. That callback may
 * change the peers or close the transport. */
void peer_links_deliver(struct peer_links *links, const struct peer_message *message,
                        const char *remote);

/* ---- peer_link.c ---- */

/* Gets the peer's address with this index, counted from 0, and writes its host to ret_host. If
 * address 0 uses https, all others do too. Returns false if the address does not exist or is
 * malformed. */
bool peer_address_at(const struct peer_address *address, uint32_t index,
                     char ret_host[static ENDPOINT_HOST_BYTES], struct peer_address *ret_address);

void peer_link_fill_endpoint(struct endpoint *ret_endpoint, const char *host, uint16_t port);

/* Allocates a link to a peer. Returns NULL when out of memory. Otherwise the caller continues with
 * peer_link_start() or free(). */
struct peer_link *peer_link_new(struct peer_links *links, const struct peer_address *address,
                                bool is_urgent);
void peer_link_start(struct peer_link *link); /* begins to connect */
void peer_link_hurry(struct peer_link *link); /* connects at once if the link is waiting to retry */
void peer_link_close(struct peer_link *link); /* the link frees itself later */

/* Sends the queued messages, if the link is UP. */
static inline void peer_link_send(struct peer_link *link)
{
    if (link->state == PEER_LINK_UP && !send_queue_is_empty(&link->queue))
        link->links->wire->send(link);
}

/* Returns the bytes that are queued or in flight. */
uint64_t peer_link_waiting_bytes(const struct peer_link *link);

/* ---- peer_link.c, for the wires ---- */

/* Reports that the connection is made. The link becomes UP, and starts to send. */
void peer_link_ready(struct peer_link *link);

/* Ends the connection, or the attempt at one. reason is copied. */
void peer_link_fail(struct peer_link *link, const char *reason);

/* Reports that the connection is completely closed. is_refused says that the peer's port refused
 * it. Calls the sink last, which may close the transport. */
void peer_link_closed(struct peer_link *link, bool is_refused, const char *reason);

void peer_link_note_sent(struct peer_link *link, uint64_t bytes);

/* Reports that something has reached the peer. */
void peer_link_note_progress(struct peer_link *link);

/* Reports that bytes other than the opening hello have come from the peer on this connection.
 * Unlike TCP acknowledgements, they prove that the peer itself is there. */
void peer_link_note_proof(struct peer_link *link);

void peer_link_note_dropped(struct peer_link *link, uint64_t messages);

/* Reports that the peer has answered. Returns true if that should be logged, which is once for each
 * connection, and for only one of the two links. */
bool peer_link_note_answer(struct peer_link *link);

/* Reports that a connection or a call was accepted, but got no valid answer. Returns true if the
 * caller should log that.
 *
 * Only the third failure in a row is logged, because a single failure may come from a peer that
 * was just killed. After that, neither link logs again until the peer has answered or its port
 * has refused a connection.
 */
bool peer_link_note_silence(struct peer_link *link);

/* Reports that an attempt to reach the peer has failed. A link that stays down warns from time to time. */
void peer_link_note_failure(struct peer_link *link, const char *reason);

/* Returns the other link to the same peer, or NULL if `link` is closed. */
struct peer_link *peer_link_other(const struct peer_link *link);

/* A wire calls this before peer_link_closed() if the handshake has failed. */
void peer_link_note_tls_failure(struct peer_link *link, const char *reason);

#endif
