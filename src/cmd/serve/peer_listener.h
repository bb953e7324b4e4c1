/* SPDX-License-Identifier: MIT */
/* peer_listener.h -- chooses the one address on which a member listens for the others. */
#ifndef DECREE_CMD_PEER_LISTENER_H
#define DECREE_CMD_PEER_LISTENER_H

#include "serve_settings.h"

/* Removes the addresses that connections to self do not reach. Several remain if the choice is unclear. */
void peer_listener_choose(struct serve_addresses *addresses, const struct cluster_member *self);

/* etcd listens on localhost by default, so a single member may advertise an address that its machine lacks, as
 * in a container. This gives such a member the same default. It may resolve a name. */
void peer_listener_fall_back(struct serve_settings *settings);

#endif
