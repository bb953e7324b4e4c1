/* SPDX-License-Identifier: MIT */
/* late_network.c -- see late_network.h. */
#include "late_network.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "address_list.h"
#include "listen_address.h"
#include "loop_part.h"
#include "name_lookup.h"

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
    char address[ADDRESS_TEXT_BYTES];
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
    char sentence[PEER_NETWORK_SENTENCE_BYTES] = "out of memory";

    late->lookup = NULL;
    if (error == 0)
        error = listen_address_choose(found, late->address);
    if (error != 0)
        late_wait(late, uv_strerror(error));
    else if (peer_network_open(&late->network, late->loop, &late->config, &late->sink, sentence) !=
             0)
        late_wait(late, sentence);
    else
        late->opened(late->sink.context, late->network, late->name, late->address);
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

int late_network_open(struct transport **ret_transport, uv_loop_t *loop,
                      const struct peer_network_config *config, const struct transport_sink *sink,
                      int cause, late_network_opened *opened)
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
    late->config.listen_host = late->address;
    loop_part_start(&late->part, loop, &calls, late);
    late_wait(late, uv_strerror(cause));
    *ret_transport = &late->transport;
    return 0;
}
