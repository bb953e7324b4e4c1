/* SPDX-License-Identifier: MIT */
/* peer_links.h -- what the transports tcp, http and grpc have in common: two links to each peer.
 *
 *     node A                                             node B
 *                   +-> urgent link ---- connection --->
 *     send, flush --+                                    listener -> sink
 *                   +-> ordinary link -- connection --->
 *
 * A connection carries messages one way: a node with messages for a peer connects to it. So two nodes need not
 * agree on which of their connections to keep, and a peer that does not read delays no other. Only tcp sends votes
 * back on the peer's connection (tcp_votes.c).
 *
 * Urgent messages (peer_message_is_urgent()) have a connection of their own, where no large message is ahead of
 * them. Until both links are connected, every message takes the ordinary link: a peer that receives a leader's
 * first message must be able to receive the values that follow.
 *
 * Messages wait in the queue of their link. The queue is bounded by bytes, and its oldest messages are dropped
 * first. A retransmission (peer_message_is_again()) is dropped while many bytes are still unacknowledged.
 *
 * A link connects again at once when its connection ends. When connecting fails, it waits 10 ms, then longer each
 * time, up to 500 ms, less a random part. A greeting from the peer ends the wait. If the peer's port refuses the
 * connection, the peer's process is gone, and the link calls sink.on_unreachable. A peer that gives no answer may only
 * be slow, so it is not reported.
 *
 * If a peer has several addresses, a link stays with the one that works, and takes the next after each failure. Only a
 * refusal at the address that has answered last shows that the peer is gone.
 *
 * A connection is closed when nothing that is sent over it arrives for some seconds. When the network works again, a new
 * connection can use it at once, whereas the kernel would wait for minutes to retransmit on the old one. A peer that
 * acknowledges a little at a time is only slow, and its connection stays. Once a peer has received all bytes of the open
 * calls, it gets an extra second for each MiB to answer them.
 *
 * TCP acknowledgements may come from a proxy, so each connection must also prove that the peer itself answers. A link with
 * nothing under way sends a probe four times within the timeout. Over http and grpc the probe is a call like any other.
 * Over tcp the peer sends a receipt back for each probe, and from time to time while it reads. link_silence.h decides
 * when the receipts have been missing for too long.
 *
 * After an ordinary link has timed out, urgent messages take that link too, until the peer has answered on it again.
 * This keeps heartbeats from reaching a peer that commands cannot reach.
 *
 * With a TLS context, all connections have TLS, and the peer's certificate must be for its host. With allows_plain,
 * a failed handshake is followed at once by one connection without TLS, unless the peer's address is https.
 *
 * All calls and callbacks are on the loop's thread. send() and flush() never call the sink. The owner must ignore or
 * block SIGPIPE on that thread.
 */
#ifndef DECREE_NET_PEER_LINKS_H
#define DECREE_NET_PEER_LINKS_H

#include <uv.h>

#include "logger.h"
#include "tls_context.h"
#include "transport.h"
#include "value_source.h"

/* A transport has links to at most this many peers. That leaves room for the members, and for nodes
 * that are joining or have left. */
#define PEER_LINKS_MAX (2 * DECREE_MEMBERS_MAX)
#define PEER_LISTENERS_MAX 8u
/* The longest wait between two attempts to connect. */
#define PEER_REDIAL_MS_MAX 500u
#define PEER_MORE_URLS_BYTES 512u

struct peer_address {
    decree_node_id peer;
    const char *host; /* a name or an address, as in peer_links_config.listen_host */
    uint16_t port;
    bool is_https;         /* the peer is never contacted without TLS */
    const char *more_urls; /* further addresses: ",http://b:1,https://c:2"; may be NULL */
};

/* A callback that tells the transport's owner when a peer's link for ordinary (not urgent) messages
 * has lost its connection, or has failed to connect. It is not called when the link falls back
 * to a connection without TLS. */
struct link_watch {
    void (*on_failure)(void *context, decree_node_id peer); /* may be NULL */
    void *context;
    void (*on_up)(void *context); /* A link for urgent messages has connected. May be NULL. */
    /* Returns true while messages for other receivers of this cluster are wanted. May be NULL. */
    bool (*overhears)(void *context);
};

/* Fields that are 0 take their defaults. Strings are copied. */
struct peer_links_config {
    decree_node_id self;
    uint64_t cluster_id;     /* messages of another cluster are refused */
    bool hears_all;          /* Greetings are taken for any cluster and any receiver. */
    const char *listen_host; /* as for listen_address_find() */
    uint16_t listen_port;    /* 0 picks a free port; see peer_links_port() */
    /* Further addresses to listen on, which are borrowed while the transport opens. An address
     * that cannot be used only causes a warning. An address with is_https accepts only TLS
     * connections. */
    const struct peer_address *more_listen;
    uint32_t more_listen_count; /* must be below PEER_LISTENERS_MAX */
    /* The limit for an encoded message in either direction. The default is 64 MiB, or 96 MiB
     * over http and grpc. */
    uint32_t message_bytes_max;
    uint64_t queue_bytes_max; /* the limit for each link's queue; default 64 MiB */
    /* The time limit for connecting, without the lookup of a name. The default is 1500. */
    uint32_t connect_timeout_ms;
    /* A connection on which nothing gets through for this long is closed. The default is 3000. */
    uint32_t delivery_timeout_ms;
    /* For tcp, the limit for accepted connections that have sent no hello. The default is 64,
     * or 512 with TLS. */
    uint32_t strangers_max;
    /* For tcp, a connection without a hello is closed after this time. The default is 3000. */
    uint32_t hello_timeout_ms;
    uint64_t seed;               /* for the back-off and the hello; differs between processes */
    const struct logger *logger; /* may be NULL; borrowed */
    /* Supplies the answer to GET /value. It is borrowed, and may be NULL. */
    const struct value_source *value;
    /* Supplies the answer to GET /roster. It is borrowed, and may be NULL. Setting it also means
     * that the members can change. The sink then also gets greetings from guests, which are
     * nodes of this cluster that are not among the peers. */
    const struct value_source *roster;
    const char
        *version; /* the JSON for GET /version, of at most 128 bytes; borrowed, and may be NULL */
    struct tls_policy tls;
    struct link_watch watch;
};

struct peer_links_counters {
    /* Over tcp, a message counts as sent when the kernel has it. Over http and grpc, it counts when
     * the peer has accepted it. */
    uint64_t messages_sent;
    uint64_t messages_received;
    /* Counts the messages that were too large, were refused, found no room in a queue, or were lost
     * with a connection. */
    uint64_t messages_dropped;
    /* This counts the system calls that wrote. Over http and grpc, it counts the requests that
     * carried messages. */
    uint64_t writes;
    uint64_t connects; /* attempts to connect */
    uint64_t refused;  /* times that a peer was reported as unreachable */
    uint64_t accepted; /* accepted connections, over tcp */
    /* Counts the incoming connections and calls that were closed or refused. They sent something
     * invalid, stayed silent, or came from a node that is not a member. */
    uint64_t rejected;
};

#define PEER_LINKS_ERROR_BYTES 512u /* room for the text of any error */

/* The type of each transport's open function. It starts to listen, and copies `sink`. On failure
 * error_text, which holds PEER_LINKS_ERROR_BYTES, has the reason, and the loop must run once more
 * to close what is open. Errors: IO, NOMEM. */
typedef int peer_links_open(struct transport **ret_transport, uv_loop_t *loop,
                            const struct peer_links_config *config,
                            const struct transport_sink *sink, char *error_text);

/* Adds a peer. The transport connects to it, and from now on accepts messages to it and from it.
 * `host` has the same form as listen_host. The peer must not be connected already. Errors: NOMEM;
 * INVALID if there would be more than PEER_LINKS_MAX peers, if `peer` is this node, or if `host` is
 * too long. */
[[nodiscard]] int peer_links_connect(struct transport *transport, decree_node_id peer,
                                     const char *host, uint16_t port);

/* Ends both links to a peer and drops what waits for it. To give a peer a new address, call this and
 * peer_links_connect(). Connections that the peer has made to this node are not closed. */
void peer_links_disconnect(struct transport *transport, decree_node_id peer);

/* Makes `peers` the set of peers, by connecting and disconnecting as needed. A peer whose
 * address is unchanged keeps its links. The sink may call this function. Errors: as
 * peer_links_connect(); a second call then completes the work. */
[[nodiscard]] int peer_links_set(struct transport *transport, const struct peer_address *peers,
                                 uint32_t count);

/* Returns the address from which the message came that the sink is handling, or "unknown". `transport` may
 * be NULL. */
const char *peer_links_caller(const struct transport *transport);

/* Returns the port that the transport listens on. */
uint16_t peer_links_port(const struct transport *transport);

/* Gets the counters of the traffic with a peer. They are all zero if the peer is not connected. */
void peer_links_traffic(const struct transport *transport, decree_node_id peer,
                        struct peer_traffic *ret_traffic);

/* Returns the total size of the messages, other than urgent ones, that have not reached the peer
 * yet. */
uint64_t peer_links_waiting_bytes(struct transport *transport, decree_node_id peer);

void peer_links_counters(const struct transport *transport,
                         struct peer_links_counters *ret_counters);

#endif
