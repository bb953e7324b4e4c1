/* SPDX-License-Identifier: MIT */
/* roster_fetch.h -- sends GET /roster (value_source.h) to several nodes at once, before a transport is open. */
#ifndef DECREE_NET_ROSTER_FETCH_H
#define DECREE_NET_ROSTER_FETCH_H

#include <inttypes.h>

#include "peer_links.h"

/* A member that cannot start because its data are gone tells its peers with this query, which has
 * its public id. Commit 412c388c is the first that sends it. */
#define ROSTER_EMPTIED_QUERY "emptied=%" PRIx64

/* The arguments of the callbacks are borrowed for the call. */
struct roster_fetch_options {
    uint32_t timeout_ms;
    /* The TLS policy, as in peer_links.h. Its context must have no open connection. */
    struct tls_policy tls;
    /* Is called for each answer with status 200. The bytes are untrusted. */
    void (*fetched)(void *context, const uint8_t *data, size_t size);
    /* Is called if the peer cannot be asked because of TLS. */
    void (*tls_failed)(void *context, decree_node_id peer, const char *reason);
    void *context;
    /* Is called for each answer with another status. May be NULL. */
    void (*refused)(void *context, decree_node_id peer, const uint8_t *text, size_t size);
    const char *path; /* "/roster" with a query, or NULL for none */
};

/* Asks the peers, at most DECREE_MEMBERS_MAX, and blocks until each has answered or failed, or
 * the time is up. It runs a loop of its own. A peer with https needs a TLS context. SIGPIPE must
 * be ignored or blocked. Errors: IO, NOMEM. */
[[nodiscard]] int roster_fetch(const struct peer_address *peers, uint32_t count,
                               const struct roster_fetch_options *options);

#endif
