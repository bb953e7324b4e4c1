/* SPDX-License-Identifier: MIT */
/* port_reserve.h -- how `decree diagnose` gets a connection from a port that has too many.
 *
 * The port must decide before it answers. A gRPC client that gets SETTINGS takes the member for
 * usable, and its calls would fail there instead of going to another member. So the request is in the
 * client's first write, as a setting of HTTP/2 that other servers ignore:
 *
 *     24 bytes   the preface
 *      9 bytes   the head of the SETTINGS frame
 *      2 bytes   PORT_RESERVE_SETTING, big-endian, as the id of the first setting
 */
#ifndef DECREE_RPC_PORT_RESERVE_H
#define DECREE_RPC_PORT_RESERVE_H

#include <stddef.h>
#include <stdint.h>

#define PORT_RESERVE_SETTING 0xfdec
#define PORT_RESERVE_CONNECTIONS_MAX 32u

static inline bool port_reserve_is_asked(const uint8_t *bytes, size_t size)
{
    const size_t at = 24 + 9;

    return size >= at + 2 && (bytes[at] << 8 | bytes[at + 1]) == PORT_RESERVE_SETTING;
}

#endif
