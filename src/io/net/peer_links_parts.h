/* SPDX-License-Identifier: MIT */
/* peer_links_parts.h -- the inside of peer_links.h, for the wires: tcp, http and grpc.
 *
 *     peer_links.c    the peers, the choice between two links, opening and closing
 *     peer_link.c     one link: its state, its timer, its back-off
 *     peer_link_tls.c whether a link's next connection has TLS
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
 * Each link holds the loop_part, and so do the listener and its connections. The transport is freed when nothing
 * holds it.
 */
#ifndef DECREE_NET_PEER_LINKS_PARTS_H
#define DECREE_NET_PEER_LINKS_PARTS_H

#include "drop_log.h"
#include "endpoints.h"
#include "link_pace.h"
#include "link_silence.h"
#include "log_bound.h"
#include "loop_part.h"
#include "peer_links.h"
#include "prng.h"
#include "send_queue.h"

#define PEER_LINK_TLS_REASONS_MAX 4u

struct peer_link;
struct peer_links;

struct peer_wire {
    const char *name;  /* "tcp" */
    size_t link_bytes; /* of the wire's own struct for a link, which begins with struct peer_link */
    uint32_t message_bytes_max; /* the default */
    /* The peer answers each message. Then acknowledged bytes are a sign of life only while at least 4 KiB are not
     * acknowledged yet, because the kernel of a stopped process acknowledges too, until its buffer is full. */
    bool has_answers;

    /* Errors: NOMEM, TOO_LARGE. */
    int (*encode)(struct peer_links *links, const struct peer_message *message,
                  struct frame **ret_frame);
    /* Begins to connect to link->endpoint. peer_link_ready() may follow, and peer_link_closed() does, both later.
     * Returns false when out of memory; then neither follows. */
    bool (*connect)(struct peer_link *link);
    /* Whether connecting has got no further than to look up the name; may be NULL. */
    bool (*is_looking_up)(const struct peer_link *link);
    /* Closes the connection, or gives up connecting; peer_link_closed() follows. reason is copied. */
    void (*disconnect)(struct peer_link *link, const char *reason);
    /* Takes messages from link->queue, which is not empty, and sends as many as may go now. */
    void (*send)(struct peer_link *link);
    /* Takes a vote for a connection that the peer has made, or returns false. flush() writes it. May be NULL. */
    bool (*send_back)(struct peer_links *links, decree_node_id peer, struct frame *frame);
    /* Writes at the end of a turn what send() began; NULL: send() writes. */
    void (*flush)(struct peer_link *link);
    /* At each check of a link that is UP: sends a probe at once, unless something is under way. A probe counts as no message. */
    void (*probe)(struct peer_link *link);
    /* Bytes that were sent and that the peer has not acknowledged, or not answered. */
    uint64_t (*pending_bytes)(const struct peer_link *link);
    const uv_tcp_t *(*socket)(const struct peer_link *link); /* of a link that is UP */

    void (*stop_listening)(struct peer_links *links);
    void (*release)(struct peer_links *links); /* the last call; frees the transport's struct */
};

enum peer_link_state {
    PEER_LINK_WAITING = 1, /* for its timer, then it connects */
    PEER_LINK_CONNECTING,
    PEER_LINK_UP,
    PEER_LINK_CLOSING, /* waits for the wire to close the connection */
    PEER_LINK_CLOSED   /* for good; frees itself when its connection and its timer are closed */
};

struct peer_link {
    struct peer_links *links;
    decree_node_id peer;
    /* Carries urgent messages only. This link is rarely idle, so it also reports whether the peer is reachable. */
    bool is_urgent;
    struct peer_address address; /* as it was given; its texts are the next two */
    char first_host[ENDPOINT_HOST_BYTES], more_urls[PEER_MORE_URLS_BYTES];
    uint32_t url_index; /* of the address in use, which the next three have */
    char host[ENDPOINT_HOST_BYTES];
    uint16_t port;
    bool is_https;
    bool has_proved_url; /* the peer has answered at this address since the link took it */
    bool falls_back;     /* the handshake has failed, so the next connection has no TLS */
    uint32_t tls_reason_count;
    uint64_t tls_reasons
        [PEER_LINK_TLS_REASONS_MAX]; /* checksums of those logged since the last answer */
    struct endpoint endpoint; /* with the last connection's address as host, if there was one */
    enum peer_link_state state;
    uv_timer_t timer; /* the next time to connect, or to check the connection */
    uint64_t timer_due_ms;
    bool has_timer;      /* the handle is not closed yet */
    bool has_connection; /* or an attempt at one: peer_link_closed() follows */
    bool was_up;         /* the connection that is closing */
    bool has_answered;   /* the peer, on this connection */
    bool is_unwelcome;   /* the last call was refused: the address may belong to another node now */
    bool has_receipts;   /* tcp: the peer sends receipts on this connection */
    bool is_doubted;     /* a connection has timed out, and the peer has proved no later one */
    bool is_renewing;    /* an unproved connection is being replaced, which is no outage */
    struct link_silence quiet; /* tcp: how long the peer has not proved this connection */
    struct link_pace pace;     /* http and grpc: how slow the line may be */
    uint32_t silences;         /* in a row; see peer_link_note_silence() */
    uint64_t silence_ms;       /* the time of the last one */
    uint32_t backoff_ms;
    uint64_t up_since_ms;
    uint64_t acked_bytes; /* of the connection, at the last check */
    uint64_t progress_ms; /* the last time that something arrived, as far as known */
    struct send_queue queue;
    struct peer_traffic traffic;
};

struct peer_pair {
    decree_node_id peer;
    struct peer_link *urgent, *ordinary;
    uint64_t bytes_received;
};

struct peer_links { /* the first member of a transport's own struct */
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
    uint16_t port;
    uint32_t pair_count;
    struct peer_pair pairs[PEER_LINKS_MAX];
    void (*closed)(void *context);
    void *closed_context;
};

/* ---- peer_links.c ---- */

/* Starts the life of a transport, with calls for its loop_part, whose context is links. Errors: NOMEM, and then
 * the caller frees the transport. */
int peer_links_init(struct peer_links *links, const struct peer_wire *wire, uv_loop_t *loop,
                    const struct loop_part_calls *calls, const struct peer_links_config *config,
                    const struct transport_sink *sink);

/* Writes the text of an error of libuv into PEER_LINKS_ERROR_BYTES, and returns IO. */
int peer_links_listen_failed(const struct peer_links *links, int error, char *error_text);

/* The rules of TLS for one of config.more_listen, and the warning if libuv's error keeps it from being used. */
struct tls_policy peer_links_more_policy(const struct peer_links *links,
                                         const struct peer_address *address);
void peer_links_more_failed(const struct peer_links *links, const struct peer_address *address,
                            int error);

/* Closes a transport that could not listen; it frees itself later. */
void peer_links_abandon(struct peer_links *links);

/* NULL: not a member. */
struct peer_pair *peer_links_find(struct peer_links *links, decree_node_id peer);

/* Whether the node is a peer, or may be a guest. */
bool peer_links_admits(struct peer_links *links, decree_node_id sender);

/* Whether the message of an admitted sender is for the sink. */
bool peer_links_wants(struct peer_links *links, const struct peer_message *message);

/* Encodes a probe or a receipt for the peer. NULL when out of memory. */
struct frame *peer_links_encode_probe(struct peer_links *links, decree_node_id peer);
bool peer_links_is_probe(const struct peer_message *message);

/* Hands a message other than a probe to the sink, which may change the peers or close the transport. */
void peer_links_deliver(struct peer_links *links, const struct peer_message *message);

/* Whether one more line about the faults of others may be logged now; ret_suppressed: lines left out before. */
bool peer_links_may_log(struct peer_links *links, uint32_t *ret_suppressed);

/* ---- peer_link.c ---- */

/* One of a peer's addresses, counted from 0, whose host is written to ret_host. It has https if the first one has.
 * Returns false if there is no such address, or a malformed one. */
bool peer_address_at(const struct peer_address *address, uint32_t index,
                     char ret_host[static ENDPOINT_HOST_BYTES], struct peer_address *ret_address);

void peer_link_fill_endpoint(struct endpoint *ret_endpoint, const char *host, uint16_t port);

/* NULL when out of memory. Then peer_link_start(), or free(). */
struct peer_link *peer_link_new(struct peer_links *links, const struct peer_address *address,
                                bool is_urgent);
void peer_link_start(struct peer_link *link); /* begins to connect */
void peer_link_hurry(struct peer_link *link); /* ends a back-off */
void peer_link_close(struct peer_link *link); /* the link frees itself later */

/* Sends what waits, if the link is UP. */
static inline void peer_link_send(struct peer_link *link)
{
    if (link->state == PEER_LINK_UP && !send_queue_is_empty(&link->queue))
        link->links->wire->send(link);
}

/* Bytes in the queue, and those that are on their way. */
uint64_t peer_link_waiting_bytes(const struct peer_link *link);

/* ---- peer_link.c, for the wires ---- */

/* The connection is made: the link is UP, and sends. */
void peer_link_ready(struct peer_link *link);

/* Ends the connection, or the attempt at one. reason is copied. */
void peer_link_fail(struct peer_link *link, const char *reason);

/* The connection is closed, and nothing of it is left. is_refused: the peer's port refused it. Calls the sink last,
 * which may close the transport. */
void peer_link_closed(struct peer_link *link, bool is_refused, const char *reason);

void peer_link_note_sent(struct peer_link *link, uint64_t bytes);

/* Something has arrived. */
void peer_link_note_progress(struct peer_link *link);

/* Something has come from the peer itself on this connection, other than its hello. */
void peer_link_note_proof(struct peer_link *link);

void peer_link_note_dropped(struct peer_link *link, uint64_t messages);

/* The peer has answered. Returns true if that belongs in the log: once for each connection, for one of two links. */
bool peer_link_note_answer(struct peer_link *link);

/* Somebody took a connection or a call and gave no answer that this protocol knows. Returns true if that belongs in
 * the log: when it happens for the third time in a row, because a peer may have been killed just then; and once for
 * both links, until the peer answers or its port refuses. */
bool peer_link_note_silence(struct peer_link *link);

/* The other link to the same peer; NULL if this one is closed. */
struct peer_link *peer_link_other(const struct peer_link *link);

/* ---- peer_link_tls.c ---- */

/* Sets endpoint.tls for the next connection. Returns false if the peer needs TLS and this node has none. */
bool peer_link_choose_tls(struct peer_link *link);

/* A wire calls this before peer_link_closed() if the handshake has failed. */
void peer_link_note_tls_failure(struct peer_link *link, const char *reason);

/* The first answer has come on this connection. */
void peer_link_note_tls_outcome(struct peer_link *link);

#endif
