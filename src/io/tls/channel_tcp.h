/* SPDX-License-Identifier: MIT */
/* channel_tcp.h -- the part of channels that builds with and without TLS share; for io/tls/ alone. */
#ifndef DECREE_TLS_CHANNEL_TCP_H
#define DECREE_TLS_CHANNEL_TCP_H

#include "channel.h"

static inline uv_stream_t *channel_stream(struct channel *channel)
{
    return (uv_stream_t *)&channel->tcp;
}

void channel_address(const struct channel *channel, char ret_address[static CHANNEL_ADDRESS_BYTES]);

#endif
