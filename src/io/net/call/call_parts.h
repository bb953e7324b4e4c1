/* SPDX-License-Identifier: MIT */
/* call_parts.h -- the inside of the transports http and grpc.
 *
 *     http_transport.c    sends messages as JSON over HTTP/1.1; it implements struct peer_wire
 *     grpc_transport.c    sends messages as protobuf over HTTP/2; it implements struct peer_wire too
 *     call_transport.c    tracks the calls that are under way, and receives both kinds on one port
 */
#ifndef DECREE_NET_CALL_PARTS_H
#define DECREE_NET_CALL_PARTS_H

#include "arena.h"
#include "call_transport.h"
#include "decree.pb-c.h"
#include "grpc.h"
#include "http1.h"
#include "peer_links_parts.h"
#include "peer_proto.h"

struct grpc_port;

struct call_link {
    struct peer_link base; /* must be first, so that pointers can be cast */
    void *connection;      /* the http1_client or grpc_client, or NULL without a connection */
    void *sending;         /* for grpc: a call that is not wholly sent yet */
    uint32_t pending_calls;
    uint64_t pending_bytes; /* the total size of the calls without an answer */
    /* The reason why the last call was refused. It is empty if the call was accepted. */
    char refusal[PEER_LINKS_ERROR_BYTES];
};

struct call_transport {
    struct peer_links links; /* must be first, so that pointers can be cast */
    /* Memory for encoding one outgoing message, and for decoding one incoming call. */
    struct arena sending, receiving;
    struct http1_server *http1;
    struct grpc_port *grpc;
};

static inline struct call_link *call_link_of(const struct peer_link *link)
{
    return (struct call_link *)(uintptr_t)link;
}

static inline struct call_transport *call_transport_of(const struct peer_links *links)
{
    return (struct call_transport *)(uintptr_t)links;
}

/* ---- call_transport.c ---- */

/* Opens a transport whose struct, of struct_bytes, begins with struct call_transport. */
[[nodiscard]] int call_transport_new(struct transport **ret_transport, size_t struct_bytes,
                                     const struct peer_wire *wire, uv_loop_t *loop,
                                     const struct peer_links_config *config,
                                     const struct transport_sink *sink, char *error_text);

/* Frees the contents of the struct, but not the struct itself. The release() function of the http
 * or grpc transport calls this. */
void call_transport_release(struct call_transport *transport);

void call_server_close(struct peer_links *links);

/* Returns true if one more call may begin and a message is waiting for it. */
bool call_may_begin(const struct call_link *link);
void call_note_begun(struct call_link *link, uint64_t bytes, uint32_t messages);

/* Returns a probe, which is a message that only tests the connection. Returns NULL if a call is
 * under way, or when out of memory. A probe is not counted as a sent message. */
struct frame *call_new_probe(struct call_link *link);

/* Reports that a call with this many messages has ended. `fault` says why they were not
 * accepted, or is NULL. is_answer is true if the peer itself has answered. It is false if
 * another program has answered, or if the connection has ended without an answer. */
void call_note_ended(struct call_link *link, uint64_t bytes, uint32_t messages, const char *fault,
                     bool is_answer);

/* Reports that the connection has ended. */
void call_note_closed(struct call_link *link, bool handshake_failed, const char *reason);

/* Returns the size of the link's calls in flight. It implements pending_bytes() of struct
 * peer_wire. */
uint64_t call_pending_bytes(const struct peer_link *link);

#endif
