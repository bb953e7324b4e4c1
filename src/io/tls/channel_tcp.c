/* SPDX-License-Identifier: MIT */
/* channel_tcp.c -- see channel_tcp.h. */
#include "channel_tcp.h"

#include <stdio.h>
#include <string.h>

#include "address_list.h"

#define TLS_RECORD_HANDSHAKE 22u

int channel_init(struct channel *channel, uv_loop_t *loop)
{
    channel->tls = NULL;
    return uv_tcp_init(loop, &channel->tcp);
}

bool channel_begins_tls(uint8_t first_byte)
{
    return first_byte == TLS_RECORD_HANDSHAKE;
}

bool channel_begins_proxy(const uint8_t *bytes, size_t size)
{
    return (size >= 6 && memcmp(bytes, "PROXY ", 6) == 0) ||
           (size >= 12 && memcmp(bytes, "\r\n\r\n\0\r\nQUIT\n", 12) == 0);
}

void channel_address(const struct channel *channel, char ret_address[static CHANNEL_ADDRESS_BYTES])
{
    union {
        struct sockaddr_storage storage;
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } address;
    char host[INET6_ADDRSTRLEN];
    int error = address_get_peer(&channel->tcp, &address.storage);
    uv_os_fd_t descriptor;

    /* The clients of a unix socket have no address, so the descriptor stands in for a port. */
    if (error == 0 && address.any.sa_family == AF_UNIX &&
        uv_fileno((const uv_handle_t *)&channel->tcp, &descriptor) == 0)
        (void)snprintf(ret_address, CHANNEL_ADDRESS_BYTES, "unix:%d", descriptor);
    else if (error != 0 || uv_ip_name(&address.any, host, sizeof(host)) != 0)
        (void)snprintf(ret_address, CHANNEL_ADDRESS_BYTES, "unknown");
    else if (address.any.sa_family == AF_INET)
        (void)snprintf(ret_address, CHANNEL_ADDRESS_BYTES, "%s:%u", host,
                       ntohs(address.v4.sin_port));
    else
        (void)snprintf(ret_address, CHANNEL_ADDRESS_BYTES, "[%s]:%u", host,
                       ntohs(address.v6.sin6_port));
}
