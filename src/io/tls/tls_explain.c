/* SPDX-License-Identifier: MIT */
/* tls_explain.c -- explains why a TLS session has failed: this side has refused a certificate, the
 * other side has sent an alert, the protocol was broken, or the connection has ended. */
#include <stdarg.h>
#include <time.h>

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "tls_session_inside.h"
#include "tls_system.h"
#include "tls_verify.h"

/* Error texts include these phrases of etcd, because its users search their logs for them. */
#define ETCD_WRONG_NAME "client certificate authentication failed"
#define ETCD_BAD_CERTIFICATE "remote error: tls: bad certificate"

struct explanation {
    const SSL *session;
    const struct tls_session *state;
    const struct tls_settings *settings;
    bool is_accepting, is_member;
    const char *other; /* "the client", "the server" or "the peer" */
    char *text;
};

__attribute__((format(printf, 2, 3))) static void explain_add(struct explanation *why,
                                                              const char *format, ...)
{
    size_t used = strlen(why->text);
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(why->text + used, TLS_REASON_BYTES - used, format, arguments);
    va_end(arguments);
}

static bool explain_knows_issuer_name(const struct explanation *why, const X509 *certificate)
{
    return X509_find_by_subject(why->state->set->trusted.certificates,
                                X509_get_issuer_name(certificate)) != NULL;
}

static void explain_unknown_ca(struct explanation *why, X509 *certificate)
{
    const char *flag = why->is_member      ? "--peer-trusted-ca-file"
                       : why->is_accepting ? "--trusted-ca-file"
                                           : "--cacert";
    const char *ca = why->settings->ca_label != NULL ? why->settings->ca_label
                                                     : why->settings->ca_file;

    if (tls_certificate_is_signed_by(certificate, certificate))
        explain_add(why, "is self-signed, so it has an unknown CA: ");
    else
        explain_add(why, "is signed by the unknown CA '%s': ", tls_words_issuer(certificate).text);
    if (why->settings->ca_file == NULL)
        explain_add(why, "only the system's roots are trusted; name the CA with %s or --certs",
                    flag);
    else if (explain_knows_issuer_name(why, certificate))
        explain_add(why, "the CA of that name in %s has another key", ca);
    else if (tls_certificate_is_signed_by(certificate, certificate))
        explain_add(why, "%s must hold the certificate itself", ca);
    else
        explain_add(why, "it must come from a CA in %s, together with its intermediate CAs", ca);
}

static void explain_name(struct explanation *why, const X509 *certificate)
{
    struct tls_words hosts = tls_words_hosts(certificate);
    const char *expected = why->is_accepting ? why->settings->allowed_hostnames : why->state->host;

    if (why->is_accepting && why->settings->allowed_common_names != NULL)
        explain_add(why, "has no allowed common name: expected one of %s",
                    why->settings->allowed_common_names);
    else if (hosts.text[0] == '\0')
        explain_add(
            why,
            "has no subject alternative name (SAN), and a common name is no host name: issue it with a SAN for %s",
            expected);
    else if (why->is_accepting)
        explain_add(why,
                    "is for %s, which is no allowed host name: expected one of %s (" ETCD_WRONG_NAME
                    ")",
                    hosts.text, expected);
    else
        explain_add(
            why, "is for %s, not for %s: connect to one of its hosts, or issue it for this one too",
            hosts.text, expected);
}

static void explain_usage(struct explanation *why, bool is_client)
{
    explain_add(why, "has the wrong key usage: it needs %s%s",
                is_client ? "clientAuth" : "serverAuth",
                why->is_member ? ", since members are both servers and clients" : "");
}

static void explain_certificate(struct explanation *why, X509 *certificate)
{
    explain_add(why, "%s's certificate '%s' ", why->other, tls_words_subject(certificate).text);
    switch (why->state->refusal) {
    case TLS_UNKNOWN_CA:
        explain_unknown_ca(why, certificate);
        break;
    case X509_V_ERR_CERT_HAS_EXPIRED:
        explain_add(why, "expired at %s: renew it",
                    tls_words_time(tls_certificate_end(certificate)).text);
        break;
    case X509_V_ERR_CERT_NOT_YET_VALID:
        explain_add(why, "is not valid before %s: check the clocks",
                    tls_words_time(tls_certificate_start(certificate)).text);
        break;
    case X509_V_ERR_CERT_REVOKED:
        explain_add(why, "is revoked by %s", why->settings->crl_file);
        break;
    case X509_V_ERR_HOSTNAME_MISMATCH:
        explain_name(why, certificate);
        break;
    case X509_V_ERR_INVALID_PURPOSE:
        explain_usage(why, why->is_accepting);
        break;
    case X509_V_ERR_INVALID_CA:
        explain_add(
            why,
            "has signed another one, but is no CA: it needs CA:TRUE, and keyCertSign in its key usage");
        break;
    case X509_V_ERR_EE_KEY_TOO_SMALL:
    case X509_V_ERR_CA_KEY_TOO_SMALL:
        explain_add(why, "has too weak a key, of %d bits: use %s",
                    EVP_PKEY_get_bits(X509_get0_pubkey(certificate)),
                    tls_system_key_advice(why->state->set->accepting));
        break;
    case X509_V_ERR_CA_MD_TOO_WEAK:
        explain_add(why,
                    "is refused: %s; it is signed with %s, so issue it again with a longer hash",
                    X509_verify_cert_error_string(why->state->refusal),
                    OBJ_nid2ln(X509_get_signature_nid(certificate)));
        break;
    default:
        explain_add(why, "is refused: %s", X509_verify_cert_error_string(why->state->refusal));
    }
}

static void explain_versions(struct explanation *why)
{
    SSL_CTX *side = why->state->set->accepting;
    bool is_only_new = SSL_CTX_get_min_proto_version(side) == TLS1_3_VERSION;
    bool is_only_old = SSL_CTX_get_max_proto_version(side) == TLS1_2_VERSION;

    explain_add(why, "%s has no TLS version in common with this side, which allows %s", why->other,
                is_only_new   ? "only TLS 1.3"
                : is_only_old ? "only TLS 1.2"
                              : "TLS 1.2 and 1.3");
    if (is_only_new != (why->settings->version_min == TLS_VERSION_1_3) ||
        is_only_old != (why->settings->version_max == TLS_VERSION_1_2))
        explain_add(why, ", because of OpenSSL's configuration");
}

static const char *explain_pair_flags(const struct explanation *why)
{
    return why->is_member ? "--peer-cert-file and --peer-key-file, or --certs"
                          : "--cert and --key, or --certs";
}

/* Explains why the other side has refused this side's certificate. Go sends the same alert,
 * bad_certificate, for most causes. The text then names what the other side may have objected
 * to. */
static void explain_own_certificate(struct explanation *why, X509 *own, int alert)
{
    explain_add(why, "%s refused our certificate '%s': it ", why->other,
                tls_words_subject(own).text);
    if (alert == SSL_AD_UNKNOWN_CA)
        explain_add(why, "does not trust the CA '%s'", tls_words_issuer(own).text);
    else if (alert == SSL_AD_CERTIFICATE_REVOKED)
        explain_add(why, "is revoked");
    else if (tls_certificate_end(own) <= time(NULL))
        explain_add(why, "expired at %s", tls_words_time(tls_certificate_end(own)).text);
    else if (alert == SSL_AD_CERTIFICATE_EXPIRED)
        explain_add(why, "has an expired CA, or the clocks differ");
    else if (!tls_certificate_has_usage(own, why->is_accepting ? XKU_SSL_SERVER : XKU_SSL_CLIENT))
        explain_usage(why, !why->is_accepting);
    else if (!why->is_accepting)
        explain_add(why, "must trust the CA '%s' and allow this name; its log has the cause",
                    tls_words_issuer(own).text);
    else if (tls_words_hosts(own).text[0] == '\0')
        explain_add(why, "has no subject alternative name (SAN)");
    else
        explain_add(why, "must trust the CA '%s' and connect to one of %s",
                    tls_words_issuer(own).text, tls_words_hosts(own).text);
    if (alert == SSL_AD_BAD_CERTIFICATE)
        explain_add(why, " (" ETCD_BAD_CERTIFICATE ")");
}

static bool alert_is_about_certificate(int alert)
{
    return (alert >= SSL_AD_BAD_CERTIFICATE && alert <= SSL_AD_CERTIFICATE_UNKNOWN) ||
           alert == SSL_AD_UNKNOWN_CA || alert == SSL_AD_DECRYPT_ERROR ||
           alert == SSL_AD_CERTIFICATE_REQUIRED;
}

static void explain_alert(struct explanation *why, int alert)
{
    X509 *own = SSL_get_certificate(why->session);

    if (alert == SSL_AD_PROTOCOL_VERSION)
        explain_versions(why);
    else if (own == NULL && why->state->was_asked_for_certificate &&
             (alert_is_about_certificate(alert) || alert == SSL_AD_HANDSHAKE_FAILURE))
        explain_add(why, "%s demands a client certificate: give %s", why->other,
                    explain_pair_flags(why));
    else if (own != NULL && alert_is_about_certificate(alert))
        explain_own_certificate(why, own, alert);
    else if (alert == SSL_AD_HANDSHAKE_FAILURE || alert == SSL_AD_INSUFFICIENT_SECURITY)
        explain_add(why, "%s refused the handshake: compare the cipher suites of both sides",
                    why->other);
    else
        explain_add(why, "%s sent the TLS alert '%s': its log may have the cause", why->other,
                    SSL_alert_desc_string_long(alert));
}

static void explain_plain(struct explanation *why)
{
    explain_add(why, "%s does not speak TLS: %s", why->other,
                why->is_member      ? "start it with peer certificates"
                : why->is_accepting ? "it must connect with https://"
                                    : "connect with http://, or start it with certificates");
}

static bool explain_awaits_hello(const struct explanation *why)
{
    OSSL_HANDSHAKE_STATE state = SSL_get_state(why->session);

    return state == TLS_ST_BEFORE || state == TLS_ST_CW_CLNT_HELLO;
}

static void explain_end(struct explanation *why)
{
    explain_add(why, "%s closed the connection", why->other);
    if (SSL_get_state(why->session) == TLS_ST_OK)
        return;
    explain_add(why, " during the handshake");
    if (!why->is_accepting && explain_awaits_hello(why))
        explain_add(why, ": perhaps it does not speak TLS");
    else if (why->is_accepting && !explain_awaits_hello(why))
        explain_add(
            why,
            ", without an alert: it may have run out of time; if not, its own error has the cause");
}

static bool reason_is_garbage(int reason)
{
    return reason == SSL_R_WRONG_VERSION_NUMBER || reason == SSL_R_HTTP_REQUEST ||
           reason == SSL_R_HTTPS_PROXY_REQUEST || reason == SSL_R_PACKET_LENGTH_TOO_LONG ||
           reason == SSL_R_UNKNOWN_PROTOCOL;
}

static void explain_error(struct explanation *why, unsigned long error)
{
    int reason = ERR_GET_LIB(error) == ERR_LIB_SSL ? ERR_GET_REASON(error) : 0;
    const char *text = ERR_reason_error_string(error);

    if (error == 0 || reason == SSL_R_UNEXPECTED_EOF_WHILE_READING)
        explain_end(why);
    else if (reason >= SSL_AD_REASON_OFFSET && reason <= SSL_AD_REASON_OFFSET + UINT8_MAX)
        explain_alert(why, reason - SSL_AD_REASON_OFFSET);
    else if (reason_is_garbage(reason) && explain_awaits_hello(why))
        explain_plain(why);
    else if (reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE)
        explain_add(why, "%s sent no certificate, and this port demands one: it needs %s",
                    why->other, explain_pair_flags(why));
    else if (reason == SSL_R_UNSUPPORTED_PROTOCOL || reason == SSL_R_VERSION_TOO_LOW)
        explain_versions(why);
    else if (reason == SSL_R_NO_SHARED_CIPHER)
        explain_add(
            why,
            "%s offers no cipher suite that is allowed here and fits our key: see --cipher-suites and OpenSSL's configuration",
            why->other);
    else
        explain_add(why, "TLS with %s failed: %s", why->other,
                    text != NULL ? text : "unknown error");
}

void tls_session_explain(const SSL *session, char ret_reason[static TLS_REASON_BYTES])
{
    const struct tls_session *state = tls_session_state(session);
    struct explanation why = {
        .session = session,
        .state = state,
        .settings = &state->set->rules->settings,
        .is_accepting = SSL_is_server(session),
        .is_member = strcmp(state->set->rules->settings.label, "peer") == 0,
        .text = ret_reason,
    };

    why.other = why.is_member ? "the peer" : why.is_accepting ? "the client" : "the server";
    ret_reason[0] = '\0';
    if (state->refused != NULL)
        explain_certificate(&why, state->refused);
    else
        explain_error(&why, ERR_peek_error());
    tls_text_clean(ret_reason);
    ERR_clear_error();
}
