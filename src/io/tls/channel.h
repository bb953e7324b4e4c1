/* SPDX-License-Identifier: MIT */
/* channel.h -- a TCP connection of libuv, with or without TLS.
 *
 *     channel_init() -> uv_accept()   -> channel_accept()  -> read, write ... -> channel_close()
 *                    -> uv_tcp_open() -> channel_connect() -/
 *
 * The functions mirror libuv's functions for streams. They take the same callbacks, which get &channel->tcp as
 * their handle. Without TLS, they only pass the call on to libuv. With TLS, the owner sees no byte before the
 * other side has passed the handshake, and a failed handshake is reported as a read error.
 *
 * All calls and callbacks are on the loop's thread. The open channels of one context share one loop.
 */
#ifndef DECREE_TLS_CHANNEL_H
#define DECREE_TLS_CHANNEL_H

#include <uv.h>

#include "channel_peer.h"
#include "tls_context.h"

/* The first line of the answer that plain HTTP gets on a port with TLS. */
#define CHANNEL_TLS_REQUIRED "HTTP/1.1 400 TLS Required\r\n"

struct channel {
    /* This must be first, so that a callback's handle is the channel. tcp.data belongs to the
     * owner. */
    uv_tcp_t tcp;
    struct channel_tls *tls;
};

/* Initializes a channel. This and all other functions that return int return libuv's errors. */
[[nodiscard]] int channel_init(struct channel *channel, uv_loop_t *loop);

/* Sets up TLS for an accepted connection, as the policy says. Call this before reading starts.
 * `policy` is copied, and may be NULL. Handshakes are bounded in number and time, and refused ones
 * are logged. */
[[nodiscard]] int channel_accept(struct channel *channel, const struct tls_policy *policy,
                                 bool offers_http2);

/* Begins the handshake on a connected socket. The server's certificate must be valid for `host`.
 * done() is called once, later, unless the channel is closed first. Reading and writing may begin
 * when done() reports 0. */
[[nodiscard]] int channel_connect(struct channel *channel, struct tls_context *context,
                                  const char *host, bool wants_http2,
                                  void (*done)(struct channel *channel, int error));

[[nodiscard]] int channel_read_start(struct channel *channel, uv_alloc_cb allocate,
                                     uv_read_cb read);
void channel_read_stop(struct channel *channel);

/* Writes without waiting. Returns the number of bytes taken, or UV_EAGAIN. If all are taken, the
 * kernel has them. Otherwise the next write must begin with the first byte that was not taken. */
[[nodiscard]] int channel_try_write(struct channel *channel, const uv_buf_t *buffers,
                                    unsigned count);

/* Works like uv_write(). Only one write may be pending at a time. */
[[nodiscard]] int channel_write(uv_write_t *write, struct channel *channel, const uv_buf_t *buffers,
                                unsigned count, uv_write_cb written);

[[nodiscard]] int channel_shutdown(uv_shutdown_t *shutdown, struct channel *channel,
                                   uv_shutdown_cb shut);

/* Closes the channel. uv_is_closing() is true at once. A pending write or shutdown ends with
 * UV_ECANCELED before closed() is called. */
void channel_close(struct channel *channel, uv_close_cb closed);

/* Returns a readable text for an error of this channel. It is borrowed until the channel is
 * closed. */
const char *channel_error_text(const struct channel *channel, int error);

/* Returns true if the channel has failed in its handshake. In TLS 1.3 a client learns only by its
 * first read that the server refuses its certificate. Such a refusal also counts as a failed
 * handshake. */
bool channel_handshake_failed(const struct channel *channel);

/* Call this after UV_EOF. Returns true if TLS has ended without close_notify. Many programs
 * close that way, but an attacker can also cut a connection so. Such an end therefore does not
 * prove that a message is complete. */
bool channel_may_be_truncated(const struct channel *channel);

/* Returns true if a connection that begins with this byte speaks TLS. */
bool channel_begins_tls(uint8_t first_byte);

/* Returns true if these first bytes of a connection are a header of the PROXY protocol. */
bool channel_begins_proxy(const uint8_t *bytes, size_t size);
#define CHANNEL_PROXY_REASON \
    "the other side uses the PROXY protocol, which decree does not read; switch it off in the balancer"

/* Gets the other side's address and name. The name is known only after the handshake. The
 * handshake is surely complete once the owner has read the first bytes. */
void channel_peer(const struct channel *channel, struct channel_peer *ret_peer);

#endif
