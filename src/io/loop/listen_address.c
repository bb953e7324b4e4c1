/* SPDX-License-Identifier: MIT */
/* listen_address.c -- see listen_address.h. */
#include "listen_address.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

#include "address_list.h"
#include "fork_guard.h"
#include "os.h"

/* Finds the addresses to listen on, to be tried in turn. */
static int find_all(const char *host, uint16_t port, struct address_list *ret_addresses)
{
    struct address_list second;

    if (host == NULL) {
        (void)address_list_parse(ret_addresses, "::", port);
        (void)address_list_parse(&second, "0.0.0.0", port);
        ret_addresses->list[ret_addresses->count++] = second.list[0];
        return 0;
    }
    if (address_list_parse(ret_addresses, host, port))
        return 0;
    return address_list_look_up(ret_addresses, host, port);
}

/* Returns true if this machine has the address, which it tests by binding a temporary socket.
 * The real listener cannot be used for the test, because libuv fixes its socket to IPv4 or IPv6
 * at the first bind. */
static bool is_ours(const struct sockaddr_storage *address)
{
    socklen_t size = address->ss_family == AF_INET6 ? sizeof(struct sockaddr_in6)
                                                    : sizeof(struct sockaddr_in);
    int fd = os_socket(address->ss_family, SOCK_STREAM, true);
    bool ours;

    if (fd < 0)
        return false;
    ours = bind(fd, (const struct sockaddr *)address, size) == 0 || errno == EADDRINUSE;
    (void)close(fd);
    return ours;
}

int listen_address_choose(const struct address_list *addresses, char *ret_numeric)
{
    for (uint32_t i = 0; i < addresses->count; i++)
        if (is_ours(&addresses->list[i]))
            return uv_ip_name((const struct sockaddr *)&addresses->list[i], ret_numeric,
                              ADDRESS_TEXT_BYTES);
    return UV_EADDRNOTAVAIL;
}

int listen_address_find(const char *host, uint16_t port, struct sockaddr_storage *ret_address)
{
    struct address_list addresses;
    int error = find_all(host, port, &addresses);
    uint32_t i = 0;

    if (error != 0)
        return error;
    assert(addresses.count > 0);
    while (i + 1 < addresses.count && !is_ours(&addresses.list[i]))
        i++;
    *ret_address = addresses.list[i];
    return 0;
}

int listen_address_find_own(const char *host, uint16_t port, char *ret_numeric)
{
    struct address_list addresses;
    int error = find_all(host, port, &addresses);

    return error != 0 ? error : listen_address_choose(&addresses, ret_numeric);
}

static uint16_t listen_port_of(const struct sockaddr_storage *address)
{
    return ntohs(address->ss_family == AF_INET6 ? ((const struct sockaddr_in6 *)address)->sin6_port
                                                : ((const struct sockaddr_in *)address)->sin_port);
}

static bool listen_is_wildcard(const struct sockaddr_storage *address)
{
    if (address->ss_family == AF_INET)
        return ((const struct sockaddr_in *)address)->sin_addr.s_addr == htonl(INADDR_ANY);
    return IN6_IS_ADDR_UNSPECIFIED(&((const struct sockaddr_in6 *)address)->sin6_addr);
}

/* Tests whether one socket can be bound to this port for both IPv4 and IPv6, as libuv would do it.
 * Returns 0 or an errno. */
static int listen_try_both(uint16_t port)
{
    struct sockaddr_in6 all = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    int fd = os_socket(AF_INET6, SOCK_STREAM, true);
    int on = 1, off = 0, error = 0;

    if (fd < 0)
        return errno;
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) != 0 ||
        setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off)) != 0 ||
        bind(fd, (const struct sockaddr *)&all, sizeof(all)) != 0)
        error = errno;
    (void)close(fd);
    return error;
}

static void listen_choose_family(struct sockaddr_storage *wildcard)
{
    uint16_t port = listen_port_of(wildcard);
    int error = listen_try_both(port);

    if (error == 0)
        (void)uv_ip6_addr("::", port, (struct sockaddr_in6 *)wildcard);
    else if (error == EAFNOSUPPORT)
        (void)uv_ip4_addr("0.0.0.0", port, (struct sockaddr_in *)wildcard);
}

int listen_address_open(uv_tcp_t *listener, const struct sockaddr_storage *address, int backlog,
                        uv_connection_cb on_connection, uint16_t *ret_port)
{
    struct sockaddr_storage bound = *address;
    int size = sizeof(bound), error;

    assert(address->ss_family == AF_INET || address->ss_family == AF_INET6);
    if (listen_is_wildcard(&bound))
        listen_choose_family(&bound);
    error = uv_tcp_bind(listener, (const struct sockaddr *)&bound, 0);
    fork_guard_add_socket(listener);
    if (error == 0)
        error = uv_listen((uv_stream_t *)listener, backlog, on_connection);
    if (error == 0)
        error = uv_tcp_getsockname(listener, (struct sockaddr *)&bound, &size);
    if (error == 0)
        *ret_port = listen_port_of(&bound);
    return error;
}

bool listen_address_is_loopback(const char *host)
{
    struct in_addr four;
    struct in6_addr six;

    return strcasecmp(host, "localhost") == 0 ||
           (inet_pton(AF_INET, host, &four) == 1 && (ntohl(four.s_addr) >> 24) == 127) ||
           (inet_pton(AF_INET6, host, &six) == 1 && IN6_IS_ADDR_LOOPBACK(&six));
}
