/* SPDX-License-Identifier: MIT */
/* tls_verify.c -- verifies the other side's certificates: first the chain, then the CRL and the
 * names. No check uses DNS. */
#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "tls_chain.h"
#include "tls_session_inside.h"
#include "tls_tickets.h"

static int verify_refuse(struct tls_session *state, X509 *certificate, int error)
{
    X509_free(state->refused);
    state->refused = certificate != NULL && X509_up_ref(certificate) ? certificate : NULL;
    return error;
}

static int verify_chain(struct tls_session *state, const SSL *session, X509_STORE_CTX *store)
{
    struct tls_chain_verdict verdict = tls_chain_find(
        store, SSL_is_server(session) ? XKU_SSL_CLIENT : XKU_SSL_SERVER);

    state->flaw = verdict.flaw;
    X509_free(state->refused);
    state->refused = verdict.refused;
    return verdict.error;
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

/* Returns the time until which a session with this chain may be resumed, which is the earliest
 * expiry in the chain.
 *
 * Returns 0, for never, if CRLs are in use and the chain has an intermediate CA. A resumed
 * session knows only its leaf certificate, so its connection would not be closed if a later CRL
 * revoked that CA.
 */
static int64_t verify_resumable_until(const struct tls_set *set, const STACK_OF(X509) *chain)
{
    int64_t end = INT64_MAX;

    for (int i = 0; i < sk_X509_num(chain); i++) {
        X509 *certificate = sk_X509_value(chain, i);

        if (i > 0 && set->revoked.crls != NULL &&
            !tls_certificate_is_signed_by(certificate, certificate))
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
    int error = verify_chain(state, session, store);

    ERR_clear_error(); /* drop the errors of attempts with the wrong CA */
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
