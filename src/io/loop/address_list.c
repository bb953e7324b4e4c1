/* SPDX-License-Identifier: MIT */
/* address_list.c -- see address_list.h. */
#include "address_list.h"

#include <assert.h>
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

bool address_list_parse(struct address_list *ret_addresses, const char *host, uint16_t port)
{
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;

    assert(host != NULL);
    if (uv_ip4_addr(host, port, &v4) == 0) {
        ret_addresses->count = 1;
        memcpy(&ret_addresses->list[0], &v4, sizeof(v4));
        return true;
    }
    if (uv_ip6_addr(host, port, &v6) == 0) {
        const char *zone = strchr(host, '%');

        if (zone != NULL && v6.sin6_scope_id == 0) /* libuv knows only names of interfaces */
            v6.sin6_scope_id = (uint32_t)strtoul(zone + 1, NULL, 10);
        ret_addresses->count = 1;
        memcpy(&ret_addresses->list[0], &v6, sizeof(v6));
        return true;
    }
    return false;
}

static void address_list_collect(struct address_list *ret_addresses, const struct addrinfo *found)
{
    uint32_t count = 0;

    for (; found != NULL && count < ADDRESS_LIST_MAX; found = found->ai_next) {
        if (found->ai_family != AF_INET && found->ai_family != AF_INET6)
            continue;
        assert(found->ai_addrlen <= sizeof(ret_addresses->list[0]));
        memcpy(&ret_addresses->list[count++], found->ai_addr, found->ai_addrlen);
    }
    ret_addresses->count = count;
}

static int resolver_error(int code)
{
    switch (code) {
    case EAI_AGAIN:
        return UV_EAI_AGAIN;
    case EAI_FAIL:
        return UV_EAI_FAIL;
    case EAI_MEMORY:
        return UV_EAI_MEMORY;
    case EAI_SYSTEM:
        return errno != 0 ? uv_translate_sys_error(errno) : UV_EAI_FAIL;
    default:
        return UV_EAI_NONAME;
    }
}

int address_list_look_up(struct address_list *ret_addresses, const char *host, uint16_t port)
{
    struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM}, *found;
    char service[8];
    int code;

    ret_addresses->count = 0;
    (void)snprintf(service, sizeof(service), "%u", (unsigned)port);
    code = getaddrinfo(host, service, &hints, &found);
    /* Some containers have no /etc/hosts. RFC 6761 reserves this name for the loopback address. */
    if (code != 0 && strcasecmp(host, "localhost") == 0 &&
        address_list_parse(ret_addresses, "127.0.0.1", port))
        return 0;
    if (code != 0)
        return resolver_error(code);
    address_list_collect(ret_addresses, found);
    freeaddrinfo(found);
    return ret_addresses->count > 0 ? 0 : UV_EAI_NONAME;
}

/* Gets one end of a connection with uv_tcp_getpeername() or uv_tcp_getsockname(). */
static int address_get(int (*get)(const uv_tcp_t *, struct sockaddr *, int *),
                       const uv_tcp_t *socket, struct sockaddr_storage *ret_address)
{
    const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)ret_address;
    struct sockaddr_in v4 = {.sin_family = AF_INET};
    int size = sizeof(*ret_address);
    int error = get(socket, (struct sockaddr *)ret_address, &size);

    if (error != 0 || ret_address->ss_family != AF_INET6 || !IN6_IS_ADDR_V4MAPPED(&v6->sin6_addr))
        return error;
    v4.sin_port = v6->sin6_port;
    memcpy(&v4.sin_addr, &v6->sin6_addr.s6_addr[12], sizeof(v4.sin_addr));
    memcpy(ret_address, &v4, sizeof(v4));
    return 0;
}

int address_get_peer(const uv_tcp_t *socket, struct sockaddr_storage *ret_address)
{
    return address_get(uv_tcp_getpeername, socket, ret_address);
}

int address_get_own(const uv_tcp_t *socket, struct sockaddr_storage *ret_address)
{
    return address_get(uv_tcp_getsockname, socket, ret_address);
}

void address_of_peer(const uv_tcp_t *socket, char *ret_text)
{
    char host[INET6_ADDRSTRLEN] = "?";
    struct sockaddr_storage address = {0};
    unsigned port = 0;

    if (address_get_peer(socket, &address) == 0) {
        (void)uv_ip_name((struct sockaddr *)&address, host, sizeof(host));
        port = ntohs(address.ss_family == AF_INET6 ? ((struct sockaddr_in6 *)&address)->sin6_port
                                                   : ((struct sockaddr_in *)&address)->sin_port);
    }
    (void)snprintf(ret_text, ADDRESS_TEXT_BYTES,
                   address.ss_family == AF_INET6 ? "[%s]:%u" : "%s:%u", host, port);
}
