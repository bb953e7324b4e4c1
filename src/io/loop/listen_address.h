/* SPDX-License-Identifier: MIT */
/* listen_address.h -- resolves the host of a member's address to an address to listen on. */
#ifndef DECREE_LOOP_LISTEN_ADDRESS_H
#define DECREE_LOOP_LISTEN_ADDRESS_H

#include <uv.h>

struct address_list;

/* Returns true for "localhost" and for loopback addresses. It does not ask the resolver. */
bool listen_address_is_loopback(const char *host);

/* Finds the first address of `host` that belongs to this machine. If none does, it takes the last
 * address of `host`. `host` is a name, an address without brackets, or NULL for all addresses. The
 * call blocks while a name is looked up. Returns 0 or libuv's error. */
int listen_address_find(const char *host, uint16_t port, struct sockaddr_storage *ret_address);

/* Writes the first address of `host` that this machine has into ret_numeric, a buffer of
 * ADDRESS_TEXT_BYTES. Returns 0 or libuv's error, such as EADDRNOTAVAIL. */
int listen_address_find_own(const char *host, uint16_t port, char *ret_numeric);

/* Works like listen_address_find_own(), for addresses that are looked up already. */
int listen_address_choose(const struct address_list *addresses, char *ret_numeric);

/* Binds and listens. As in Go, both 0.0.0.0 and :: mean all addresses of IPv4 and IPv6. Only
 * IPv4 is used if the system has no IPv6, or if the address is 0.0.0.0 and the port is already
 * taken on IPv6. Returns 0 or libuv's error. */
int listen_address_open(uv_tcp_t *listener, const struct sockaddr_storage *address, int backlog,
                        uv_connection_cb on_connection, uint16_t *ret_port);

#endif
