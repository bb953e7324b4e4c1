/* SPDX-License-Identifier: MIT */
/* peer_network.c -- see peer_network.h. */
#include "peer_network.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "grpc_transport.h"
#include "http_transport.h"
#include "network_opens.h"
#include "tcp.h"

static const struct {
    const char *name;
    int (*open)(struct transport **ret_transport, uv_loop_t *loop,
                const struct peer_links_config *config, const struct transport_sink *sink,
                char *error_text); /* NULL if the build lacks this network */
} NETWORKS[] = {
    [PEER_NETWORK_TCP] = {"tcp", NETWORK_OPEN_TCP},
    [PEER_NETWORK_HTTP] = {"http", NETWORK_OPEN_HTTP},
    [PEER_NETWORK_GRPC] = {"grpc", NETWORK_OPEN_GRPC},
};

enum peer_network peer_network_find(const char *text)
{
    for (int network = PEER_NETWORK_TCP; network <= PEER_NETWORK_GRPC; network++) {
        if (strcmp(text, NETWORKS[network].name) == 0)
            return (enum peer_network)network;
    }
    return 0;
}

int peer_network_check(enum peer_network network, char *sentence)
{
    assert(network >= PEER_NETWORK_TCP && network <= PEER_NETWORK_GRPC);
    if (NETWORKS[network].open != NULL)
        return 0;
    (void)snprintf(
        sentence, PEER_NETWORK_SENTENCE_BYTES,
        "this libdecree is built without the network '%s'; choose another network, or add it to "
        "Meson's option -Dtransports",
        NETWORKS[network].name);
    return DECREE_INVALID;
}

int peer_network_open(struct transport **ret_transport, uv_loop_t *loop,
                      const struct peer_network_config *config, const struct transport_sink *sink,
                      char *sentence)
{
    struct peer_links_config links = {.self = config->self,
                                      .hears_all = config->hears_all,
                                      .cluster_id = config->cluster_id,
                                      .listen_host = config->listen_host,
                                      .listen_port = config->listen_port,
                                      .more_listen = config->more_listen,
                                      .more_listen_count = config->more_listen_count,
                                      .seed = uv_hrtime() ^ config->self,
                                      .logger = config->logger,
                                      .value = config->value,
                                      .roster = config->roster,
                                      .version = config->version,
                                      .queue_bytes_max = config->queue_bytes_max,
                                      .tls = config->tls,
                                      .watch = config->watch};

    _Static_assert(PEER_NETWORK_SENTENCE_BYTES >= PEER_LINKS_ERROR_BYTES, "room for any error");
    if (peer_network_check(config->network, sentence) != 0)
        return DECREE_INVALID;
    return NETWORKS[config->network].open(ret_transport, loop, &links, sink, sentence);
}
