/* SPDX-License-Identifier: MIT */
/* etcd_front_options.h -- the settings of the client port. */
#ifndef DECREE_SERVER_ETCD_FRONT_OPTIONS_H
#define DECREE_SERVER_ETCD_FRONT_OPTIONS_H

#include "etcd.h"
#include "http2.h"

struct page;

struct etcd_front_options {
    struct etcd_options etcd; /* the front sets its ports, root_hash and room for streams */
    const struct http2_limits *limits; /* NULL: the defaults */
    uint32_t descriptors_taken;        /* at most, by clients of other ports of this process */
    const char *cors;           /* origins that a page may come from, by commas; NULL or "*": all */
    const char *host_whitelist; /* names that a client may call this host by; NULL or "*": all */
    const struct page *console; /* borrowed; NULL: the console is off */
    const char *data_dir;       /* for the metrics; borrowed, may be NULL */
    const struct tls_context *client_tls, *peer_tls; /* for the metrics; borrowed, may be NULL */
};

#endif
