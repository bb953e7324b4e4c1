/* SPDX-License-Identifier: MIT */
/* jwt_token.h -- signs and verifies JSON Web Tokens (RFC 7519) with etcd's claims.
 *
 *     {"alg":"ES256","typ":"JWT"} . {"exp":1700000000,"revision":7,"username":"alice"} . signature
 *
 * Each part is in base64 with the URL alphabet and no padding. Any thread may call these functions.
 */
#ifndef DECREE_SERVER_JWT_TOKEN_H
#define DECREE_SERVER_JWT_TOKEN_H

#include "etcd_ports.h"
#include "jwt_keys.h"

#define JWT_TOKEN_BYTES 4096u

/* Makes a signed token, which the caller wipes and frees. Returns NULL if out of memory. */
char *jwt_token_make(const struct jwt_keys *keys, const struct jwt_claims *claims);

bool jwt_token_has_form(struct kv_bytes text);

/* Returns 0 if the token is acceptable. It must have the claims exp, revision and username, be
 * valid now, be signed with this method and key, and name no audience or ours. Errors: INVALID. */
[[nodiscard]] int jwt_token_verify(const struct jwt_keys *keys, struct kv_bytes text,
                                   uint64_t now_seconds, struct jwt_claims *ret_claims);

#endif
