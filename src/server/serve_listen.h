/* SPDX-License-Identifier: MIT */
/* serve_listen.h -- opens a member's client ports, and formats the addresses that it publishes for
 * them. */
#ifndef DECREE_SERVER_SERVE_LISTEN_H
#define DECREE_SERVER_SERVE_LISTEN_H

#include "etcd_front.h"
#include "listen_watch.h"
#include "serve_options.h"

#define SERVE_URLS_BYTES (2 * SERVE_ADDRESSES_MAX * (CLUSTER_HOST_BYTES + 20))

/* Listens on all addresses of options->clients, whose ports are stored in ret_ports, and of
 * options->metrics. Errors: IO, with an explanation in error_text. */
[[nodiscard]] int serve_listen(struct etcd_front *front, const struct serve_options *options,
                               struct tls_context *tls, uint16_t ret_ports[SERVE_ADDRESSES_MAX],
                               char *error_text);

/* Adds a watch for each name among the addresses for clients. */
void serve_listen_watch(struct listen_watch **watches, uv_loop_t *loop,
                        const struct serve_options *options);

/* Converts the further peer addresses in options->more_peers to the form that the host takes, and
 * returns their number. */
uint32_t serve_more_peers(const struct serve_options *options,
                          struct peer_address ret_addresses[SERVE_ADDRESSES_MAX]);

/* Writes the addresses for clients as "http://host:port,...". `urls` needs room for
 * SERVE_URLS_BYTES. */
void serve_client_urls(const struct serve_options *options, const uint16_t *ports, char *urls);

/* Writes a URL for each scheme of each address, separated by commas. `urls` needs room for
 * SERVE_URLS_BYTES. */
void serve_urls_print(const struct serve_addresses *addresses, char *urls);

#endif
