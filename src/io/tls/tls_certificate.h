/* SPDX-License-Identifier: MIT */
/* tls_certificate.h -- the names and times in a certificate, for decisions and for messages. */
#ifndef DECREE_TLS_TLS_CERTIFICATE_H
#define DECREE_TLS_TLS_CERTIFICATE_H

#include <stdint.h>

#include <openssl/x509.h>

#define TLS_NAME_BYTES 257u /* A common name has up to 64 characters of UTF-8. */
#define TLS_DAY_SECONDS INT64_C(86400)

/* A short text for use in a message. Functions return it by value, so their calls can be arguments
 * of printf(). */
struct tls_words {
    char text[132];
};

/* Gets the common name of the certificate's subject. If the subject has several common names, the
 * last is used, as in etcd. Writes an empty name and returns false if the name is missing, too
 * long, or has a zero byte. The name is untrusted text. */
bool tls_certificate_common_name(const X509 *certificate, char ret_name[static TLS_NAME_BYTES]);
/* Gets the subject's organizational unit in the same way. */
bool tls_certificate_unit(const X509 *certificate, char ret_name[static TLS_NAME_BYTES]);

/* Writes the certificate's subject alternative names and addresses, separated by commas. Returns
 * false if the list was truncated. */
bool tls_certificate_hosts(const X509 *certificate, char *ret_hosts, size_t size);

/* Returns true if `host` matches a subject alternative name or address. The common name is
 * ignored. */
bool tls_certificate_is_for(X509 *certificate, const char *host);

/* Returns true if the certificate allows this usage, XKU_SSL_SERVER or XKU_SSL_CLIENT. A
 * certificate without an extended key usage allows all. */
bool tls_certificate_has_usage(X509 *certificate, uint32_t usage);

bool tls_certificate_is_signed_by(X509 *certificate, const X509 *issuer);

/* Adds the key usage digitalSignature to a certificate with an EC key, in memory only. Returns
 * true if that has changed the certificate. Call it before OpenSSL has looked at the extensions;
 * afterwards it has no effect.
 *
 * Go ignores the key usage of a leaf, but in TLS 1.2 OpenSSL refuses a server's EC key without
 * digitalSignature. The change does not break the CA's signature, because OpenSSL still sends
 * and verifies the bytes that it has originally read.
 */
bool tls_certificate_allow_signing(X509 *certificate);

/* Returns a copy of this side's certificate that allows digitalSignature, which the caller frees
 * with X509_free(). Returns NULL if the certificate is to be used as it is. */
X509 *tls_certificate_for_signing(X509 *certificate);

/* Returns true if one of the revocation lists has the certificate. `crls` may be NULL.
 *
 * A serial number of 64 bits or more matches in any list, whatever its issuer. etcd ignores the
 * issuer, so lists that work with etcd may name another issuer, or spell it differently. For a
 * shorter number the issuer must match too, because different CAs use the same short numbers.
 */
bool tls_certificate_is_listed(X509 *certificate, const STACK_OF(X509_CRL) *crls);

/* These return the start and the end of a certificate's validity, in seconds since 1970. */
int64_t tls_certificate_start(const X509 *certificate);
int64_t tls_certificate_end(const X509 *certificate);
/* Converts a time to seconds since 1970. Returns 0 if `time` is NULL or malformed. */
int64_t tls_time_seconds(const ASN1_TIME *time);

/* Parses a host as an IP address, and returns its size, 4 or 16. Returns 0 if the host is a name.
 * Brackets and a zone are ignored, and ::ffff:10.0.0.1 counts as 10.0.0.1. */
size_t tls_host_address(const char *host, uint8_t ret_address[static 16]);

/* These make texts that are safe for logs and terminals. Long ones are cut, and end with dots. */
struct tls_words tls_words_of(const char *text);
struct tls_words tls_words_name(const X509_NAME *name);
struct tls_words tls_words_subject(const X509 *certificate);
struct tls_words tls_words_issuer(const X509 *certificate);
struct tls_words tls_words_hosts(const X509 *certificate);
struct tls_words tls_words_time(int64_t seconds);

/* Replaces double quotes, backslashes, control characters and bytes that are not UTF-8. */
void tls_text_clean(char *text);

#endif
