/* SPDX-License-Identifier: MIT */
/* channel_peer.c -- address and name of the other side of a channel. */
#include "channel_inside.h"

void channel_peer(const struct channel *channel, struct channel_peer *ret_peer)
{
    const struct channel_tls *tls = channel->tls;

    *ret_peer = (struct channel_peer){0};
    if (tls == NULL) {
        channel_address(channel, ret_peer->address);
        return;
    }
    memcpy(ret_peer->address, tls->address, sizeof(tls->address));
    ret_peer->has_tls = tls->has_opened && tls->session != NULL;
    if (ret_peer->has_tls)
        (void)tls_session_common_name(tls->session, ret_peer->common_name);
}
