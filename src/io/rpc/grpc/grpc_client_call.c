/* SPDX-License-Identifier: MIT */
/* grpc_client_call.c -- calls, and what nghttp2 reports of them. */
#include "grpc_client_inside.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <decree/error.h>

#include "grpc_parse.h"

#define UNSENT_BYTES_MAX (1024u * 1024)

static void client_call_finish(struct grpc_client *client, struct grpc_client_call *call)
{
    list_remove(&call->link);
    if (call->stream_id > 0)
        nghttp2_session_set_stream_user_data(client->session, call->stream_id, NULL);
    byte_buffer_release(&call->out);
    call->done(call);
}

void grpc_client_fail_calls(struct grpc_client *client)
{
    while (!list_alone(&client->calls)) {
        struct grpc_client_call *call = list_owner(client->calls.next, struct grpc_client_call,
                                                   link);

        reply_fail(&call->reply, GRPC_UNAVAILABLE, client->socket.reason);
        client_call_finish(client, call);
    }
}

/* ---- what nghttp2 reports ---- */

static int client_call_on_header(nghttp2_session *session, const nghttp2_frame *frame,
                                 const uint8_t *name, size_t name_size, const uint8_t *value,
                                 size_t value_size, uint8_t flags, void *user)
{
    struct grpc_client_call *call = nghttp2_session_get_stream_user_data(session,
                                                                         frame->hd.stream_id);

    (void)flags;
    (void)user;
    if (call != NULL)
        reply_header(&call->reply, name, name_size, value, value_size);
    return 0;
}

/* Hands whole messages to the caller, which may cancel the call in between. */
static void client_call_report_messages(nghttp2_session *session, struct grpc_client_call *call,
                                        int32_t stream_id)
{
    size_t at = 0, size;
    const uint8_t *message;

    while ((message = reply_next_message(&call->reply, at, &size)) != NULL) {
        at += REPLY_HEAD_BYTES + size;
        call->message(call, message, size);
        if (nghttp2_session_get_stream_user_data(session, stream_id) != call)
            return;
    }
    reply_drop(&call->reply, at);
}

static int client_call_on_data(nghttp2_session *session, uint8_t flags, int32_t stream_id,
                               const uint8_t *data, size_t size, void *user)
{
    struct grpc_client_call *call = nghttp2_session_get_stream_user_data(session, stream_id);

    (void)flags;
    (void)user;
    if (call == NULL)
        return 0;
    reply_data(&call->reply, data, size);
    if (call->message != NULL)
        client_call_report_messages(session, call, stream_id);
    return 0;
}

static int client_call_on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *user)
{
    struct grpc_client *client = user;

    (void)session;
    if (frame->hd.type == NGHTTP2_SETTINGS && !client->is_ready && !client->socket.has_ended) {
        client->is_ready = true;
        client->sink.ready(client->sink.context);
    }
    return 0;
}

/* By the table in "gRPC over HTTP2". */
static enum grpc_status status_of_reset(uint32_t error_code)
{
    switch (error_code) {
    case NGHTTP2_REFUSED_STREAM:
        return GRPC_UNAVAILABLE;
    case NGHTTP2_CANCEL:
        return GRPC_CANCELLED;
    case NGHTTP2_ENHANCE_YOUR_CALM:
        return GRPC_RESOURCE_EXHAUSTED;
    case NGHTTP2_INADEQUATE_SECURITY:
        return GRPC_PERMISSION_DENIED;
    default:
        return GRPC_INTERNAL;
    }
}

static int client_call_on_closed(nghttp2_session *session, int32_t stream_id, uint32_t error_code,
                                 void *user)
{
    struct grpc_client *client = user;
    struct grpc_client_call *call = nghttp2_session_get_stream_user_data(session, stream_id);
    char text[128];

    if (call == NULL)
        return 0;
    if (error_code == NGHTTP2_NO_ERROR || call->reply.has_status) {
        reply_finish(&call->reply, call->message != NULL);
    } else {
        snprintf(text, sizeof(text), "the server has reset the stream: %s",
                 nghttp2_http2_strerror(error_code));
        reply_fail(&call->reply, status_of_reset(error_code), text);
        call->surely_not_done = error_code == NGHTTP2_REFUSED_STREAM;
    }
    client_call_finish(client, call);
    return 0;
}

void grpc_client_set_callbacks(nghttp2_session_callbacks *callbacks)
{
    nghttp2_session_callbacks_set_on_header_callback(callbacks, client_call_on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, client_call_on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, client_call_on_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, client_call_on_closed);
}

/* ---- sending ---- */

/* The next bytes of a stream's messages. */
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
                                     size_t room, uint32_t *ret_flags, nghttp2_data_source *source,
                                     void *user)
{
    struct grpc_client_call *call = nghttp2_session_get_stream_user_data(session, stream_id);
    size_t size;

    (void)source;
    (void)user;
    if (call == NULL) /* cancelled meanwhile */
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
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

/* The field stays out of the compression table, where the sizes of frames could betray it. */
static nghttp2_nv secret_field(const char *name, const char *value)
{
    nghttp2_nv field = header_field(name, value);

    field.flags = NGHTTP2_NV_FLAG_NO_INDEX;
    return field;
}

void grpc_client_start(struct grpc_client *client, struct grpc_client_call *call)
{
    char timeout[32];
    nghttp2_nv fields[10];
    size_t count = 0;
    nghttp2_data_provider body = {.read_callback = client_call_read_body};

    assert(client->is_ready);
    assert(call->done != NULL);
    reply_init(&call->reply);
    call->surely_not_done = false;
    call->body_sent = 0;
    call->out = (struct byte_buffer){0};
    call->out_sent = 0;
    call->half_closed = call->is_idle = call->wants_room = false;
    list_init(&call->link);
    list_append(&client->calls, &call->link);
    if (call->message != NULL)
        byte_buffer_append(&call->out, call->body, call->body_size);
    snprintf(timeout, sizeof(timeout), "%llum",
             (unsigned long long)(call->timeout_ms % 100000000u));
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
    if (call->token != NULL && call->token[0] != '\0')
        fields[count++] = secret_field("token", call->token);
    call->stream_id = nghttp2_submit_request(client->session, NULL, fields, count, &body, call);
    if (client->socket.has_ended || call->stream_id < 0 || call->out.failed) {
        reply_fail(&call->reply, GRPC_UNAVAILABLE, "the connection accepts no more calls");
        call->surely_not_done = true;
        client_call_finish(client, call);
        return;
    }
    grpc_client_note_unsent(client);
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

/* Called after frames were written, and not from within nghttp2. */
void grpc_client_report_room(struct grpc_client *client)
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
            link = client->calls.next; /* the callee may have ended any call */
        }
    }
}
