/* SPDX-License-Identifier: MIT */
/* grpc_admission.c -- keeps a call's token for admit(), and lets calls wait for their admission. */
#include "grpc_inside.h"

#include <strings.h>

#define TOKEN_ROOM_BYTES_MIN 104u
#define SPARE_TOKENS_MAX 4096u

/* Reused, so that a call with a token needs no allocation. */
struct grpc_token {
    struct grpc_token *next_spare;
    size_t size, room;
    uint8_t bytes[];
};

static struct grpc_token *grpc_token_take(struct grpc_server *server, size_t size)
{
    struct grpc_token *token = server->spare_tokens;
    size_t room = size > TOKEN_ROOM_BYTES_MIN ? size : TOKEN_ROOM_BYTES_MIN;

    if (token != NULL) {
        server->spare_tokens = token->next_spare;
        server->spare_token_count--;
        if (token->room >= size)
            return token;
        free(token);
    }
    token = malloc(sizeof(*token) + room);
    if (token != NULL)
        token->room = room;
    return token;
}

static void grpc_token_forget(struct grpc_call *call)
{
    struct grpc_server *server = call->server;
    struct grpc_token *token = call->token;

    call->has_token = false;
    call->token = NULL;
    if (token == NULL)
        return;
    explicit_bzero(token->bytes, token->size);
    if (server->spare_token_count == SPARE_TOKENS_MAX) {
        free(token);
        return;
    }
    token->next_spare = server->spare_tokens;
    server->spare_tokens = token;
    server->spare_token_count++;
}

void grpc_token_set(struct grpc_call *call, const uint8_t *value, size_t size)
{
    static const char BEARER[] = "Bearer ";
    const size_t prefix = sizeof(BEARER) - 1;

    if (size == 0)
        return;
    if (size > prefix && strncasecmp((const char *)value, BEARER, prefix) == 0) {
        value += prefix;
        size -= prefix;
    }
    grpc_token_forget(call);
    call->has_token = true;
    call->token = size <= GRPC_TOKEN_BYTES_MAX ? grpc_token_take(call->server, size) : NULL;
    if (call->token == NULL)
        return;
    call->token->size = size;
    memcpy(call->token->bytes, value, size);
}

void grpc_spare_tokens_free(struct grpc_server *server)
{
    while (server->spare_tokens != NULL)
        free(grpc_token_take(server, 0));
    assert(server->spare_token_count == 0);
}

size_t grpc_call_token(const struct grpc_call *call, const uint8_t **ret_token)
{
    static const uint8_t NOT_KEPT[] = {'?'};

    *ret_token = call->token != NULL ? call->token->bytes : NOT_KEPT;
    if (call->token != NULL)
        return call->token->size;
    return call->has_token ? sizeof(NOT_KEPT) : 0;
}

const struct channel_peer *grpc_call_peer(const struct grpc_call *call)
{
    static const struct channel_peer UNKNOWN = {.address = ""};

    if (call->local != NULL)
        return &call->local->peer;
    return call->stream.connection != NULL ? http2_stream_peer(&call->stream) : &UNKNOWN;
}

size_t grpc_method_index(const struct grpc_call *call)
{
    return (size_t)(call->method - call->server->methods.methods);
}

bool grpc_is_unopened_stream(const struct grpc_call *call)
{
    return call->method->stream != NULL && !call->opened;
}

uint64_t grpc_age_ms(const struct grpc_call *call)
{
    return uv_now(call->server->loop) - call->started_ms;
}

void grpc_wipe_request(struct grpc_call *call)
{
    if (call->stream.in.size > 0)
        explicit_bzero(call->stream.in.data, call->stream.in.size);
}

void grpc_dismiss(struct grpc_call *call)
{
    if (call->has_admission)
        call->server->options.dismiss(call);
    grpc_token_forget(call);
}

/* A stream has the server's own deadline only while it waits for its admission. */
bool grpc_stream_admit(struct grpc_call *call)
{
    struct grpc_server *server = call->server;

    assert(!call->opened);
    if (!server->options.admit(call)) {
        if (!call->stream.answered)
            grpc_deadline_arm(call, server->options.request_timeout_ms, true);
        return false;
    }
    grpc_lift_own_deadline(call);
    call->opened = true;
    list_append(&server->streams, &call->stream_link);
    call->method->stream->open(call);
    return true;
}

void grpc_offer_again(struct grpc_call *call)
{
    struct grpc_server *server = call->server;

    assert(grpc_is_awaited(call));
    assert(!call->opened);
    if (call->local == NULL) {
        call->stream.paused = false;
        http2_offer(&call->stream);
        return;
    }
    list_remove(&call->local->link);
    list_append(&server->locals_stalled, &call->local->link);
    loop_part_set_timer(&server->part, 0, DEADLINE_TICK_MS);
}
