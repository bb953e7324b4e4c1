/* SPDX-License-Identifier: MIT */
/* serve_options.h -- what a whole member starts with: its settings, and what follows from them. */
#ifndef DECREE_SERVER_SERVE_OPTIONS_H
#define DECREE_SERVER_SERVE_OPTIONS_H

#include "auto_compaction.h"
#include "host.h"
#include "memory_limit.h"
#include "replica_plan.h"
#include "serve_tls.h"
#include "setting_table.h"

#define SERVE_ADDRESSES_MAX 8u

struct fs;
struct page;

/* The founders of a cluster that continues another one keep the ids that clients know. */
struct serve_founding {
    uint64_t cluster_id, member_ids[DECREE_MEMBERS_MAX];
    /* Comes after each turn of the node, in the founder's first run. */
    void (*after_turn)(void *context, struct host *host);
    void *context;
};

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

struct serve_options { /* borrowed until serve_run() returns */
    struct settings settings;
    struct cluster_spec cluster;
    decree_node_id self;
    const char *public_name; /* that clients see; NULL: the name in cluster */
    const char *cluster_token;
    const char *data_dir;
    bool has_tried_votes;           /* serve_run() sets it; see host_store_try_votes() */
    bool join, join_exactly;        /* see host_members.h */
    const struct roster *admission; /* likewise */
    struct replicas replicas;       /* those that this member admits */
    struct serve_addresses clients; /* one at least */
    /* What clients are told of these, "http://host:port,..."; NULL: follows from them. */
    const char *client_urls;
    struct serve_addresses advertised; /* the same, parsed */
    struct serve_addresses metrics;    /* where only metrics and health are served, if anywhere */
    /* Where the other members come; count 0: at the address that the cluster has of this one. */
    struct serve_addresses peers;      /* one at most */
    struct serve_addresses more_peers; /* where they may come too */
    struct memory_limit memory_limit;  /* see memory_limit_find() */
    /* Where failpoints are armed, a loopback address; NULL: there are none. */
    const char *failpoints_host;
    uint16_t failpoints_port;   /* 0: any, see the line 'ready' */
    const char *log_host;       /* where the ordered log is served; NULL: nowhere */
    uint16_t log_port;          /* 0: any, see the line 'ready' */
    const struct page *console; /* NULL: it is off */
    struct auto_compaction_options compaction;
    struct serve_tls_options tls;
    const char *given_dir;   /* as the user has named it; data_dir may be within it */
    struct fs *fs;           /* of the journal; NULL: the usual one */
    const char *journal_dir; /* NULL: the journal is in data_dir */
    const struct serve_founding
        *founding;            /* only for a first start; NULL: the ids follow from the token */
    const char *shared_flags; /* see etcd.h */
    const struct logger *logger;
    void (*print_ready)(const char *text); /* gets the line `ready`; NULL: puts() does */
};

#endif
