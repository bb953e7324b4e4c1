/* SPDX-License-Identifier: MIT */
/* tls_names.h -- alternative names, and a CA's constraints on them, by the rules of Go's crypto/x509.
 *
 * Go knows four kinds of names: hosts, addresses, mailboxes and URIs. Its rules differ from OpenSSL's:
 *
 *     - Constraints never apply to a certificate's subject.
 *     - A constraint on a domain covers its subdomains, also for mailboxes and URIs.
 *     - A wildcard name is refused if it matches an excluded host.
 *     - Under a CA with any constraint, all names must be well formed.
 */
#ifndef DECREE_TLS_TLS_NAMES_H
#define DECREE_TLS_TLS_NAMES_H

#include <openssl/x509.h>

bool tls_names_is_ascii(const ASN1_STRING *string);

/* Returns NULL if Go can read the certificate's alternative names and constraints, or else a text as in tls_form.h. */
const char *tls_names_unreadable(const X509 *certificate);

/* Returns true if the certificate has a critical extension that Go cannot handle because of unknown
 * kinds of names. That is so if all alternative names are of unknown kinds, or if any name
 * constraint is. */
bool tls_names_has_unhandled_critical(const X509 *certificate);

/* Judges the alternative names of a certificate by the constraints of a CA above it. Both must be readable. Returns X509_V_OK or
 * an X509_V_ERR_*. */
int tls_names_judge(const X509 *certificate, const X509 *ca);

#endif
