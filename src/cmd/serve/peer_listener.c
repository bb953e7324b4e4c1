/* SPDX-License-Identifier: MIT */
/* peer_listener.c -- see peer_listener.h. */
#include "peer_listener.h"

#include <netdb.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "data_folder.h"

static int listener_rank(const struct serve_address *address, const struct cluster_member *self)
{
    const char *host = address->host;
    bool is_loopback = strcmp(host, "127.0.0.1") == 0 || strcmp(host, "::1") == 0 ||
                       strcmp(host, "localhost") == 0;

    if (address->port == self->port && strcmp(host, self->host) == 0)
        return 4;
    return (is_loopback ? 0 : 2) + (address->port == self->port ? 1 : 0);
}

void peer_listener_choose(struct serve_addresses *addresses, const struct cluster_member *self)
{
    size_t count = 0;
    int best = 0;

    for (size_t i = 0; i < addresses->count; i++) {
        int rank = listener_rank(&addresses->list[i], self);

        if (rank > best) {
            best = rank;
            count = 0;
        }
        if (rank == best)
            addresses->list[count++] = addresses->list[i];
    }
    addresses->count = count;
}

static bool listener_can_bind(const char *host)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *list;
    bool can_bind = false;

    if (getaddrinfo(host, NULL, &hints, &list) != 0)
        return false;
    for (const struct addrinfo *at = list; at != NULL && !can_bind; at = at->ai_next) {
        int probe = socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

        if (probe < 0)
            continue;
        can_bind = bind(probe, at->ai_addr, at->ai_addrlen) == 0;
        (void)close(probe);
    }
    freeaddrinfo(list);
    return can_bind;
}

void peer_listener_fall_back(struct serve_settings *settings)
{
    struct serve_options *options = &settings->options;
    const struct cluster_member *self = &options->cluster.members[options->self - 1];
    struct folder_members known;

    if (options->peers.count > 0 || options->cluster.count > 1 || listener_can_bind(self->host) ||
        (data_folder_read_members(options->data_dir, &known) && known.cluster.count > 1))
        return;
    options->peers.list[options->peers.count++] = (struct serve_address){.host = "127.0.0.1",
                                                                         .port = self->port};
    settings->adjustments[ETCD_FLAG_LISTEN_PEER_URLS] =
        "this machine lacks the advertised address, so the member listens on 127.0.0.1; set the flag before adding members";
}
