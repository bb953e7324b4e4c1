/* SPDX-License-Identifier: MIT */
/* tls_verify.c -- see tls_verify.h. */
#include "tls_verify.h"

#include <time.h>

#include <openssl/core_names.h>
#include <openssl/x509v3.h>

#include "tls_certificate.h"

/* X509_check_ca() returns these for CA:TRUE, and for a self-signed certificate of version 1, which cannot say it. */
enum { CA_BY_EXTENSION = 1, CA_OF_VERSION_1 = 3 };

/* Returns a reference to a trusted certificate that has signed this one, or nullptr. */
static X509 *verify_find_signer(X509_STORE_CTX *store, X509 *certificate, bool may_be_expired)
{
    STACK_OF(X509) *named = X509_STORE_CTX_get1_certs(store, X509_get_issuer_name(certificate));
    int64_t now = time(nullptr);
    X509 *found = nullptr;

    for (int i = 0; found == nullptr && i < sk_X509_num(named); i++) {
        X509 *ca = sk_X509_value(named, i);
        bool is_current = tls_certificate_start(ca) <= now && now <= tls_certificate_end(ca);

        if ((is_current || may_be_expired) && tls_certificate_is_signed_by(certificate, ca))
            found = sk_X509_delete(named, i);
    }
    sk_X509_pop_free(named, X509_free);
    return found;
}

#if OPENSSL_VERSION_MAJOR >= 4
#define CONST_FROM_4 const
#else
#define CONST_FROM_4
#endif

/* OpenSSL would try only one CA of a name, and a rotation has two. */
static int verify_get_issuer(X509 **ret_issuer, X509_STORE_CTX *store,
                             CONST_FROM_4 X509 *certificate)
{
    *ret_issuer = verify_find_signer(store, (X509 *)(uintptr_t)certificate, false);
    return *ret_issuer != nullptr;
}

static bool error_is_unknown_ca(int error)
{
    return error == TLS_UNKNOWN_CA || error == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT ||
           error == X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN;
}

/* Completes a chain whose trusted signer OpenSSL has not found. Either the last certificate has the subject of
 * its CA, and so looks self-signed, or the CA has expired. OpenSSL then checks the whole chain as usual. */
static int verify_on_result(int is_good, X509_STORE_CTX *store)
{
    STACK_OF(X509) *chain = X509_STORE_CTX_get0_chain(store);
    X509 *last, *ca;

    if (is_good || !error_is_unknown_ca(X509_STORE_CTX_get_error(store)))
        return is_good;
    last = sk_X509_value(chain, sk_X509_num(chain) - 1);
    ca = verify_find_signer(store, last, false);
    if (ca == nullptr)
        ca = verify_find_signer(store, last, true);
    if (ca == nullptr || sk_X509_push(chain, ca) <= 0) {
        X509_free(ca);
        return 0;
    }
    X509_STORE_CTX_set_error(store, X509_V_OK);
    return 1;
}

bool tls_verify_configure(SSL_CTX *side)
{
    X509_VERIFY_PARAM *rules = SSL_CTX_get0_param(side);

    X509_STORE_set_get_issuer(SSL_CTX_get_cert_store(side), verify_get_issuer);
    X509_STORE_set_verify_cb(SSL_CTX_get_cert_store(side), verify_on_result);
    X509_VERIFY_PARAM_set_hostflags(rules, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
    return X509_VERIFY_PARAM_set_flags(rules,
                                       X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_POLICY_CHECK) &&
           X509_VERIFY_PARAM_set_purpose(rules, X509_PURPOSE_ANY) &&
           X509_VERIFY_PARAM_add0_policy(rules, OBJ_nid2obj(NID_any_policy));
}

/* Returns true if the CA excludes a host for which a wildcard of the leaf stands. */
static bool verify_excludes(const X509 *ca, X509 *leaf)
{
    int flag; /* -1 if the CA has no constraints */
    NAME_CONSTRAINTS *constraints = X509_get_ext_d2i(ca, NID_name_constraints, &flag, nullptr);
    bool excludes = false;

    if (constraints == nullptr)
        return flag != -1;
    for (int i = 0; !excludes && i < sk_GENERAL_SUBTREE_num(constraints->excludedSubtrees); i++) {
        const GENERAL_NAME *base = sk_GENERAL_SUBTREE_value(constraints->excludedSubtrees, i)->base;

        excludes = base->type == GEN_DNS &&
                   tls_certificate_is_for(leaf,
                                          (const char *)ASN1_STRING_get0_data(base->d.dNSName));
    }
    NAME_CONSTRAINTS_free(constraints);
    return excludes;
}

/* Judges what OpenSSL has left open about a certificate of a verified chain. */
static int verify_judge(X509 *certificate, X509 *leaf, uint32_t usage)
{
    int type = X509_get_ext_by_NID(certificate, NID_netscape_cert_type, -1);
    int ca = X509_check_ca(certificate);
    size_t exponent;

    if (certificate != leaf && ca != CA_BY_EXTENSION && ca != CA_OF_VERSION_1)
        return X509_V_ERR_INVALID_CA;
    if (!tls_certificate_has_usage(certificate, usage))
        return X509_V_ERR_INVALID_PURPOSE;
    if (type >= 0 && X509_EXTENSION_get_critical(X509_get_ext(certificate, type)))
        return X509_V_ERR_UNHANDLED_CRITICAL_EXTENSION;
    /* With the exponent 1, anybody can sign. */
    if (EVP_PKEY_get_size_t_param(X509_get0_pubkey(certificate), OSSL_PKEY_PARAM_RSA_E,
                                  &exponent) &&
        exponent < 3)
        return X509_V_ERR_CERT_REJECTED;
    return certificate != leaf && verify_excludes(certificate, leaf) ? X509_V_ERR_EXCLUDED_VIOLATION
                                                                     : X509_V_OK;
}

int tls_verify_chain(X509_STORE_CTX *store, uint32_t usage, X509 **ret_refused)
{
    bool is_verified = X509_verify_cert(store) == 1;
    const STACK_OF(X509) *chain = X509_STORE_CTX_get0_chain(store);
    int error = X509_STORE_CTX_get_error(store);

    if (!is_verified) {
        X509 *current = X509_STORE_CTX_get_current_cert(store);

        *ret_refused = current == nullptr || error_is_unknown_ca(error)
                           ? X509_STORE_CTX_get0_cert(store)
                           : current;
        if (error == X509_V_OK)
            return X509_V_ERR_UNSPECIFIED;
        return error_is_unknown_ca(error) ? TLS_UNKNOWN_CA : error;
    }
    for (int i = 0; error == X509_V_OK && i < sk_X509_num(chain); i++) {
        *ret_refused = sk_X509_value(chain, i);
        error = verify_judge(*ret_refused, sk_X509_value(chain, 0), usage);
    }
    return error;
}
