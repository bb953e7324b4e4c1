/* SPDX-License-Identifier: MIT */
/* address_list.h -- parses and looks up IPv4 and IPv6 addresses, and formats them for log lines. */
#ifndef DECREE_LOOP_ADDRESS_LIST_H
#define DECREE_LOOP_ADDRESS_LIST_H

#include <stdint.h>

#include <uv.h>

#define ADDRESS_LIST_MAX 8u
#define ADDRESS_TEXT_BYTES 64u

struct address_list { /* the addresses of one host, in the order to try them */
    uint32_t count;
    struct sockaddr_storage list[ADDRESS_LIST_MAX];
};

/* Returns false if host is not a numeric address, so perhaps a name. */
bool address_list_parse(struct address_list *ret_addresses, const char *host, uint16_t port);

/* Asks the resolver for addresses of IPv4 and IPv6, at most ADDRESS_LIST_MAX, and waits for it. Any thread may call this.
 * Returns 0, or libuv's error and an empty list. */
[[nodiscard]] int address_list_look_up(struct address_list *ret_addresses, const char *host,
                                       uint16_t port);

/* Writes "address:port" of the other end of a connection into ret_text, a buffer of
 * ADDRESS_TEXT_BYTES. */
void address_of_peer(const uv_tcp_t *socket, char *ret_text);

/* Gets the peer's address. An IPv4 peer gets an IPv4 address, even on a socket for both families.
 * Returns 0 or libuv's error. */
[[nodiscard]] int address_get_peer(const uv_tcp_t *socket, struct sockaddr_storage *ret_address);

/* Works like address_get_peer(), for this end of the connection. */
[[nodiscard]] int address_get_own(const uv_tcp_t *socket, struct sockaddr_storage *ret_address);

#endif
