/* SPDX-License-Identifier: MIT */
/* peer_network.h -- opens one of the transports between machines, tcp, http or grpc, by its name. */
#ifndef DECREE_NET_PEER_NETWORK_H
#define DECREE_NET_PEER_NETWORK_H

#include <uv.h>

#include "logger.h"
#include "peer_links.h"
#include "tls_context.h"
#include "transport.h"
#include "value_source.h"

enum peer_network { PEER_NETWORK_TCP = 1, PEER_NETWORK_HTTP, PEER_NETWORK_GRPC };

#define PEER_NETWORK_NAMES "tcp, http or grpc"

/* Returns the network with this name, or 0 if the name is unknown. */
enum peer_network peer_network_find(const char *text);

/* These settings are described in peer_links.h. All other settings there keep their defaults. */
struct peer_network_config {
    enum peer_network network;
    decree_node_id self;
    uint64_t cluster_id;
    bool hears_all;
    const char *listen_host;
    uint16_t listen_port;
    const struct peer_address *more_listen;
    uint32_t more_listen_count;
    const struct logger *logger;
    const struct value_source *value, *roster;
    const char *version;
    struct tls_policy tls;
    uint64_t queue_bytes_max;
    struct link_watch watch;
};

#define PEER_NETWORK_SENTENCE_BYTES 512u

/* Checks that this build has the network. Errors: INVALID. */
int peer_network_check(enum peer_network network, char *sentence);

/* Opens the transport that config->network names; see peer_links_open in peer_links.h. */
int peer_network_open(struct transport **ret_transport, uv_loop_t *loop,
                      const struct peer_network_config *config, const struct transport_sink *sink,
                      char *sentence);

#endif
