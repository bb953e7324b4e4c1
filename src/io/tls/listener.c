/* SPDX-License-Identifier: MIT */
/* listener.c -- see listener.h. */
#include "listener.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fork_guard.h"
#include "listen_address.h"
#include "listen_path.h"

/* A port that is free on a name's first address may be taken on its next. */
#define FREE_PORT_TRIES 8u

struct listener_address {
    struct list_link link;
    struct sockaddr_storage address;
    struct tls_policy tls;
    uint32_t addition;
};

struct listener_socket {
    uv_tcp_t tcp;
    struct listener *listener;
    struct list_link link, waiting_link;
    struct sockaddr_storage address; /* all zero for a unix socket */
    uint32_t addition;
    struct tls_policy path_tls;
    char path[LISTEN_PATH_BYTES]; /* of a unix socket, or empty */
};

#define address_at(at) list_owner(at, struct listener_address, link)
#define socket_at(at) list_owner(at, struct listener_socket, link)

/* ---- sockets ---- */

static void listener_socket_on_connection(uv_stream_t *stream, int status)
{
    struct listener_socket *socket = stream->data;
    struct listener *listener = socket->listener;

    if (status == 0)
        list_append(&listener->waiting, &socket->waiting_link);
    listener->called(listener->part->context, status);
}

static void listener_socket_on_closed(uv_handle_t *handle)
{
    struct listener_socket *socket = handle->data;
    struct loop_part *part = socket->listener->part;

    free(socket);
    loop_part_let_go(part);
}

static struct listener_socket *listener_socket_new(struct listener *listener)
{
    struct listener_socket *socket = calloc(1, sizeof(*socket));

    if (socket == nullptr)
        return nullptr;
    (void)uv_tcp_init(listener->part->timer.loop, &socket->tcp);
    socket->tcp.data = socket;
    socket->listener = listener;
    socket->addition = listener->additions;
    list_init(&socket->link);
    list_init(&socket->waiting_link);
    list_append(&listener->sockets, &socket->link);
    loop_part_hold(listener->part);
    return socket;
}

static void listener_socket_close(struct listener_socket *socket)
{
    if (socket->path[0] != '\0')
        (void)unlink(socket->path);
    list_remove(&socket->link);
    list_remove(&socket->waiting_link);
    uv_close((uv_handle_t *)&socket->tcp, listener_socket_on_closed);
}

/* Makes sure that a socket takes the connections to this address. If its port is 0, it gets the port that was picked. */
static int listener_cover(struct listener *listener, struct sockaddr_storage *address)
{
    struct listener_socket *socket;
    int error;

    for (struct list_link *at = listener->sockets.next; at != &listener->sockets; at = at->next)
        if (listen_address_covers(&socket_at(at)->address, address))
            return 0;
    socket = listener_socket_new(listener);
    if (socket == nullptr)
        return UV_ENOMEM;
    error = listen_address_open(&socket->tcp, address, listener->backlog,
                                listener_socket_on_connection, &socket->address);
    if (error == 0)
        listen_address_set_port(address, listen_address_port(&socket->address));
    else
        listener_socket_close(socket);
    return error;
}

static int listener_cover_all(struct listener *listener)
{
    int error = 0;

    for (struct list_link *at = listener->addresses.next; at != &listener->addresses && error == 0;
         at = at->next)
        error = listener_cover(listener, &address_at(at)->address);
    return error;
}

/* ---- adding addresses ---- */

static void listener_make_way(struct listener *listener, uint16_t port)
{
    for (struct list_link *at = listener->sockets.next, *next; at != &listener->sockets;
         at = next) {
        const struct sockaddr_storage *address = &socket_at(at)->address;

        next = at->next;
        if (listen_address_port(address) == port && !listen_address_is_wildcard(address))
            listener_socket_close(socket_at(at));
    }
}

static int listener_add_address(struct listener *listener, const struct sockaddr_storage *address,
                                struct tls_policy tls, uint16_t *port)
{
    struct listener_address *added = malloc(sizeof(*added));
    int error;

    if (added == nullptr)
        return UV_ENOMEM;
    *added = (struct listener_address){
        .address = *address, .tls = tls, .addition = listener->additions};
    list_init(&added->link);
    list_append(&listener->addresses, &added->link);
    listen_address_set_port(&added->address, *port);
    if (*port != 0 && listen_address_is_wildcard(address))
        listener_make_way(listener, *port);
    error = listener_cover(listener, &added->address);
    *port = listen_address_port(&added->address);
    return error;
}

/* Takes back the calls of listener_add() from this one on. */
static void listener_remove_since(struct listener *listener, uint32_t addition)
{
    for (struct list_link *at = listener->addresses.next, *next; at != &listener->addresses;
         at = next) {
        next = at->next;
        if (address_at(at)->addition >= addition) {
            list_remove(at);
            free(address_at(at));
        }
    }
    while (!list_alone(&listener->sockets) &&
           socket_at(listener->sockets.previous)->addition >= addition)
        listener_socket_close(socket_at(listener->sockets.previous));
}

static int listener_add_all(struct listener *listener, const struct address_list *own,
                            uint16_t port, struct tls_policy tls, uint16_t *ret_port)
{
    int error = 0;

    for (uint32_t i = 0; i < own->count && error == 0; i++)
        error = listener_add_address(listener, &own->list[i], tls, &port);
    /* An address that has made way for a wildcard needs its socket again if the wildcard has only IPv4, or has failed. */
    if (error == 0)
        error = listener_cover_all(listener);
    if (error != 0) {
        listener_remove_since(listener, listener->additions);
        (void)listener_cover_all(listener);
        return error;
    }
    *ret_port = port;
    return 0;
}

static int listener_add_path(struct listener *listener, const char *path, struct tls_policy tls,
                             uint16_t *ret_port)
{
    struct listener_socket *socket = listener_socket_new(listener);
    int error;

    if (socket == nullptr)
        return UV_ENOMEM;
    socket->path_tls = tls;
    error = listen_path_bind(&socket->tcp, path);
    if (error == 0) {
        fork_guard_add_socket(&socket->tcp);
        assert(strlen(path) < sizeof(socket->path));
        memcpy(socket->path, path, strlen(path) + 1);
        error = uv_listen((uv_stream_t *)&socket->tcp, listener->backlog,
                          listener_socket_on_connection);
    }
    if (error == 0)
        *ret_port = 0;
    else
        listener_socket_close(socket);
    return error;
}

int listener_add(struct listener *listener, const char *host, uint16_t port,
                 const struct tls_policy *tls, uint16_t *ret_port)
{
    struct tls_policy policy = tls != nullptr ? *tls : (struct tls_policy){};
    struct address_list own;
    unsigned tries = port == 0 ? FREE_PORT_TRIES : 1;
    int error;

    listener->additions++;
    if (host != nullptr && strchr(host, '/') != nullptr)
        return listener_add_path(listener, host, policy, ret_port);
    error = listen_address_find(host, port, &own);
    if (error != 0)
        return error;
    do
        error = listener_add_all(listener, &own, port, policy, ret_port);
    while (error == UV_EADDRINUSE && --tries > 0);
    return error;
}

/* ---- accepting ---- */

/* Ranks how closely an address that was added names the one that a connection has dialled. 0 means not at all. */
static unsigned listener_closeness(const struct sockaddr_storage *bound,
                                   const struct sockaddr_storage *dialled)
{
    if (!listen_address_is_wildcard(bound))
        return listen_address_covers(bound, dialled) ? 3 : 0;
    if (listen_address_port(bound) != listen_address_port(dialled))
        return 0;
    return bound->ss_family == dialled->ss_family ? 2 : 1;
}

/* Returns the policy of the closest address. One that was added twice, as under two names, has what either has. */
static struct tls_policy listener_policy(const struct listener *listener,
                                         const struct sockaddr_storage *dialled)
{
    struct tls_policy policy = {};
    unsigned best = 0;

    for (struct list_link *at = listener->addresses.next; at != &listener->addresses;
         at = at->next) {
        const struct listener_address *added = address_at(at);
        unsigned closeness = listener_closeness(&added->address, dialled);

        if (closeness == 0 || closeness < best)
            continue;
        if (closeness > best)
            policy = (struct tls_policy){};
        best = closeness;
        if (added->tls.context != nullptr)
            policy.context = added->tls.context;
        policy.allows_plain |= added->tls.context == nullptr || added->tls.allows_plain;
    }
    assert(best > 0);
    return policy;
}

bool listener_has_waiting(const struct listener *listener)
{
    return !list_alone(&listener->waiting);
}

int listener_accept(struct listener *listener, uv_tcp_t *connection, struct tls_policy *ret_tls)
{
    struct listener_socket *socket = list_owner(listener->waiting.next, struct listener_socket,
                                                waiting_link);
    struct sockaddr_storage dialled = socket->address;
    int error;

    assert(listener_has_waiting(listener));
    list_remove(&socket->waiting_link);
    error = uv_accept((uv_stream_t *)&socket->tcp, (uv_stream_t *)connection);
    if (error == 0 && listen_address_is_wildcard(&dialled))
        error = address_get_own(connection, &dialled);
    if (error != 0)
        return error;
    /* A firewall's transparent proxy can deliver a connection that was dialled to another port. */
    listen_address_set_port(&dialled, listen_address_port(&socket->address));
    *ret_tls = socket->path[0] != '\0' ? socket->path_tls : listener_policy(listener, &dialled);
    return 0;
}

/* ---- opening and closing ---- */

void listener_init(struct listener *listener, struct loop_part *part, int backlog,
                   listener_called *called)
{
    *listener = (struct listener){.part = part, .backlog = backlog, .called = called};
    list_init(&listener->addresses);
    list_init(&listener->sockets);
    list_init(&listener->waiting);
}

void listener_close(struct listener *listener)
{
    listener_remove_since(listener, 0);
}
