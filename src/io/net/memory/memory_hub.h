/* SPDX-License-Identifier: MIT */
/* memory_hub.h -- the transport for several nodes in one process.
 *
 * Each node on the hub has a user's transport (user_transport.h), and the hub carries their frames
 * as a program would. A frame for a node that is not on the hub is dropped. The sender's next poll
 * then reports that node as unreachable. It is not reported again until it has been back.
 */
#ifndef DECREE_NET_MEMORY_HUB_H
#define DECREE_NET_MEMORY_HUB_H

#include <decree/node.h>

#include "user_transport.h"

/* Works like user_transport_open(), with a new transport on the hub; so the owner calls
 * user_transport_poll(). close() leaves the hub. Errors: NOMEM; INVALID if the hub already has a
 * transport with this id. */
[[nodiscard]] int memory_transport_open(struct transport **ret_transport, struct decree_hub *hub,
                                        const struct user_transport_config *config,
                                        const struct transport_sink *sink);

#endif
