/* SPDX-License-Identifier: MIT */
/* channel_plain.c -- implements channel.h for builds without TLS. They cannot open a context, so
 * all calls go to libuv. */
#include "channel_tcp.h"

int channel_accept(struct channel *channel, const struct tls_policy *policy, bool offers_http2)
{
    (void)channel, (void)offers_http2;
    return policy == NULL || policy->context == NULL ? 0 : UV_ENOTSUP;
}

int channel_connect(struct channel *channel, struct tls_context *context, const char *host,
                    bool wants_http2, void (*done)(struct channel *channel, int error))
{
    (void)channel, (void)context, (void)host, (void)wants_http2, (void)done;
    return UV_ENOTSUP;
}

int channel_read_start(struct channel *channel, uv_alloc_cb allocate, uv_read_cb read)
{
    return uv_read_start(channel_stream(channel), allocate, read);
}

void channel_read_stop(struct channel *channel)
{
    uv_read_stop(channel_stream(channel));
}

int channel_try_write(struct channel *channel, const uv_buf_t *buffers, unsigned count)
{
    return uv_try_write(channel_stream(channel), buffers, count);
}

int channel_write(uv_write_t *write, struct channel *channel, const uv_buf_t *buffers,
                  unsigned count, uv_write_cb written)
{
    return uv_write(write, channel_stream(channel), buffers, count, written);
}

int channel_shutdown(uv_shutdown_t *shutdown, struct channel *channel, uv_shutdown_cb shut)
{
    return uv_shutdown(shutdown, channel_stream(channel), shut);
}

void channel_close(struct channel *channel, uv_close_cb closed)
{
    uv_close((uv_handle_t *)channel, closed);
}

const char *channel_error_text(const struct channel *, int error)
{
    return uv_strerror(error);
}

bool channel_handshake_failed(const struct channel *)
{
    return false;
}

bool channel_may_be_truncated(const struct channel *)
{
    return false;
}

void channel_peer(const struct channel *channel, struct channel_peer *ret_peer)
{
    *ret_peer = (struct channel_peer){0};
    channel_address(channel, ret_peer->address);
}
