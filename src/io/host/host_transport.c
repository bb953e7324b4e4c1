/* SPDX-License-Identifier: MIT */
/* host_transport.c -- opens the transport of a host, and keeps its links in step with the engine's peers. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "address_list.h"
#include "etcd_version.h"
#include "give_way.h"
#include "host_inside.h"
#include "listen_address.h"
#include "loop_part.h"
#include "memory_hub.h"
#include "name_lookup.h"
#include "peer_network.h"
#include "roster_fetch.h"
#include "solo_transport.h"
#include "timers.h"
#include "user_transport.h"

/* ---- a network that opens when its name has become an address of this machine ---- */

/* The name of a new container is unknown for some seconds, or still resolves to the address of the
 * previous container. Until the network is open, all messages are lost. All calls and callbacks are
 * on the loop's thread.
 */

/* Called when the network is open, and listens on the addresses `own`. The callee must not
 * close `network`. It is closed together with the transport that late_network_open() has
 * returned. */
typedef void late_network_opened(void *context, struct transport *network, const char *name,
                                 const struct address_list *own);

/* The name to listen on is looked up again at this interval. */
#define AGAIN_MS 250u
/* At this interval, the node logs that it is still waiting for the name to resolve. */
#define LOG_EVERY_MS 30000u

struct late_network {
    struct transport transport; /* must be the first field */
    struct transport *network;  /* the real transport; NULL until it is open */
    uv_loop_t *loop;
    struct loop_part part;
    struct peer_network_config config;
    struct transport_sink sink;
    late_network_opened *opened;
    uint64_t log_at_ms;
    struct name_lookup *lookup; /* the running lookup of the name, or NULL */
    char addresses[LISTEN_ADDRESSES_TEXT_BYTES];
    void (*closed)(void *context);
    void *closed_context;
    char name[];
};

static void late_wait(struct late_network *late, const char *reason)
{
    loop_part_set_timer(&late->part, AGAIN_MS, 0);
    if (uv_now(late->loop) < late->log_at_ms)
        return;
    late->log_at_ms = uv_now(late->loop) + LOG_EVERY_MS;
    log_warn(late->config.logger, "listen_waits",
             "host=%s reason=\"%s\" hint=\"the node takes part when this name is an address of its "
             "machine; check the name, or set the option listen\"",
             late->name, reason);
}

static void late_on_looked_up(void *context, int error, const struct address_list *found)
{
    struct late_network *late = context;
    char error_text[PEER_NETWORK_SENTENCE_BYTES] = "out of memory";
    struct address_list own;

    late->lookup = NULL;
    if (error == 0)
        error = listen_address_choose(found, &own);
    if (error == 0)
        listen_address_write(&own, late->addresses);
    if (error != 0)
        late_wait(late, uv_strerror(error));
    else if (peer_network_open(&late->network, late->loop, &late->config, &late->sink,
                               error_text) != 0)
        late_wait(late, error_text);
    else
        late->opened(late->sink.context, late->network, late->name, &own);
}

static void late_on_timer(void *context)
{
    struct late_network *late = context;

    if (late->network != NULL)
        return;
    late->lookup = name_lookup_start(late->loop, late->name, late->config.listen_port,
                                     late_on_looked_up, late);
    if (late->lookup == NULL)
        late_wait(late, uv_strerror(UV_ENOMEM));
}

static void late_send(struct transport *transport, const struct peer_message *message)
{
    struct transport *network = ((struct late_network *)transport)->network;

    if (network != NULL)
        network->ops->send(network, message);
}

/* Flushes the network, if it is open. The http and grpc networks write only in their own turns.
 * They were opened after the host, so their turn in this iteration of the loop has already run.
 * A timer of 0 ms therefore forces another iteration, in which they write. */
static void late_flush(struct transport *transport)
{
    struct late_network *late = (struct late_network *)transport;

    if (late->network == NULL)
        return;
    late->network->ops->flush(late->network);
    if (late->config.network != PEER_NETWORK_TCP)
        loop_part_set_timer(&late->part, 0, 0);
}

static void late_on_closed(void *context)
{
    struct late_network *late = context;

    late->closed(late->closed_context);
    free(late);
}

static void late_close(struct transport *transport, void (*closed)(void *context), void *context)
{
    struct late_network *late = (struct late_network *)transport;

    late->closed = closed;
    late->closed_context = context;
    if (late->lookup != NULL)
        name_lookup_cancel(late->lookup);
    if (late->network != NULL) {
        loop_part_hold(&late->part);
        late->network->ops->close(late->network, loop_part_inner_closed, &late->part);
    }
    loop_part_close(&late->part, late_on_closed, late);
}

/* Opens the transport. `config` and `sink` are copied, and config must have no more_listen.
 * `opened` gets the sink's context. `cause` is libuv's error of the first lookup, for the log.
 * Errors: NOMEM. */
static int late_network_open(struct transport **ret_transport, uv_loop_t *loop,
                             const struct peer_network_config *config,
                             const struct transport_sink *sink, int cause,
                             late_network_opened *opened)
{
    static const struct transport_ops ops = {
        .send = late_send, .flush = late_flush, .close = late_close};
    static const struct loop_part_calls calls = {.timer = late_on_timer};
    size_t size = strlen(config->listen_host) + 1;
    struct late_network *late = malloc(sizeof(*late) + size);

    assert(config->more_listen_count == 0);
    if (late == NULL)
        return DECREE_NOMEM;
    *late = (struct late_network){
        .transport = {&ops}, .loop = loop, .config = *config, .sink = *sink, .opened = opened};
    memcpy(late->name, config->listen_host, size);
    late->config.listen_host = late->addresses;
    loop_part_start(&late->part, loop, &calls, late);
    late_wait(late, uv_strerror(cause));
    *ret_transport = &late->transport;
    return 0;
}

/* ---- input ---- */

static void on_message(void *context, const struct peer_message *message)
{
    struct host *host = context;
    const struct transport_sink *sink = engine_transport_sink(host->engine);

    if (!host->common.is_running || host->has_ended)
        return;
    engine_set_now(host->engine, uv_hrtime());
    sink->message(sink->context, message);
}

static void on_unreachable(void *context, decree_node_id peer)
{
    struct host *host = context;
    const struct transport_sink *sink = engine_transport_sink(host->engine);

    if (!host->common.is_running || host->has_ended)
        return;
    engine_set_now(host->engine, uv_hrtime());
    sink->on_unreachable(sink->context, peer);
}

static void on_link_failure(void *context, decree_node_id peer)
{
    struct host *host = context;

    if (host->common.is_running && !host->has_ended)
        paxos_on_link_failure(engine_log_core(host->engine), peer);
}

static void on_link_up(void *context)
{
    struct host *host = context;

    if (host->common.is_running && !host->has_ended &&
        paxos_hasten_heartbeat(engine_log_core(host->engine)))
        engine_wake_cores(host->engine);
}

static bool overhears(void *context)
{
    struct host *host = context;

    return host->common.is_running && !host->has_ended && engine_may_yield(host->engine);
}

static struct decree_value *on_roster_request(void *context)
{
    struct host *host = context;

    if (!host->common.is_running || host->has_ended)
        return NULL;
    decree_value_unref(host->roster_bytes);
    host->roster_bytes = roster_encode(engine_roster(host->engine));
    return host->roster_bytes;
}

static void hear_of_emptied(struct host *host, const char *query, size_t size)
{
    const struct roster *roster = host_roster(host);
    char text[32];

    for (uint32_t i = 0; i < roster->count; i++) {
        const struct roster_member *member = &roster->members[i];

        (void)snprintf(text, sizeof(text), ROSTER_EMPTIED_QUERY, member->public_id);
        if (size == strlen(text) && memcmp(query, text, size) == 0 &&
            engine_note_emptied(host->engine, member->id))
            host_on_event(host, &(struct engine_event){.type = ENGINE_EVENT_PEER_EMPTIED,
                                                       .peer = member->id});
    }
}

static void on_roster_query(void *context, const char *query, size_t size)
{
    struct host *host = context;

    if (!host->common.is_running || host->has_ended)
        return;
    hear_of_emptied(host, query, size);
    if (host->members.on_query != NULL)
        host->members.on_query(host->members.context, query, size);
}

/* ---- opening ---- */

/* Warns if the node listens on loopback although its peers are elsewhere. That happens easily,
 * because Debian resolves a machine's own name to 127.0.1.1. It also begins to watch the name. */
static void check_own_address(struct host *host, const char *name, const struct address_list *own)
{
    const struct roster *roster = host_roster(host);
    char address[LISTEN_ADDRESSES_TEXT_BYTES];

    listen_watch_add(&host->common.listen_watches, host->common.loop, name, own, host->logger);
    if (listen_address_is_loopback(name))
        return;
    for (uint32_t i = 0; i < own->count; i++)
        if (uv_ip_name((const struct sockaddr *)&own->list[i], address, sizeof(address)) != 0 ||
            !listen_address_is_loopback(address))
            return;
    listen_address_write(own, address);
    for (uint32_t i = 0; i < roster->count; i++) {
        const struct roster_contact *other = &roster->members[i].contact;

        if (roster->members[i].id == host->self || other->port == 0 ||
            listen_address_is_loopback(other->host) || strcmp(other->host, name) == 0)
            continue;
        log_warn(
            host->logger, "listens_on_loopback",
            "node=%s host=%s address=%s reason=\"the name stands for an address that other "
            "machines cannot reach\" hint=\"correct /etc/hosts, or set the address to listen on\"",
            host->name, name, address);
        return;
    }
}

static void on_late_network(void *context, struct transport *network, const char *name,
                            const struct address_list *own)
{
    struct host *host = context;
    char address[LISTEN_ADDRESSES_TEXT_BYTES];

    listen_address_write(own, address);
    log_info(host->logger, "listening", "node=%s host=%s address=%s", host->name, name, address);
    check_own_address(host, name, own);
    host->peers = network;
    host_update_links(host);
}

static int open_network(struct host *host, const struct host_start *start,
                        const struct transport_sink *sink, char *error_text)
{
    const struct host_options *options = &start->options;
    struct peer_network_config config = {
        .network = options->network,
        .self = host->self,
        .cluster_id = host->roster->wire_id,
        .listen_host = options->listen_host != NULL ? options->listen_host : start->contact.host,
        .listen_port = options->listen_host != NULL ? options->listen_port : start->contact.port,
        .more_listen = options->more_listen,
        .more_listen_count = options->more_listen_count,
        .logger = options->logger,
        .roster = host->members.can_change ? &host->roster_source : NULL,
        .version = host->members.can_change && host->members.wording == REFUSAL_IN_SERVER
                       ? ETCD_VERSION_JSON
                       : NULL,
        .tls = options->tls,
        .queue_bytes_max = options->memory.link_bytes,
        .watch = {on_link_failure, host, on_link_up, overhears},
    };
    struct address_list own;
    int error;

    host->roster_source = (struct value_source){host, on_roster_request, on_roster_query};
    if (!address_list_parse(&own, config.listen_host, 0)) {
        error = listen_address_find(config.listen_host, config.listen_port, &own);
        if (error == 0)
            check_own_address(host, config.listen_host, &own);
        else if (options->waits_for_name)
            return late_network_open(&host->common.transport, host->common.loop, &config, sink,
                                     error, on_late_network);
    }
    error = peer_network_open(&host->common.transport, host->common.loop, &config, sink,
                              error_text);
    host->peers = host->common.transport;
    return error;
}

static int open_transport(struct host *host, const struct host_start *start, char *error_text)
{
    const struct host_options *options = &start->options;
    struct transport_sink sink = {host, on_message, on_unreachable};
    struct user_transport_config user = {.self = host->self,
                                         .member_count = options->cluster.count,
                                         .cluster_id = host->roster->wire_id,
                                         .logger = options->logger,
                                         .wake = host_common_wake,
                                         .wake_context = &host->common};
    int error = 0;

    if (options->failpoints != NULL)
        sink = failpoints_sink(options->failpoints, &sink);
    if (options->hub != NULL) {
        error = memory_transport_open(&host->common.transport, options->hub, &user, &sink);
        host->poll_transport = user_transport_poll;
    } else if (options->transport != NULL) {
        error = user_transport_open(&host->common.transport, options->transport, &user, &sink);
        host->poll_transport = user_transport_poll;
    } else if (start->contact.port != 0 && !options->is_offline) {
        error = open_network(host, start, &sink, error_text);
    } else {
        host->solo = solo_transport();
        host->common.transport = &host->solo;
    }
    if (error == DECREE_INVALID && options->hub != NULL)
        return sentence_fail(error_text, error, "a node named %s is on the hub already",
                             host->name);
    if (error == DECREE_INVALID && options->transport != NULL)
        return sentence_fail(error_text, error, "the transport serves another node already");
    if (error == DECREE_NOMEM)
        return sentence_explain(error_text, error);
    return error;
}

static void ask_status(void *context, struct decree_status *ret_status)
{
    engine_status(((struct host *)context)->engine, ret_status);
}

int host_open_transport(struct host *host, const struct host_start *start, char *error_text)
{
    int error = host->common.carrier != NULL ? 0 : open_transport(host, start, error_text);

    if (error != 0 || host->failpoints == NULL)
        return error;
    assert(host->poll_transport == NULL);
    host->common.transport = failpoints_transport(host->failpoints, host->common.transport,
                                                  ask_status, host);
    return 0;
}
