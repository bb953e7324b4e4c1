/* SPDX-License-Identifier: MIT */
/* grpc_client.c -- a socket and an nghttp2 session. The frames of all calls are written together, once in
 * each turn of the loop.
 */
#include "grpc_client.h"

#include <assert.h>
#include <nghttp2/nghttp2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <decree/error.h>

#include "arithmetic.h"
#include "client_socket.h"
#include "grpc_parse.h"
#include "port_reserve.h"

#define GRPC_CLIENT_WINDOW_BYTES (16 * 1024 * 1024)
#define TIMEOUT_NUMBER_MAX 99999999u

struct grpc_client {
    /* socket.part, the socket's handle on the event loop, keeps the loop from sleeping while
     * nghttp2 may have output. */
    struct client_socket socket;
    struct grpc_client_sink sink;
    nghttp2_session *session; /* NULL until the socket is connected */
    struct list_link calls;
    bool is_ready;  /* the server has sent its SETTINGS */
    bool is_silent; /* nothing has arrived since the last ping */
    bool has_goaway;
    int32_t last_stream_id; /* By its GOAWAY, the server has begun no stream above this one. */
    bool asks_reserve;
};

/* ---- calls ---- */

#define UNSENT_BYTES_MAX (1024u * 1024)

static void client_call_finish(struct grpc_client *client, struct grpc_client_call *call)
{
    list_remove(&call->link);
    if (call->stream_id > 0)
        nghttp2_session_set_stream_user_data(client->session, call->stream_id, NULL);
    byte_buffer_release(&call->out);
    call->done(call);
}

/* Fails a call that has lost its stream or its connection. The code of a reset proves nothing:
 * HAProxy also sends REFUSED_STREAM for a request that it has passed on. */
static void client_call_lose(struct grpc_client *client, struct grpc_client_call *call,
                             const char *reason)
{
    reply_fail(&call->reply, GRPC_UNAVAILABLE, reason);
    call->surely_not_done = !call->has_left ||
                            (client->has_goaway && call->stream_id > client->last_stream_id);
    client_call_finish(client, call);
}

/* Fails all open calls when the connection has ended. */
static void grpc_client_fail_calls(struct grpc_client *client)
{
    while (!list_alone(&client->calls))
        client_call_lose(client, list_owner(client->calls.next, struct grpc_client_call, link),
                         client->socket.reason);
}

/* ---- what nghttp2 reports ---- */

static int client_call_on_header(nghttp2_session *session, const nghttp2_frame *frame,
                                 const uint8_t *name, size_t name_size, const uint8_t *value,
                                 size_t value_size, uint8_t, void *)
{
    struct grpc_client_call *call = nghttp2_session_get_stream_user_data(session,
                                                                         frame->hd.stream_id);

    if (call != NULL)
        reply_header(&call->reply, name, name_size, value, value_size);
    return 0;
}

/* Gives the caller one piece of a large message. Returns false if the caller has cancelled the
 * call. */
static bool client_call_report_piece(nghttp2_session *session, struct grpc_client_call *call,
                                     const uint8_t *data, size_t size)
{
    int32_t stream_id = call->stream_id;

    call->piece_bytes_left -= size;
    if (size > 0)
        call->piece(call, data, size, call->piece_bytes_left == 0);
    return nghttp2_session_get_stream_user_data(session, stream_id) == call;
}

/* Hands whole messages to the caller, which may cancel the call in between. */
static void client_call_report_messages(nghttp2_session *session, struct grpc_client_call *call,
                                        int32_t stream_id)
{
    const struct byte_buffer *body = &call->reply.body;
    size_t at = 0, size;
    const uint8_t *message;

    while ((message = reply_next_message(&call->reply, at, &size)) != NULL) {
        at += REPLY_HEAD_BYTES + size;
        call->message(call, message, size);
        if (nghttp2_session_get_stream_user_data(session, stream_id) != call)
            return;
    }
    if (call->piece != NULL && body->size - at >= REPLY_HEAD_BYTES && body->data[at] == 0 &&
        grpc_prefix_length(body->data + at) >= GRPC_CLIENT_PIECES_BYTES) {
        call->piece_bytes_left = grpc_prefix_length(body->data + at);
        if (!client_call_report_piece(session, call, body->data + at + REPLY_HEAD_BYTES,
                                      body->size - at - REPLY_HEAD_BYTES))
            return;
        at = body->size;
    }
    reply_drop(&call->reply, at);
}

static int client_call_on_data(nghttp2_session *session, uint8_t, int32_t stream_id,
                               const uint8_t *data, size_t size, void *)
{
    struct grpc_client_call *call = nghttp2_session_get_stream_user_data(session, stream_id);

    if (call == NULL)
        return 0;
    if (call->piece_bytes_left > 0) {
        size_t part = size < call->piece_bytes_left ? size : call->piece_bytes_left;

        if (!client_call_report_piece(session, call, data, part))
            return 0;
        data += part;
        size -= part;
    }
    reply_data(&call->reply, data, size);
    if (call->message != NULL)
        client_call_report_messages(session, call, stream_id);
    return 0;
}

static int client_call_on_frame(nghttp2_session *, const nghttp2_frame *frame, void *user)
{
    struct grpc_client *client = user;

    if (frame->hd.type == NGHTTP2_GOAWAY) {
        client->has_goaway = true;
        client->last_stream_id = frame->goaway.last_stream_id;
    }
    if (frame->hd.type == NGHTTP2_SETTINGS && !client->is_ready && !client->socket.has_ended) {
        client->is_ready = true;
        client->sink.ready(client->sink.context);
    }
    return 0;
}

/* A reset counts as a lost connection, whatever its code. Proxies report the death of a server so,
 * and each uses another code. */
static int client_call_on_closed(nghttp2_session *session, int32_t stream_id, uint32_t error_code,
                                 void *user)
{
    struct grpc_client *client = user;
    struct grpc_client_call *call = nghttp2_session_get_stream_user_data(session, stream_id);
    char text[128];

    if (call == NULL)
        return 0;
    if (error_code == NGHTTP2_NO_ERROR || call->reply.has_status || call->reply.http_status > 200) {
        reply_finish(&call->reply, call->message != NULL);
        if (call->reply.code == GRPC_OK && call->piece_bytes_left > 0)
            reply_fail(&call->reply, GRPC_INTERNAL, "the answer ends within a message");
        client_call_finish(client, call);
    } else {
        snprintf(text, sizeof(text), "the server has reset the stream: %s",
                 nghttp2_http2_strerror(error_code));
        client_call_lose(client, call, text);
    }
    return 0;
}

static void grpc_client_set_callbacks(nghttp2_session_callbacks *callbacks)
{
    nghttp2_session_callbacks_set_on_header_callback(callbacks, client_call_on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, client_call_on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, client_call_on_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, client_call_on_closed);
}

/* ---- sending ---- */

/* Copies the next bytes of a stream's messages for nghttp2. */
static ssize_t client_call_read_stream(struct grpc_client_call *call, uint8_t *target, size_t room,
                                       uint32_t *ret_flags)
{
    size_t left = call->out.size - call->out_sent;
    size_t size = left < room ? left : room;

    if (size > 0)
        memcpy(target, call->out.data + call->out_sent, size);
    call->out_sent += size;
    if (call->out_sent == call->out.size)
        call->out.size = call->out_sent = 0;
    if (call->half_closed && size == left) {
        *ret_flags |= NGHTTP2_DATA_FLAG_EOF;
        return (ssize_t)size;
    }
    call->is_idle = size == 0;
    return call->is_idle ? NGHTTP2_ERR_DEFERRED : (ssize_t)size;
}

static ssize_t client_call_read_body(nghttp2_session *session, int32_t stream_id, uint8_t *target,
                                     size_t room, uint32_t *ret_flags, nghttp2_data_source *,
                                     void *)
{
    struct grpc_client_call *call = nghttp2_session_get_stream_user_data(session, stream_id);
    size_t size;

    if (call == NULL) /* the call was cancelled meanwhile */
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    call->has_left = true;
    if (call->message != NULL)
        return client_call_read_stream(call, target, room, ret_flags);
    size = call->body_size - call->body_sent;
    size = size < room ? size : room;
    memcpy(target, call->body + call->body_sent, size);
    call->body_sent += size;
    if (call->body_sent == call->body_size)
        *ret_flags |= NGHTTP2_DATA_FLAG_EOF;
    return (ssize_t)size;
}

static nghttp2_nv header_field(const char *name, const char *value)
{
    return (nghttp2_nv){.name = (uint8_t *)(uintptr_t)name,
                        .namelen = strlen(name),
                        .value = (uint8_t *)(uintptr_t)value,
                        .valuelen = strlen(value)};
}

/* Makes a header field for a secret. The field stays out of HPACK's compression table, because
 * the sizes of compressed frames could otherwise betray its value. */
static nghttp2_nv secret_field(const char *name, const char *value)
{
    nghttp2_nv field = header_field(name, value);

    field.flags = NGHTTP2_NV_FLAG_NO_INDEX;
    return field;
}

/* The header grpc-timeout has at most eight digits, so a long timeout is rounded up to seconds. */
static void write_timeout(char *text, size_t size, uint64_t ms)
{
    if (ms <= TIMEOUT_NUMBER_MAX)
        snprintf(text, size, "%um", (unsigned)ms);
    else
        snprintf(text, size, "%uS", (unsigned)min_u64((ms - 1) / 1000 + 1, TIMEOUT_NUMBER_MAX));
}

static void grpc_client_note_unsent(struct grpc_client *client);

void grpc_client_start(struct grpc_client *client, struct grpc_client_call *call)
{
    char timeout[32];
    nghttp2_nv fields[12];
    size_t count = 0;
    nghttp2_data_provider body = {.read_callback = client_call_read_body};

    assert(client->is_ready);
    assert(call->done != NULL);
    reply_init(&call->reply);
    call->surely_not_done = false;
    call->body_sent = 0;
    call->out = (struct byte_buffer){0};
    call->out_sent = call->piece_bytes_left = 0;
    call->half_closed = call->is_idle = call->wants_room = call->has_left = false;
    list_init(&call->link);
    list_append(&client->calls, &call->link);
    if (call->message != NULL)
        byte_buffer_append(&call->out, call->body, call->body_size);
    write_timeout(timeout, sizeof(timeout), call->timeout_ms);
    fields[count++] = header_field(":method", "POST");
    fields[count++] = header_field(":scheme",
                                   client->socket.endpoint.tls != NULL ? "https" : "http");
    fields[count++] = header_field(":path", call->path);
    fields[count++] = header_field(":authority", client->socket.endpoint.path[0] != '\0'
                                                     ? "localhost"
                                                     : client->socket.endpoint.name);
    fields[count++] = header_field("te", "trailers");
    fields[count++] = header_field("content-type", "application/grpc");
    fields[count++] = header_field("user-agent", "decree");
    if (call->timeout_ms > 0)
        fields[count++] = header_field("grpc-timeout", timeout);
    if (call->requires_leader)
        fields[count++] = header_field("hasleader", "true");
    if (call->api_version != NULL)
        fields[count++] = header_field("client-api-version", call->api_version);
    if (call->is_of_gateway)
        fields[count++] = header_field("grpcgateway-accept", "application/grpc");
    if (call->token != NULL && call->token[0] != '\0')
        fields[count++] = secret_field("token", call->token);
    call->stream_id = grpc_client_is_going_away(client) || call->out.failed
                          ? 0
                          : nghttp2_submit_request(client->session, NULL, fields, count, &body,
                                                   call);
    /* A connection runs out of stream ids after 2^30 calls. Close it, so that the client's owner
     * opens a new one. */
    if (call->stream_id < 0)
        client_socket_end(&client->socket, nghttp2_strerror(call->stream_id));
    if (call->stream_id > 0)
        grpc_client_note_unsent(client);
    else
        client_call_lose(client, call, "the connection accepts no more calls");
}

void grpc_client_cancel(struct grpc_client *client, struct grpc_client_call *call,
                        enum grpc_status code, const char *text)
{
    assert(call->stream_id > 0);
    assert(code != GRPC_OK);
    nghttp2_submit_rst_stream(client->session, NGHTTP2_FLAG_NONE, call->stream_id, NGHTTP2_CANCEL);
    reply_fail(&call->reply, code, text);
    client_call_finish(client, call);
    grpc_client_note_unsent(client);
}

/* ---- streams ---- */

static void client_call_resume(struct grpc_client *client, struct grpc_client_call *call)
{
    if (call->is_idle)
        nghttp2_session_resume_data(client->session, call->stream_id);
    call->is_idle = false;
    grpc_client_note_unsent(client);
}

static void client_call_drop_sent(struct grpc_client_call *call)
{
    size_t left = call->out.size - call->out_sent;

    if (call->out_sent == 0 || call->out_sent < left)
        return;
    memmove(call->out.data, call->out.data + call->out_sent, left);
    call->out.size = left;
    call->out_sent = 0;
}

int grpc_client_send(struct grpc_client *client, struct grpc_client_call *call,
                     const uint8_t *message, size_t size)
{
    size_t unsent = call->out.size - call->out_sent;
    uint8_t *room;

    assert(call->message != NULL);
    assert(!call->half_closed);
    if (size > UINT32_MAX)
        return DECREE_TOO_LARGE;
    if (unsent > 0 && unsent + REPLY_HEAD_BYTES + size > UNSENT_BYTES_MAX) {
        call->wants_room = true;
        return DECREE_FULL;
    }
    client_call_drop_sent(call);
    room = byte_buffer_reserve(&call->out, REPLY_HEAD_BYTES + size);
    call->out.failed = false;
    if (room == NULL)
        return DECREE_NOMEM;
    grpc_prefix_write(room, (uint32_t)size);
    if (size > 0)
        memcpy(room + REPLY_HEAD_BYTES, message, size);
    byte_buffer_grew(&call->out, REPLY_HEAD_BYTES + size);
    client_call_resume(client, call);
    return 0;
}

void grpc_client_half_close(struct grpc_client *client, struct grpc_client_call *call)
{
    assert(call->message != NULL);
    call->half_closed = true;
    client_call_resume(client, call);
}

/* Calls writable() of the streams that have room again. It runs after frames were written, and
 * never from within nghttp2. */
static void grpc_client_report_room(struct grpc_client *client)
{
    struct list_link *link = client->calls.next;

    while (link != &client->calls && !client->socket.has_ended) {
        struct grpc_client_call *call = list_owner(link, struct grpc_client_call, link);

        link = link->next;
        if (!call->wants_room || call->out.size - call->out_sent > UNSENT_BYTES_MAX / 2)
            continue;
        call->wants_room = false;
        if (call->writable != NULL) {
            call->writable(call);
            /* Start again at the head of the list, because the callback may have ended any call. */
            link = client->calls.next;
        }
    }
}

/* ---- bytes to and from nghttp2 ---- */

#define FRAME_BYTES_MAX (32u * 1024) /* nghttp2 returns at most this many bytes at a time. */

/* ---- writing ---- */

/* Collects as many of nghttp2's frames as one write should have. Returns false if there is nothing
 * to write. */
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

/* Tries to write the collected bytes at once. Bytes that the kernel does not take are written later
 * by client_socket_write(). */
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

/* Sends all pending frames, and ends a connection on which nghttp2 expects no more input or
 * output. */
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

static void grpc_client_note_unsent(struct grpc_client *client)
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

bool grpc_client_is_going_away(const struct grpc_client *client)
{
    return client->has_goaway || client->socket.has_ended;
}

static void grpc_client_on_written(void *context)
{
    grpc_client_note_unsent(context);
}

/* ---- the connection ---- */

void grpc_client_ask_reserve(struct grpc_client *client)
{
    client->asks_reserve = true;
}

static int grpc_client_open_session(struct grpc_client *client)
{
    static const nghttp2_settings_entry settings[] = {
        {PORT_RESERVE_SETTING, 1},
        {NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, GRPC_CLIENT_WINDOW_BYTES},
    };
    size_t skipped = client->asks_reserve ? 0 : 1;
    nghttp2_session_callbacks *callbacks;
    int error = nghttp2_session_callbacks_new(&callbacks);

    if (error != 0)
        return error;
    grpc_client_set_callbacks(callbacks);
    error = nghttp2_session_client_new(&client->session, callbacks, client);
    nghttp2_session_callbacks_del(callbacks);
    if (error == 0)
        error = nghttp2_submit_settings(client->session, NGHTTP2_FLAG_NONE, settings + skipped,
                                        3 - skipped);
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

uint32_t grpc_client_streams_max(const struct grpc_client *client)
{
    return nghttp2_session_get_remote_settings(client->session,
                                               NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS);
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
