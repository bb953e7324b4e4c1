/* SPDX-License-Identifier: MIT */
/* host_port.c -- see host_port.h. */
#include "host_port.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

/* Returns true if the text begins with "%25" and a zone. */
static bool zone_is_escaped(const char *text)
{
    return strncmp(text, "%25", 3) == 0 && text[3] != '\0' && text[3] != ']';
}

size_t host_port_write(char *ret_text, size_t capacity, const char *scheme, const char *host,
                       uint16_t port)
{
    const char *zone = host + strcspn(host, "%");
    bool escapes = *zone != '\0' && (*scheme != '\0' || zone_is_escaped(zone));

    if (strchr(host, ':') == nullptr)
        return (size_t)snprintf(ret_text, capacity, "%s%s:%u", scheme, host, (unsigned)port);
    return (size_t)snprintf(ret_text, capacity, "%s[%.*s%s%s]:%u", scheme, (int)(zone - host), host,
                            escapes ? "%25" : "", zone + escapes, (unsigned)port);
}

void host_unescape_zone(char *host)
{
    char *zone = host + strcspn(host, "%");

    if (zone_is_escaped(zone))
        memmove(zone + 1, zone + 3, strlen(zone + 3) + 1);
}

void urls_escape_zones(char *ret_urls, size_t capacity, const char *urls)
{
    size_t size = 0;

    assert(capacity > 0);
    ret_urls[0] = '\0';
    for (; *urls != '\0' && size < capacity; urls++)
        size += (size_t)snprintf(ret_urls + size, capacity - size, "%c%s", *urls,
                                 *urls == '%' && !zone_is_escaped(urls) ? "25" : "");
}
