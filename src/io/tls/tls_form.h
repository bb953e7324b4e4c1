/* SPDX-License-Identifier: MIT */
/* tls_form.h -- the rules of Go's crypto/x509 for the form of one certificate, where OpenSSL is more lenient.
 *
 * Each function returns NULL if the certificate passes. Otherwise it returns a constant text that completes the sentence
 * "the certificate ...".
 */
#ifndef DECREE_TLS_TLS_FORM_H
#define DECREE_TLS_TLS_FORM_H

#include <openssl/x509.h>

/* Returns the reason why Go cannot parse the certificate, if any. Go fails a handshake that
 * contains such a certificate, even if no chain needs it. */
const char *tls_form_unreadable(const X509 *certificate);

/* Returns the reason why Go cannot use the certificate in a chain, if any. This includes the
 * checks of tls_form_unreadable(). */
const char *tls_form_unusable(const X509 *certificate);

/* Returns a text if the certificate's signature is of a kind that Go does not verify. That does
 * not matter for a trusted certificate, whose own signature is never verified. */
const char *tls_form_foreign_signature(X509 *certificate);

#endif
