/* SPDX-License-Identifier: MIT */
/* peer_links.c -- the peers of a transport, the choice between the two links of each, opening and closing. */
#include "peer_links.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "peer_links_parts.h"

#define QUEUE_BYTES_DEFAULT (64u << 20)
#define CONNECT_TIMEOUT_DEFAULT_MS 1500u
#define DELIVERY_TIMEOUT_DEFAULT_MS 3000u
#define STRANGERS_DEFAULT 64u
/* With TLS, this is the default limit for accepted connections that have sent no hello yet. It is
 * higher than without TLS, because a member's connection counts toward the limit during its whole
 * handshake. */
#define STRANGERS_WITH_TLS_DEFAULT 512u
#define HELLO_TIMEOUT_DEFAULT_MS 3000u

static struct peer_links *links_of(struct transport *transport)
{
    return (struct peer_links *)transport;
}

/* ---- probes ---- */

struct frame *peer_links_encode_probe(struct peer_links *links, decree_node_id peer)
{
    struct member_message probe = {.type = MEMBER_PROBE, .from = links->config.self, .to = peer};
    struct peer_message message = {.protocol = PEER_MEMBER, .u.member = &probe};
    struct frame *frame;

    return links->wire->encode(links, &message, &frame) == 0 ? frame : NULL;
}

/* ---- receiving ---- */

bool peer_links_admits(struct peer_links *links, decree_node_id sender)
{
    if (links->config.roster == NULL)
        return peer_links_find(links, sender) != NULL;
    return sender != 0 && sender <= INT32_MAX && sender != links->config.self;
}

bool peer_links_receives(const struct peer_links *links, decree_node_id receiver)
{
    const struct link_watch *watch = &links->config.watch;

    return receiver == links->config.self || links->config.hears_all ||
           (receiver != 0 && receiver <= INT32_MAX && watch->overhears != nullptr &&
            watch->overhears(watch->context));
}

bool peer_links_wants(struct peer_links *links, const struct peer_message *message)
{
    return peer_links_find(links, peer_message_from(message)) != NULL ||
           peer_message_is_greeting(message);
}

void peer_links_deliver(struct peer_links *links, const struct peer_message *message,
                        const char *remote)
{
    struct peer_pair *greeter = peer_message_is_greeting(message)
                                    ? peer_links_find(links, peer_message_from(message))
                                    : NULL;

    if (links->sink.message == NULL || peer_message_is(message, MEMBER_PROBE) ||
        peer_message_is(message, MEMBER_UNKNOWN))
        return;
    /* When a peer sends a greeting, connect to it without waiting for the back-off. The peer may
     * have just started, and be waiting for the answer. */
    if (greeter != NULL) {
        peer_link_hurry(greeter->ordinary);
        peer_link_hurry(greeter->urgent);
    }
    links->counters.messages_received++;
    links->caller = remote;
    links->sink.message(links->sink.context, message);
    links->caller = NULL;
}

const char *peer_links_caller(const struct transport *transport)
{
    const struct peer_links *links = (const struct peer_links *)transport;

    return links != NULL && links->caller != NULL ? links->caller : "unknown";
}

/* ---- sending ---- */

static void drop_unsendable(struct peer_links *links, const struct peer_message *message, int error)
{
    uint32_t suppressed;

    links->counters.messages_dropped++;
    if (peer_links_may_log(links, &suppressed))
        log_warn(links->config.logger, "message_dropped",
                 "peer=%u protocol=%s reason=%s suppressed=%u", peer_message_to(message),
                 peer_protocol_name(message->protocol), decree_error_name(error), suppressed);
}

static struct peer_link *choose_link(const struct peer_pair *pair,
                                     const struct peer_message *message)
{
    bool is_whole = pair->urgent->state == PEER_LINK_UP && pair->ordinary->state == PEER_LINK_UP &&
                    !pair->ordinary->is_suspect;

    return is_whole && peer_message_is_urgent(message) ? pair->urgent : pair->ordinary;
}

static bool may_go_back(const struct peer_link *link, const struct peer_message *message)
{
    return link->is_urgent && link->links->wire->send_back != NULL &&
           message->protocol == PEER_PAXOS && message->u.paxos->type == DECREE_P2B;
}

static void push_frame(struct peer_link *link, struct frame *frame)
{
    uint64_t bytes_max = link->links->config.queue_bytes_max;

    send_queue_push(&link->queue, frame);
    if (link->queue.bytes > bytes_max) {
        uint32_t dropped = send_queue_trim(&link->queue, bytes_max);

        peer_link_note_dropped(link, dropped);
        (void)drop_log_note(&link->links->drops, DROP_QUEUE_FULL, link->peer, dropped);
    }
}

static void send_message(struct transport *transport, const struct peer_message *message)
{
    struct peer_links *links = links_of(transport);
    struct peer_pair *pair = peer_links_find(links, peer_message_to(message));
    struct peer_link *link;
    struct frame *frame;
    int error;

    assert(!links->part.is_closing);
    if (pair == NULL) {
        drop_unsendable(links, message, DECREE_NOT_FOUND);
        return;
    }
    link = choose_link(pair, message);
    if (peer_message_is_again(message) && peer_link_waiting_bytes(link) > PEER_MESSAGE_AGAIN_BYTES)
        return;
    error = links->wire->encode(links, message, &frame);
    if (error != 0)
        drop_unsendable(links, message, error);
    else if (!may_go_back(link, message) || !links->wire->send_back(links, link->peer, frame))
        push_frame(link, frame);
}

static void flush_link(struct peer_link *link)
{
    const struct peer_wire *wire = link->links->wire;

    peer_link_send(link);
    if (wire->flush != NULL && link->state == PEER_LINK_UP)
        wire->flush(link);
}

static void flush_links(struct transport *transport)
{
    struct peer_links *links = links_of(transport);
    struct drop_lines drops;

    assert(!links->part.is_closing);
    if (links->drops.waiting.any && drop_log_take(&links->drops, &drops))
        drop_lines_write(&drops, links->config.logger);
    for (uint32_t i = 0; i < links->pair_count; i++) {
        flush_link(links->pairs[i].urgent);
        flush_link(links->pairs[i].ordinary);
    }
}

/* ---- peers ---- */

static int peer_links_add(struct peer_links *links, const struct peer_address *address)
{
    decree_node_id peer = address->peer;
    struct peer_pair pair = {.peer = peer};

    assert(!links->part.is_closing);
    assert(peer_links_find(links, peer) == NULL);
    if (links->pair_count == PEER_LINKS_MAX || peer == links->config.self || peer == 0 ||
        strlen(address->host) >= ENDPOINT_HOST_BYTES ||
        (address->more_urls != NULL && strlen(address->more_urls) >= PEER_MORE_URLS_BYTES))
        return DECREE_INVALID;
    pair.ordinary = peer_link_new(links, address, false);
    pair.urgent = peer_link_new(links, address, true);
    if (pair.ordinary == NULL || pair.urgent == NULL) {
        free(pair.ordinary);
        free(pair.urgent);
        return DECREE_NOMEM;
    }
    peer_link_start(pair.ordinary);
    peer_link_start(pair.urgent);
    links->pairs[links->pair_count++] = pair;
    return 0;
}

int peer_links_connect(struct transport *transport, decree_node_id peer, const char *host,
                       uint16_t port)
{
    return peer_links_add(links_of(transport),
                          &(struct peer_address){peer, host, port, false, NULL});
}

void peer_links_disconnect(struct transport *transport, decree_node_id peer)
{
    struct peer_links *links = links_of(transport);
    struct peer_pair *pair = peer_links_find(links, peer);

    assert(pair != NULL);
    peer_link_close(pair->ordinary);
    peer_link_close(pair->urgent);
    *pair = links->pairs[--links->pair_count];
}

static bool link_is_among(const struct peer_link *link, const struct peer_address *peers,
                          uint32_t count)
{
    const struct peer_address *own = &link->address;

    for (uint32_t i = 0; i < count; i++)
        if (peers[i].peer == link->peer)
            return peers[i].port == own->port && strcmp(peers[i].host, own->host) == 0 &&
                   peers[i].is_https == own->is_https &&
                   strcmp(peers[i].more_urls != NULL ? peers[i].more_urls : "", own->more_urls) ==
                       0;
    return false;
}

int peer_links_set(struct transport *transport, const struct peer_address *peers, uint32_t count)
{
    struct peer_links *links = links_of(transport);
    int error = 0;

    for (uint32_t i = links->pair_count; i-- > 0;)
        if (!link_is_among(links->pairs[i].ordinary, peers, count))
            peer_links_disconnect(transport, links->pairs[i].peer);
    for (uint32_t i = 0; i < count && error == 0; i++)
        if (peer_links_find(links, peers[i].peer) == NULL)
            error = peer_links_add(links, &peers[i]);
    return error;
}

uint16_t peer_links_port(const struct transport *transport)
{
    return ((const struct peer_links *)transport)->port;
}

static bool link_is_plain(const struct peer_link *link)
{
    return link->state == PEER_LINK_UP && link->endpoint.tls == NULL;
}

void peer_links_traffic(const struct transport *transport, decree_node_id peer,
                        struct peer_traffic *ret_traffic)
{
    const struct peer_links *links = (const struct peer_links *)transport;

    *ret_traffic = (struct peer_traffic){0};
    for (uint32_t i = 0; i < links->pair_count; i++) {
        const struct peer_pair *pair = &links->pairs[i];
        const struct peer_traffic *urgent = &pair->urgent->traffic,
                                  *ordinary = &pair->ordinary->traffic;

        if (pair->peer == peer)
            *ret_traffic = (struct peer_traffic){
                .bytes_sent = urgent->bytes_sent + ordinary->bytes_sent,
                .bytes_received = pair->bytes_received,
                .connected = pair->urgent->state == PEER_LINK_UP,
                .is_plain = link_is_plain(pair->urgent) || link_is_plain(pair->ordinary),
                .dropped = urgent->dropped + ordinary->dropped};
    }
}

uint64_t peer_links_waiting_bytes(struct transport *transport, decree_node_id peer)
{
    const struct peer_pair *pair = peer_links_find(links_of(transport), peer);

    return pair == NULL ? 0 : peer_link_waiting_bytes(pair->ordinary);
}

void peer_links_counters(const struct transport *transport,
                         struct peer_links_counters *ret_counters)
{
    *ret_counters = ((const struct peer_links *)transport)->counters;
}

/* ---- opening and closing ---- */

static void on_part_closed(void *context)
{
    struct peer_links *links = context;
    void (*closed)(void *context) = links->closed;
    void *closed_context = links->closed_context;

    free((char *)(uintptr_t)links->config.listen_host);
    links->wire->release(links);
    if (closed != NULL)
        closed(closed_context);
}

static void close_links(struct transport *transport, void (*closed)(void *context), void *context)
{
    struct peer_links *links = links_of(transport);

    links->closed = closed;
    links->closed_context = context;
    loop_part_close(&links->part, on_part_closed, links);
    while (links->pair_count > 0)
        peer_links_disconnect(transport, links->pairs[0].peer);
    links->wire->stop_listening(links);
}

int peer_links_listen_failed(const struct peer_links *links, int error, char *error_text)
{
    const struct peer_links_config *config = &links->config;

    assert(error < 0);
    (void)snprintf(error_text, PEER_LINKS_ERROR_BYTES, "cannot listen on %s, port %u: %s",
                   config->listen_host == NULL ? "any address" : config->listen_host,
                   (unsigned)config->listen_port, uv_strerror(error));
    return error == UV_ENOMEM ? DECREE_NOMEM : DECREE_IO;
}

struct tls_policy peer_links_more_policy(const struct peer_links *links,
                                         const struct peer_address *address)
{
    return (struct tls_policy){links->config.tls.context,
                               links->config.tls.allows_plain && !address->is_https};
}

void peer_links_more_failed(const struct peer_links *links, const struct peer_address *address,
                            int error)
{
    log_warn(links->config.logger, "peer_url_unused",
             "host=%s port=%u reason=\"cannot listen there: %s\"", address->host,
             (unsigned)address->port, uv_strerror(error));
}

void peer_links_abandon(struct peer_links *links)
{
    close_links(&links->transport, NULL, NULL);
}

static void set_default(uint32_t *number, uint32_t fallback)
{
    if (*number == 0)
        *number = fallback;
}

static void set_defaults(struct peer_links_config *config, const struct peer_wire *wire)
{
    set_default(&config->message_bytes_max, wire->message_bytes_max);
    set_default(&config->connect_timeout_ms, CONNECT_TIMEOUT_DEFAULT_MS);
    set_default(&config->delivery_timeout_ms, DELIVERY_TIMEOUT_DEFAULT_MS);
    set_default(&config->strangers_max,
                config->tls.context == NULL ? STRANGERS_DEFAULT : STRANGERS_WITH_TLS_DEFAULT);
    set_default(&config->hello_timeout_ms, HELLO_TIMEOUT_DEFAULT_MS);
    if (config->queue_bytes_max == 0)
        config->queue_bytes_max = QUEUE_BYTES_DEFAULT;
}

/* Each callback of the sink may be NULL, if the owner has no use for it. */
int peer_links_init(struct peer_links *links, const struct peer_wire *wire, uv_loop_t *loop,
                    const struct loop_part_calls *calls, const struct peer_links_config *config,
                    const struct transport_sink *sink)
{
    static const struct transport_ops ops = {
        .send = send_message, .flush = flush_links, .close = close_links, .flushes_early = true};
    char *listen_host = config->listen_host == NULL ? NULL : strdup(config->listen_host);

    assert(config->self != 0);
    assert(config->more_listen_count < PEER_LISTENERS_MAX);
    if (listen_host == NULL && config->listen_host != NULL)
        return DECREE_NOMEM;
    *links = (struct peer_links){
        .transport = {&ops}, .wire = wire, .loop = loop, .config = *config, .sink = *sink};
    links->config.listen_host = listen_host;
    set_defaults(&links->config, wire);
    prng_init(&links->prng, config->seed);
    loop_part_start(&links->part, loop, calls, links);
    return 0;
}
