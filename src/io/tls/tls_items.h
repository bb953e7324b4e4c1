/* SPDX-License-Identifier: MIT */
/* tls_items.h -- the certificates, keys and revocation lists in a file, as PEM or DER. */
#ifndef DECREE_TLS_TLS_ITEMS_H
#define DECREE_TLS_TLS_ITEMS_H

#include <openssl/x509.h>

#include "tls_file.h"

#define TLS_KEYS_MAX 4u

enum tls_item_kind { TLS_ITEM_CERTIFICATE = 1, TLS_ITEM_KEY, TLS_ITEM_CRL };

/* The contents of a file, in their order. */
struct tls_items {
    STACK_OF(X509) *certificates;
    STACK_OF(X509_CRL) *crls;
    EVP_PKEY *keys[TLS_KEYS_MAX];
    size_t key_count;
    bool has_encrypted_key;
    const char *other; /* describes an item of a kind that decree cannot use, or is NULL */
    /* The reason for skipping the first skipped PEM block, worded as the end of a sentence. It is
     * empty if no block was skipped. */
    char flaw[80];
    /* With tls_file.skips_keys, the certificates belong to this library, which has no algorithms. */
    OSSL_LIB_CTX *keyless;
    OSSL_PROVIDER *provider;
};

/* Decodes the file's items. Fails if any item is damaged, or if none is of the wanted kind.
 * Never asks for a password. The caller releases the items even after a failure. Errors:
 * INVALID, NOMEM.
 *
 * If file->may_have_flaws is set, this function is as lenient as Go. It then skips blocks that
 * are not proper PEM, and damaged items of kinds that are not wanted. But it never skips a block
 * if revocations would be lost.
 */
[[nodiscard]] int tls_items_decode(struct tls_items *items, const struct tls_file *file,
                                   enum tls_item_kind wanted, char *error_text);

/* Reads a regular file, and decodes it like tls_items_decode(). Errors: also IO. */
[[nodiscard]] int tls_items_load(struct tls_items *items, const char *path,
                                 enum tls_item_kind wanted, char *error_text);

/* Returns a new copy of a certificate, with the public key that tls_file.skips_keys has left out, or NULL.
 * OpenSSL 3.0 needs ten times as long for that key as for the rest. */
X509 *tls_items_complete(X509 *certificate);

/* Returns the index of the first certificate for the key, or -1. */
[[nodiscard]] int tls_items_find(const struct tls_items *items, const EVP_PKEY *key);

void tls_items_release(struct tls_items *items);

#endif
