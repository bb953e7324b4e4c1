/* SPDX-License-Identifier: MIT */
/* client_stream.c -- calls whose answer is a stream of messages. */
#include "client_inside.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

struct stream {
    struct grpc_client_call call;
    struct client *client;
    bool (*take)(void *context, const uint8_t *message, size_t size);
    const ProtobufCMessage *(*ask)(void *context); /* If this is NULL, silence ends the stream. */
    void *context;
    bool stirred; /* A message has arrived, or the stream has ended. */
    bool has_delivered;
    /* The client closes its side after the first answer, not right after the request. */
    bool closes_after_answer;
};

static void on_stream_message(struct grpc_client_call *call, const uint8_t *message, size_t size)
{
    struct stream *stream = call->context;
    char text[REPLY_TEXT_BYTES];

    stream->stirred = true;
    if (!client_accepts_size(stream->client, size, text)) {
        grpc_client_cancel(stream->client->connection, call, GRPC_RESOURCE_EXHAUSTED, text);
        return;
    }
    if (stream->closes_after_answer && !stream->has_delivered)
        grpc_client_half_close(stream->client->connection, call);
    stream->has_delivered = true;
    if (!stream->take(stream->context, message, size))
        grpc_client_cancel(stream->client->connection, call, GRPC_CANCELLED,
                           "the client needs no more messages");
}

static void on_stream_done(struct grpc_client_call *call)
{
    struct stream *stream = call->context;

    stream->stirred = true;
    stream->client->call_is_done = true;
}

/* Calls ask() after a silence, and sends its request. Returns false if there is none, or if it
 * cannot be sent. */
static bool ask_into_silence(struct client *client, struct stream *stream)
{
    const ProtobufCMessage *question = stream->ask != NULL ? stream->ask(stream->context) : NULL;
    uint8_t *body;
    size_t size;
    int error;

    if (question == NULL)
        return false;
    body = client_frame(question, &size);
    if (body == NULL)
        return false;
    error = grpc_client_send(client->connection, &stream->call, body + REPLY_HEAD_BYTES,
                             size - REPLY_HEAD_BYTES);
    free(body);
    return error == 0;
}

void client_on_wakeup(uv_async_t *wakeup)
{
    struct stream *stream = wakeup->data;

    if (stream != NULL && !stream->client->call_is_done)
        (void)ask_into_silence(stream->client, stream);
}

static void run_stream(struct client *client, struct stream *stream, uint64_t first_ms,
                       uint64_t silence_ms)
{
    client->call_is_done = false;
    grpc_client_start(client->connection, &stream->call);
    if (!client->call_is_done && stream->ask == NULL && !stream->closes_after_answer)
        grpc_client_half_close(client->connection, &stream->call);
    client->wakeup.data = stream;
    for (uint64_t wait_ms = first_ms; !client->call_is_done; wait_ms = silence_ms) {
        stream->stirred = false;
        client_wait_for(client, &stream->stirred, wait_ms);
        if (stream->stirred || client->call_is_done || ask_into_silence(client, stream))
            continue;
        grpc_client_cancel(client->connection, &stream->call, GRPC_DEADLINE_EXCEEDED,
                           "no answer in time");
    }
    client->wakeup.data = NULL;
}

/* Runs the stream at one endpoint. A stream that has delivered messages is not repeated, because
 * its reader would get them twice. */
static void stream_attempt(struct client *client, struct stream *stream, uint64_t timeout_ms)
{
    struct client_tries tries = {
        .start_ns = uv_hrtime(), .timeout_ms = timeout_ms, .is_repeatable = true};

    do {
        if (client_prepare(client, &stream->call, client_left_ms(tries.start_ns, timeout_ms)))
            run_stream(client, stream, client_left_ms(tries.start_ns, timeout_ms), timeout_ms);
    } while (!stream->has_delivered && client_tries_again(client, &stream->call, &tries));
}

static enum grpc_status open_stream(struct client *client, const ProtobufCMessage *request,
                                    uint64_t timeout_ms, struct stream *stream)
{
    uint8_t *body = client_frame(request, &stream->call.body_size);
    enum grpc_status code;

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
    code = stream->call.reply.code;
    if (code != GRPC_OK)
        snprintf(client->text, sizeof(client->text), "%s", stream->call.reply.text);
    reply_release(&stream->call.reply);
    free(body);
    return code;
}

enum grpc_status client_stream(struct client *client, const char *path,
                               const ProtobufCMessage *request, uint64_t timeout_ms,
                               bool (*take)(void *context, const uint8_t *message, size_t size),
                               void *context)
{
    struct stream stream = {.client = client, .take = take, .context = context, .call.path = path};

    return open_stream(client, request, timeout_ms, &stream);
}

enum grpc_status client_stream_once(
    struct client *client, const char *path, const ProtobufCMessage *request, uint64_t timeout_ms,
    bool (*take)(void *context, const uint8_t *message, size_t size), void *context)
{
    struct stream stream = {.client = client,
                            .take = take,
                            .context = context,
                            .closes_after_answer = true,
                            .call.path = path};

    return open_stream(client, request, timeout_ms, &stream);
}

enum grpc_status client_talk(struct client *client, const char *path,
                             const ProtobufCMessage *request, const struct client_talk *talk,
                             void *context)
{
    struct stream stream = {.client = client,
                            .take = talk->take,
                            .ask = talk->ask,
                            .context = context,
                            .call = {.path = path, .requires_leader = true}};

    assert(talk->take != NULL);
    return open_stream(client, request, talk->silence_ms, &stream);
}
