/* SPDX-License-Identifier: MIT */
/* tls_issue.h -- makes keys (ECDSA P-256), certificates and revocation lists, in memory. */
#ifndef DECREE_TLS_TLS_ISSUE_H
#define DECREE_TLS_TLS_ISSUE_H

#include <stdint.h>

#include <openssl/x509.h>

/* A new certificate is valid from this long ago, because another machine's clock may lag. */
#define TLS_BACKDATE_SECONDS 3600

struct tls_pair {
    X509 *certificate;
    EVP_PKEY *key;
};

struct tls_request {
    const char *common_name, *unit; /* may be NULL */
    const char *hosts;              /* names and addresses, with commas; may be NULL */
    bool is_ca, is_server, is_client;
    int64_t start, end; /* seconds since 1970 */
};

/* Makes a key and a certificate. Without an issuer, the certificate is self-signed. Returns false
 * if OpenSSL fails. */
bool tls_issue(const struct tls_pair *issuer, const struct tls_request *request,
               struct tls_pair *ret_pair);

void tls_pair_release(struct tls_pair *pair);

/* Makes a CRL of those certificates in `revoked` that the issuer has signed. It is valid as long as
 * the issuer. Returns NULL if OpenSSL fails. */
X509_CRL *tls_issue_crl(const struct tls_pair *issuer, const STACK_OF(X509) *revoked);

#endif
