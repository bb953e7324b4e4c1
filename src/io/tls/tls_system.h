/* SPDX-License-Identifier: MIT */
/* tls_system.h -- the system's TLS settings: the policy in OpenSSL's configuration, and the trusted roots. */
#ifndef DECREE_TLS_TLS_SYSTEM_H
#define DECREE_TLS_TLS_SYSTEM_H

#include <openssl/ssl.h>

#include "sentence.h"
#include "tls_items.h"
#include "tls_rules.h"

/* Checks that OpenSSL offers SHA-256. If it does not, its configuration is broken, and all later
 * calls would fail as if memory had run out. Errors: INVALID, with a sentence that names the
 * configuration. */
[[nodiscard]] int tls_system_check(char *error_text);

/* Restricts a new SSL_CTX to the TLS versions and ciphers that both `rules` and the system's policy
 * allow. It also demands 112 bits of security, unless the policy demands more. Errors: INVALID,
 * NOMEM. */
[[nodiscard]] int tls_system_restrict(SSL_CTX *side, const struct tls_rules *rules,
                                      char *error_text);

/* Returns a text for the user that says which keys are strong enough for the security level of
 * `side`. */
const char *tls_system_key_advice(const SSL_CTX *side);

/* Trusts the roots that OpenSSL or Go would find. Returns false if there is no memory.
 *
 * Unless `deferred` is NULL, the roots in OpenSSL's bundle go there instead, without their keys. The caller releases them. */
bool tls_system_load_roots(SSL_CTX *side, struct tls_items *deferred);

#endif
