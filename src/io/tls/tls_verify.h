/* SPDX-License-Identifier: MIT */
/* tls_verify.h -- lets OpenSSL verify a chain of certificates.
 *
 * Certificates that work with etcd often break a rule that OpenSSL has and Go lacks. So, as in Go:
 *
 *     - Each certificate of the CA file is trusted, even if it is no root.
 *     - A trusted issuer is known by its name and its signature. Key ids do not count, and the certificate
 *       below it may have the same subject.
 *     - Only the extended key usage says what a certificate is for, and "any" suffices.
 *     - A common name is no host name, so a CA's constraints do not apply to it.
 *
 * A few chains that OpenSSL would accept are refused, because they could admit a stranger.
 */
#ifndef DECREE_TLS_TLS_VERIFY_H
#define DECREE_TLS_TLS_VERIFY_H

#include <openssl/ssl.h>

/* The one error for all chains that reach no trusted certificate. */
#define TLS_UNKNOWN_CA X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY

/* Sets these rules for all sessions of `side`. Returns false if there is no memory. */
[[nodiscard]] bool tls_verify_configure(SSL_CTX *side);

/* Verifies the chain for XKU_SSL_SERVER or XKU_SSL_CLIENT. Returns X509_V_OK, or an X509_V_ERR_* and the
 * certificate at fault, which belongs to `store`. */
[[nodiscard]] int tls_verify_chain(X509_STORE_CTX *store, uint32_t usage, X509 **ret_refused);

#endif
