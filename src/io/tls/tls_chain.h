/* SPDX-License-Identifier: MIT */
/* tls_chain.h -- finds a chain from a certificate to a trusted one by the rules of Go's crypto/x509, which etcd uses.
 *
 * OpenSSL's own verification is not used. It follows only one issuer for each certificate, has rules that Go lacks, and
 * lacks rules that Go has. This search tries every issuer of the right name, and demands of a chain that
 *
 *     each certificate   has a form that Go accepts (tls_form.h)
 *                        is within its period of validity
 *                        has a key with at least 112 bits of security
 *                        has no extended key usage, or the needed one, or "any"
 *     each signature     is right, is of a kind that Go verifies, and has at least 112 bits of security
 *     each issuer        has a subject that equals, byte for byte, the issuer's name in the certificate below it
 *                        is a CA, and has keyCertSign if it has a key usage
 *                        has no limit on the path length that the chain exceeds
 *                        allows the alternative names of all certificates below it (tls_names.h)
 *     a policy           holds for the whole chain, if a CA demands that
 *
 * A CA is refused if the trust settings of its entry in the CA file reject the needed usage. The search ignores key ids,
 * Netscape's extensions, the key usage of the leaf, and name constraints on subjects.
 */
#ifndef DECREE_TLS_TLS_CHAIN_H
#define DECREE_TLS_TLS_CHAIN_H

#include <openssl/x509.h>

#define TLS_CHAIN_UNKNOWN_CA X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY

struct tls_chain_verdict {
    int error; /* X509_V_OK or an X509_V_ERR_* */
    /* After an error, this is the certificate at fault, or NULL. The caller owns this reference. */
    X509 *refused;
    /* If `error` does not name the cause, this text completes the sentence "the certificate ...".
     * Otherwise it is NULL. */
    const char *flaw;
};

/* Verifies the certificates in `store`, and stores the chain that it finds there. usage is
 * XKU_SSL_SERVER or XKU_SSL_CLIENT. */
struct tls_chain_verdict tls_chain_find(X509_STORE_CTX *store, uint32_t usage);

#endif
