/* SPDX-License-Identifier: MIT */
/* serve_security.c -- decides on TLS for each address of a member; see serve_security.h. */
#include "serve_security.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "data_folder.h"
#include "directory.h"
#include "folder_layout.h"
#include "listen_address.h"
#include "open_ports.h"

/* ---- addresses ---- */

static bool any_has_tls(const struct serve_addresses *addresses)
{
    for (size_t i = 0; i < addresses->count; i++)
        if (addresses->list[i].has_tls)
            return true;
    return false;
}

static int secure_clients(struct serve_options *options, char *error_text)
{
    bool is_on = serve_tls_is_on(&options->tls.clients);

    if (!is_on && any_has_tls(&options->clients))
        return tls_flags_fail_without_certificate(
            TLS_SIDE_CLIENTS,
            "https:// in --listen, --listen-client-urls or --listen-client-http-urls", error_text);
    if (!is_on && any_has_tls(&options->metrics))
        return tls_flags_fail_without_certificate(TLS_SIDE_CLIENTS,
                                                  "https:// in --listen-metrics-urls", error_text);
    options->tls.clients_allow_plain = is_on && options->settings.clients_allow_plain;
    for (size_t i = 0; i < options->clients.count; i++) {
        struct serve_address *address = &options->clients.list[i];

        if (options->settings.clients_allow_plain || address->is_bare) {
            address->has_tls = is_on;
            address->has_plain |= !is_on || options->settings.clients_allow_plain;
        }
    }
    return 0;
}

static int secure_peers(struct serve_options *options, const struct serve_flags *flags,
                        char *error_text)
{
    static const unsigned urls[] = {FLAG(SETTING(listen_peer_urls), FLAG_ETCD),
                                    FLAG(SETTING(advertise_peer_urls), FLAG_ETCD),
                                    FLAG(SETTING(cluster), FLAG_ETCD)};
    char what[2 * FLAG_LABEL_BYTES];

    if (serve_tls_is_on(&options->tls.peers)) {
        options->tls.peers_allow_plain = options->settings.peers_allow_plain ||
                                         (options->peers.count > 0 &&
                                          options->peers.list[0].has_plain);
        return 0;
    }
    for (uint32_t i = 0; options->settings.srv_domain != NULL && i < options->cluster.count; i++)
        if (options->cluster.members[i].is_https)
            return tls_flags_fail_without_certificate(
                TLS_SIDE_PEERS, "an SRV record of _etcd-server-ssl", error_text);
    for (size_t i = 0; i < sizeof(urls) / sizeof(urls[0]); i++) {
        if (!flag_is_given(flags, urls[i]) ||
            strcasestr(flags->values[urls[i]], "https://") == NULL)
            continue;
        (void)snprintf(what, sizeof(what), "https:// in %s", flag_label(flags, urls[i]).text);
        return tls_flags_fail_without_certificate(TLS_SIDE_PEERS, what, error_text);
    }
    return 0;
}

/* Returns true if the member is the only one, and its peer addresses are on loopback. It checks
 * the data folder as well as the flags, because the folder may record members or an address that
 * the flags lack. */
static bool is_alone_on_loopback(const struct serve_options *options)
{
    struct folder_members known;

    for (size_t i = 0; i < options->more_peers.count; i++)
        if (!listen_address_is_loopback(options->more_peers.list[i].host))
            return false;
    if (options->cluster.count > 1 || !listen_address_is_loopback(options->cluster.members[0].host))
        return false;
    return !data_folder_read_members(options->data_dir, &known) ||
           (known.cluster.count == 1 &&
            (known.cluster.members[0].port == 0 ||
             listen_address_is_loopback(known.cluster.members[0].host)));
}

/* Returns true if the member is the only one. Such a member may start with an expired peer
 * certificate, because no peer needs it. Its peer port still demands TLS. */
static bool is_alone(const struct serve_options *options)
{
    struct folder_members known;

    if (data_folder_read_members(options->data_dir, &known) && known.have_identity)
        return known.cluster.count == 1;
    return !options->join && options->replicas.count == 0 && options->cluster.count == 1;
}

/* Decides, for the client ports and for the peer ports, whether the member may start although
 * their TLS files are unusable. That is allowed only if it exposes nothing new: all listening
 * addresses of that side have http://, and so accept plaintext anyway.
 *
 * If no listening address for peers is given, the peer port would normally demand TLS. It may
 * then start without TLS only if the member is alone and on loopback.
 */
static void find_spare_sides(struct serve_options *options, const struct serve_flags *flags)
{
    const struct settings *given = &options->settings;
    bool peers_have_tls = any_has_tls(&options->peers) || any_has_tls(&options->more_peers);

    if (given->certs != NULL)
        return;
    options->tls.clients_are_spare = !any_has_tls(&options->clients) &&
                                     !any_has_tls(&options->metrics) && options->log_host == NULL;
    for (uint32_t i = 0; i < options->cluster.count; i++)
        peers_have_tls = peers_have_tls || options->cluster.members[i].is_https ||
                         strstr(options->cluster.members[i].more_urls, "https://") != NULL;
    options->tls.peers_are_spare = serve_tls_is_on(&options->tls.peers) && !peers_have_tls &&
                                   !given->peers_allow_plain &&
                                   (options->peers.count > 0 ||
                                    (is_alone_on_loopback(options) &&
                                     !setting_has_own(flags, SETTING(cluster)) &&
                                     (flags->as_etcd || given->advertise_peer_urls != NULL)));
}

/* Without --listen-peer-urls, the member listens on its address in the list of members, which the
 * data folder may record differently from the flags. */
static int check_open_ports(struct serve_options *options, char *error_text)
{
    const struct serve_tls_options *tls = &options->tls;
    struct open_side clients = {.is_allowed = options->settings.clients_allow_plain};
    struct open_side peers = {.is_allowed = options->settings.peers_allow_plain};
    bool peers_take_plain = !serve_tls_is_on(&tls->peers) || tls->peers_allow_plain;
    struct folder_members known;
    int error;

    for (size_t i = 0; i < options->clients.count; i++)
        if (!options->clients.list[i].is_unix)
            open_side_add(&clients, options->clients.list[i].host,
                          options->clients.list[i].has_plain);
    if (options->log_host != NULL)
        open_side_add(&clients, options->log_host, !serve_tls_is_on(&tls->clients));
    for (size_t i = 0; i < options->more_peers.count; i++)
        open_side_add(&peers, options->more_peers.list[i].host,
                      peers_take_plain && options->more_peers.list[i].has_plain);
    if (options->peers.count > 0) {
        open_side_add(&peers, options->peers.list[0].host, peers_take_plain);
    } else {
        open_side_add(&peers, options->cluster.members[options->self - 1].host, peers_take_plain);
        if (data_folder_read_members(options->data_dir, &known) && known.self != 0 &&
            known.cluster.members[known.self - 1].port != 0)
            open_side_add(&peers, known.cluster.members[known.self - 1].host, peers_take_plain);
    }
    options->has_exposed_peer_port = open_side_is_exposed(&peers);
    options->has_open_peer_port = open_ports_admit_any_peer(tls, &peers);
    error = !serve_tls_is_on(&tls->clients) && !serve_tls_is_on(&tls->peers) &&
                    data_folder_has_file(options->data_dir, HAD_TLS_NAME)
                ? open_ports_check_after_tls(&clients, &peers, options->data_dir, error_text)
                : open_ports_check(tls, &clients, &peers, error_text);
    return error == 0 && options->has_open_peer_port &&
                   data_folder_has_file(options->data_dir, HAD_USERS_NAME)
               ? open_ports_refuse_beside_users(false, error_text)
               : error;
}

/* Appends a host, unless it is a wildcard or listed already. `hosts` has a comma before and after
 * each entry. */
static void add_auto_host(char *hosts, const char *host)
{
    char entry[CLUSTER_HOST_BYTES + 2];
    size_t size = strlen(hosts);

    (void)snprintf(entry, sizeof(entry), ",%s,", host);
    if (strstr(hosts, entry) == NULL && strstr(",0.0.0.0,::,", entry) == NULL)
        (void)snprintf(hosts + size, SECURITY_HOSTS_BYTES - size, "%s", entry + 1);
}

/* Lists the host names of this member, for self-signed certificates. */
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

int serve_security_read(struct serve_security *security, struct serve_options *options,
                        const struct serve_flags *flags, char *error_text)
{
    const struct tls_flags sides = {
        .given = flags, .settings = &options->settings, .data_dir = security->fixtures_dir};
    struct serve_tls_options *tls = &options->tls;
    int error = tls_flags_read(&sides, TLS_SIDE_CLIENTS, &security->client_paths, &tls->clients,
                               error_text);

    if (error == 0)
        error = tls_flags_read(&sides, TLS_SIDE_PEERS, &security->peer_paths, &tls->peers,
                               error_text);
    if (error == 0)
        error = secure_clients(options, error_text);
    if (error == 0)
        error = secure_peers(options, flags, error_text);
    if (error == 0)
        error = check_open_ports(options, error_text);
    if (error != 0)
        return error;
    find_spare_sides(options, flags);
    tls->peers.opens_expired = serve_tls_is_on(&tls->peers) && !tls->peers_are_spare &&
                               is_alone(options);
    /* Without a CA file, a peer's certificate must name the domain of --discovery-srv, as in
     * etcd. A certificate for the peer's host name would prove nothing: that name came from DNS,
     * and anybody can get a public CA's certificate for a host of their own. */
    if (tls->peers.ca_file == NULL)
        tls->peers.server_name = security->discovered_domain;
    tls->clients.auto_hosts = tls->peers.auto_hosts = list_auto_hosts(security->auto_hosts,
                                                                      options);
    options->settings.cert_auth = tls->clients.client_cert_auth; /* --certs implies it */
    return 0;
}

void serve_security_record(const struct serve_options *options)
{
    static const char text[] =
        "While this file exists, the member opens no port to other machines without TLS.\n";
    struct store_error failure = {};
    const struct directory directory = {fs_system(), options->data_dir, &failure};

    /* A full disk must not stop the start. The next start tries again. */
    if ((serve_tls_is_on(&options->tls.clients) || serve_tls_is_on(&options->tls.peers)) &&
        !data_folder_has_file(options->data_dir, HAD_TLS_NAME))
        (void)directory_replace(&directory, HAD_TLS_NAME, text, strlen(text));
}

/* A member with an open port that has data already goes on: its users are of release 0.6.0 or of etcd, and
 * all members of its cluster would end at once. */
int serve_security_on_auth(const struct serve_options *options, bool is_open, bool is_joining,
                           char *error_text)
{
    static const char text[] =
        "While this file exists, the member's peer port needs TLS, loopback or --peer-allow-plaintext.\n";
    struct store_error failure = {};
    const struct directory directory = {fs_system(), options->data_dir, &failure};
    bool had_users = data_folder_has_file(options->data_dir, HAD_USERS_NAME);

    if (is_open && !is_joining && !had_users)
        return 0;
    if (!had_users)
        (void)directory_replace(&directory, HAD_USERS_NAME, text, strlen(text));
    return is_open ? open_ports_refuse_beside_users(!options->has_open_peer_port, error_text) : 0;
}

/* ---- warnings ---- */

static void warn_of_idle_flags(const struct serve_options *options, const struct serve_flags *flags)
{
    const struct serve_tls_options *tls = &options->tls;
    bool is_plain = !serve_tls_is_on(&tls->clients) && !serve_tls_is_on(&tls->peers);
    char unused[SENTENCE_BYTES];
    const struct {
        enum setting setting;
        bool is_idle;
        const char *reason;
    } cases[] = {
        {SETTING(cipher_suites), is_plain, "TLS is off without a certificate"},
        {SETTING(tls_version_min), is_plain, "TLS is off without a certificate"},
        {SETTING(tls_version_max), is_plain, "TLS is off without a certificate"},
        {SETTING(auto_tls), tls->clients.cert_file != NULL && options->settings.auto_tls,
         "a certificate is given"},
        {SETTING(peer_auto_tls), tls->peers.cert_file != NULL && options->settings.peer_auto_tls,
         "a certificate is given"},
        {SETTING(bcrypt_cost), setting_check(flags, SETTING(bcrypt_cost), unused) != 0,
         "the cost is not from 4 to 31, so 10 applies"},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        if (cases[i].is_idle && setting_text(flags, cases[i].setting) != NULL)
            log_warn(options->logger, "flag_without_effect", "flag=%s reason=\"%s\"",
                     setting_label(flags, cases[i].setting).text, cases[i].reason);
}

void serve_security_warn(const struct serve_options *options, const struct serve_flags *flags)
{
    const struct serve_addresses *clients = &options->clients;

    warn_of_idle_flags(options, flags);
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
