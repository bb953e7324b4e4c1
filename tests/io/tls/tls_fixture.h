/* SPDX-License-Identifier: MIT */
/* tls_fixture.h -- certificates for tests, in a temporary folder. Any failure aborts.
 *
 *     struct tls_fixture *fixture = tls_fixture_new();
 *     const struct tls_identity *ca = tls_fixture_ca(fixture, "ca");
 *     struct tls_settings settings = tls_fixture_settings(tls_fixture_leaf(fixture, ca, "n1"), ca);
 *
 * The fixture owns all results. Using a name again replaces its files. */
#ifndef DECREE_TESTS_TLS_FIXTURE_H
#define DECREE_TESTS_TLS_FIXTURE_H

#include "tls_context.h"
#include "tls_issue.h"

struct tls_identity {
    const char *cert_file, *key_file; /* NAME.pem and NAME-key.pem */
    struct tls_pair pair;
};

struct tls_fixture *tls_fixture_new(void);
void tls_fixture_free(struct tls_fixture *fixture); /* removes the folder */

const char *tls_fixture_path(struct tls_fixture *fixture, const char *name);

const struct tls_identity *tls_fixture_ca(struct tls_fixture *fixture, const char *name);

/* Issues a certificate for both servers and clients. Its common name is `name`, and its hosts
 * are localhost, 127.0.0.1 and ::1. */
const struct tls_identity *tls_fixture_leaf(struct tls_fixture *fixture,
                                            const struct tls_identity *ca, const char *name);

/* Issues a certificate; ca may be NULL. Without times, the certificate is valid from yesterday
 * for a year. */
const struct tls_identity *tls_fixture_issue(struct tls_fixture *fixture,
                                             const struct tls_identity *ca, const char *name,
                                             struct tls_request request);

/* The next two functions write the file `name`, with certificates or with a list of revoked
 * ones, and return its path. `second` and `revoked` may be NULL. */
const char *tls_fixture_bundle(struct tls_fixture *fixture, const char *name,
                               const struct tls_identity *first, const struct tls_identity *second);
const char *tls_fixture_crl(struct tls_fixture *fixture, const char *name,
                            const struct tls_identity *ca, const struct tls_identity *revoked);

/* Returns settings that present the certificate `own` and trust `ca`. Either may be NULL. */
struct tls_settings tls_fixture_settings(const struct tls_identity *own,
                                         const struct tls_identity *ca);

#endif
