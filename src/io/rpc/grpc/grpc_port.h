/* SPDX-License-Identifier: MIT */
/* grpc_port.h -- serves the gRPC calls of grpc.h over the HTTP/2 server of http2.h.
 *
 *     POST /package.Service/Method      content-type application/grpc, grpc-timeout ...
 *     DATA    0 | length, 4 bytes, big-endian | message          one, or many if it is a stream
 *     END_STREAM
 *
 *     :status 200, content-type application/grpc
 *     DATA    0 | length | message
 *     grpc-status 0                                              trailers
 *
 * An error is answered with headers alone: :status 200, grpc-status, and a percent-encoded
 * grpc-message.
 */
#ifndef DECREE_RPC_GRPC_PORT_H
#define DECREE_RPC_GRPC_PORT_H

#include "grpc.h"
#include "http2.h"

struct grpc_port;

/* `limits` is copied. The other pointers are borrowed until grpc_free(). */
struct grpc_port_options {
    /* Decompresses a message in the format of gzip or zlib, and appends the result to `out`.
     * Errors: TOO_LARGE (more than bytes_max), INVALID, NOMEM. If this is NULL, compressed messages
     * are refused. */
    int (*inflate)(struct byte_buffer *out, const uint8_t *data, uint32_t size, uint32_t bytes_max);
    const struct http2_limits *limits; /* NULL: the defaults */
    /* The server that gets the port's HTTP/1 connections, or NULL. It is closed with the port,
     * and its owner frees it afterwards. */
    struct http1_server *http1;
    const struct logger *logger;
};

/* Opens a port for an existing server, which is borrowed. The server's owner must run the
 * server's tasks. Errors: NOMEM. */
[[nodiscard]] int grpc_open_for(struct grpc_port **ret_port, uv_loop_t *loop,
                                struct grpc_server *server,
                                const struct grpc_port_options *options);

/* Opens a port with a server and tasks of its own. Errors: as grpc_server_new(). */
[[nodiscard]] int grpc_open(struct grpc_port **ret_port, uv_loop_t *loop,
                            const struct grpc_options *calls,
                            const struct grpc_port_options *options);

/* These functions work like their namesakes in http2.h. Closing ends the open streams at once. */
[[nodiscard]] int grpc_listen(struct grpc_port *port, const char *host, uint16_t number,
                              const struct tls_policy *tls, uint16_t *ret_number);
void grpc_flush(struct grpc_port *port);
void grpc_counters(const struct grpc_port *port, struct http2_counters *ret_counters);
void grpc_close(struct grpc_port *port, uint32_t grace_ms, void (*closed)(void *context),
                void *context);
void grpc_free(struct grpc_port *port);

#endif
