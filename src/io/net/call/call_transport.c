/* SPDX-License-Identifier: MIT */
/* call_transport.c -- what the transports http and grpc share: the calls that are under way, the
 * checks of incoming messages, and the listening port. */
#include "call_transport.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "call_parts.h"
#include "grpc.h"
#include "grpc_port.h"
#include "protobuf_json.h"

/* ---- the calls of a link, and their answers ---- */

/* If the connection ends, the messages of the unanswered calls are lost. The protocols above
 * retransmit the messages that they still need.
 */

/* This limits the bytes of calls in flight, but a single call may exceed it. */
#define PENDING_BYTES_MAX (1u << 20)
#define PENDING_CALLS_MAX 256u

static int call_server_open(struct call_transport *transport, char *error_text);

bool call_may_begin(const struct call_link *link)
{
    return link->base.state == PEER_LINK_UP && !send_queue_is_empty(&link->base.queue) &&
           link->pending_bytes < PENDING_BYTES_MAX && link->pending_calls < PENDING_CALLS_MAX;
}

struct frame *call_new_probe(struct call_link *link)
{
    return link->pending_calls == 0 ? peer_links_encode_probe(link->base.links, link->base.peer)
                                    : NULL;
}

void call_note_begun(struct call_link *link, uint64_t bytes, uint32_t messages)
{
    if (link->pending_calls == 0) {
        peer_link_note_progress(&link->base);
        link_pace_restart(&link->base.pace, uv_now(link->base.links->loop));
    }
    link_pace_note_call(&link->base.pace, bytes);
    link->pending_calls++;
    link->pending_bytes += bytes;
    link->base.links->counters.writes += messages > 0;
    peer_link_note_sent(&link->base, bytes);
}

uint64_t call_pending_bytes(const struct peer_link *link)
{
    return call_link_of(link)->pending_bytes;
}

/* Logs why the peer refuses messages. Many calls may fail for the same reason, on both links to
 * the peer. That reason is logged only once, until a call has succeeded again. */
static void log_refusal(struct call_link *link, const char *reason)
{
    struct peer_links *links = link->base.links;
    const struct call_link *other = call_link_of(peer_link_other(&link->base));
    bool is_known = strcmp(reason, link->refusal) == 0 || strcmp(reason, other->refusal) == 0;
    uint32_t suppressed;

    (void)snprintf(link->refusal, sizeof(link->refusal), "%s", reason);
    peer_link_note_failure(&link->base, reason);
    if (!is_known && peer_links_may_log(links, &suppressed))
        log_warn(links->config.logger, "peer_refuses",
                 "peer=%u transport=%s reason=\"%s\" suppressed=%u", link->base.peer,
                 links->wire->name, reason, suppressed);
}

static void note_silence(struct call_link *link, const char *reason)
{
    const struct peer_link *base = &link->base;

    if (peer_link_note_silence(&link->base))
        log_warn(base->links->config.logger, "peer_does_not_answer",
                 "peer=%u transport=%s address=%s reason=\"%s\" hint=\"all members need the same "
                 "--transport, and all or none need peer certificates\"",
                 base->peer, base->links->wire->name, base->endpoint.name, reason);
}

static void note_answer(struct call_link *link, const char *fault)
{
    const struct peer_link *base = &link->base;

    peer_link_note_proof(&link->base);
    if (peer_link_note_answer(&link->base))
        log_info(base->links->config.logger, "link_up", "peer=%u transport=%s address=%s",
                 base->peer, base->links->wire->name, base->endpoint.name);
    if (fault == NULL)
        link->refusal[0] = '\0';
    else
        log_refusal(link, fault);
}

void call_note_ended(struct call_link *link, uint64_t bytes, uint32_t messages, const char *fault,
                     bool is_answer)
{
    assert(link->pending_calls > 0);
    assert(link->pending_bytes >= bytes);
    link->pending_calls--;
    link->pending_bytes -= bytes;
    peer_link_note_progress(&link->base);
    if (fault == NULL) {
        link->base.links->counters.messages_sent += messages;
        link_pace_note_answer(&link->base.pace, bytes, uv_now(link->base.links->loop));
    } else {
        peer_link_note_dropped(&link->base, messages);
    }
    if (link->base.state == PEER_LINK_CLOSED)
        return;
    /* If the peer refuses calls, or has left more than one unanswered, its address may belong to
     * another node now. One unanswered call may only mean that its process has just ended. */
    link->base.is_unwelcome = is_answer ? fault != NULL : link->base.silences > 1;
    if (is_answer)
        note_answer(link, fault);
    else if (!link->base.has_answered)
        note_silence(link, fault);
    peer_link_send(&link->base);
}

/* Handles the end of a connection. A failure to connect, other than a refusal, counts as an
 * unanswered attempt. Such attempts suggest that another program has the port. The end of an
 * established connection does not count, because servers close idle connections. */
void call_note_closed(struct call_link *link, bool handshake_failed, const char *reason)
{
    bool is_refused = strcmp(reason, uv_strerror(UV_ECONNREFUSED)) == 0;
    enum peer_link_state state = link->base.state;

    assert(link->pending_calls == 0);
    assert(link->connection != NULL);
    link->connection = NULL;
    if (handshake_failed)
        peer_link_note_tls_failure(&link->base, reason);
    else if (!is_refused &&
             (state == PEER_LINK_CONNECTING || (state == PEER_LINK_CLOSING && !link->base.was_up)))
        note_silence(link, reason);
    peer_link_closed(&link->base, is_refused, reason);
}

/* ---- messages that come in ---- */

#define ARENA_BYTES_MAX (256u << 20)
/* The arena for outgoing messages gets ARENA_BYTES_MAX divided by this. */
#define ARENA_SHARE 2u
#define STRANGER_TEXT "sender: not another member"

enum call_fault { CALL_MALFORMED = 1, CALL_STRANGER, CALL_ELSEWHERE };

/* Checks a message's cluster, receiver and sender. Returns an error text, or NULL. */
static const char *judge_addresses(struct call_transport *transport,
                                   const Decree__V1__Message *message, enum call_fault *ret_fault)
{
    const struct peer_links_config *config = &transport->links.config;

    *ret_fault = CALL_ELSEWHERE;
    if (message->cluster_id != config->cluster_id && !config->hears_all)
        return "cluster_id: another cluster, or the same with other settings: its first members, its token or its quorums differ, or its backup (found_from, or a snapshot)";
    if (!peer_links_receives(&transport->links, message->receiver))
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

/* Checks and decodes one incoming message, with memory from transport->receiving. Returns true if
 * it is valid and for this node. The caller then passes it to call_deliver(), or drops it.
 * Otherwise this sets *ret_fault, and writes a text to `reason`, which has
 * PEER_LINKS_ERROR_BYTES. */
static bool call_unwrap(struct call_transport *transport, const Decree__V1__Message *message,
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

/* Passes the message to the sink, unless the transport is closing, and then frees it. */
static void call_deliver(struct call_transport *transport, const struct peer_letter *decoded,
                         const char *remote)
{
    struct peer_links *links = &transport->links;
    struct peer_message message = peer_letter_message(decoded);

    if (!links->part.is_closing)
        peer_links_deliver(links, &message, remote);
    peer_proto_drop(decoded);
}

/* Counts and logs a call that is refused. */
static void call_note_refused(struct call_transport *transport, const char *reason)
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

/* ---- JSON over HTTP/1.1; see http_transport.h ---- */

static unsigned http_status_of_fault(enum call_fault fault)
{
    switch (fault) {
    case CALL_MALFORMED:
        return 400;
    case CALL_STRANGER:
        return 403;
    case CALL_ELSEWHERE:
        return 409;
    }
    return 500;
}

static void http_refuse(struct http_call *call, unsigned status, const char *reason)
{
    struct call_transport *transport = http_call_context(call);

    call_note_refused(transport, reason);
    http_call_fail(call, status, reason);
}

/* Decodes the message with this index in the JSON document. Returns 0, or the HTTP status with
 * which the call is refused. */
static unsigned read_message(struct call_transport *transport,
                             struct protobuf_json_document *document, size_t index,
                             struct peer_letter *ret_decoded, char *reason)
{
    ProtobufCMessage *message;
    enum call_fault fault;
    int error = protobuf_json_message(&message, document, index, &decree__v1__message__descriptor,
                                      &transport->receiving, reason);

    if (error != 0)
        return error == DECREE_NOMEM ? 413 : 400;
    if (call_unwrap(transport, (const Decree__V1__Message *)message, ret_decoded, &fault, reason))
        return 0;
    return http_status_of_fault(fault);
}

/* Delivers all messages of the JSON document, or none if one of them is refused. */
static void take_all(struct call_transport *transport, struct http_call *call,
                     struct protobuf_json_document *document)
{
    size_t count = protobuf_json_count(document), taken = 0;
    char reason[PEER_LINKS_ERROR_BYTES] = "too many messages";
    struct peer_letter *decoded = arena_alloc(&transport->receiving,
                                              (count + 1) * sizeof(*decoded));
    unsigned status = decoded == NULL ? 413 : 0;

    while (status == 0 && taken < count) {
        status = read_message(transport, document, taken, &decoded[taken], reason);
        taken += status == 0;
    }
    for (size_t i = 0; i < taken; i++) {
        if (status == 0)
            call_deliver(transport, &decoded[i], http_call_peer(call)->address);
        else
            peer_proto_drop(&decoded[i]);
    }
    if (status == 0)
        http_call_answer(call, 200, "application/json", "{}", 2);
    else
        http_refuse(call, status, reason);
}

static void http_on_handle(struct http_call *call)
{
    struct call_transport *transport = http_call_context(call);
    const struct http_request *request = http_call_request(call);
    struct protobuf_json_document *document;
    char reason[PEER_LINKS_ERROR_BYTES];
    int error;

    error = protobuf_json_open(&document, (const char *)request->body, request->body_size, NULL,
                               reason);
    if (error != 0) {
        http_refuse(call, error == DECREE_INVALID ? 400 : 413, reason);
        return;
    }
    take_all(transport, call, document);
    protobuf_json_close(document);
    arena_reset(&transport->receiving);
}

static void http_on_value(struct http_call *call)
{
    struct call_transport *transport = http_call_context(call);
    const struct value_source *source = transport->links.config.value;
    const struct decree_value *value = source == NULL ? NULL : source->value(source->context);

    if (source == NULL)
        http_call_fail(call, 404, "this node does not run a synod\n");
    else if (value == NULL)
        http_call_fail(call, 503, "not chosen yet");
    else
        http_call_answer(call, 200, "application/octet-stream", value->data, value->size);
}

static void http_on_roster(struct http_call *call)
{
    struct call_transport *transport = http_call_context(call);
    const struct value_source *source = transport->links.config.roster;
    const char *query = http_call_request(call)->query;
    const struct decree_value *roster;

    if (source != NULL && source->on_query != NULL && query[0] != '\0')
        source->on_query(source->context, query, strlen(query));
    roster = source == NULL ? NULL : source->value(source->context);
    if (roster == NULL)
        http_call_fail(call, source == NULL ? 404 : 503, "this node has no roster");
    else
        http_call_answer(call, 200, "application/octet-stream", roster->data, roster->size);
}

static void http_on_version(struct http_call *call)
{
    const struct call_transport *transport = http_call_context(call);
    const char *version = transport->links.config.version;

    if (version == NULL)
        http_call_fail(call, 404, "this node does not serve etcd's API");
    else
        http_call_answer(call, 200, "application/json", version, strlen(version));
}

static const struct http_route http_inbound_routes[] = {{"POST", "/handle", http_on_handle},
                                                        {"GET", "/value", http_on_value},
                                                        {"GET", "/roster", http_on_roster},
                                                        {"GET", "/version", http_on_version},
                                                        {0}};

/* ---- protobuf over gRPC; see grpc_transport.h ---- */

static enum grpc_status grpc_status_of_fault(enum call_fault fault)
{
    switch (fault) {
    case CALL_MALFORMED:
        return GRPC_INVALID_ARGUMENT;
    case CALL_STRANGER:
        return GRPC_PERMISSION_DENIED;
    case CALL_ELSEWHERE:
        return GRPC_FAILED_PRECONDITION;
    }
    return GRPC_INTERNAL;
}

static int grpc_on_handle(struct grpc_call *call, const uint8_t *bytes, size_t size)
{
    static const Decree__V1__Empty nothing = DECREE__V1__EMPTY__INIT;
    struct call_transport *transport = grpc_context(call);
    char reason[PEER_LINKS_ERROR_BYTES];
    struct peer_letter decoded;
    ProtobufCMessage *message;
    enum call_fault fault;

    message = grpc_decode(call, &decree__v1__message__descriptor, bytes, size);
    if (message == NULL) {
        call_note_refused(transport, "not a message, or too large");
        return 0;
    }
    if (call_unwrap(transport, (const Decree__V1__Message *)message, &decoded, &fault, reason)) {
        call_deliver(transport, &decoded, grpc_call_peer(call)->address);
        grpc_reply(call, &nothing.base);
    } else {
        call_note_refused(transport, reason);
        grpc_fail(call, grpc_status_of_fault(fault), reason);
    }
    arena_reset(&transport->receiving);
    return 0;
}

static int grpc_on_get_value(struct grpc_call *call, const uint8_t *bytes, size_t)
{
    const struct call_transport *transport = grpc_context(call);
    const struct value_source *source = transport->links.config.value;
    const struct decree_value *value = source == NULL ? NULL : source->value(source->context);
    Decree__V1__ChosenValue chosen = DECREE__V1__CHOSEN_VALUE__INIT;

    (void)bytes; /* the request has no fields */
    if (source == NULL) {
        grpc_fail(call, GRPC_UNIMPLEMENTED, "this node does not run a synod");
    } else if (value == NULL) {
        grpc_fail(call, GRPC_UNAVAILABLE, "not chosen yet");
    } else {
        chosen.value = (ProtobufCBinaryData){value->size, (uint8_t *)(uintptr_t)value->data};
        grpc_reply(call, &chosen.base);
    }
    return 0;
}

static const ProtobufCServiceDescriptor *const grpc_inbound_services[] = {
    &decree__v1__peer__descriptor, &decree__v1__synod__descriptor, NULL};

static const struct grpc_route grpc_inbound_routes[] = {
    {"/decree.v1.Peer/Handle", grpc_on_handle, NULL},
    {"/decree.v1.Synod/GetValue", grpc_on_get_value, NULL},
    {0}};

/* ---- the port ---- */

/* This limits the request bodies in memory, over all connections. */
#define REQUESTS_BYTES_MAX ((size_t)256 << 20)
/* The port accepts at most this many connections. Each member needs two, and the rest is for people
 * who inspect the port. */
#define CONNECTIONS_MAX 512u
/* A request may take this long to arrive, because a large message on a slow link takes minutes. */
#define REQUEST_MS 600000u
/* An HTTP/1.1 connection is closed after this idle time. It must be long, because a slow member
 * can be silent for a minute and a half while it parses the largest message. If its connection
 * were closed meanwhile, its vote would be lost. It would then get the same message again, and
 * so on for ever. */
#define IDLE_MS 180000u

static bool admit_all(struct grpc_call *call)
{
    assert(call->method != NULL);
    return true;
}

static int open_http1(struct call_transport *transport)
{
    struct http1_limits limits = {.connections_max = CONNECTIONS_MAX,
                                  .request_ms = REQUEST_MS,
                                  .idle_ms = IDLE_MS,
                                  .body_bytes_max = transport->links.config.message_bytes_max,
                                  .request_bytes_max = REQUESTS_BYTES_MAX};
    struct http1_options options = {.context = transport,
                                    .routes = http_inbound_routes,
                                    .limits = &limits,
                                    .logger = transport->links.config.logger};

    return http1_open(&transport->http1, transport->links.loop, &options);
}

static int open_grpc(struct call_transport *transport)
{
    struct http2_limits limits = {.connections_max = CONNECTIONS_MAX,
                                  .request_bytes_max = REQUESTS_BYTES_MAX,
                                  .request_ms = REQUEST_MS};
    struct grpc_options options = {.context = transport,
                                   .services = grpc_inbound_services,
                                   .routes = grpc_inbound_routes,
                                   .admit = admit_all,
                                   .message_bytes_max = transport->links.config.message_bytes_max};
    struct grpc_port_options port = {
        .limits = &limits, .http1 = transport->http1, .logger = transport->links.config.logger};

    return grpc_open(&transport->grpc, transport->links.loop, &options, &port);
}

/* Opens the HTTP/1.1 server and the gRPC server on one port. On failure, peer_links_abandon()
 * closes them. Errors: IO, NOMEM. */
static int call_server_open(struct call_transport *transport, char *error_text)
{
    struct peer_links *links = &transport->links;
    const struct peer_links_config *config = &links->config;
    int error = open_http1(transport);

    if (error == 0)
        error = open_grpc(transport);
    if (error != 0)
        return error;
    error = grpc_listen(transport->grpc, config->listen_host, config->listen_port, &config->tls,
                        &links->port);
    if (error != 0)
        return peer_links_listen_failed(links, error, error_text);
    for (uint32_t i = 0; i < config->more_listen_count; i++) {
        const struct peer_address *more = &config->more_listen[i];
        const struct tls_policy tls = peer_links_more_policy(links, more);
        uint16_t port;

        error = grpc_listen(transport->grpc, more->host, more->port, &tls, &port);
        if (error != 0)
            peer_links_more_failed(links, more, error);
    }
    return 0;
}

static void on_server_closed(void *context)
{
    struct call_transport *transport = context;

    if (transport->grpc != NULL)
        grpc_free(transport->grpc);
    http1_free(transport->http1);
    transport->grpc = NULL;
    transport->http1 = NULL;
    loop_part_let_go(&transport->links.part);
}

void call_server_close(struct peer_links *links)
{
    struct call_transport *transport = call_transport_of(links);

    if (transport->http1 == NULL)
        return;
    loop_part_hold(&links->part);
    if (transport->grpc != NULL) /* closing it also closes the HTTP/1.1 server */
        grpc_close(transport->grpc, 0, on_server_closed, transport);
    else
        http1_close(transport->http1, 0, on_server_closed, transport);
}
