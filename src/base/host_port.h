/* SPDX-License-Identifier: MIT */
/* host_port.h -- spells a host with its port.
 *
 *     host             alone                  in a URL
 *     db1              db1:2379               http://db1:2379
 *     ::1              [::1]:2379             http://[::1]:2379
 *     fe80::1%eth0     [fe80::1%eth0]:2379    http://[fe80::1%25eth0]:2379
 *
 * A URL escapes the '%' before a zone (RFC 6874), and Go's parser insists on that. decree reads both spellings in both
 * places, so the '%' before a zone that itself begins with "25" is always escaped.
 */
#ifndef DECREE_BASE_HOST_PORT_H
#define DECREE_BASE_HOST_PORT_H

#include <stddef.h>
#include <stdint.h>

/* Writes the scheme, which is "" or such as "http://", the host and the port. Returns the size, as snprintf() does. */
size_t host_port_write(char *ret_text, size_t capacity, const char *scheme, const char *host,
                       uint16_t port);

/* Turns what stood between the brackets into a host, in place. */
void host_unescape_zone(char *host);

/* Copies a list of URLs, and escapes each zone that is not escaped yet. The copy is cut off if it lacks room. */
void urls_escape_zones(char *ret_urls, size_t capacity, const char *urls);

#endif
