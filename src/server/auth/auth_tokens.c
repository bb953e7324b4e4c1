/* SPDX-License-Identifier: MIT */
/* auth_tokens.c -- see auth_tokens.h. */
#include "auth_tokens.h"

#include <time.h>

#include "checksum.h"
#include "random_seed.h"
#include "sentence.h"
#include "simple_token.h"

#define SIMPLE_TOKENS_MAX 131072u
#define CACHED_JWTS_MAX 32768u
#define TOKEN_SECONDS_DEFAULT 300u
#define WASTED_NS_MAX UINT64_C(100000000) /* in a second */

_Static_assert(JWT_TOKEN_BYTES <= GRPC_TOKEN_BYTES_MAX, "a call can carry each token");

uint64_t auth_wall_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static uint64_t tokens_uptime_ms(const struct auth_tokens *tokens)
{
    return (uv_hrtime() - tokens->started_ns) / 1000000;
}

/* ---- simple tokens ---- */

/* A checkpoint does not show whether authentication was off in between. */
static void tokens_follow_store(struct auth_tokens *tokens)
{
    if (tokens->store_changes != tokens->backend->store_changes)
        token_table_forget_tokens(&tokens->table);
    tokens->store_changes = tokens->backend->store_changes;
}

void auth_tokens_on_command(void *context, const struct command *command)
{
    struct auth_tokens *tokens = context;

    assert(command->op == COMMAND_AUTH);
    if (auth_tokens_are_jwts(tokens))
        return;
    tokens_follow_store(tokens);
    if (command->u.auth.action == AUTH_DISABLE)
        token_table_forget_tokens(&tokens->table);
    else if (command->u.auth.action == AUTH_LOGIN)
        simple_token_note(&tokens->table, command, auth_wall_ms(), tokens_uptime_ms(tokens),
                          tokens->life_ms);
}

static enum etcd_error tokens_find_simple(struct auth_tokens *tokens, const struct kv *kv,
                                          struct kv_bytes text,
                                          const struct known_token **ret_token)
{
    const struct known_token *token;
    struct kv_user user;

    tokens_follow_store(tokens);
    token = simple_token_use(&tokens->table, text, tokens_uptime_ms(tokens), tokens->life_ms);
    if (token == NULL ||
        !kv_user(kv, (struct kv_bytes){token->account->name, token->account->name_size}, &user) ||
        user.since > token->revision)
        return ETCD_INVALID_AUTH_TOKEN;
    *ret_token = token;
    return ETCD_OK;
}

/* ---- JWTs ---- */

static struct known_token *tokens_cached_jwt(const struct auth_tokens *tokens, struct kv_bytes text)
{
    struct known_token *token = token_table_find(
        &tokens->table, checksum(text.data, text.size, tokens->table.seed));

    return token != NULL && known_token_has_text(token, text) ? token : NULL;
}

struct known_token *auth_tokens_note_jwt(struct auth_tokens *tokens, struct kv_bytes text,
                                         const struct jwt_claims *claims)
{
    struct known_token *token = token_table_add(
        &tokens->table, checksum(text.data, text.size, tokens->table.seed),
        (struct kv_bytes){claims->name, claims->name_size}, text.size);

    if (token == NULL)
        return NULL;
    token->revision = claims->revision;
    token->expires_ms = claims->expires_seconds * 1000;
    token->text_size = text.size;
    memcpy(token->text, text.data, text.size);
    return token;
}

/* Strangers can send signatures, and a check takes up to a millisecond of the loop's time. */
static enum etcd_error tokens_learn_jwt(struct auth_tokens *tokens, struct kv_bytes text,
                                        struct known_token **ret_token)
{
    uint64_t second = tokens_uptime_ms(tokens) / 1000, began_ns = uv_hrtime();
    struct jwt_claims claims;

    if (tokens->wasted_second != second)
        tokens->wasted_ns = 0;
    tokens->wasted_second = second;
    if (tokens->wasted_ns > WASTED_NS_MAX)
        return ETCD_NO_MEMORY;
    if (!jwt_token_verify(&tokens->jwt, text, auth_wall_ms() / 1000, &claims)) {
        uint64_t spent_ns = uv_hrtime() - began_ns;

        /* A longer time means that the process was not running. */
        tokens->wasted_ns += spent_ns < WASTED_NS_MAX / 20 ? spent_ns : WASTED_NS_MAX / 20;
        return ETCD_INVALID_AUTH_TOKEN;
    }
    *ret_token = auth_tokens_note_jwt(tokens, text, &claims);
    return *ret_token != NULL ? ETCD_OK : ETCD_NO_MEMORY;
}

static enum etcd_error tokens_find_jwt(struct auth_tokens *tokens, const struct kv *kv,
                                       struct kv_bytes text, const struct known_token **ret_token)
{
    struct known_token *token = tokens_cached_jwt(tokens, text);
    enum etcd_error error = token != NULL ? ETCD_OK : tokens_learn_jwt(tokens, text, &token);

    if (error != ETCD_OK)
        return error;
    if (token->expires_ms <= auth_wall_ms() || token->revision > kv_auth_revision(kv))
        return ETCD_INVALID_AUTH_TOKEN;
    known_token_note_use(token);
    *ret_token = token;
    return ETCD_OK;
}

/* ---- both ---- */

enum etcd_error auth_tokens_verify(struct auth_tokens *tokens, struct kv_bytes text,
                                   struct caller *ret_caller)
{
    const struct kv *kv = tokens->backend->ops->kv(tokens->backend);
    bool is_jwt = auth_tokens_are_jwts(tokens);
    const struct known_token *token = NULL;
    enum etcd_error error = is_jwt ? tokens_find_jwt(tokens, kv, text, &token)
                                   : tokens_find_simple(tokens, kv, text, &token);

    if (error != ETCD_OK)
        return error;
    ret_caller->kind = CALLER_USER;
    ret_caller->revision = is_jwt ? token->revision : kv_auth_revision(kv);
    ret_caller->is_outdated = ret_caller->revision < kv_auth_revision(kv);
    ret_caller->name_size = token->account->name_size;
    memcpy(ret_caller->name, token->account->name, token->account->name_size);
    return ETCD_OK;
}

bool auth_tokens_may_learn(const struct auth_tokens *tokens, struct kv_bytes text)
{
    const struct kv *kv = tokens->backend->ops->kv(tokens->backend);
    const struct known_token *token;

    if (!auth_tokens_are_jwts(tokens))
        return simple_token_has_form(text);
    if (!jwt_token_has_form(text))
        return false;
    token = tokens_cached_jwt(tokens, text);
    return !kv_auth_is_enabled(kv) || (token != NULL && token->revision > kv_auth_revision(kv));
}

void auth_tokens_sweep(struct auth_tokens *tokens)
{
    token_table_sweep(&tokens->table,
                      auth_tokens_are_jwts(tokens) ? auth_wall_ms() : tokens_uptime_ms(tokens));
}

/* Returns the options after the kind, or NULL if the text names another kind. */
static const char *tokens_options_of(const char *text, const char *kind)
{
    size_t size = strlen(kind);

    if (strncmp(text, kind, size) != 0 || strcspn(text, ",") != size)
        return NULL;
    return text[size] == ',' ? text + size + 1 : "";
}

int auth_tokens_init(struct auth_tokens *tokens, struct backend *backend,
                     const struct auth_options *options, const struct logger *logger,
                     char *error_text)
{
    const char *text = options->token != NULL && options->token[0] != '\0' ? options->token
                                                                           : "simple";
    const char *jwt = tokens_options_of(text, "jwt");
    uint64_t seconds = options->token_seconds > 0 ? options->token_seconds : TOKEN_SECONDS_DEFAULT;
    int error;

    *tokens = (struct auth_tokens){
        .backend = backend, .life_ms = seconds * 1000, .started_ns = uv_hrtime()};
    if (jwt == NULL && tokens_options_of(text, "simple") == NULL)
        return sentence_fail(
            error_text, DECREE_INVALID,
            "--auth-token: invalid auth options: give simple, or a list such as jwt,sign-method=ES256,priv-key=FILE");
    error = token_table_init(&tokens->table, jwt != NULL ? CACHED_JWTS_MAX : SIMPLE_TOKENS_MAX,
                             random_seed());
    if (error != 0 || jwt == NULL)
        return sentence_explain(error_text, error);
    return jwt_keys_init(&tokens->jwt, jwt, logger, error_text);
}

void auth_tokens_release(struct auth_tokens *tokens)
{
    token_table_release(&tokens->table);
    jwt_keys_release(&tokens->jwt);
}
