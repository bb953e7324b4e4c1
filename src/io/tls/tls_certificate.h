/* SPDX-License-Identifier: MIT */
/* tls_certificate.h -- the names and times in a certificate, for decisions and for messages. */
#ifndef DECREE_TLS_TLS_CERTIFICATE_H
#define DECREE_TLS_TLS_CERTIFICATE_H

#include <stdbool.h>
#include <stdint.h>

#include <openssl/x509.h>

#define TLS_NAME_BYTES 257u /* a common name has up to 64 characters of UTF-8 */
#define TLS_DAY_SECONDS INT64_C(86400)

/* A part of a message; it is returned by value, so a call can be an argument of printf(). */
struct tls_words {
    char text[132];
};

/* Writes an empty name and returns false unless the subject has a common name, which fits and has no zero
 * byte. Of several the last counts, as in etcd. The name is untrusted text. */
bool tls_certificate_common_name(const X509 *certificate, char ret_name[static TLS_NAME_BYTES]);

/* Writes the names and addresses of the SAN, with commas. Returns false if they were cut. */
bool tls_certificate_hosts(const X509 *certificate, char *ret_hosts, size_t size);

/* Matches a name or an address against the SAN; the common name does not count. */
bool tls_certificate_is_for(X509 *certificate, const char *host);

/* usage is XKU_SSL_SERVER or XKU_SSL_CLIENT. A certificate without an extended key usage has all. */
bool tls_certificate_has_usage(X509 *certificate, uint32_t usage);

bool tls_certificate_is_signed_by(X509 *certificate, const X509 *issuer);

/* Go ignores the key usage of a leaf, but in TLS 1.2 OpenSSL refuses a server's EC key without digitalSignature. This adds
 * that usage in memory only: OpenSSL keeps the bytes that it has read, and sends and verifies those. It has no effect once
 * OpenSSL has looked at the extensions. Returns true if it has changed the certificate. */
bool tls_certificate_allow_signing(X509 *certificate);

/* Returns a copy of this side's certificate with that usage, which the caller frees with
 * X509_free(). Returns NULL if the certificate is to be used as it is. */
X509 *tls_certificate_for_signing(X509 *certificate);

/* Compares the serial number, and the issuer if that number has less than 64 bits. etcd ignores the issuer, so lists
 * in use may name another one, or spell it otherwise; but short numbers repeat among CAs. crls may be NULL. */
bool tls_certificate_is_listed(X509 *certificate, const STACK_OF(X509_CRL) *crls);

/* These return seconds since 1970. */
int64_t tls_certificate_start(const X509 *certificate);
int64_t tls_certificate_end(const X509 *certificate);
int64_t tls_time_seconds(const ASN1_TIME *time); /* 0 if it is NULL or malformed */

/* Returns the size of an address, 4 or 16, or 0 for a name. Ignores brackets and a zone. */
size_t tls_host_address(const char *host, uint8_t ret_address[static 16]);

/* These texts are safe for logs and terminals; long ones end with dots. */
struct tls_words tls_words_of(const char *text);
struct tls_words tls_words_name(const X509_NAME *name);
struct tls_words tls_words_subject(const X509 *certificate);
struct tls_words tls_words_issuer(const X509 *certificate);
struct tls_words tls_words_hosts(const X509 *certificate);
struct tls_words tls_words_time(int64_t seconds);

/* Replaces double quotes, backslashes, control characters and bytes that are not UTF-8. */
void tls_text_clean(char *text);

#endif
