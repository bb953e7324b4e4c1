/* SPDX-License-Identifier: MIT */
/* tls_form.h -- the rules of Go's crypto/x509 for the form of one certificate, where OpenSSL is more lenient.
 *
 * Each function returns NULL if the certificate passes. Otherwise it returns a constant text that completes the sentence
 * "the certificate ...".
 */
#ifndef DECREE_TLS_TLS_FORM_H
#define DECREE_TLS_TLS_FORM_H

#include <openssl/x509.h>

/* Finds what keeps Go from reading the certificate. Go ends a handshake for it even if no chain needs that certificate. */
const char *tls_form_unreadable(const X509 *certificate);

/* Finds what keeps Go from using the certificate in a chain, which includes all that keeps Go from reading it. */
const char *tls_form_unusable(const X509 *certificate);

/* Finds a kind of signature that Go does not verify. Nobody verifies the signature on a trusted certificate. */
const char *tls_form_foreign_signature(X509 *certificate);

#endif
