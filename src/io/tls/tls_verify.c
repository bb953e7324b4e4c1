/* SPDX-License-Identifier: MIT */
/* tls_verify.c -- judges the other side's certificates: OpenSSL verifies the chain, then the CRL and the
 * names are checked. No check looks a name up. */
#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "tls_session_inside.h"
#include "tls_tickets.h"

#define UNKNOWN_CA X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY

static int verify_refuse(struct tls_session *state, X509 *certificate, int error)
{
    X509_free(state->refused);
    state->refused = certificate != NULL && X509_up_ref(certificate) ? certificate : NULL;
    return error;
}

/* Returns all errors that mean "no trusted CA has signed this" as one. */
static int verify_run(X509_STORE_CTX *store)
{
    if (X509_verify_cert(store) == 1)
        return X509_V_OK;
    switch (X509_STORE_CTX_get_error(store)) {
    case X509_V_OK:
        return X509_V_ERR_UNSPECIFIED;
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
        return UNKNOWN_CA;
    default:
        return X509_STORE_CTX_get_error(store);
    }
}

/* Verifies again with one CA alone, and gives the chain to store if that succeeds. */
static int verify_with_ca(struct tls_session *state, X509_STORE_CTX *store, X509 *ca)
{
    X509_STORE_CTX *attempt = X509_STORE_CTX_new();
    X509_STORE *trusted = X509_STORE_new();
    int error = X509_V_ERR_OUT_OF_MEM;

    if (attempt != NULL && trusted != NULL && X509_STORE_add_cert(trusted, ca) &&
        X509_STORE_CTX_init(attempt, trusted, X509_STORE_CTX_get0_cert(store),
                            X509_STORE_CTX_get0_untrusted(store)) &&
        X509_VERIFY_PARAM_set1(X509_STORE_CTX_get0_param(attempt),
                               X509_STORE_CTX_get0_param(store))) {
        error = verify_run(attempt);
        if (error == X509_V_OK)
            X509_STORE_CTX_set0_verified_chain(store, X509_STORE_CTX_get1_chain(attempt));
        else if (error != UNKNOWN_CA)
            (void)verify_refuse(state, X509_STORE_CTX_get_current_cert(attempt), error);
    }
    X509_STORE_CTX_free(attempt);
    X509_STORE_free(trusted);
    return error;
}

static bool verify_has_namesake(const STACK_OF(X509) *cas, int index)
{
    for (int i = 0; i < sk_X509_num(cas); i++)
        if (i != index &&
            X509_subject_name_cmp(sk_X509_value(cas, i), sk_X509_value(cas, index)) == 0)
            return true;
    return false;
}

/* OpenSSL picks an issuer by name and key id, and tries no second one. During a rotation, two CAs often
 * have one name and no key ids. */
static int verify_chain(struct tls_session *state, X509_STORE_CTX *store)
{
    const STACK_OF(X509) *cas = state->set->trusted.certificates;
    int error = verify_run(store);

    if (error != X509_V_OK)
        (void)verify_refuse(state,
                            error == UNKNOWN_CA ? X509_STORE_CTX_get0_cert(store)
                                                : X509_STORE_CTX_get_current_cert(store),
                            error);
    for (int i = 0; error != X509_V_OK && i < sk_X509_num(cas); i++) {
        int outcome = verify_has_namesake(cas, i)
                          ? verify_with_ca(state, store, sk_X509_value(cas, i))
                          : UNKNOWN_CA;

        if (outcome != UNKNOWN_CA)
            error = outcome;
    }
    return error;
}

static bool verify_is_allowed(const struct tls_settings *settings, X509 *leaf)
{
    char name[TLS_ENTRY_BYTES];

    if (settings->allowed_common_names != NULL)
        return tls_certificate_common_name(leaf, name) &&
               tls_list_has(settings->allowed_common_names, name);
    for (const char *list = settings->allowed_hostnames; tls_list_next(&list, name);)
        if (tls_certificate_is_for(leaf, name))
            return true;
    return settings->allowed_hostnames == NULL;
}

/* A resumed session knows only its leaf, so its connection would survive a later CRL that lists an
 * intermediate CA. Where that can happen, the session is not resumed. */
static int64_t verify_resumable_until(const struct tls_set *set, const STACK_OF(X509) *chain)
{
    int64_t end = INT64_MAX;

    for (int i = 0; i < sk_X509_num(chain); i++) {
        X509 *certificate = sk_X509_value(chain, i);

        if (i > 0 && set->revoked.crls != NULL && X509_self_signed(certificate, 0) != 1)
            return 0;
        if (tls_certificate_end(certificate) < end)
            end = tls_certificate_end(certificate);
    }
    return end;
}

int tls_verify(struct tls_session *state, SSL *session, X509_STORE_CTX *store)
{
    const struct tls_set *set = state->set;
    X509 *leaf = X509_STORE_CTX_get0_cert(store);
    const STACK_OF(X509) *chain;
    int error = verify_chain(state, store);

    ERR_clear_error(); /* of attempts with the wrong CA */
    if (error != X509_V_OK)
        return error;
    chain = X509_STORE_CTX_get0_chain(store);
    for (int i = 0; i < sk_X509_num(chain); i++)
        if (tls_certificate_is_listed(sk_X509_value(chain, i), set->revoked.crls))
            return verify_refuse(state, sk_X509_value(chain, i), X509_V_ERR_CERT_REVOKED);
    if (SSL_is_server(session) ? !verify_is_allowed(&set->rules->settings, leaf)
                               : !tls_certificate_is_for(leaf, state->host))
        return verify_refuse(state, leaf, X509_V_ERR_HOSTNAME_MISMATCH);
    if (chain == NULL || !tls_tickets_limit(session, verify_resumable_until(set, chain)))
        return verify_refuse(state, leaf, X509_V_ERR_OUT_OF_MEM);
    X509_free(state->refused);
    state->refused = NULL;
    return X509_V_OK;
}
