/* SPDX-License-Identifier: MIT */
/* client_socket.h -- a client's TCP connection to an endpoint. When the connection ends, it reports
 * that once, with a reason in plain words.
 *
 *     client_socket_open() --> connected --> received, written ... --> closed
 *                         \--------- client_socket_end(reason) -------/
 *
 * If the endpoint has a TLS context, connected is called after the handshake.
 *
 * Its loop_part provides a turn and a timer for the protocol above it. All calls and callbacks are on the
 * loop's thread.
 */
#ifndef DECREE_RPC_CLIENT_SOCKET_H
#define DECREE_RPC_CLIENT_SOCKET_H

#include <stddef.h>
#include <stdint.h>

#include <uv.h>

#include "byte_buffer.h"
#include "channel.h"
#include "dial.h"
#include "endpoints.h"
#include "loop_part.h"

#define CLIENT_SOCKET_READ_BYTES 65536u
/* The buffer `out` keeps at most this much memory between writes, for reuse. */
#define CLIENT_SOCKET_KEPT_BYTES (256u * 1024)
#define CLIENT_SOCKET_REASON_BYTES 512u

struct client_socket_calls {
    struct loop_part_calls part; /* turn() is also called before the socket is connected */
    void (*connected)(void *context);
    void (*received)(void *context, const uint8_t *bytes, size_t size);
    void (*received_all)(void *context); /* the server has closed the connection; may be NULL */
    void (*written)(void *context);      /* the buffer `out` is written, and empty again */
    void (*closed)(void *context);       /* the last callback; it may free the struct */
    bool wants_http2;                    /* a TLS handshake asks for HTTP/2 */
};

struct client_socket { /* the owner keeps this memory until closed() is called */
    struct loop_part part;
    const struct client_socket_calls *calls;
    void *context;
    struct dial *dial; /* the running attempt to connect, or NULL */
    struct endpoint endpoint;
    struct channel channel;
    uv_write_t write;
    /* The owner puts the bytes to send here. It must not touch them between client_socket_write()
     * and written(). */
    struct byte_buffer out;
    bool has_received, has_ended;
    /* The connection has ended because its TLS handshake failed, or because the server requires
     * TLS and this client has none. */
    bool handshake_failed;
    char reason[CLIENT_SOCKET_REASON_BYTES]; /* why the connection has ended */
    char input[CLIENT_SOCKET_READ_BYTES];
};

/* Begins to connect. `calls` is borrowed until closed() is called. Returns false when out of
 * memory, and there is then nothing to close. */
bool client_socket_open(struct client_socket *socket, uv_loop_t *loop,
                        const struct endpoint *endpoint, const struct client_socket_calls *calls,
                        void *context);

/* Writes the buffer `out` from this offset on, as soon as the kernel takes it. */
void client_socket_write(struct client_socket *socket, size_t from);

/* Begins to close the connection. If this is called several times, the first reason is kept. */
void client_socket_end(struct client_socket *socket, const char *reason);

/* Works like client_socket_end(), for an error that the channel has reported. */
void client_socket_fail(struct client_socket *socket, int error);

#endif
