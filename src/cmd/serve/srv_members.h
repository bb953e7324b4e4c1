/* SPDX-License-Identifier: MIT */
/* srv_members.h -- finds a cluster's members in the DNS, for --discovery-srv.
 *
 *     _etcd-server-ssl[-SUFFIX]._tcp.DOMAIN     https://TARGET:PORT
 *     _etcd-server[-SUFFIX]._tcp.DOMAIN         http://TARGET:PORT
 *
 * Founders must agree on all their names, but each knows only its own --name. So among themselves they are named
 * TARGET:PORT, and each publishes its --name for clients.
 */
#ifndef DECREE_CMD_SRV_MEMBERS_H
#define DECREE_CMD_SRV_MEMBERS_H

#include "serve_options.h"

/* Looks up the members in the DNS. Blocks while the resolver works. This member is the one whose
 * target has an address that it advertises; *ret_self is 0 if there is none. Errors, with a
 * sentence: IO, if there are no records; INVALID. */
int srv_members_find(const char *domain, const char *suffix,
                     const struct serve_addresses *advertised, struct cluster_spec *ret_cluster,
                     decree_node_id *ret_self, char *sentence);

#endif
