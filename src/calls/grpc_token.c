/* SPDX-License-Identifier: MIT */
/* grpc_token.c -- keeps the login token of a call, and wipes it when the call ends. */
#include <string.h>
#include <strings.h>

#include "grpc_wire.h"

#define TOKEN_ROOM_BYTES_MIN 104u
#define SPARE_TOKENS_MAX 4096u

/* A buffer for a token. It is reused, so that a call with a token needs no allocation. */
struct grpc_token {
    struct grpc_token *next_spare;
    size_t size, capacity;
    uint8_t bytes[] __attribute__((counted_by(capacity)));
};

static struct grpc_token *grpc_token_take(struct grpc_server *server, size_t size)
{
    struct grpc_token *token = server->spare_tokens;
    size_t capacity = size > TOKEN_ROOM_BYTES_MIN ? size : TOKEN_ROOM_BYTES_MIN;

    if (token != NULL) {
        server->spare_tokens = token->next_spare;
        server->spare_token_count--;
        if (token->capacity >= size)
            return token;
        free(token);
    }
    token = malloc(sizeof(*token) + capacity);
    if (token != NULL)
        token->capacity = capacity;
    return token;
}

void grpc_token_forget(struct grpc_call *call)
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
