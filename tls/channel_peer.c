/* SPDX-License-Identifier: MIT */
/* channel_peer.c -- address and name of the other side of a channel. */
#include "channel_inside.h"

#include <stdio.h>

void channel_address(const struct channel *channel, char ret_address[static CHANNEL_ADDRESS_BYTES])
{
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } address;
    int size = sizeof(address);
    char host[INET6_ADDRSTRLEN];

    if (uv_tcp_getpeername(&channel->tcp, &address.any, &size) != 0 ||
        uv_ip_name(&address.any, host, sizeof(host)) != 0)
        (void)snprintf(ret_address, CHANNEL_ADDRESS_BYTES, "unknown");
    else if (address.any.sa_family == AF_INET)
        (void)snprintf(ret_address, CHANNEL_ADDRESS_BYTES, "%s:%u", host,
                       ntohs(address.v4.sin_port));
    else
        (void)snprintf(ret_address, CHANNEL_ADDRESS_BYTES, "[%s]:%u", host,
                       ntohs(address.v6.sin6_port));
}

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
