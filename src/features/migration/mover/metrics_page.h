/* SPDX-License-Identifier: MIT */
/* metrics_page.h -- reads what a migration has to know from the page /metrics of a member of etcd.
 * The page is untrusted input. */
#ifndef DECREE_MIGRATION_METRICS_PAGE_H
#define DECREE_MIGRATION_METRICS_PAGE_H

#include "command.h"

#define METRICS_PEERS_MAX 16u

struct metrics_page {
    uint64_t member_id;                /* 0 if the page is not from etcd */
    uint64_t peers[METRICS_PEERS_MAX]; /* the members that this one is connected to */
    size_t peer_count;
    uint64_t started;       /* when the process started, in seconds since 1970 */
    uint64_t auth_revision; /* etcd's auth revision plus 1; 0: the page lacks it */
    /* The N of the version 3.N that etcd's oldest member runs, or 0 if it is unknown. */
    unsigned cluster_minor;
    /* The page has the counters from which foreign_calls and open_renewals are computed. */
    bool counts_clients;
    /* The number of calls for keys, watches, leases and locks that clients other than decree have
     * made since the member's start. */
    int64_t foreign_calls;
    int64_t open_renewals; /* the number of open streams that renew leases */
    /* This counts the open streams of watches, lease renewals and elections' Observe calls,
     * including decree's. */
    int64_t open_streams;
};

struct metrics_page metrics_page_read(struct kv_bytes text);

#endif
