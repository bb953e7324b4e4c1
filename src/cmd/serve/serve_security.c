/* SPDX-License-Identifier: MIT */
/* serve_security.c -- see serve_security.h. */
#include "serve_security.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#define BCRYPT_COST_LEAST 4
#define BCRYPT_COST_MOST 31

/* ---- addresses ---- */

static bool any_has_tls(const struct serve_addresses *addresses)
{
    for (size_t i = 0; i < addresses->count; i++)
        if (addresses->list[i].has_tls)
            return true;
    return false;
}

static int secure_clients(struct serve_options *options, const struct security_arguments *own,
                          char *error_text)
{
    bool is_on = serve_tls_is_on(&options->tls.clients);

    if (!is_on && any_has_tls(&options->clients))
        return tls_flags_fail_without_certificate(
            TLS_SIDE_CLIENTS,
            "https:// in --listen, --listen-client-urls or --listen-client-http-urls", error_text);
    if (!is_on && any_has_tls(&options->metrics))
        return tls_flags_fail_without_certificate(TLS_SIDE_CLIENTS,
                                                  "https:// in --listen-metrics-urls", error_text);
    options->tls.clients_allow_plain = is_on && own->clients_allow_plain;
    for (size_t i = 0; i < options->clients.count; i++) {
        struct serve_address *address = &options->clients.list[i];

        if (own->clients_allow_plain || address->is_bare) {
            address->has_tls = is_on;
            address->has_plain |= !is_on || own->clients_allow_plain;
        }
    }
    return 0;
}

static int secure_peers(struct serve_options *options, const struct security_arguments *own,
                        const struct etcd_flags *etcd, char *error_text)
{
    static const enum etcd_flag urls[] = {ETCD_FLAG_LISTEN_PEER_URLS,
                                          ETCD_FLAG_INITIAL_ADVERTISE_PEER_URLS,
                                          ETCD_FLAG_INITIAL_CLUSTER};
    char label[ETCD_FLAG_LABEL_BYTES], what[2 * ETCD_FLAG_LABEL_BYTES];

    if (serve_tls_is_on(&options->tls.peers)) {
        options->tls.peers_allow_plain = own->peers_allow_plain ||
                                         (options->peers.count > 0 &&
                                          options->peers.list[0].has_plain);
        return 0;
    }
    for (size_t i = 0; i < sizeof(urls) / sizeof(urls[0]); i++) {
        if (!etcd_flags_given(etcd, urls[i]) ||
            strcasestr(etcd->values[urls[i]], "https://") == NULL)
            continue;
        (void)snprintf(what, sizeof(what), "https:// in %s",
                       etcd_flags_label(etcd, urls[i], label));
        return tls_flags_fail_without_certificate(TLS_SIDE_PEERS, what, error_text);
    }
    return 0;
}

/* hosts has a comma before and after each entry. */
static void add_auto_host(char *hosts, const char *host)
{
    char entry[CLUSTER_HOST_BYTES + 2];
    size_t size = strlen(hosts);

    (void)snprintf(entry, sizeof(entry), ",%s,", host);
    if (strstr(hosts, entry) == NULL && strstr(",0.0.0.0,::,", entry) == NULL)
        (void)snprintf(hosts + size, SECURITY_HOSTS_BYTES - size, "%s", entry + 1);
}

/* The names of this member, for self-signed certificates. */
static const char *list_auto_hosts(char *hosts, const struct serve_options *options)
{
    const struct serve_addresses *lists[] = {&options->clients, &options->metrics,
                                             &options->advertised};

    (void)snprintf(hosts, SECURITY_HOSTS_BYTES, ",localhost,127.0.0.1,");
    add_auto_host(hosts, options->cluster.members[options->self - 1].host);
    for (size_t list = 0; list < sizeof(lists) / sizeof(lists[0]); list++)
        for (size_t i = 0; i < lists[list]->count; i++)
            if (!lists[list]->list[i].is_unix)
                add_auto_host(hosts, lists[list]->list[i].host);
    assert(hosts[strlen(hosts) - 1] == ',');
    hosts[strlen(hosts) - 1] = '\0';
    return hosts + 1;
}

/* ---- users ---- */

static int read_auth_options(struct serve_options *options, const struct security_arguments *own,
                             const struct etcd_flags *etcd, char *error_text)
{
    int64_t seconds = 0, cost = 0;
    int error;

    /* As in etcd, a cost out of range is only a warning. */
    (void)etcd_flags_number_within(etcd, ETCD_FLAG_BCRYPT_COST, BCRYPT_COST_LEAST, BCRYPT_COST_MOST,
                                   &cost, error_text);
    error = etcd_flags_number_within(etcd, ETCD_FLAG_AUTH_TOKEN_TTL, 0, UINT32_MAX, &seconds,
                                     error_text);
    options->auth = (struct auth_options){.token = etcd_flags_text(etcd, ETCD_FLAG_AUTH_TOKEN),
                                          .token_seconds = (uint32_t)seconds,
                                          .bcrypt_cost = (uint32_t)cost,
                                          .common_names = options->tls.clients.client_cert_auth,
                                          .public_member_list = own->public_member_list,
                                          .audit_file = own->audit_file,
                                          .root_password_file = own->root_password_file,
                                          .user_requests_max = own->user_requests_max};
    return error;
}

int serve_security_read(struct serve_security *security, struct serve_options *options,
                        const struct security_arguments *own, const struct etcd_flags *etcd,
                        char *error_text)
{
    const struct tls_flags flags = {
        .etcd = etcd, .certs = own->certs, .data_dir = options->data_dir};
    struct serve_tls_options *tls = &options->tls;
    int error = tls_flags_read(&flags, TLS_SIDE_CLIENTS, &security->client_paths, &tls->clients,
                               error_text);

    if (error == 0)
        error = tls_flags_read(&flags, TLS_SIDE_PEERS, &security->peer_paths, &tls->peers,
                               error_text);
    if (error == 0)
        error = secure_clients(options, own, error_text);
    if (error == 0)
        error = secure_peers(options, own, etcd, error_text);
    if (error != 0)
        return error;
    tls->clients.auto_hosts = tls->peers.auto_hosts = list_auto_hosts(security->auto_hosts,
                                                                      options);
    options->header_bytes_max = own->header_bytes_max;
    options->header_count_max = own->header_count_max;
    options->request_ms = own->request_ms;
    return read_auth_options(options, own, etcd, error_text);
}

/* ---- warnings ---- */

static void warn_of_idle_flags(const struct serve_options *options, const struct etcd_flags *etcd)
{
    const struct serve_tls_options *tls = &options->tls;
    bool is_plain = !serve_tls_is_on(&tls->clients) && !serve_tls_is_on(&tls->peers);
    const struct {
        enum etcd_flag flag;
        bool is_idle;
        const char *reason;
    } flags[] = {
        {ETCD_FLAG_CIPHER_SUITES, is_plain, "TLS is off without a certificate"},
        {ETCD_FLAG_TLS_MIN_VERSION, is_plain, "TLS is off without a certificate"},
        {ETCD_FLAG_TLS_MAX_VERSION, is_plain, "TLS is off without a certificate"},
        {ETCD_FLAG_AUTO_TLS,
         tls->clients.cert_file != NULL && etcd_flags_is_on(etcd, ETCD_FLAG_AUTO_TLS, false),
         "a certificate is given"},
        {ETCD_FLAG_PEER_AUTO_TLS,
         tls->peers.cert_file != NULL && etcd_flags_is_on(etcd, ETCD_FLAG_PEER_AUTO_TLS, false),
         "a certificate is given"},
        {ETCD_FLAG_BCRYPT_COST, options->auth.bcrypt_cost == 0,
         "the cost is not from 4 to 31, so 10 applies"},
    };
    char label[ETCD_FLAG_LABEL_BYTES];

    for (size_t i = 0; i < sizeof(flags) / sizeof(flags[0]); i++)
        if (flags[i].is_idle && etcd_flags_given(etcd, flags[i].flag))
            log_warn(options->logger, "flag_without_effect", "flag=%s reason=\"%s\"",
                     etcd_flags_label(etcd, flags[i].flag, label), flags[i].reason);
}

void serve_security_warn(const struct serve_options *options, const struct etcd_flags *etcd)
{
    const struct serve_addresses *clients = &options->clients;

    warn_of_idle_flags(options, etcd);
    if (options->client_urls != NULL && strstr(options->client_urls, "https://") != NULL &&
        !any_has_tls(clients))
        log_warn(options->logger, "advertised_without_tls",
                 "advertised=%s reason=\"no client address of this member has TLS\"",
                 options->client_urls);
    if (!serve_tls_is_on(&options->tls.clients) || options->tls.clients_allow_plain)
        return;
    for (size_t i = 0; i < clients->count; i++)
        if (clients->list[i].has_plain && clients->list[i].is_unix)
            log_warn(
                options->logger, "plaintext_allowed",
                "side=client address=\"%s\" reason=\"a unix:// address admits clients without a certificate\"",
                clients->list[i].host);
        else if (clients->list[i].has_plain)
            log_warn(
                options->logger, "plaintext_allowed",
                "side=client address=%s:%u reason=\"an http:// address admits clients without TLS and without a certificate\"",
                clients->list[i].host, (unsigned)clients->list[i].port);
}
