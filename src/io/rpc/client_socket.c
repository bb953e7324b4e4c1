/* SPDX-License-Identifier: MIT */
/* client_socket.c -- see client_socket.h. */
#include "client_socket.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* ---- the end ---- */

static void client_socket_on_tcp_closed(uv_handle_t *tcp)
{
    struct client_socket *socket = tcp->data;

    loop_part_let_go(&socket->part);
}

static void client_socket_on_closed(void *context)
{
    struct client_socket *socket = context;

    byte_buffer_release(&socket->out);
    socket->calls->closed(socket->context);
}

void client_socket_end(struct client_socket *socket, const char *reason)
{
    assert(reason != NULL);
    if (socket->has_ended)
        return;
    socket->has_ended = true;
    (void)snprintf(socket->reason, sizeof(socket->reason), "%s", reason);
    if (socket->dial != NULL)
        dial_cancel(socket->dial);
    channel_close(&socket->channel, client_socket_on_tcp_closed);
    loop_part_close(&socket->part, client_socket_on_closed, socket);
}

void client_socket_fail(struct client_socket *socket, int error)
{
    assert(error < 0);
    if (socket->has_ended)
        return;
    socket->handshake_failed = channel_handshake_failed(&socket->channel);
    client_socket_end(socket, channel_error_text(&socket->channel, error));
}

/* ---- writing ---- */

static void client_socket_on_written(uv_write_t *write, int status)
{
    struct client_socket *socket = write->handle->data;

    byte_buffer_reset(&socket->out, CLIENT_SOCKET_KEPT_BYTES);
    if (status < 0)
        client_socket_fail(socket, status);
    if (!socket->has_ended)
        socket->calls->written(socket->context);
}

void client_socket_write(struct client_socket *socket, size_t from)
{
    uv_buf_t buffer = uv_buf_init((char *)socket->out.data + from,
                                  (unsigned)(socket->out.size - from));
    int error;

    assert(from < socket->out.size);
    error = channel_write(&socket->write, &socket->channel, &buffer, 1, client_socket_on_written);
    if (error != 0)
        client_socket_fail(socket, error);
}

/* ---- connecting and reading ---- */

static void client_socket_on_allocate(uv_handle_t *tcp, size_t, uv_buf_t *ret_buffer)
{
    struct client_socket *socket = tcp->data;

    *ret_buffer = uv_buf_init(socket->input, sizeof(socket->input));
}

static void client_socket_receive(struct client_socket *socket, const uint8_t *bytes, size_t size)
{
    size_t line_size = strlen(CHANNEL_TLS_REQUIRED);

    if (!socket->has_received && socket->endpoint.tls == NULL && size >= line_size &&
        memcmp(bytes, CHANNEL_TLS_REQUIRED, line_size) == 0) {
        socket->handshake_failed = true;
        client_socket_end(socket, "the server expects TLS; use https://");
        return;
    }
    socket->has_received = true;
    socket->calls->received(socket->context, bytes, size);
}

static void client_socket_on_read(uv_stream_t *tcp, ssize_t size, const uv_buf_t *buffer)
{
    struct client_socket *socket = tcp->data;

    if (size > 0) {
        client_socket_receive(socket, (const uint8_t *)buffer->base, (size_t)size);
    } else if (size == UV_EOF) {
        if (socket->calls->received_all != NULL && !channel_may_be_truncated(&socket->channel))
            socket->calls->received_all(socket->context);
        client_socket_end(socket, "the server has closed the connection");
    } else if (size < 0) {
        client_socket_fail(socket, (int)size);
    }
}

static void client_socket_on_connected(struct channel *channel, int error)
{
    struct client_socket *socket = channel->tcp.data;

    if (error == 0)
        error = channel_read_start(channel, client_socket_on_allocate, client_socket_on_read);
    if (error == 0)
        socket->calls->connected(socket->context);
    else
        client_socket_fail(socket, error);
}

static int client_socket_adopt(struct client_socket *socket, uv_os_sock_t descriptor)
{
    const struct endpoint *endpoint = &socket->endpoint;
    int error = uv_tcp_open(&socket->channel.tcp, descriptor);

    if (error != 0) {
        close(descriptor);
        return error;
    }
    (void)uv_tcp_nodelay(&socket->channel.tcp, 1);
    if (endpoint->tls != NULL)
        return channel_connect(&socket->channel, endpoint->tls,
                               endpoint->tls_host != NULL ? endpoint->tls_host : endpoint->host,
                               socket->calls->wants_http2, client_socket_on_connected);
    client_socket_on_connected(&socket->channel, 0);
    return 0;
}

static void client_socket_on_dialled(void *context, int error, uv_os_sock_t descriptor)
{
    struct client_socket *socket = context;

    socket->dial = NULL;
    if (error == 0)
        error = client_socket_adopt(socket, descriptor);
    if (error != 0)
        client_socket_fail(socket, error);
    loop_part_let_go(&socket->part);
}

bool client_socket_open(struct client_socket *socket, uv_loop_t *loop,
                        const struct endpoint *endpoint, const struct client_socket_calls *calls,
                        void *context)
{
    uint16_t port = (uint16_t)strtoul(endpoint->port, NULL, 10);
    int error;

    assert(calls->closed != NULL);
    if (endpoint->path[0] != '\0')
        socket->dial = dial_start_unix(loop, endpoint->path, client_socket_on_dialled, socket);
    else
        socket->dial = dial_start(loop, endpoint->host, port, NULL, client_socket_on_dialled,
                                  socket);
    if (socket->dial == NULL)
        return false;
    socket->endpoint = *endpoint;
    socket->calls = calls;
    socket->context = context;
    loop_part_start(&socket->part, loop, &calls->part, context);
    /* This hold keeps the socket from being freed until the attempt to connect has ended. */
    loop_part_hold(&socket->part);
    error = channel_init(&socket->channel, loop);
    assert(error == 0);
    socket->channel.tcp.data = socket;
    /* This hold keeps the socket from being freed until the channel is closed. */
    loop_part_hold(&socket->part);
    return true;
}
