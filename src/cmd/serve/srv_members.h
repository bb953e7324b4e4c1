/* SPDX-License-Identifier: MIT */
/* srv_members.h -- finds a cluster's members in the DNS, for --discovery-srv.
 *
 *     _etcd-server-ssl[-SUFFIX]._tcp.DOMAIN     https://TARGET:PORT
 *     _etcd-server[-SUFFIX]._tcp.DOMAIN         http://TARGET:PORT
 *
 * All founders must use the same list of member names, but a founder does not know the --name of
 * the others. So the founders call each other TARGET:PORT. Each publishes its --name for clients.
 */
#ifndef DECREE_CMD_SRV_MEMBERS_H
#define DECREE_CMD_SRV_MEMBERS_H

#include "serve_options.h"

/* Looks up the members in the DNS, and blocks while the resolver works. *ret_self is set to the
 * member whose SRV target matches an address in `advertised`, or to 0 if none matches. It fails
 * with IO if there are no records, or with INVALID, and then writes a message to `sentence`. */
int srv_members_find(const char *domain, const char *suffix,
                     const struct serve_addresses *advertised, struct cluster_spec *ret_cluster,
                     decree_node_id *ret_self, char *sentence);

#endif
