/* SPDX-License-Identifier: MIT */
/* auth_tokens.c -- verifies simple tokens and JWTs; see auth_tokens.h. */
#include "auth_tokens.h"

#include "checksum.h"
#include "simple_token.h"

#define SIMPLE_TOKENS_MAX 131072u
#define ALONE_TOKENS_MAX 1024u
#define CACHED_JWTS_MAX 32768u
/* A member spends at most this much of each second on verifying JWTs that prove invalid. */
#define WASTED_NS_MAX UINT64_C(100000000)

static uint64_t tokens_uptime_ms(const struct auth_tokens *tokens)
{
    return (etcd_now_ns(tokens->ports) - tokens->started_ns) / 1000000;
}

/* ---- simple tokens ---- */

/* Forgets all tokens if the store was replaced. Switching authentication off ends all tokens,
 * and the new store does not show whether that has happened in the commands that this member has
 * skipped. */
static void tokens_follow_store(struct auth_tokens *tokens)
{
    if (tokens->store_changes != tokens->backend->store_changes)
        token_table_forget_tokens(&tokens->table);
    tokens->store_changes = tokens->backend->store_changes;
}

/* A backend has no roster while the member replays its journal. Those logins give no tokens, so a
 * restart prolongs none. */
void auth_tokens_on_command(void *context, const struct command *command)
{
    struct auth_tokens *tokens = context;

    assert(command->op == COMMAND_AUTH);
    if (auth_tokens_are_jwts(tokens))
        return;
    tokens_follow_store(tokens);
    if (command->u.auth.action == AUTH_DISABLE)
        token_table_forget_tokens(&tokens->table);
    else if (command->u.auth.action == AUTH_LOGIN &&
             tokens->backend->ops->roster(tokens->backend) != NULL)
        simple_token_note(&tokens->table, command, etcd_wall_ms(tokens->ports),
                          tokens_uptime_ms(tokens), tokens->life_ms);
}

static enum etcd_error tokens_find_simple(struct auth_tokens *tokens, const struct kv *kv,
                                          struct kv_bytes text,
                                          const struct known_token **ret_token)
{
    const struct known_token *token;
    struct kv_user user;

    tokens_follow_store(tokens);
    token = simple_token_use(&tokens->table, tokens->ports->crypto, text, tokens_uptime_ms(tokens),
                             tokens->life_ms);
    if (token == NULL && kv_custody(kv)->era != 0)
        token = simple_token_use_adopted(&tokens->table, tokens->ports->crypto, text,
                                         tokens_uptime_ms(tokens), tokens->life_ms);
    if (token == NULL ||
        !kv_user(kv, (struct kv_bytes){token->account->name, token->account->name_size}, &user) ||
        user.since > token->revision)
        return ETCD_INVALID_AUTH_TOKEN;
    *ret_token = token;
    return ETCD_OK;
}

/* ---- logins without a quorum ---- */

void auth_tokens_note_alone(struct auth_tokens *tokens, const struct command *login)
{
    simple_token_note(&tokens->alone, login, etcd_wall_ms(tokens->ports), tokens_uptime_ms(tokens),
                      tokens->life_ms);
}

/* The token is valid only at the auth revision of its login, so any change of users or roles
 * ends it. In particular, it does not survive if authentication is switched off and on again. */
bool auth_tokens_verify_alone(struct auth_tokens *tokens, struct kv_bytes text,
                              struct caller *ret_caller)
{
    const struct known_token *token = tokens->alone.count == 0
                                          ? NULL
                                          : simple_token_use(&tokens->alone, tokens->ports->crypto,
                                                             text, tokens_uptime_ms(tokens),
                                                             tokens->life_ms);

    if (token == NULL ||
        token->revision != kv_auth_revision(tokens->backend->ops->kv(tokens->backend)))
        return false;
    ret_caller->kind = CALLER_USER;
    ret_caller->revision = token->revision;
    ret_caller->is_outdated = false;
    ret_caller->name_size = token->account->name_size;
    memcpy(ret_caller->name, token->account->name, token->account->name_size);
    return true;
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

/* Verifies a JWT, and caches it. The time spent on invalid ones is limited, because anybody can
 * send them, and each check blocks the event loop for up to a millisecond. */
static enum etcd_error tokens_learn_jwt(struct auth_tokens *tokens, struct kv_bytes text,
                                        struct known_token **ret_token)
{
    uint64_t second = tokens_uptime_ms(tokens) / 1000, began_ns = etcd_now_ns(tokens->ports);
    struct jwt_claims claims;
    int error;

    if (tokens->wasted_second != second)
        tokens->wasted_ns = 0;
    tokens->wasted_second = second;
    if (tokens->wasted_ns > WASTED_NS_MAX)
        return ETCD_NO_MEMORY;
    error = tokens->ports->jwt.verify(tokens->ports->jwt.keys, text,
                                      etcd_wall_ms(tokens->ports) / 1000, &claims);
    if (error != 0) {
        uint64_t spent_ns = etcd_now_ns(tokens->ports) - began_ns;

        /* Cap the time that is charged for one check. A check only takes longer if the process
         * was not running meanwhile. */
        tokens->wasted_ns += spent_ns < WASTED_NS_MAX / 20 ? spent_ns : WASTED_NS_MAX / 20;
        return error == DECREE_NOMEM ? ETCD_NO_MEMORY : ETCD_INVALID_AUTH_TOKEN;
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
    if (token->expires_ms <= etcd_wall_ms(tokens->ports) || token->revision > kv_auth_revision(kv))
        return ETCD_INVALID_AUTH_TOKEN;
    known_token_note_use(token);
    *ret_token = token;
    return ETCD_OK;
}

/* ---- both kinds of tokens ---- */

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
        return simple_token_has_form(text) || kv_custody(kv)->master_answers;
    if (!tokens->ports->jwt.has_form(text))
        return false;
    token = tokens_cached_jwt(tokens, text);
    return !kv_auth_is_enabled(kv) || (token != NULL && token->revision > kv_auth_revision(kv));
}

void auth_tokens_sweep(struct auth_tokens *tokens)
{
    token_table_sweep(&tokens->alone, tokens_uptime_ms(tokens));
    token_table_sweep(&tokens->table, auth_tokens_are_jwts(tokens) ? etcd_wall_ms(tokens->ports)
                                                                   : tokens_uptime_ms(tokens));
}

int auth_tokens_init(struct auth_tokens *tokens, struct backend *backend,
                     const struct etcd_ports *ports, uint32_t seconds)
{
    *tokens = (struct auth_tokens){.ports = ports,
                                   .backend = backend,
                                   .life_ms = seconds * UINT64_C(1000),
                                   .started_ns = etcd_now_ns(ports)};
    if (token_table_init(&tokens->table,
                         auth_tokens_are_jwts(tokens) ? CACHED_JWTS_MAX : SIMPLE_TOKENS_MAX,
                         etcd_random(ports)) != 0)
        return DECREE_NOMEM;
    return token_table_init(&tokens->alone, ALONE_TOKENS_MAX, tokens->table.seed);
}
