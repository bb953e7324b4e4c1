/* SPDX-License-Identifier: MIT */
/* listen_address.c -- see listen_address.h. */
#include "listen_address.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

#include "fork_guard.h"
#include "os.h"

static const struct sockaddr_in *as_ipv4(const struct sockaddr_storage *address)
{
    return (const struct sockaddr_in *)address;
}

static const struct sockaddr_in6 *as_ipv6(const struct sockaddr_storage *address)
{
    return (const struct sockaddr_in6 *)address;
}

static socklen_t listen_address_size(const struct sockaddr_storage *address)
{
    return address->ss_family == AF_INET6 ? sizeof(struct sockaddr_in6)
                                          : sizeof(struct sockaddr_in);
}

uint16_t listen_address_port(const struct sockaddr_storage *address)
{
    if (address->ss_family == AF_INET6)
        return ntohs(as_ipv6(address)->sin6_port);
    return address->ss_family == AF_INET ? ntohs(as_ipv4(address)->sin_port) : 0;
}

void listen_address_set_port(struct sockaddr_storage *address, uint16_t port)
{
    if (address->ss_family == AF_INET6)
        ((struct sockaddr_in6 *)address)->sin6_port = htons(port);
    else if (address->ss_family == AF_INET)
        ((struct sockaddr_in *)address)->sin_port = htons(port);
}

bool listen_address_is_wildcard(const struct sockaddr_storage *address)
{
    if (address->ss_family == AF_INET6)
        return IN6_IS_ADDR_UNSPECIFIED(&as_ipv6(address)->sin6_addr);
    return address->ss_family == AF_INET && as_ipv4(address)->sin_addr.s_addr == htonl(INADDR_ANY);
}

bool listen_address_covers(const struct sockaddr_storage *bound,
                           const struct sockaddr_storage *address)
{
    if (listen_address_port(bound) != listen_address_port(address))
        return false;
    if (listen_address_is_wildcard(bound))
        return bound->ss_family == AF_INET6 || address->ss_family == AF_INET;
    if (bound->ss_family != address->ss_family)
        return false;
    if (bound->ss_family == AF_INET)
        return as_ipv4(bound)->sin_addr.s_addr == as_ipv4(address)->sin_addr.s_addr;
    return IN6_ARE_ADDR_EQUAL(&as_ipv6(bound)->sin6_addr, &as_ipv6(address)->sin6_addr) &&
           (!IN6_IS_ADDR_LINKLOCAL(&as_ipv6(bound)->sin6_addr) ||
            as_ipv6(bound)->sin6_scope_id == as_ipv6(address)->sin6_scope_id);
}

/* Binds a temporary socket, to see whether this machine has the address. Returns 0 or libuv's error. */
static int listen_try_address(struct sockaddr_storage address)
{
    int fd = os_socket(address.ss_family, SOCK_STREAM, true), error = 0;

    if (fd < 0)
        return errno == EAFNOSUPPORT ? UV_EADDRNOTAVAIL : uv_translate_sys_error(errno);
    if (bind(fd, (const struct sockaddr *)&address, listen_address_size(&address)) != 0 &&
        (errno == EADDRNOTAVAIL || errno == EINVAL || errno == ENODEV))
        error = UV_EADDRNOTAVAIL; /* the last two mean a link-local address without a valid zone */
    (void)close(fd);
    return error;
}

int listen_address_choose(const struct address_list *found, struct address_list *ret_own)
{
    struct address_list own = {};

    for (uint32_t i = 0; i < found->count; i++) {
        struct sockaddr_storage address = found->list[i];
        int error = listen_try_address(address);

        if (error == UV_EADDRNOTAVAIL && listen_address_is_wildcard(&address)) /* no IPv6 */
            error = uv_ip4_addr("0.0.0.0", listen_address_port(&address),
                                (struct sockaddr_in *)&address);
        if (error == 0)
            own.list[own.count++] = address;
        else if (error != UV_EADDRNOTAVAIL)
            return error;
    }
    if (own.count == 0)
        return UV_EADDRNOTAVAIL;
    *ret_own = own;
    return 0;
}

/* Reads numeric addresses that are separated by commas. Returns false if `text` is something else. */
static bool listen_address_read(const char *text, uint16_t port, struct address_list *ret_found)
{
    for (ret_found->count = 0; ret_found->count < ADDRESS_LIST_MAX; text++) {
        size_t size = strcspn(text, ",");
        char one[ADDRESS_TEXT_BYTES];
        struct address_list parsed;

        (void)snprintf(one, sizeof(one), "%.*s", (int)size, text);
        if (size >= sizeof(one) || !address_list_parse(&parsed, one, port))
            return false;
        ret_found->list[ret_found->count++] = parsed.list[0];
        text += size;
        if (*text == '\0')
            return true;
    }
    return false;
}

int listen_address_find(const char *host, uint16_t port, struct address_list *ret_own)
{
    struct address_list found;
    int error = 0;

    if (!listen_address_read(host != nullptr ? host : "::", port, &found))
        error = address_list_look_up(&found, host, port);
    return error != 0 ? error : listen_address_choose(&found, ret_own);
}

void listen_address_write(const struct address_list *addresses,
                          char ret_text[static LISTEN_ADDRESSES_TEXT_BYTES])
{
    ret_text[0] = '\0';
    for (uint32_t i = 0; i < addresses->count; i++) {
        const struct sockaddr_storage *address = &addresses->list[i];
        size_t size = strlen(ret_text);
        char one[ADDRESS_TEXT_BYTES - 1] = "";

        (void)getnameinfo((const struct sockaddr *)address, listen_address_size(address), one,
                          sizeof(one), nullptr, 0, NI_NUMERICHOST);
        (void)snprintf(ret_text + size, LISTEN_ADDRESSES_TEXT_BYTES - size, "%s%s",
                       i > 0 ? "," : "", one);
    }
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

int listen_address_open(uv_tcp_t *socket, const struct sockaddr_storage *address, int backlog,
                        uv_connection_cb on_connection, struct sockaddr_storage *ret_bound)
{
    struct sockaddr_storage bound = *address, named;
    int size = sizeof(named), error;

    assert(address->ss_family == AF_INET || address->ss_family == AF_INET6);
    if (listen_address_is_wildcard(address) && listen_try_both(listen_address_port(address)) == 0)
        (void)uv_ip6_addr("::", listen_address_port(address), (struct sockaddr_in6 *)&bound);
    error = uv_tcp_bind(socket, (const struct sockaddr *)&bound, 0);
    fork_guard_add_socket(socket);
    if (error == 0)
        error = uv_listen((uv_stream_t *)socket, backlog, on_connection);
    if (error == 0)
        error = uv_tcp_getsockname(socket, (struct sockaddr *)&named, &size);
    if (error != 0)
        return error;
    listen_address_set_port(&bound, listen_address_port(&named));
    *ret_bound = bound;
    return 0;
}

bool listen_address_is_loopback(const char *host)
{
    struct in_addr four;
    struct in6_addr six;

    return strcasecmp(host, "localhost") == 0 ||
           (inet_pton(AF_INET, host, &four) == 1 && (ntohl(four.s_addr) >> 24) == 127) ||
           (inet_pton(AF_INET6, host, &six) == 1 && IN6_IS_ADDR_LOOPBACK(&six));
}
