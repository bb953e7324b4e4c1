/* SPDX-License-Identifier: MIT */
/* channel.c -- see channel.h. */
#include "channel.h"

#include <stdio.h>

int channel_init(struct channel *channel, uv_loop_t *loop)
{
    channel->tls = NULL;
    return uv_tcp_init(loop, &channel->tcp);
}

int channel_accept(struct channel *channel, const struct tls_policy *policy, bool offers_http2)
{
    (void)channel;
    (void)offers_http2;
    return policy == NULL || policy->context == NULL ? 0 : UV_ENOTSUP;
}

int channel_connect(struct channel *channel, struct tls_context *context, const char *host,
                    bool wants_http2, void (*done)(struct channel *channel, int error))
{
    (void)channel;
    (void)context;
    (void)host;
    (void)wants_http2;
    (void)done;
    return UV_ENOTSUP;
}

int channel_read_start(struct channel *channel, uv_alloc_cb allocate, uv_read_cb read)
{
    return uv_read_start((uv_stream_t *)channel, allocate, read);
}

void channel_read_stop(struct channel *channel)
{
    uv_read_stop((uv_stream_t *)channel);
}

int channel_try_write(struct channel *channel, const uv_buf_t *buffers, unsigned count)
{
    return uv_try_write((uv_stream_t *)channel, buffers, count);
}

int channel_write(uv_write_t *write, struct channel *channel, const uv_buf_t *buffers,
                  unsigned count, uv_write_cb written)
{
    return uv_write(write, (uv_stream_t *)channel, buffers, count, written);
}

int channel_shutdown(uv_shutdown_t *shutdown, struct channel *channel, uv_shutdown_cb shut)
{
    return uv_shutdown(shutdown, (uv_stream_t *)channel, shut);
}

void channel_close(struct channel *channel, uv_close_cb closed)
{
    uv_close((uv_handle_t *)channel, closed);
}

const char *channel_error_text(const struct channel *channel, int error)
{
    (void)channel;
    return uv_strerror(error);
}

bool channel_handshake_failed(const struct channel *channel)
{
    (void)channel;
    return false;
}

void channel_peer(const struct channel *channel, struct channel_peer *ret_peer)
{
    struct sockaddr_storage address;
    int size = sizeof(address);
    char host[INET6_ADDRSTRLEN];

    *ret_peer = (struct channel_peer){0};
    if (uv_tcp_getpeername(&channel->tcp, (struct sockaddr *)&address, &size) == 0 &&
        uv_ip_name((struct sockaddr *)&address, host, sizeof(host)) == 0)
        (void)snprintf(ret_peer->address, CHANNEL_ADDRESS_BYTES, "%s:%u", host,
                       ntohs(((struct sockaddr_in *)&address)->sin_port));
}
