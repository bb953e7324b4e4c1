/* SPDX-License-Identifier: MIT */
/* open_ports.c -- refuses half of TLS; see open_ports.h. */
#include "open_ports.h"

#include <decree/error.h>

#include "listen_address.h"
#include "sentence.h"

void open_side_add(struct open_side *side, const char *host, bool takes_plain)
{
    if (listen_address_is_loopback(host))
        return;
    side->host = host;
    if (takes_plain)
        side->plain_host = host;
}

static bool side_demands_certificate(const struct tls_settings *settings)
{
    return settings->ca_file != NULL || settings->client_cert_auth;
}

/* `prefix` is that of the side's flags. */
static int side_check_trust(const struct tls_settings *settings, const struct open_side *side,
                            const char *prefix, char *error_text)
{
    if (side->host == NULL || !settings->client_cert_auth || settings->ca_file != NULL ||
        settings->allowed_hostnames != NULL || settings->allowed_common_names != NULL)
        return 0;
    return sentence_fail(
        error_text, DECREE_INVALID,
        "--%sclient-cert-auth has no CA, so the %s port on %s would admit a certificate of any "
        "public CA; name your CA with --%strusted-ca-file",
        prefix, settings->label, side->host, prefix);
}

static int side_check_plain(const struct tls_settings *settings, const struct open_side *side,
                            const char *certificate_flags, char *error_text)
{
    if (side->plain_host == NULL || side->is_allowed)
        return 0;
    return sentence_fail(
        error_text, DECREE_INVALID,
        "this member has settings for TLS, but its %s port on %s would admit anybody without TLS; "
        "%s%s, or keep the port open with --%s-allow-plaintext",
        settings->label, side->plain_host,
        serve_tls_is_on(settings) ? "change its http:// URLs to https://" : "give --certs, or ",
        serve_tls_is_on(settings) ? "" : certificate_flags, settings->label);
}

/* --peer-auto-tls asks for encryption alone. That is consistent as long as clients need no
 * certificate either. */
static int peers_check_demand(const struct serve_tls_options *tls, const struct open_side *peers,
                              char *error_text)
{
    if (peers->host == NULL || peers->is_allowed || side_demands_certificate(&tls->peers) ||
        (tls->peers.auto_folder != NULL && !side_demands_certificate(&tls->clients)))
        return 0;
    return sentence_fail(
        error_text, DECREE_INVALID,
        "the peer port on %s would demand no certificate, so anybody could read and write all data "
        "there; give --certs, or peer certificates with --peer-trusted-ca-file, or keep the port "
        "open with --peer-allow-plaintext",
        peers->host);
}

int open_ports_check_after_tls(const struct open_side *clients, const struct open_side *peers,
                               const char *folder, char *error_text)
{
    bool is_client = clients->plain_host != NULL && !clients->is_allowed;

    if (!is_client && (peers->plain_host == NULL || peers->is_allowed))
        return 0;
    return sentence_fail(
        error_text, DECREE_INVALID,
        "this member has run with TLS, but now its %s port on %s would admit anybody without TLS; "
        "give --certs or the flags for its certificates again. To give up TLS, delete "
        "%.900s/" HAD_TLS_NAME,
        is_client ? "client" : "peer", (is_client ? clients : peers)->plain_host, folder);
}

bool open_ports_admit_any_peer(const struct serve_tls_options *tls, const struct open_side *peers)
{
    return open_side_is_exposed(peers) &&
           (peers->plain_host != NULL || !side_demands_certificate(&tls->peers));
}

int open_ports_refuse_beside_users(bool shares_ca, char *error_text)
{
    return sentence_fail(
        error_text, DECREE_INVALID,
        "the cluster has had authentication switched on, but this member's peer port would give all data to anybody who "
        "%s, or give --peer-allow-plaintext if a firewall guards that port",
        shares_ca ? "has a client's certificate; use two CAs (--certs) or --peer-cert-allowed-cn"
                  : "reaches it; use TLS (--certs)");
}

int open_ports_check(const struct serve_tls_options *tls, const struct open_side *clients,
                     const struct open_side *peers, char *error_text)
{
    int error;

    if (!serve_tls_is_on(&tls->clients) && !serve_tls_is_on(&tls->peers))
        return 0;
    error = side_check_plain(&tls->clients, clients,
                             "--cert-file and --key-file with https:// URLs", error_text);
    if (error == 0)
        error = side_check_plain(&tls->peers, peers,
                                 "--peer-cert-file, --peer-key-file and --peer-trusted-ca-file",
                                 error_text);
    if (error == 0)
        error = side_check_trust(&tls->clients, clients, "", error_text);
    if (error == 0)
        error = side_check_trust(&tls->peers, peers, "peer-", error_text);
    return error == 0 ? peers_check_demand(tls, peers, error_text) : error;
}
