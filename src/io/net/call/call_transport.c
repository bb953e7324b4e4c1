/* SPDX-License-Identifier: MIT */
/* call_transport.c -- opens the transports http and grpc, and checks the messages that come in. */
#include "call_transport.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "call_parts.h"

#define ARENA_BYTES_MAX (256u << 20)
/* The arena for outgoing messages gets ARENA_BYTES_MAX divided by this. */
#define ARENA_SHARE 2u
#define STRANGER_TEXT "sender: not another member"

/* ---- messages that come in ---- */

/* Checks a message's cluster, receiver and sender. Returns an error text, or NULL. */
static const char *judge_addresses(struct call_transport *transport,
                                   const Decree__V1__Message *message, enum call_fault *ret_fault)
{
    const struct peer_links_config *config = &transport->links.config;

    *ret_fault = CALL_ELSEWHERE;
    if (message->cluster_id != config->cluster_id)
        return "cluster_id: another cluster, or the same with other settings: its first members, its token or its quorums differ";
    if (message->receiver != config->self)
        return "receiver: meant for another member";
    *ret_fault = CALL_STRANGER;
    return peer_links_admits(&transport->links, message->sender) ? NULL : STRANGER_TEXT;
}

/* Counts the bytes from a peer, and refuses everything but a greeting from a node that is not a
 * peer. Returns an error text, or NULL. */
static const char *judge_contents(struct call_transport *transport,
                                  const Decree__V1__Message *message,
                                  const struct peer_letter *decoded, enum call_fault *ret_fault)
{
    struct peer_pair *pair = peer_links_find(&transport->links, message->sender);
    struct peer_message contents = peer_letter_message(decoded);

    if (pair != NULL)
        pair->bytes_received += protobuf_c_message_get_packed_size(&message->base);
    if (peer_links_wants(&transport->links, &contents))
        return NULL;
    peer_proto_drop(decoded);
    *ret_fault = CALL_STRANGER;
    return STRANGER_TEXT;
}

bool call_unwrap(struct call_transport *transport, const Decree__V1__Message *message,
                 struct peer_letter *ret_decoded, enum call_fault *ret_fault, char *reason)
{
    const char *fault = judge_addresses(transport, message, ret_fault);

    if (fault == NULL) {
        *ret_fault = CALL_MALFORMED;
        fault = peer_proto_unwrap(&transport->receiving, message, ret_decoded);
    }
    if (fault == NULL)
        fault = judge_contents(transport, message, ret_decoded, ret_fault);
    if (fault == NULL)
        return true;
    (void)snprintf(reason, PEER_LINKS_ERROR_BYTES, "%s", fault);
    return false;
}

void call_deliver(struct call_transport *transport, const struct peer_letter *decoded)
{
    struct peer_links *links = &transport->links;
    struct peer_message message = peer_letter_message(decoded);

    if (!links->part.is_closing)
        peer_links_deliver(links, &message);
    peer_proto_drop(decoded);
}

void call_note_refused(struct call_transport *transport, const char *reason)
{
    struct peer_links *links = &transport->links;
    uint32_t suppressed;

    links->counters.rejected++;
    if (links->config.roster != NULL && strcmp(reason, STRANGER_TEXT) == 0)
        /* This is not logged, because it is normal for a removed member to keep sending until it
         * learns of its removal. */
        return;
    if (peer_links_may_log(links, &suppressed))
        log_warn(links->config.logger, "message_refused",
                 "transport=%s reason=\"%s\" suppressed=%u", links->wire->name, reason, suppressed);
}

/* ---- opening and closing ---- */

void call_transport_release(struct call_transport *transport)
{
    assert(transport->http1 == NULL);
    assert(transport->grpc == NULL);
    arena_release(&transport->sending);
    arena_release(&transport->receiving);
}

int call_transport_new(struct transport **ret_transport, size_t struct_bytes,
                       const struct peer_wire *wire, uv_loop_t *loop,
                       const struct peer_links_config *config, const struct transport_sink *sink,
                       char *error_text)
{
    static const struct loop_part_calls no_calls;
    struct call_transport *transport = calloc(1, struct_bytes);
    int error = transport == NULL
                    ? DECREE_NOMEM
                    : peer_links_init(&transport->links, wire, loop, &no_calls, config, sink);

    (void)snprintf(error_text, PEER_LINKS_ERROR_BYTES, "out of memory");
    if (error != 0) {
        free(transport);
        return error;
    }
    arena_init(&transport->sending, ARENA_BYTES_MAX / ARENA_SHARE);
    arena_init(&transport->receiving, ARENA_BYTES_MAX);
    error = call_server_open(transport, error_text);
    if (error != 0) {
        peer_links_abandon(&transport->links);
        return error;
    }
    *ret_transport = &transport->links.transport;
    return 0;
}
