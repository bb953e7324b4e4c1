/* SPDX-License-Identifier: MIT */
/* token_table.c -- stores the tokens that a member knows; see token_table.h. */
#include "token_table.h"

#include <stdlib.h>
#include <string.h>

#include <decree/error.h>

#include "checksum.h"
#include "password_hash.h"

#define TOKEN_BUCKETS 32768u
#define ACCOUNT_BUCKETS 2048u

int token_table_init(struct token_table *table, uint32_t count_max, uint64_t seed)
{
    assert(count_max > 0);
    *table = (struct token_table){
        .accounts = calloc(ACCOUNT_BUCKETS, sizeof(struct user_account *)),
        .seed = seed,
        .count_max = count_max};
    return table->accounts == NULL ? DECREE_NOMEM : 0;
}

void token_table_release(struct token_table *table)
{
    token_table_forget_tokens(table);
    assert(table->account_count == 0);
    free(table->tokens);
    free(table->accounts);
}

struct user_account *token_table_account(struct token_table *table, struct kv_bytes user)
{
    uint64_t bucket = checksum(user.data, user.size, table->seed) % ACCOUNT_BUCKETS;
    struct user_account *account;

    assert(user.size > 0 && user.size <= AUTH_NAME_BYTES_MAX);
    for (account = table->accounts[bucket]; account != NULL; account = account->next)
        if (account->name_size == user.size && memcmp(account->name, user.data, user.size) == 0)
            return account;
    account = calloc(1, sizeof(*account) + user.size);
    if (account == NULL)
        return NULL;
    list_init(&account->tokens);
    account->name_size = user.size;
    memcpy(account->name, user.data, user.size);
    account->next = table->accounts[bucket];
    table->accounts[bucket] = account;
    table->account_count++;
    return account;
}

static struct known_token *account_oldest_token(const struct user_account *account)
{
    assert(account->token_count > 0);
    return list_owner(account->tokens.next, struct known_token, link);
}

static void token_table_remove(struct token_table *table, struct known_token *token)
{
    struct known_token **place = &table->tokens[token->key % TOKEN_BUCKETS];

    while (*place != token)
        place = &(*place)->next;
    *place = token->next;
    list_remove(&token->link);
    token->account->token_count--;
    table->count--;
    explicit_bzero(token->text, token->text_size);
    free(token);
}

static void token_table_note_size(struct token_table *table, struct user_account *account)
{
    if (table->largest == NULL || account->token_count >= table->largest->token_count)
        table->largest = account;
}

/* Drops the oldest token of the user that has the most tokens. table->largest caches that user. If
 * the cached user no longer has more tokens than the average, all users are searched again. */
static void token_table_make_room(struct token_table *table, struct user_account *account)
{
    if (table->largest->token_count <= table->count / table->account_count) {
        for (size_t i = 0; i < ACCOUNT_BUCKETS; i++)
            for (struct user_account *at = table->accounts[i]; at != NULL; at = at->next)
                token_table_note_size(table, at);
    }
    token_table_note_size(table, account);
    token_table_remove(table, account_oldest_token(table->largest));
}

struct known_token *token_table_add(struct token_table *table, uint64_t key, struct kv_bytes user,
                                    size_t text_room)
{
    struct user_account *account = token_table_account(table, user);
    struct known_token *token = account == NULL ? NULL : calloc(1, sizeof(*token) + text_room);
    struct known_token *same = token_table_find(table, key);

    if (table->tokens == NULL) /* allocated late, because a member without users needs no buckets */
        table->tokens = calloc(TOKEN_BUCKETS, sizeof(struct known_token *));
    if (token == NULL || table->tokens == NULL) {
        free(token);
        return NULL;
    }
    if (same != NULL)
        token_table_remove(table, same);
    if (table->count == table->count_max)
        token_table_make_room(table, account);
    token->account = account;
    token->key = key;
    token->next = table->tokens[key % TOKEN_BUCKETS];
    table->tokens[key % TOKEN_BUCKETS] = token;
    list_init(&token->link);
    list_append(&account->tokens, &token->link);
    account->token_count++;
    table->count++;
    token_table_note_size(table, account);
    return token;
}

struct known_token *token_table_find(const struct token_table *table, uint64_t key)
{
    struct known_token *token = table->count > 0 ? table->tokens[key % TOKEN_BUCKETS] : NULL;

    while (token != NULL && token->key != key)
        token = token->next;
    return token;
}

static void token_table_sweep_bucket(struct token_table *table, struct user_account **place,
                                     uint64_t now_ms)
{
    while (*place != NULL) {
        struct user_account *account = *place;

        while (account->token_count > 0 && account_oldest_token(account)->expires_ms <= now_ms)
            token_table_remove(table, account_oldest_token(account));
        if (account->token_count > 0 || account->open_calls > 0) {
            token_table_note_size(table, account);
            place = &account->next;
            continue;
        }
        *place = account->next;
        table->account_count--;
        free(account);
    }
}

void token_table_sweep(struct token_table *table, uint64_t now_ms)
{
    table->largest = NULL;
    for (size_t i = 0; i < ACCOUNT_BUCKETS && table->account_count > 0; i++)
        token_table_sweep_bucket(table, &table->accounts[i], now_ms);
}

void token_table_forget_tokens(struct token_table *table)
{
    token_table_sweep(table, UINT64_MAX);
    assert(table->count == 0);
}

bool known_token_has_text(const struct known_token *token, struct kv_bytes text)
{
    assert(text.size > 0);
    return token->text_size == text.size && secrets_are_equal(token->text, text.data, text.size);
}

void known_token_note_use(struct known_token *token)
{
    list_remove(&token->link);
    list_append(&token->account->tokens, &token->link);
}
