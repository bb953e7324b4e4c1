/* SPDX-License-Identifier: MIT */
/* host_metrics.h -- counters of a running node: its roles, disk, peers and loop. */
#ifndef DECREE_NODE_HOST_METRICS_H
#define DECREE_NODE_HOST_METRICS_H

#include "engine.h"
#include "engine_compare.h"
#include "journal_thread.h"

enum {
    HOST_TRACE_NONE = 0,
#define HOST_TRACE(name, text) HOST_TRACE_##name,
    DECREE_TRACE_TABLE(HOST_TRACE)
#undef HOST_TRACE
        HOST_TRACES
};

struct host;

struct host_metrics {
    struct engine_counters engine;
    enum write_reason write_reason; /* see engine_write_reason() */
    struct engine_comparison comparison;
    struct decree_status status;
    uint64_t traces[HOST_TRACES]; /* the number of events, by decree_trace_type */
    uint64_t votes;               /* slots in which the acceptor has voted */
    uint64_t leader_changes;      /* new leaders that this node noticed, itself included */
    uint64_t registers_behind;    /* how many versions of registers this node may lack */
    uint64_t registers_lost;
    int64_t clock_error_ms;   /* see engine_clock_error_ms() */
    struct histogram turn_ns; /* durations of turns that did something */
    bool receiving;           /* a checkpoint is arriving from a peer */
    bool has_journal;         /* if false, `journal` is not set */
    struct journal_metrics journal;
    bool write_fails; /* The journal's last write has ended with an error. */
    uint32_t member_count;
    /* each member's public id, in the order of host_roster() */
    uint64_t public_ids[DECREE_MEMBERS_MAX];
    /* The traffic with each member, in the order of host_roster(). */
    struct peer_traffic traffic[DECREE_MEMBERS_MAX];
    /* The round-trip times to each member in nanoseconds, in the order of host_roster(). */
    struct histogram round_trips[DECREE_MEMBERS_MAX];
};

/* Returns the sizes of the journal and of the latest checkpoint; 0 without a data directory. */
void host_disk_bytes(const struct host *host, uint64_t *ret_journal, uint64_t *ret_checkpoint);

/* Copies the counters into *ret_metrics, which is a large struct. Call this on the loop's
 * thread. */
void host_metrics(const struct host *host, struct host_metrics *ret_metrics);

#endif
