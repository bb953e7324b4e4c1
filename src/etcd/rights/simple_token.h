/* SPDX-License-Identifier: MIT */
/* simple_token.h -- makes and looks up random login tokens, which all members learn from the log.
 *
 *     token    48 random hex digits, then ".", then the key as 16 hex digits
 *     digest   the SHA-256 of the 48 random digits
 *     key      the first 8 bytes of the digest
 *     record   32 bytes: the digest; 8 bytes: the time of issue, in ms since 1970
 *
 * Numbers in bytes are little-endian. The client gets the token. The members get the record, in the
 * field `secret` of an AUTH_LOGIN command. The key lets a member find a token without hashing it for
 * each call.
 *
 * The time of issue keeps a member from reviving expired tokens when it catches up. For that to work,
 * the clocks of the members must differ by less than a token's lifetime. A smaller age may be only that
 * difference, so a token's lifetime begins when the member learns of it.
 */
#ifndef DECREE_ETCD_SIMPLE_TOKEN_H
#define DECREE_ETCD_SIMPLE_TOKEN_H

#include "etcd_ports.h"
#include "token_table.h"

#define SIMPLE_TOKEN_BYTES 65u
#define SIMPLE_TOKEN_RECORD_BYTES (TOKEN_DIGEST_BYTES + 8u)

struct simple_token {
    char text[SIMPLE_TOKEN_BYTES + 1];
    uint8_t record[SIMPLE_TOKEN_RECORD_BYTES];
};

/* Makes a random token, and the record by which the other members learn of it. Errors: NOMEM. */
[[nodiscard]] int simple_token_make(const struct etcd_ports *ports, struct simple_token *ret_token);

bool simple_token_has_form(struct kv_bytes text);

/* Adds the token of an applied AUTH_LOGIN to the table. Does nothing if its time of issue is
 * life_ms or more away from wall_ms. */
void simple_token_note(struct token_table *table, const struct command *login, uint64_t wall_ms,
                       uint64_t uptime_ms, uint64_t life_ms);

/* Looks up a token, and restarts its lifetime. Returns NULL if it is unknown or has expired. */
struct known_token *simple_token_use(struct token_table *table, const struct etcd_crypto *crypto,
                                     struct kv_bytes text, uint64_t uptime_ms, uint64_t life_ms);

/* These handle tokens that another server has issued as the master of the store (kv_custody()).
 * simple_token_adopt() makes the record of such a token, and simple_token_use_adopted() looks it
 * up. Its digest covers its whole text. */
bool simple_token_adopt(const struct etcd_ports *ports, struct kv_bytes text,
                        uint8_t ret_record[SIMPLE_TOKEN_RECORD_BYTES]);
struct known_token *simple_token_use_adopted(struct token_table *table,
                                             const struct etcd_crypto *crypto, struct kv_bytes text,
                                             uint64_t uptime_ms, uint64_t life_ms);

#endif
