/* SPDX-License-Identifier: MIT */
/* etcd_front_options.h -- the settings of the client port. */
#ifndef DECREE_SERVER_ETCD_FRONT_OPTIONS_H
#define DECREE_SERVER_ETCD_FRONT_OPTIONS_H

#include "etcd.h"
#include "http2.h"

struct page;

struct etcd_front_options {
    struct backend *backend;     /* this and the next two are borrowed until etcd_front_free() */
    const struct logger *logger; /* NULL: silent */
    const struct http2_limits *limits; /* NULL: the defaults */
    uint32_t descriptors_taken;        /* at most, by clients of other ports of this process */
    uint32_t request_timeout_ms;       /* 0: 7000, etcd's with its default election timeout */
    uint32_t election_ms;              /* 0: 1000, etcd's */
    uint32_t lease_seconds_min;        /* 0: 2, etcd's with its default election timeout */
    uint32_t snapshot_timeout_ms;      /* 0: two minutes; see snapshot_pump.h */
    uint32_t watch_progress_ms;        /* 0: ten minutes, as etcd; up to a tenth is added */
    size_t request_bytes_max; /* of a change; 0: 1.5 MiB, as etcd. The port takes half a MiB more */
    size_t txn_ops_max;       /* of a level of a txn; 0: 128, as etcd */
    const char *cors;         /* origins that a page may come from, by commas; NULL or "*": all */
    const char *host_whitelist; /* names that a client may call this host by; NULL or "*": all */
    /* The flags that a new member needs to be like this one, each after a space; borrowed. NULL: none.
     * If the text ends with a slash, the name of the new member completes that path. */
    const char *shared_flags;
    const struct page *console; /* borrowed; NULL: the console is off */
    const char *data_dir;       /* for the metrics; borrowed, may be NULL */
    struct auth_options auth;
    struct auto_compaction_options compaction;
    const struct tls_context *client_tls, *peer_tls; /* for the metrics; borrowed, may be NULL */
};

#endif
