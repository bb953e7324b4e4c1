/* SPDX-License-Identifier: MIT */
/* endpoints.h -- parses a list of servers, "host:port,...". A list has 1 to ENDPOINTS_MAX items, in these forms:
 *
 *     host:port                 may begin with http:// or https:// and end with a slash, as for etcdctl
 *     [address]:port            an IPv6 address, perhaps with a zone (host_port.h)
 *     :port                     this machine
 *     unix://PATH, unix:PATH    a unix socket; with unixs instead of unix, it has TLS
 *
 * An item may stand in double quotes. Blanks around items, and empty items, are skipped.
 */
#ifndef DECREE_RPC_ENDPOINTS_H
#define DECREE_RPC_ENDPOINTS_H

#include <stddef.h>

#define ENDPOINTS_MAX 64u
#define ENDPOINT_HOST_BYTES 256u
#define ENDPOINT_NAME_BYTES (ENDPOINT_HOST_BYTES + 10u)
#define ENDPOINT_URL_BYTES (ENDPOINT_NAME_BYTES + 8u)
#define ENDPOINTS_TEXT_BYTES ((size_t)ENDPOINTS_MAX * ENDPOINT_URL_BYTES)
#define ENDPOINT_PATH_BYTES 108u

struct tls_context;

enum endpoint_scheme { ENDPOINT_HTTP = 1, ENDPOINT_HTTPS };

struct endpoint {
    char host[ENDPOINT_HOST_BYTES];
    char port[6];
    char path[ENDPOINT_PATH_BYTES]; /* the path of a unix socket; empty for TCP */
    char name[ENDPOINT_NAME_BYTES]; /* "host:port", for messages and for the :authority header */
    /* The TLS context, or NULL for no TLS. It is borrowed until the connection has closed. */
    struct tls_context *tls;
    /* The name that the certificate must have; NULL means `host`. It is borrowed like `tls`. */
    const char *tls_host;
    enum endpoint_scheme scheme; /* 0 if the address was written without a scheme */
    /* `name`, preceded by https:// if the address was written with that scheme. */
    char url[ENDPOINT_URL_BYTES];
    char given[ENDPOINT_URL_BYTES]; /* the address as it was written */
};

struct endpoints {
    size_t count;
    struct endpoint items[ENDPOINTS_MAX];
};

/* Parses a list of addresses, and leaves each `tls` NULL. Returns 0, or INVALID with a static text
 * in *ret_reason. */
[[nodiscard]] int endpoints_parse(const char *text, struct endpoints *ret_endpoints,
                                  const char **ret_reason);

#endif
