/* SPDX-License-Identifier: MIT */
/* grpc_client.c -- a socket and an nghttp2 session: what calls have to say is written together, once in a
 * turn of the loop. */
#include "grpc_client_inside.h"

#include <assert.h>
#include <stdlib.h>

#define FRAME_BYTES_MAX (32u * 1024) /* nghttp2 hands out no more at a time */

/* ---- writing ---- */

/* As many of nghttp2's frames as one write should have. Returns false if there is nothing to write. */
static bool grpc_client_collect(struct grpc_client *client)
{
    struct byte_buffer *out = &client->socket.out;

    while (out->size + FRAME_BYTES_MAX <= CLIENT_SOCKET_KEPT_BYTES) {
        const uint8_t *data;
        ssize_t size = nghttp2_session_mem_send(client->session, &data);

        if (size > 0)
            byte_buffer_append(out, data, (size_t)size);
        if (size < 0 || out->failed)
            client_socket_end(&client->socket,
                              size < 0 ? nghttp2_strerror((int)size) : "out of memory");
        if (size <= 0 || out->failed)
            break;
    }
    return out->size > 0 && !client->socket.has_ended;
}

/* Offers the collected bytes to the kernel at once; what it does not take waits in the socket. */
static void grpc_client_write_out(struct grpc_client *client)
{
    struct byte_buffer *out = &client->socket.out;
    uv_buf_t buffer = uv_buf_init((char *)out->data, (unsigned)out->size);
    int written = channel_try_write(&client->socket.channel, &buffer, 1);

    if (written == (int)out->size)
        byte_buffer_reset(out, CLIENT_SOCKET_KEPT_BYTES);
    else if (written >= 0 || written == UV_EAGAIN)
        client_socket_write(&client->socket, written > 0 ? (size_t)written : 0);
    else
        client_socket_fail(&client->socket, written);
}

/* Sends all that nghttp2 has to say, and ends a connection that has nothing more to say or hear. */
static void grpc_client_write_frames(struct grpc_client *client)
{
    loop_part_stay_awake(&client->socket.part, false);
    while (!client->socket.has_ended && client->socket.out.size == 0 && grpc_client_collect(client))
        grpc_client_write_out(client);
    if (!client->socket.has_ended && nghttp2_session_want_read(client->session) == 0 &&
        nghttp2_session_want_write(client->session) == 0)
        client_socket_end(&client->socket, "the server has ended the connection");
}

void grpc_client_flush(struct grpc_client *client)
{
    if (loop_part_is_awake(&client->socket.part))
        grpc_client_write_frames(client);
}

static void grpc_client_on_turn(void *context)
{
    struct grpc_client *client = context;

    if (!loop_part_is_awake(&client->socket.part))
        return;
    grpc_client_write_frames(client);
    grpc_client_report_room(client);
}

void grpc_client_note_unsent(struct grpc_client *client)
{
    loop_part_stay_awake(&client->socket.part, true);
}

void grpc_client_ping(struct grpc_client *client)
{
    if (client->socket.has_ended)
        return;
    client->is_silent = nghttp2_submit_ping(client->session, NGHTTP2_FLAG_NONE, NULL) == 0;
    grpc_client_note_unsent(client);
}

bool grpc_client_is_silent(const struct grpc_client *client)
{
    return client->is_silent;
}

static void grpc_client_on_written(void *context)
{
    grpc_client_note_unsent(context);
}

/* ---- the connection ---- */

static int grpc_client_open_session(struct grpc_client *client)
{
    static const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, GRPC_CLIENT_WINDOW_BYTES},
    };
    nghttp2_session_callbacks *callbacks;
    int error = nghttp2_session_callbacks_new(&callbacks);

    if (error != 0)
        return error;
    grpc_client_set_callbacks(callbacks);
    error = nghttp2_session_client_new(&client->session, callbacks, client);
    nghttp2_session_callbacks_del(callbacks);
    if (error == 0)
        error = nghttp2_submit_settings(client->session, NGHTTP2_FLAG_NONE, settings, 2);
    if (error == 0)
        error = nghttp2_session_set_local_window_size(client->session, NGHTTP2_FLAG_NONE, 0,
                                                      GRPC_CLIENT_WINDOW_BYTES);
    return error;
}

static void grpc_client_on_connected(void *context)
{
    struct grpc_client *client = context;
    int error = grpc_client_open_session(client);

    if (error != 0)
        client_socket_end(&client->socket, nghttp2_strerror(error));
    else
        grpc_client_write_frames(client);
}

static void grpc_client_on_received(void *context, const uint8_t *bytes, size_t size)
{
    struct grpc_client *client = context;
    bool is_http1 = !client->is_ready && size >= 5 && memcmp(bytes, "HTTP/", 5) == 0;
    ssize_t taken = nghttp2_session_mem_recv(client->session, bytes, size);

    client->is_silent = false;
    if (taken >= 0 && !is_http1)
        grpc_client_note_unsent(client);
    else
        client_socket_end(&client->socket, client->is_ready ? nghttp2_strerror((int)taken)
                                                            : "the server does not speak HTTP/2");
}

static void grpc_client_on_closed(void *context)
{
    struct grpc_client *client = context;

    grpc_client_fail_calls(client);
    nghttp2_session_del(client->session);
    client->sink.closed(client->sink.context, client->socket.reason);
    free(client);
}

struct grpc_client *grpc_client_open(uv_loop_t *loop, const struct endpoint *endpoint,
                                     const struct grpc_client_sink *sink)
{
    static const struct client_socket_calls calls = {
        .part = {.turn = grpc_client_on_turn},
        .connected = grpc_client_on_connected,
        .received = grpc_client_on_received,
        .written = grpc_client_on_written,
        .closed = grpc_client_on_closed,
        .wants_http2 = true,
    };
    struct grpc_client *client = calloc(1, sizeof(*client));

    assert(sink->closed != NULL);
    if (client == NULL)
        return NULL;
    if (!client_socket_open(&client->socket, loop, endpoint, &calls, client)) {
        free(client);
        return NULL;
    }
    client->sink = *sink;
    list_init(&client->calls);
    return client;
}

const uv_tcp_t *grpc_client_socket(const struct grpc_client *client)
{
    return &client->socket.channel.tcp;
}

bool grpc_client_handshake_failed(const struct grpc_client *client)
{
    return client->socket.handshake_failed;
}

void grpc_client_close(struct grpc_client *client, const char *reason)
{
    client_socket_end(&client->socket, reason);
}
