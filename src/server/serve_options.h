/* SPDX-License-Identifier: MIT */
/* serve_options.h -- the settings of a whole member: addresses, members, limits. */
#ifndef DECREE_SERVER_SERVE_OPTIONS_H
#define DECREE_SERVER_SERVE_OPTIONS_H

#include "auth_options.h"
#include "auto_compaction.h"
#include "host.h"
#include "memory_limit.h"
#include "serve_tls.h"

#define SERVE_ADDRESSES_MAX 8u

struct page;

struct serve_address {
    char host[CLUSTER_HOST_BYTES]; /* a name or an address; one of IPv6 without brackets */
    uint16_t port;                 /* 0: any, see the line 'ready' */
    bool has_tls, has_plain;       /* https:// and http://; an address may have both */
    bool is_bare;                  /* it was given without a scheme */
    bool is_unix;                  /* host is the path of a socket, and port is 0 */
};

struct serve_addresses {
    size_t count;
    struct serve_address list[SERVE_ADDRESSES_MAX];
};

struct serve_check_options { /* all zero: members are compared, and the scrub yields to clients */
    bool at_start;           /* clients wait for the first comparison */
    uint64_t pass_ms;        /* the scrub reads the whole store within this time */
    uint64_t after_compaction_ms; /* the same after each compaction */
};

struct serve_options { /* borrowed until serve_run() returns; 0 takes the default */
    struct cluster_spec cluster;
    decree_node_id self;
    const char *cluster_token;
    const char *data_dir;
    bool join, join_exactly, force_new_cluster; /* see host_members.h */
    bool lenient_changes;           /* a change of members may leave too few running voters */
    uint32_t learners_max;          /* default 1 */
    struct serve_addresses clients; /* one at least */
    /* What clients are told of these, "http://host:port,..."; NULL: follows from them. */
    const char *client_urls;
    struct serve_addresses advertised; /* the same, parsed */
    struct serve_addresses metrics;    /* where only metrics and health are served, if anywhere */
    /* Where the other members come; count 0: at the address that the cluster has of this one. */
    struct serve_addresses peers; /* one at most */
    enum peer_network network;    /* between the members; default tcp */
    uint32_t prepare_quorum, vote_quorum;
    uint32_t heartbeat_ms, election_ms;
    uint64_t register_versions; /* kept of each register; default: all */
    uint64_t journal_bytes; /* size at which a checkpoint replaces the journal; 0: the default */
    struct memory_limit memory_limit; /* has no default; see memory_limit_find() */
    bool cached_writes;               /* as in host_options */
    uint32_t spin_us;                 /* see spinner.h; 0: the loop never polls */
    /* Where failpoints are armed, a loopback address; NULL: there are none. */
    const char *failpoints_host;
    uint16_t failpoints_port; /* 0: any, see the line 'ready' */
    const char *log_host;     /* where the ordered log is served; NULL: nowhere */
    uint16_t log_port;        /* 0: any, see the line 'ready' */
    int64_t quota_bytes;      /* of the store; negative: none */
    size_t request_bytes_max; /* see etcd_front.h, also for the next five */
    size_t txn_ops_max;
    uint32_t watch_progress_ms;
    const char *cors, *host_whitelist;
    const struct page *console;
    uint32_t connection_streams_max, header_bytes_max, header_count_max,
        request_ms; /* see http2.h */
    struct auto_compaction_options compaction;
    struct serve_check_options checks;
    struct serve_tls_options tls;
    struct auth_options auth;
    const char *shared_flags; /* see etcd_front_options.h */
    const struct logger *logger;
};

#endif
