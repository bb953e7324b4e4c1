/* SPDX-License-Identifier: MIT */
/* serve_warnings.c -- warns if a member's TLS does not fit its addresses or its users; see
 * serve_warnings.h. */
#include "serve_warnings.h"

#include <string.h>

#include "tls_fitness.h"

static bool is_new_tls_host(const struct serve_addresses *addresses, size_t index)
{
    for (size_t i = 0; i < index; i++)
        if (addresses->list[i].has_tls &&
            strcmp(addresses->list[i].host, addresses->list[index].host) == 0)
            return false;
    return addresses->list[index].has_tls && !addresses->list[index].is_unix;
}

void serve_warn_of_hosts(const struct serve_options *options, const struct serve_tls *tls)
{
    const struct serve_addresses *clients = options->advertised.count > 0 ? &options->advertised
                                                                          : &options->clients;

    for (size_t i = 0; tls->clients.context != NULL && i < clients->count; i++)
        if (is_new_tls_host(clients, i))
            tls_fitness_check_host(tls->clients.context, clients->list[i].host);
    if (tls->peers.context != NULL)
        tls_fitness_check_host(tls->peers.context,
                               options->tls.peers.server_name != NULL
                                   ? options->tls.peers.server_name
                                   : options->cluster.members[options->self - 1].host);
}

void serve_warn_of_plain_auth(const struct serve_options *options)
{
    bool clients = false, peers = !serve_tls_is_on(&options->tls.peers);

    for (size_t i = 0; i < options->clients.count; i++)
        clients = clients || !options->clients.list[i].has_tls;
    if (clients || peers)
        log_warn(
            options->logger, "auth_without_tls",
            "side=%s%s%s reason=\"authentication is on, but a port without TLS exposes credentials and data\" "
            "hint=\"start with --certs or the flags for TLS, and without http:// addresses\"",
            clients ? "client" : "", clients && peers ? "," : "", peers ? "peer" : "");
}
