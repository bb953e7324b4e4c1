/* SPDX-License-Identifier: MIT */
/* listen_address.h -- finds the addresses on which a port listens, and opens one socket. Servers use listener.h. */
#ifndef DECREE_LOOP_LISTEN_ADDRESS_H
#define DECREE_LOOP_LISTEN_ADDRESS_H

#include <uv.h>

#include "address_list.h"

#define LISTEN_ADDRESSES_TEXT_BYTES (ADDRESS_LIST_MAX * ADDRESS_TEXT_BYTES)

/* Returns true for "localhost" and for loopback addresses. It does not ask the resolver. */
bool listen_address_is_loopback(const char *host);

/* Finds the addresses of `host` that this machine has. `host` is a name, an address without brackets, a text of
 * listen_address_write(), or NULL for all addresses. The call blocks while a name is looked up. Returns 0 or libuv's
 * error, which is UV_EADDRNOTAVAIL if the machine has none. */
[[nodiscard]] int listen_address_find(const char *host, uint16_t port,
                                      struct address_list *ret_own);

/* Works like listen_address_find(), for addresses that are looked up already. */
[[nodiscard]] int listen_address_choose(const struct address_list *found,
                                        struct address_list *ret_own);

/* Writes the addresses without their ports, separated by commas. */
void listen_address_write(const struct address_list *addresses,
                          char ret_text[static LISTEN_ADDRESSES_TEXT_BYTES]);

/* The next four take an address of another family for one without a port, which covers nothing. */
uint16_t listen_address_port(const struct sockaddr_storage *address);
void listen_address_set_port(struct sockaddr_storage *address, uint16_t port);
bool listen_address_is_wildcard(const struct sockaddr_storage *address);

/* Returns true if a socket that is bound to `bound` takes the connections to `address`. */
bool listen_address_covers(const struct sockaddr_storage *bound,
                           const struct sockaddr_storage *address);

/* Binds and listens. As in Go, both 0.0.0.0 and :: mean all addresses of IPv4 and IPv6. Only
 * IPv4 is used if the system has no IPv6, or if the address is 0.0.0.0 and the port is already
 * taken on IPv6. Returns 0 or libuv's error. */
[[nodiscard]] int listen_address_open(uv_tcp_t *socket, const struct sockaddr_storage *address,
                                      int backlog, uv_connection_cb on_connection,
                                      struct sockaddr_storage *ret_bound);

#endif
