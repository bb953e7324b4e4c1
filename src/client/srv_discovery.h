/* SPDX-License-Identifier: MIT */
/* srv_discovery.h -- finds servers in the DNS, under the names that etcd uses:
 *
 *     _etcd-client-ssl[-SUFFIX]._tcp.DOMAIN     https://TARGET:PORT
 *     _etcd-client[-SUFFIX]._tcp.DOMAIN         http://TARGET:PORT
 */
#ifndef DECREE_CLIENT_SRV_DISCOVERY_H
#define DECREE_CLIENT_SRV_DISCOVERY_H

#include "endpoints.h"
#include "sentence.h"

struct srv_query {
    const char *domain;
    const char *suffix; /* may be NULL */
    bool requires_tls;
    bool wants_members; /* Look up _etcd-server in place of _etcd-client. */
};

/* Blocks while the resolver works. Writes a list of endpoints: those with TLS first, then by priority and weight.
 * Returns false with an error text if it finds none. */
bool srv_discover(const struct srv_query *query, char endpoints[static ENDPOINTS_TEXT_BYTES],
                  char error_text[static SENTENCE_BYTES]);

#endif
