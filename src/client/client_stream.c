/* SPDX-License-Identifier: MIT */
/* client_stream.c -- calls whose answer is a stream of messages. */
#include "client_inside.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

/* Returns true if a kept stream has had its answer, so nobody waits for a message. */
static bool stream_rests(const struct client_stream *stream)
{
    return stream->is_kept && stream->has_delivered;
}

static void on_stream_message(struct grpc_client_call *call, const uint8_t *message, size_t size)
{
    struct client_stream *stream = call->context;
    char text[REPLY_TEXT_BYTES];

    if (stream_rests(stream))
        return;
    stream->stirred = true;
    if (!client_accepts_size(stream->client, size, text)) {
        grpc_client_cancel(stream->client->connection, call, GRPC_RESOURCE_EXHAUSTED, text);
        return;
    }
    stream->has_delivered = true;
    if (!stream->take(stream->context, message, size))
        grpc_client_cancel(stream->client->connection, call, GRPC_CANCELLED,
                           "the client needs no more messages");
}

static void on_stream_done(struct grpc_client_call *call)
{
    struct client_stream *stream = call->context;

    stream->stirred = true;
    stream->is_open = false;
}

static bool stream_send(struct client *client, struct client_stream *stream,
                        const ProtobufCMessage *request)
{
    size_t size;
    uint8_t *body = client_frame(request, &size);
    int error;

    if (body == NULL)
        return false;
    error = grpc_client_send(client->connection, &stream->call, body + REPLY_HEAD_BYTES,
                             size - REPLY_HEAD_BYTES);
    free(body);
    return error == 0;
}

/* Calls ask() after a silence, and sends its request. Returns false if there is none, or if it
 * cannot be sent. */
static bool ask_into_silence(struct client_stream *stream)
{
    const ProtobufCMessage *question = stream->ask != NULL ? stream->ask(stream->context) : NULL;

    return question != NULL && stream_send(stream->client, stream, question);
}

static bool outlasts_silence(struct client_stream *stream)
{
    return stream->waits_on != NULL ? stream->waits_on(stream->context) : ask_into_silence(stream);
}

static void await_stream(struct client *client, struct client_stream *stream, uint64_t wait_ms,
                         uint64_t silence_ms)
{
    stream->wake = ask_into_silence;
    client->wakeup.data = stream;
    for (; stream->is_open && !stream_rests(stream); wait_ms = silence_ms) {
        stream->stirred = false;
        client_wait_for(client, &stream->stirred, wait_ms);
        if (!stream->stirred && !outlasts_silence(stream))
            grpc_client_cancel(client->connection, &stream->call, GRPC_DEADLINE_EXCEEDED,
                               "no answer in time");
    }
    client->wakeup.data = NULL;
}

static void run_stream(struct client *client, struct client_stream *stream, uint64_t first_ms,
                       uint64_t silence_ms)
{
    stream->is_open = true;
    grpc_client_start(client->connection, &stream->call);
    if (stream->is_open && stream->ask == NULL && !stream->is_kept)
        grpc_client_half_close(client->connection, &stream->call);
    await_stream(client, stream, first_ms, silence_ms);
}

static enum grpc_status stream_outcome(struct client *client, struct client_stream *stream)
{
    enum grpc_status code = stream->is_open ? GRPC_OK : stream->call.reply.code;

    if (code != GRPC_OK)
        client_set_error(client, stream->call.reply.text);
    if (!stream->is_kept)
        reply_release(&stream->call.reply);
    return code;
}

/* Runs the stream at one endpoint. A stream that has delivered messages is not repeated, because
 * its reader would get them twice. */
static void stream_attempt(struct client *client, struct client_stream *stream, uint64_t timeout_ms)
{
    struct client_tries tries = {
        .start_ns = uv_hrtime(), .timeout_ms = timeout_ms, .is_repeatable = true};

    do {
        if (client_prepare(client, &stream->call, client_left_ms(tries.start_ns, timeout_ms)))
            run_stream(client, stream, client_left_ms(tries.start_ns, timeout_ms), timeout_ms);
    } while (!stream->has_delivered && client_tries_again(client, &stream->call, &tries));
}

static enum grpc_status open_stream(struct client *client, const ProtobufCMessage *request,
                                    uint64_t timeout_ms, struct client_stream *stream)
{
    uint8_t *body = client_frame(request, &stream->call.body_size);

    if (body == NULL) {
        snprintf(client->text, sizeof(client->text), "out of memory for the request");
        return GRPC_RESOURCE_EXHAUSTED;
    }
    client_await_server(client);
    client->about = client->at;
    stream->call.body = body;
    stream->call.done = on_stream_done;
    stream->call.message = on_stream_message;
    stream->call.context = stream;
    stream_attempt(client, stream, timeout_ms);
    free(body);
    return stream_outcome(client, stream);
}

enum grpc_status client_stream(struct client *client, const char *path,
                               const ProtobufCMessage *request, uint64_t timeout_ms,
                               bool (*take)(void *context, const uint8_t *message, size_t size),
                               void *context)
{
    struct client_stream stream = {
        .client = client, .take = take, .context = context, .call.path = path};

    return open_stream(client, request, timeout_ms, &stream);
}

enum grpc_status client_stream_kept(
    struct client *client, const char *path, const ProtobufCMessage *request, uint64_t timeout_ms,
    bool (*take)(void *context, const uint8_t *message, size_t size), void *context)
{
    struct client_stream *stream = &client->kept;
    uint64_t start_ns = uv_hrtime();

    uv_run(&client->loop, UV_RUN_NOWAIT); /* notice a stream that has ended */
    if (stream->is_open) {
        stream->context = context;
        stream->has_delivered = false;
        if (!stream_send(client, stream, request))
            grpc_client_cancel(client->connection, &stream->call, GRPC_UNAVAILABLE, "cannot send");
        await_stream(client, stream, timeout_ms, timeout_ms);
        if (stream->has_delivered || stream->call.reply.code == GRPC_DEADLINE_EXCEEDED)
            return stream_outcome(client, stream);
    }
    reply_release(&stream->call.reply);
    *stream = (struct client_stream){
        .client = client, .take = take, .context = context, .is_kept = true, .call.path = path};
    return open_stream(client, request, client_left_ms(start_ns, timeout_ms), stream);
}

enum grpc_status client_talk(struct client *client, const char *path,
                             const ProtobufCMessage *request, const struct client_talk *talk,
                             void *context)
{
    struct client_stream stream = {.client = client,
                                   .take = talk->take,
                                   .ask = talk->ask,
                                   .waits_on = talk->waits_on,
                                   .context = context,
                                   .call = {.path = path, .requires_leader = true}};

    assert(talk->take != NULL);
    return open_stream(client, request, talk->silence_ms, &stream);
}
