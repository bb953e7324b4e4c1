/* SPDX-License-Identifier: MIT */
/* roster_fetch.h -- sends GET /roster (value_source.h) to several nodes at once, before a transport is open. */
#ifndef DECREE_NET_ROSTER_FETCH_H
#define DECREE_NET_ROSTER_FETCH_H

#include "peer_links.h"

/* The bytes are untrusted, and borrowed for the call. */
typedef void roster_fetched(void *context, const uint8_t *data, size_t size);

/* Blocks until each of at most DECREE_MEMBERS_MAX nodes has answered or failed, or the time is up. Calls fetched for
 * each answer with status 200. Uses a loop of its own. SIGPIPE must be ignored or blocked. Errors: IO, NOMEM. */
int roster_fetch(const struct peer_address *peers, uint32_t count, uint32_t timeout_ms,
                 roster_fetched *fetched, void *context);

#endif
