/* SPDX-License-Identifier: MIT */
/* auth_tokens.h -- verifies the kind of tokens that --auth-token names.
 *
 * Simple tokens exist only in a table in memory (token_table.h). For JWTs that table is a cache, so a
 * signature is checked once.
 */
#ifndef DECREE_ETCD_AUTH_TOKENS_H
#define DECREE_ETCD_AUTH_TOKENS_H

#include "backend.h"
#include "caller.h"
#include "etcd_ports.h"
#include "token_table.h"

struct auth_tokens {
    struct token_table table;
    /* The simple tokens of logins that were checked without a quorum. No other member knows
     * them. */
    struct token_table alone;
    const struct etcd_ports *ports;
    struct backend *backend;
    uint64_t life_ms; /* the lifetime of simple tokens */
    uint64_t started_ns;
    /* The value of backend->store_changes when `table` was last used. If the two differ, the store
     * has been replaced, and the tokens in `table` must be forgotten. */
    uint64_t store_changes;
    /* wasted_ns is the time spent on invalid JWTs during one second. wasted_second says which
     * second of the uptime that is. */
    uint64_t wasted_ns, wasted_second;
};

/* Initializes the tables of tokens. `seconds` is the lifetime of a simple token. The tables must be
 * released after an error too. Errors: NOMEM. */
[[nodiscard]] int auth_tokens_init(struct auth_tokens *tokens, struct backend *backend,
                                   const struct etcd_ports *ports, uint32_t seconds);

static inline bool auth_tokens_are_jwts(const struct auth_tokens *tokens)
{
    return tokens->ports->jwt.keys != NULL;
}

/* Finds the user of a token. Errors: INVALID_AUTH_TOKEN, NO_MEMORY. A member spends only a part of
 * each second on checking invalid JWTs, and also returns NO_MEMORY when that time is used up. */
enum etcd_error auth_tokens_verify(struct auth_tokens *tokens, struct kv_bytes text,
                                   struct caller *ret_caller);

/* Records the token of a login that this member has checked without a quorum. `login` is the
 * command that would otherwise have gone into the log. */
void auth_tokens_note_alone(struct auth_tokens *tokens, const struct command *login);

/* Returns true if auth_tokens_note_alone() has recorded the token, and no user or role has changed
 * since. */
bool auth_tokens_verify_alone(struct auth_tokens *tokens, struct kv_bytes text,
                              struct caller *ret_caller);

/* Returns true if an unknown token may belong to a login that this member has not applied yet. */
bool auth_tokens_may_learn(const struct auth_tokens *tokens, struct kv_bytes text);

/* Caches a valid JWT. Returns NULL if out of memory. */
struct known_token *auth_tokens_note_jwt(struct auth_tokens *tokens, struct kv_bytes text,
                                         const struct jwt_claims *claims);

/* Updates the tokens after a command about logins, users or roles. It serves as
 * backend.on_auth_command, with the struct auth_tokens as its context. */
void auth_tokens_on_command(void *context, const struct command *command);

void auth_tokens_sweep(struct auth_tokens *tokens);

#endif
