/* SPDX-License-Identifier: MIT */
/* tls_set.h -- the contents of a context's files at one time, ready for handshakes. Any thread may make,
 * use and release a set. */
#ifndef DECREE_TLS_TLS_SET_H
#define DECREE_TLS_TLS_SET_H

#include <stdatomic.h>

#include <openssl/ssl.h>

#include "sentence.h"
#include "tls_expiry.h"
#include "tls_items.h"
#include "tls_rules.h"

/* The files of a context. A file that is not configured has no path. */
struct tls_files {
    struct tls_file cert, key, client_cert, client_key, ca, crl;
};

struct tls_set {
    atomic_uint references;
    const struct tls_rules *rules; /* borrowed */
    SSL_CTX *accepting, *connecting;
    struct tls_items trusted, revoked;
    struct tls_tickets *tickets;
    struct tls_expiry certificate_expiry, ca_expiry, crl_expiry;
    /* These say when this side's leaf certificates and their chains expire. certificate_expiry
     * above is the earlier of the two. */
    struct tls_expiry leaf_expiry, chain_expiry;
    int64_t start; /* when the last of this side's certificates becomes valid */
    const char *start_path;
    /* Describes a damaged PEM block that was skipped in one of the files. It is empty if none was
     * skipped. */
    char flaw[SENTENCE_BYTES];
};

/* Builds a set from the files' contents, and returns it with one reference. It refuses certificates
 * that have expired at the time `now`. Errors: INVALID, NOMEM. */
[[nodiscard]] int tls_set_new(const struct tls_rules *rules, const struct tls_files *files,
                              int64_t now, char *error_text, struct tls_set **ret_set);

/* With defers_ca_keys, the verifier learns of a CA only here, if its name occurs in the other side's certificates. */
void tls_set_complete_cas(const struct tls_set *set, const STACK_OF(X509) *presented);

struct tls_set *tls_set_hold(struct tls_set *set);
void tls_set_drop(struct tls_set *set); /* NULL is fine */

#endif
