/* SPDX-License-Identifier: MIT */
/* http2_pings.h -- lets a handler find out early that its client is frozen. */
#ifndef DECREE_RPC_HTTP2_PINGS_H
#define DECREE_RPC_HTTP2_PINGS_H

#include "http2.h"

/* Has the next ping sent within a few seconds, unless the client is heard first or pings are off. */
void http2_pings_hasten(struct http2_stream *stream);

#endif
