/* SPDX-License-Identifier: MIT */
/* endpoints.c -- see endpoints.h. */
#include "endpoints.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include <decree/error.h>

#include "host_port.h"
#include "number.h"

#define BLANKS " \t\r\n"

static bool copy_text(char *target, size_t target_bytes, const char *text, size_t size)
{
    if (size == 0 || size >= target_bytes)
        return false;
    memcpy(target, text, size);
    target[size] = '\0';
    return true;
}

static bool is_port(const char *text, size_t size)
{
    uint64_t number;

    return size <= 5 && number_parse_sized(text, size, 1, UINT16_MAX, &number);
}

/* Splits "host:port", "[IPv6 address]:port" or ":port" into host and port. The host is stored
 * without the brackets. Returns false if `item` has none of these forms. */
static bool split(const char *item, size_t size, struct endpoint *endpoint)
{
    const char *end = item + size, *colon, *host = item;
    size_t host_size;

    if (size == 0)
        return false;
    for (colon = end - 1; colon > item && *colon != ':';)
        colon--;
    if (*colon != ':' || !is_port(colon + 1, (size_t)(end - colon - 1)))
        return false;
    host_size = (size_t)(colon - item);
    if (host_size == 0) {
        host = "localhost";
        host_size = strlen(host);
    } else if (host_size > 2 && host[0] == '[' && host[host_size - 1] == ']') {
        host++;
        host_size -= 2;
    } else if (memchr(host, ':', host_size) != NULL) {
        return false; /* in an IPv6 address without brackets, the port is ambiguous */
    }
    return strcspn(host, "/@" BLANKS) >= host_size &&
           copy_text(endpoint->host, sizeof(endpoint->host), host, host_size) &&
           copy_text(endpoint->port, sizeof(endpoint->port), colon + 1, (size_t)(end - colon - 1));
}

/* Returns true if this item of a list of endpoints names a unix socket. "unix:2379" does not,
 * because it is a host with a port. */
static bool is_socket(const char *item, size_t size)
{
    size_t scheme_size = strcspn(item, ":") + 1;

    return (strncmp(item, "unix:", 5) == 0 || strncmp(item, "unixs:", 6) == 0) &&
           !is_port(item + scheme_size, size - scheme_size);
}

/* Parses the address of a unix socket. For TLS, the host name that the certificate must have is
 * the socket's file name, up to its first colon. etcd does the same. */
static int parse_socket(const char *item, size_t size, struct endpoint *endpoint,
                        const char **ret_reason)
{
    const char *path = strchr(item, ':') + 1, *file;

    if (strncmp(path, "//", 2) == 0)
        path += 2;
    if (!copy_text(endpoint->path, sizeof(endpoint->path), path, (size_t)(item + size - path))) {
        *ret_reason = "the path of a unix socket must have 1 to 107 bytes";
        return DECREE_INVALID;
    }
    file = strrchr(endpoint->path, '/');
    file = file != NULL ? file + 1 : endpoint->path;
    if (!copy_text(endpoint->host, sizeof(endpoint->host), file, strcspn(file, ":")))
        snprintf(endpoint->host, sizeof(endpoint->host), "localhost");
    (void)copy_text(endpoint->name, sizeof(endpoint->name), item, size);
    (void)copy_text(endpoint->url, sizeof(endpoint->url), item, size);
    if (item[4] == 's')
        endpoint->scheme = ENDPOINT_HTTPS;
    return 0;
}

static int parse_item(const char *item, size_t size, struct endpoint *endpoint,
                      const char **ret_reason)
{
    static const char plain[] = "http://", secure[] = "https://";
    uint16_t port;

    *endpoint = (struct endpoint){.tls = NULL};
    if (size >= 2 && item[0] == '"' && item[size - 1] == '"') {
        item++;
        size -= 2;
    }
    (void)copy_text(endpoint->given, sizeof(endpoint->given), item, size);
    if (is_socket(item, size))
        return parse_socket(item, size, endpoint, ret_reason);
    if (strncasecmp(item, secure, sizeof(secure) - 1) == 0) {
        endpoint->scheme = ENDPOINT_HTTPS;
        item += sizeof(secure) - 1;
        size -= sizeof(secure) - 1;
    } else if (strncasecmp(item, plain, sizeof(plain) - 1) == 0) {
        endpoint->scheme = ENDPOINT_HTTP;
        item += sizeof(plain) - 1;
        size -= sizeof(plain) - 1;
    }
    if (endpoint->scheme != 0 && strcspn(item, "/") < size && strcspn(item, "@" BLANKS) >= size)
        size = strcspn(item, "/"); /* as in etcdctl, a URL's path means nothing */
    if (size > 0 && item[size - 1] == '/')
        size--;
    if (!split(item, size, endpoint)) {
        *ret_reason = "an endpoint must be host:port, such as 127.0.0.1:2379 or [::1]:2379";
        return DECREE_INVALID;
    }
    host_unescape_zone(endpoint->host);
    port = (uint16_t)strtoul(endpoint->port, NULL, 10);
    (void)host_port_write(endpoint->name, sizeof(endpoint->name), "", endpoint->host, port);
    (void)host_port_write(endpoint->url, sizeof(endpoint->url),
                          endpoint->scheme == ENDPOINT_HTTPS ? secure : "", endpoint->host, port);
    return 0;
}

int endpoints_parse(const char *text, struct endpoints *ret_endpoints, const char **ret_reason)
{
    const char *at = text;

    assert(text != NULL);
    assert(ret_endpoints != NULL);
    ret_endpoints->count = 0;
    at += strspn(at, "," BLANKS);
    for (;;) {
        size_t size = strcspn(at, ",");
        int error;

        if (ret_endpoints->count == ENDPOINTS_MAX) {
            *ret_reason = "too many endpoints; the limit is 64";
            return DECREE_INVALID;
        }
        while (size > 0 && strchr(BLANKS, at[size - 1]) != NULL)
            size--;
        error = parse_item(at, size, &ret_endpoints->items[ret_endpoints->count], ret_reason);
        if (error != 0)
            return error;
        ret_endpoints->count++;
        at += size + strspn(at + size, "," BLANKS);
        if (*at == '\0')
            return 0;
    }
}
