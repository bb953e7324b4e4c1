/* SPDX-License-Identifier: MIT */
/* tls_session.c -- makes TLS sessions with a context's certificates, and answers OpenSSL's
 * callbacks during their handshakes. */
#include <assert.h>

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "tls_session_inside.h"
#include "tls_tickets.h"
#include "tls_verify.h"

/* ---- verifying the other side's chain, then the CRL and the names, without DNS ---- */

static int verify_refuse(struct tls_session *state, X509 *certificate, int error)
{
    X509_free(state->refused);
    state->refused = certificate != NULL && X509_up_ref(certificate) ? certificate : NULL;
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

/* Judges the other side's certificates, and returns X509_V_OK or an X509_V_ERR_*. */
static int tls_verify(struct tls_session *state, SSL *session, X509_STORE_CTX *store)
{
    const struct tls_set *set = state->set;
    X509 *leaf = X509_STORE_CTX_get0_cert(store), *refused = NULL;
    const STACK_OF(X509) *chain;
    int error;

    tls_set_complete_cas(set, X509_STORE_CTX_get0_untrusted(store)); /* These include the leaf. */
    error = tls_verify_chain(store, SSL_is_server(session) ? XKU_SSL_CLIENT : XKU_SSL_SERVER,
                             &refused);
    ERR_clear_error(); /* drop the errors of attempts with the wrong CA */
    if (error != X509_V_OK)
        return verify_refuse(state, refused, error);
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

/* ---- sessions ---- */

static const unsigned char protocol_h2[] = {2, 'h', '2'};

static CRYPTO_ONCE state_once = CRYPTO_ONCE_STATIC_INIT;
static int state_index = -1;

/* Frees the state that is attached to a session. OpenSSL calls this for each SSL of the process,
 * also for those of a program that embeds decree. */
static void session_freed(void *parent, void *pointer, CRYPTO_EX_DATA *data, int index, long number,
                          void *argument)
{
    struct tls_session *state = pointer;

    (void)parent, (void)data, (void)index, (void)number, (void)argument;
    if (state == NULL)
        return;
    X509_free(state->refused);
    tls_set_drop(state->set);
    free(state);
}

static void session_register(void)
{
    state_index = SSL_get_ex_new_index(0, NULL, NULL, NULL, session_freed);
}

static struct tls_session *session_state(const SSL *session)
{
    struct tls_session *state = SSL_get_ex_data(session, state_index);

    assert(state != NULL);
    return state;
}

const struct tls_session *tls_session_state(const SSL *session)
{
    return session_state(session);
}

static int session_verify(X509_STORE_CTX *store, void *)
{
    SSL *session = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
    struct tls_session *state = session_state(session);

    if (!SSL_is_server(session) && SSL_version(session) == TLS1_2_VERSION)
        (void)tls_certificate_allow_signing(X509_STORE_CTX_get0_cert(store));
    if (SSL_get_verify_mode(session) == SSL_VERIFY_NONE) {
        /* Accept the certificate without verifying it. Mark it as untrusted, so that its common
         * name is never taken for a user's name. */
        X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_UNTRUSTED);
        return 1;
    }
    state->refusal = tls_verify(state, session, store);
    X509_STORE_CTX_set_error(store, state->refusal);
    return state->refusal == X509_V_OK;
}

static bool protocol_is_offered(const unsigned char *protocol, const unsigned char *offers,
                                unsigned size)
{
    for (unsigned at = 0; at + protocol[0] < size; at += 1u + offers[at])
        if (memcmp(offers + at, protocol, 1u + protocol[0]) == 0)
            return true;
    return false;
}

/* Chooses the protocol by ALPN. As in etcd, a client that does not offer h2 is connected without a
 * chosen protocol. */
static int session_choose_protocol(SSL *session, const unsigned char **ret_name,
                                   unsigned char *ret_size, const unsigned char *offers,
                                   unsigned size, void *)
{
    if (!session_state(session)->offers_http2 || !protocol_is_offered(protocol_h2, offers, size))
        return SSL_TLSEXT_ERR_NOACK;
    *ret_name = protocol_h2 + 1;
    *ret_size = protocol_h2[0];
    return SSL_TLSEXT_ERR_OK;
}

static int session_certificate_wanted(SSL *session, void *)
{
    session_state(session)->was_asked_for_certificate = true;
    return 1;
}

static int session_ticket_arrived(SSL *session, SSL_SESSION *ticket)
{
    struct tls_session *state = session_state(session);

    tls_tickets_store(state->set->tickets, state->host, ticket);
    /* Returning 0 leaves the ownership of the ticket with OpenSSL. Only a copy was stored. */
    return 0;
}

void tls_session_prepare(struct tls_set *set)
{
    SSL_CTX_set_cert_verify_callback(set->accepting, session_verify, NULL);
    SSL_CTX_set_alpn_select_cb(set->accepting, session_choose_protocol, NULL);
    SSL_CTX_set_cert_verify_callback(set->connecting, session_verify, NULL);
    SSL_CTX_set_cert_cb(set->connecting, session_certificate_wanted, NULL);
    (void)SSL_CTX_set_session_cache_mode(set->connecting,
                                         SSL_SESS_CACHE_CLIENT | SSL_SESS_CACHE_NO_INTERNAL);
    SSL_CTX_sess_set_new_cb(set->connecting, session_ticket_arrived);
}

static SSL *session_new(struct tls_set *set, SSL_CTX *side, const char *host)
{
    size_t host_size = strnlen(host, TLS_ENTRY_BYTES - 1);
    struct tls_session *state;
    SSL *session;

    if (!CRYPTO_THREAD_run_once(&state_once, session_register) || state_index < 0)
        return NULL;
    state = calloc(1, sizeof(*state) + host_size + 1);
    session = SSL_new(side);
    if (state == NULL || session == NULL || !SSL_set_ex_data(session, state_index, state)) {
        free(state);
        SSL_free(session);
        ERR_clear_error();
        return NULL;
    }
    state->set = tls_set_hold(set);
    memcpy(state->host, host, host_size);
    return session;
}

SSL *tls_session_new_accepting(struct tls_set *set, bool offers_http2)
{
    SSL *session = session_new(set, set->accepting, "");

    if (session != NULL) {
        session_state(session)->offers_http2 = offers_http2;
        SSL_set_accept_state(session);
    }
    return session;
}

/* Sends the host as the server name indication (SNI). RFC 6066 forbids an IP address and a final
 * dot there. */
static bool session_indicate_name(SSL *session, const char *host)
{
    char name[TLSEXT_MAXLEN_host_name + 1] = "";
    size_t size = strlen(host);
    uint8_t address[16];

    if (size > 0 && host[size - 1] == '.')
        size--;
    if (size == 0 || size >= sizeof(name) || tls_host_address(host, address) > 0)
        return true;
    memcpy(name, host, size);
    return SSL_set_tlsext_host_name(session, name) == 1;
}

SSL *tls_session_new_connecting(struct tls_set *set, const char *host, bool wants_http2)
{
    SSL *session = session_new(set, set->connecting, host);

    if (session == NULL || !session_indicate_name(session, host) ||
        (wants_http2 && SSL_set_alpn_protos(session, protocol_h2, sizeof(protocol_h2)) != 0)) {
        SSL_free(session);
        ERR_clear_error();
        return NULL;
    }
    SSL_set_connect_state(session);
    tls_tickets_offer(set->tickets, host, session);
    return session;
}

bool tls_session_common_name(const SSL *session, char ret_name[static TLS_NAME_BYTES])
{
    const X509 *leaf = SSL_get0_peer_certificate(session);

    ret_name[0] = '\0';
    return leaf != NULL && SSL_is_init_finished(session) &&
           SSL_get_verify_result(session) == X509_V_OK &&
           tls_certificate_common_name(leaf, ret_name);
}
