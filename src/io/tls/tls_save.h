/* SPDX-License-Identifier: MIT */
/* tls_save.h -- writes certificates, keys and revocation lists as PEM. A file is replaced atomically, and
 * is durable afterwards. Only its owner may read a key.
 *
 * error_text holds SENTENCE_BYTES. Errors: IO, NOMEM. */
#ifndef DECREE_TLS_TLS_SAVE_H
#define DECREE_TLS_TLS_SAVE_H

#include "tls_issue.h"

/* Makes a folder that only its owner can use, and the missing folders above it. */
[[nodiscard]] int tls_save_folder(const char *path, char *error_text);

/* Writes a key and then its certificate, each to its own file. */
[[nodiscard]] int tls_save_pair(const char *cert_path, const char *key_path,
                                const struct tls_pair *pair, char *error_text);

/* Writes several pairs to one file. */
[[nodiscard]] int tls_save_pairs(const char *path, const struct tls_pair *pairs, size_t count,
                                 char *error_text);

[[nodiscard]] int tls_save_certificates(const char *path, const STACK_OF(X509) *certificates,
                                        char *error_text);
[[nodiscard]] int tls_save_crls(const char *path, const STACK_OF(X509_CRL) *crls, char *error_text);

#endif
