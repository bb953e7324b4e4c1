/* SPDX-License-Identifier: MIT */
/* late_network.h -- a transport that opens its network when the name to listen on has become an address of this machine.
 *
 * The name of a new container is unknown for some seconds, or still resolves to the address of the
 * previous container. Until the network is open, all messages are lost. All calls and callbacks are
 * on the loop's thread.
 */
#ifndef DECREE_NODE_LATE_NETWORK_H
#define DECREE_NODE_LATE_NETWORK_H

#include "peer_network.h"

/* Called when the network is open, and listens on this numeric address. The callee must not
 * close `network`. It is closed together with the transport that late_network_open() has
 * returned. */
typedef void late_network_opened(void *context, struct transport *network, const char *name,
                                 const char *address);

/* Opens the transport. `config` and `sink` are copied, and config must have no more_listen.
 * `opened` gets the sink's context. `cause` is libuv's error of the first lookup, for the log.
 * Errors: NOMEM. */
int late_network_open(struct transport **ret_transport, uv_loop_t *loop,
                      const struct peer_network_config *config, const struct transport_sink *sink,
                      int cause, late_network_opened *opened);

#endif
