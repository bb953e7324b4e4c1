/* SPDX-License-Identifier: MIT */
/* listen_address.h -- from the host in a member's address to the address to listen on. */
#ifndef DECREE_LOOP_LISTEN_ADDRESS_H
#define DECREE_LOOP_LISTEN_ADDRESS_H

#include <stdbool.h>
#include <uv.h>

struct address_list;

/* Returns true for "localhost" and for loopback addresses. It looks no name up. */
bool listen_address_is_loopback(const char *host);

/* The first address that host stands for and that this machine has, or the last one. host is a
 * name, or an address without brackets; NULL: all addresses. Looks names up, and waits for that. 0
 * or libuv's error. */
int listen_address_find(uv_loop_t *loop, const char *host, uint16_t port,
                        struct sockaddr_storage *ret_address);

/* Writes the first such address that this machine has, into ADDRESS_TEXT_BYTES. 0 or libuv's error, such as EADDRNOTAVAIL. */
int listen_address_find_own(const char *host, uint16_t port, char *ret_numeric);

/* The same for the addresses that a lookup has found. */
int listen_address_choose(const struct address_list *addresses, char *ret_numeric);

/* Binds and listens. As in Go, 0.0.0.0 and :: both stand for all addresses of IPv4 and IPv6, or of IPv4 on a
 * system without IPv6. 0.0.0.0 also stays with IPv4 if its port is taken on IPv6. 0 or libuv's error. */
int listen_address_open(uv_tcp_t *listener, const struct sockaddr_storage *address, int backlog,
                        uv_connection_cb on_connection, uint16_t *ret_port);

#endif
