/* SPDX-License-Identifier: MIT */
/* serve_listen.c -- opens a member's client ports, and formats their addresses; see
 * serve_listen.h. */
#include "serve_listen.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "host_port.h"
#include "listen_address.h"

/* The type of etcd_front_listen() and etcd_front_listen_metrics(). */
typedef int listen_function(struct etcd_front *front, const char *host, uint16_t port,
                            const struct tls_policy *tls, uint16_t *ret_port);

static int listen_on_path(struct etcd_front *front, const char *path, const struct tls_policy *tls,
                          listen_function *listen_at, uint16_t *ret_port, char *error_text)
{
    char with_slash[CLUSTER_HOST_BYTES + 2];
    int error;

    (void)snprintf(with_slash, sizeof(with_slash), "%s%s", strchr(path, '/') == NULL ? "./" : "",
                   path);
    error = listen_at(front, with_slash, 0, tls, ret_port);
    if (error == 0)
        return 0;
    return sentence_fail(error_text, DECREE_IO,
                         "cannot listen for clients on the unix socket '%s': %s", path,
                         uv_strerror(error));
}

static int listen_on(struct etcd_front *front, const struct serve_address *address,
                     struct tls_context *tls, listen_function *listen_at, uint16_t *ret_port,
                     char *error_text)
{
    const struct tls_policy policy = {.context = tls, .allows_plain = address->has_plain};
    int error;

    assert(address->has_tls ? tls != NULL : address->has_plain);
    if (address->is_unix)
        return listen_on_path(front, address->host, address->has_tls ? &policy : NULL, listen_at,
                              ret_port, error_text);
    error = listen_at(front, address->host, address->port, address->has_tls ? &policy : NULL,
                      ret_port);
    if (error == 0)
        return 0;
    return sentence_fail(error_text, DECREE_IO, "cannot listen for clients on %s:%u: %s",
                         address->host, (unsigned)address->port, uv_strerror(error));
}

static bool is_everywhere(const char *host)
{
    return strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0;
}

static int listen_on_all(struct etcd_front *front, const struct serve_addresses *addresses,
                         struct tls_context *tls, listen_function *listen_at, uint16_t *ret_ports,
                         char *error_text)
{
    int error = 0;

    assert(addresses->count <= SERVE_ADDRESSES_MAX);
    for (size_t i = 0; i < addresses->count && error == 0; i++)
        error = listen_on(front, &addresses->list[i], tls, listen_at, &ret_ports[i], error_text);
    return error;
}

int serve_listen(struct etcd_front *front, const struct serve_options *options,
                 struct tls_context *tls, uint16_t ret_ports[SERVE_ADDRESSES_MAX], char *error_text)
{
    uint16_t metrics_ports[SERVE_ADDRESSES_MAX];
    int error;

    assert(options->clients.count > 0);
    error = listen_on_all(front, &options->clients, tls, etcd_front_listen, ret_ports, error_text);
    if (error != 0)
        return error;
    return listen_on_all(front, &options->metrics, tls, etcd_front_listen_metrics, metrics_ports,
                         error_text);
}

void serve_listen_watch(struct listen_watch **watches, uv_loop_t *loop,
                        const struct serve_options *options)
{
    for (size_t i = 0; i < options->clients.count; i++) {
        const struct serve_address *address = &options->clients.list[i];
        struct address_list own;

        if (!address->is_unix && listen_address_find(address->host, 0, &own) == 0)
            listen_watch_add(watches, loop, address->host, &own, options->logger);
    }
}

uint32_t serve_more_peers(const struct serve_options *options,
                          struct peer_address ret_addresses[SERVE_ADDRESSES_MAX])
{
    _Static_assert(SERVE_ADDRESSES_MAX <= PEER_LISTENERS_MAX, "a transport takes all");
    for (size_t i = 0; i < options->more_peers.count; i++) {
        const struct serve_address *address = &options->more_peers.list[i];

        ret_addresses[i] = (struct peer_address){
            .host = address->host, .port = address->port, .is_https = !address->has_plain};
    }
    return (uint32_t)options->more_peers.count;
}

/* Unless client URLs are configured, a member publishes the addresses that it listens on.
 * Instead of a wildcard address, it publishes the host at which the other members reach it. */
void serve_client_urls(const struct serve_options *options, const uint16_t *ports, char *urls)
{
    const struct cluster_member *self = &options->cluster.members[options->self - 1];
    struct serve_addresses addresses = options->clients;

    if (options->client_urls != NULL) {
        assert(strlen(options->client_urls) < SERVE_URLS_BYTES);
        snprintf(urls, SERVE_URLS_BYTES, "%s", options->client_urls);
        return;
    }
    for (size_t i = 0; i < addresses.count; i++) {
        struct serve_address *address = &addresses.list[i];

        if (is_everywhere(address->host))
            memcpy(address->host, self->host, sizeof(address->host));
        address->port = ports[i];
    }
    serve_urls_print(&addresses, urls);
}

static void append_url(char *urls, const char *scheme, const struct serve_address *address)
{
    size_t size = strlen(urls);

    if (size > 0)
        urls[size++] = ',';
    if (address->is_unix)
        size += (size_t)snprintf(urls + size, SERVE_URLS_BYTES - size, "%s%s", scheme,
                                 address->host);
    else
        size += host_port_write(urls + size, SERVE_URLS_BYTES - size, scheme, address->host,
                                address->port);
    assert(size < SERVE_URLS_BYTES);
}

void serve_urls_print(const struct serve_addresses *addresses, char *urls)
{
    urls[0] = '\0';
    for (size_t i = 0; i < addresses->count; i++) {
        if (addresses->list[i].has_tls)
            append_url(urls, addresses->list[i].is_unix ? "unixs://" : "https://",
                       &addresses->list[i]);
        if (addresses->list[i].has_plain)
            append_url(urls, addresses->list[i].is_unix ? "unix://" : "http://",
                       &addresses->list[i]);
    }
}
