/* SPDX-License-Identifier: MIT */
/* channel.c -- see channel.h. */
#include "channel.h"

int channel_init(struct channel *channel, uv_loop_t *loop)
{
    channel->tls = NULL;
    return uv_tcp_init(loop, &channel->tcp);
}
