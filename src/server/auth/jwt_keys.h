/* SPDX-License-Identifier: MIT */
/* jwt_keys.h -- reads the method and the key that sign and verify JSON Web Tokens (RFC 7518), as
 * --auth-token names them. */
#ifndef DECREE_SERVER_JWT_KEYS_H
#define DECREE_SERVER_JWT_KEYS_H

#include <openssl/evp.h>

#include "logger.h"

#define JWT_AUDIENCE_BYTES 256u
/* An HMAC secret needs at least 112 bits, like all other keys. */
#define JWT_SECRET_BYTES_MIN 14u
/* The size of the largest signature, which is that of an RSA key with 8192 bits. */
#define JWT_SIGNATURE_BYTES_MAX 1024u

enum jwt_family { JWT_HMAC = 1, JWT_RSA, JWT_RSA_PSS, JWT_ECDSA, JWT_EDDSA };

struct jwt_method {
    const char *name;
    const char *digest; /* OpenSSL's name of the hash, or NULL if the algorithm has its own. */
    const char *key_type;
    enum jwt_family family;
    int curve; /* OpenSSL's number of the curve, for ECDSA */
};

struct jwt_keys { /* The keys never change after they are read, so any thread may use them. */
    const struct jwt_method *method;
    EVP_PKEY *key;
    bool can_sign;
    uint64_t life_seconds;
    /* The option `aud`, which a token's audience must match. If it is empty, the audiences "etcd"
     * and "decree" are accepted. "*" accepts any. */
    char audience[JWT_AUDIENCE_BYTES];
    /* The secret is shorter than JWT_SECRET_BYTES_MIN, and no option allows that. */
    bool has_short_secret;
    const struct logger *logger;
};

/* Reads the keys that `options` names. That text has the form
 * "sign-method=ES256,priv-key=FILE,pub-key=FILE,ttl=10m". `life_seconds` holds without ttl=. Unknown options are logged. The keys must
 * be released after an error too. Errors: INVALID, IO, NOMEM. error_text explains the error. */
[[nodiscard]] int jwt_keys_init(struct jwt_keys *keys, const char *options, uint32_t life_seconds,
                                const struct logger *logger, char *error_text);
void jwt_keys_release(struct jwt_keys *keys); /* the keys may be all zero */

#endif
