/* SPDX-License-Identifier: MIT */
/* simple_token.c -- makes and looks up random login tokens; see simple_token.h. */
#include "simple_token.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <decree/error.h>

#include "password_hash.h"

#define RANDOM_DIGITS 48u

static bool simple_token_digest(const struct etcd_crypto *crypto, const void *text, size_t size,
                                uint8_t *ret_digest)
{
    struct sha256 *sum = crypto->sum_new();

    if (sum == NULL)
        return false;
    crypto->sum_add(sum, text, size);
    crypto->sum_end(sum, ret_digest);
    crypto->sum_free(sum);
    return true;
}

static uint64_t record_number(const uint8_t *bytes)
{
    struct reader reader;

    reader_init(&reader, bytes, sizeof(uint64_t));
    return read_u64(&reader);
}

int simple_token_make(const struct etcd_ports *ports, struct simple_token *ret_token)
{
    uint8_t noise[RANDOM_DIGITS / 2];
    struct writer writer;

    if (!ports->random(ports->context, noise, sizeof(noise)))
        return DECREE_NOMEM;
    for (size_t i = 0; i < sizeof(noise); i++)
        (void)snprintf(ret_token->text + 2 * i, 3, "%02x", noise[i]);
    explicit_bzero(noise, sizeof(noise));
    if (!simple_token_digest(ports->crypto, ret_token->text, RANDOM_DIGITS, ret_token->record))
        return DECREE_NOMEM;
    (void)snprintf(ret_token->text + RANDOM_DIGITS, sizeof(ret_token->text) - RANDOM_DIGITS,
                   ".%016" PRIx64, record_number(ret_token->record));
    writer_init(&writer, ret_token->record + TOKEN_DIGEST_BYTES, sizeof(uint64_t));
    write_u64(&writer, etcd_wall_ms(ports));
    return 0;
}

static bool simple_token_key(struct kv_bytes text, uint64_t *ret_key)
{
    uint64_t key = 0;

    if (text.size != SIMPLE_TOKEN_BYTES || text.data[RANDOM_DIGITS] != '.')
        return false;
    for (size_t i = RANDOM_DIGITS + 1; i < text.size; i++) {
        unsigned digit = text.data[i];

        if ((digit < '0' || digit > '9') && (digit < 'a' || digit > 'f'))
            return false;
        key = key << 4 | (digit <= '9' ? digit - '0' : digit - 'a' + 10);
    }
    *ret_key = key;
    return true;
}

bool simple_token_has_form(struct kv_bytes text)
{
    uint64_t key;

    return simple_token_key(text, &key);
}

/* Returns true if this text is acceptable as a token that another server has issued. The digest of
 * a foreign token covers its whole text, but the digest of a decree token covers only its random
 * digits. Those digits alone would therefore pass as a foreign token, so texts of their length are
 * refused. */
static bool may_be_adopted(struct kv_bytes text)
{
    return text.size > 0 && text.size != RANDOM_DIGITS;
}

bool simple_token_adopt(const struct etcd_ports *ports, struct kv_bytes text,
                        uint8_t ret_record[SIMPLE_TOKEN_RECORD_BYTES])
{
    struct writer writer;

    writer_init(&writer, ret_record + TOKEN_DIGEST_BYTES, sizeof(uint64_t));
    write_u64(&writer, etcd_wall_ms(ports));
    return may_be_adopted(text) &&
           simple_token_digest(ports->crypto, text.data, text.size, ret_record);
}

struct known_token *simple_token_use_adopted(struct token_table *table,
                                             const struct etcd_crypto *crypto, struct kv_bytes text,
                                             uint64_t uptime_ms, uint64_t life_ms)
{
    uint8_t digest[TOKEN_DIGEST_BYTES];
    struct known_token *token = may_be_adopted(text) &&
                                        simple_token_digest(crypto, text.data, text.size, digest)
                                    ? token_table_find(table, record_number(digest))
                                    : NULL;

    if (token == NULL || token->expires_ms <= uptime_ms ||
        !secrets_are_equal(digest, token->digest, sizeof(digest)))
        return NULL;
    token->expires_ms = uptime_ms + life_ms;
    known_token_note_use(token);
    return token;
}

void simple_token_note(struct token_table *table, const struct command *login, uint64_t wall_ms,
                       uint64_t uptime_ms, uint64_t life_ms)
{
    struct kv_bytes record = login->u.auth.secret;
    struct known_token *token;
    uint64_t issued_ms;

    assert(login->u.auth.action == AUTH_LOGIN);
    if (record.size != SIMPLE_TOKEN_RECORD_BYTES || login->caller.kind != CALLER_USER)
        return;
    issued_ms = record_number(record.data + TOKEN_DIGEST_BYTES);
    if ((wall_ms > issued_ms ? wall_ms - issued_ms : issued_ms - wall_ms) >= life_ms)
        return;
    token = token_table_add(table, record_number(record.data), login->caller.user,
                            SIMPLE_TOKEN_BYTES);
    if (token == NULL)
        return; /* Out of memory. The client will have to log in again. */
    token->revision = login->caller.revision;
    token->expires_ms = uptime_ms + life_ms;
    memcpy(token->digest, record.data, TOKEN_DIGEST_BYTES);
}

static bool simple_token_verify(struct known_token *token, const struct etcd_crypto *crypto,
                                struct kv_bytes text)
{
    uint8_t digest[TOKEN_DIGEST_BYTES];

    assert(text.size == SIMPLE_TOKEN_BYTES);
    if (token->text_size > 0)
        return known_token_has_text(token, text);
    if (!simple_token_digest(crypto, text.data, RANDOM_DIGITS, digest) ||
        !secrets_are_equal(digest, token->digest, sizeof(digest)))
        return false;
    memcpy(token->text, text.data, text.size);
    token->text_size = text.size;
    return true;
}

struct known_token *simple_token_use(struct token_table *table, const struct etcd_crypto *crypto,
                                     struct kv_bytes text, uint64_t uptime_ms, uint64_t life_ms)
{
    uint64_t key;
    struct known_token *token = simple_token_key(text, &key) ? token_table_find(table, key) : NULL;

    if (token == NULL || token->expires_ms <= uptime_ms ||
        !simple_token_verify(token, crypto, text))
        return NULL;
    token->expires_ms = uptime_ms + life_ms;
    known_token_note_use(token);
    return token;
}
