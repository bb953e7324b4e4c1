/* SPDX-License-Identifier: MIT */
/* serve_options.h -- defines the options of serve_run(), which are a member's settings and the
 * values derived from them. */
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

/* The ids for a new cluster that takes over from another one. Its founders keep the ids that
 * clients know. */
struct serve_founding {
    uint64_t cluster_id, member_ids[DECREE_MEMBERS_MAX];
    /* Is called after each turn of the node. The calls end when the member is closed and opened
     * again. */
    void (*after_turn)(void *context, struct host *host);
    void *context;
};

struct serve_address {
    char host[CLUSTER_HOST_BYTES]; /* a name or an address; IPv6 without brackets */
    uint16_t port;                 /* 0 picks a free port, which the line 'ready' shows */
    bool has_tls, has_plain;       /* https:// and http://; an address may have both */
    bool is_bare;                  /* the address was given without a scheme */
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
    /* The name that clients see. NULL means the name in `cluster`. */
    const char *public_name;
    const char *cluster_token;
    const char *data_dir;
    /* serve_run() sets this when host_store_try_votes() has applied undecided writes, so that the
     * next attempt skips that check. */
    bool has_tried_votes;
    bool join, join_exactly; /* see host_member_options in host_members.h */
    /* The roster that the peers have sent to this joining member; see host_members.h. */
    const struct roster *admission;
    struct replicas replicas; /* the replicas of --auto-join that this member admits */
    /* The addresses on which the member serves clients. There is at least one. */
    struct serve_addresses clients;
    /* The URLs that are published to clients, "http://host:port,...". If NULL, they are derived
     * from `clients`. */
    const char *client_urls;
    struct serve_addresses advertised; /* client_urls, parsed */
    struct serve_addresses metrics;    /* ports for metrics and health only; may be empty */
    /* The address on which the member listens for its peers. If the list is empty, it listens on
     * its own address in `cluster`. */
    struct serve_addresses peers;      /* at most one */
    struct serve_addresses more_peers; /* further addresses for peers */
    bool has_exposed_peer_port;        /* see open_side_is_exposed() */
    bool has_open_peer_port;           /* see open_ports_admit_any_peer() */
    /* The names of further files that a restart needs if they exist, up to a NULL. May be NULL. */
    const char *const *needed_files;
    struct memory_limit memory_limit; /* see memory_limit_find() */
    /* The user has set settings.spin_us, so that value applies regardless of the CPU quota. */
    bool is_spin_given;
    /* The loopback address of the port that arms failpoints, or NULL for no failpoints. */
    const char *failpoints_host;
    uint16_t failpoints_port;   /* 0 picks a free port */
    const char *log_host;       /* where the ordered log is served; NULL: nowhere */
    uint16_t log_port;          /* 0 picks a free port */
    const struct page *console; /* NULL if the console is off */
    struct auto_compaction_options compaction;
    struct serve_tls_options tls;
    /* The directory that the user has named. The actual data_dir may be a subdirectory of it. */
    const char *given_dir;
    struct fs *fs;           /* the journal's file system; NULL: the real one */
    const char *journal_dir; /* NULL: the journal is in data_dir */
    /* Is called when a start has accepted the journal. It may be NULL. */
    void (*on_journal_open)(const struct serve_options *options);
    /* Is called when the member has proposed the password of --reset-root-password. It may be NULL. */
    void (*on_root_reset)(const char *data_dir);
    /* Is called when a run first finds authentication on. `is_open` says that others than members can use the peer
     * port, and `is_joining` that the member has never served. After an error, the member ends with the text. It may be NULL. */
    int (*on_auth)(const struct serve_options *options, bool is_open, bool is_joining,
                   char *error_text);
    bool is_newcomer; /* The process has begun without data. */
    /* The ids that the new cluster is to have. This applies only to a first start. If it is NULL,
     * the ids are derived from the token. */
    const struct serve_founding *founding;
    /* The flags that a new member needs to match this one. etcd.h describes their format. */
    const char *shared_flags;
    const struct logger *logger;
    /* Prints the line `ready`. */
    void (*print_ready)(void *context, const char *text);
    void *print_context;
    /* As in etcd, systemd is told that the member is ready only when it serves with a quorum. */
    bool is_ready_with_quorum;
};

#endif
