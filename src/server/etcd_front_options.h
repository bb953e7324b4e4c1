/* SPDX-License-Identifier: MIT */
/* etcd_front_options.h -- defines the options for opening a member's client port (etcd_front.h). */
#ifndef DECREE_SERVER_ETCD_FRONT_OPTIONS_H
#define DECREE_SERVER_ETCD_FRONT_OPTIONS_H

#include "etcd.h"
#include "http2.h"

struct page;
struct process_features;

struct etcd_front_options {
    /* The options of the services. etcd_front_open() itself fills in their fields ports, root_hash
     * and stream_unsent_bytes_max. */
    struct etcd_options etcd;
    const struct http2_limits *limits; /* copied; NULL: the defaults */
    /* The number of file descriptors that must be left for the clients of this process's other
     * ports. */
    uint32_t descriptors_taken;
    const struct page *console; /* borrowed; NULL: the console is off */
    const char *data_dir;       /* for the metrics and the features; borrowed, may be NULL */
    const struct tls_context *client_tls, *peer_tls; /* for the metrics; borrowed, may be NULL */
    const struct process_features *features;         /* borrowed, may be NULL */
};

#endif
