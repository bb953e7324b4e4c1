/* SPDX-License-Identifier: MIT */
/* token_table.h -- stores the tokens that a member knows, and an account for each user that is active
 * there.
 *
 * The number of tokens is bounded. In a full table, a new token replaces the least recently used
 * token of the same user, or of a user that has more tokens. So a user that keeps logging in harms
 * only itself.
 */
#ifndef DECREE_ETCD_TOKEN_TABLE_H
#define DECREE_ETCD_TOKEN_TABLE_H

#include "command.h"
#include "linked_list.h"

#define TOKEN_DIGEST_BYTES 32u

struct user_account {
    struct user_account *next; /* the next account in the same hash bucket */
    struct list_link tokens;   /* the least recently used one is first */
    uint32_t token_count;
    /* caller.c counts the user's open calls here. The account is not freed while it has any. */
    uint32_t open_calls;
    size_t name_size;
    uint8_t name[] __attribute__((counted_by(name_size)));
};

struct known_token {
    struct known_token *next; /* the next token in the same hash bucket */
    struct list_link link;
    struct user_account *account;
    uint64_t key;        /* the hash key; evenly spread, and not chosen by clients */
    uint64_t revision;   /* the auth revision at the login */
    uint64_t expires_ms; /* when the token expires, by the clock of token_table_sweep() */
    uint8_t digest[TOKEN_DIGEST_BYTES];
    size_t text_size; /* The size of `text`. It is 0 until this member has verified the token. */
    uint8_t text[];
};

struct token_table {
    struct known_token **tokens;
    struct user_account **accounts;
    struct user_account *largest; /* the account that lately had the most tokens; may be NULL */
    uint64_t seed;
    uint32_t count, count_max, account_count;
};

/* Initializes a table for at most count_max tokens. Errors: NOMEM. A table that is all zero, or has
 * failed, may be released too. */
[[nodiscard]] int token_table_init(struct token_table *table, uint32_t count_max, uint64_t seed);
void token_table_release(struct token_table *table);

/* Finds or creates the account of a user, whose name is not empty. Returns NULL if out of
 * memory. */
struct user_account *token_table_account(struct token_table *table, struct kv_bytes user);

/* Adds a token. The caller then sets its fields from `revision` on. Returns NULL if out of
 * memory. */
struct known_token *token_table_add(struct token_table *table, uint64_t key, struct kv_bytes user,
                                    size_t text_room);

/* Returns the token with this key, or NULL. It may have expired. */
struct known_token *token_table_find(const struct token_table *table, uint64_t key);

void token_table_forget_tokens(struct token_table *table);

/* Frees idle accounts and expired tokens, beginning with the least recently used. */
void token_table_sweep(struct token_table *table, uint64_t now_ms);

/* Returns true if the token has this text. It compares in constant time. */
bool known_token_has_text(const struct known_token *token, struct kv_bytes text);
void known_token_note_use(struct known_token *token);

#endif
