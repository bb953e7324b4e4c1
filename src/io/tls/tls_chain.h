/* SPDX-License-Identifier: MIT */
/* tls_chain.h -- finds a chain from a certificate to a trusted one by the rules of Go's crypto/x509, which etcd uses.
 *
 * OpenSSL follows one issuer for each certificate, and has rules that Go lacks. So it refuses chains with which an etcd has
 * worked for years. This search tries every issuer of the right name, and demands of a chain that
 *
 *     each certificate   is within its time, has no unknown critical extension, has a key of 112 bits of security or more, and has
 *                        no extended key usage, or the needed one, or "any"
 *     each signature     is right, and has 112 bits of security or more
 *     each issuer        is a CA, has keyCertSign if it has a key usage, allows as many CAs below it, and allows their
 *                        alternative names and those of the leaf
 *
 * An entry of the CA file that rejects the usage is refused. Key ids, Netscape's extensions, the key usage of the leaf, and names in a subject do not count.
 */
#ifndef DECREE_TLS_TLS_CHAIN_H
#define DECREE_TLS_TLS_CHAIN_H

#include <openssl/x509.h>

#define TLS_CHAIN_UNKNOWN_CA X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY

struct tls_chain_verdict {
    int error; /* X509_V_OK or an X509_V_ERR_* */
    X509 *
        refused; /* after an error: the certificate that has it, as a reference for the caller; may be NULL */
};

/* Judges the certificates of a verification, and gives it the chain that is found. usage is XKU_SSL_SERVER or XKU_SSL_CLIENT. */
struct tls_chain_verdict tls_chain_find(X509_STORE_CTX *store, uint32_t usage);

#endif
