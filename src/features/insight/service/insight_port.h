/* SPDX-License-Identifier: MIT */
/* insight_port.h -- what the service decree.v1.Insight needs from the server: the node's metrics, and a place for the
 * member's events.
 */
#ifndef DECREE_INSIGHT_INSIGHT_PORT_H
#define DECREE_INSIGHT_INSIGHT_PORT_H

#include "ca_rotation.h"
#include "roster.h"
#include "service_feature.h"

/* A sync of the journal counts as long if it takes more than this time. */
#define NODE_LONG_SYNC_MS 256u
/* It counts as quick if it takes at most this time. */
#define NODE_QUICK_SYNC_MS 8u

struct backend;
struct event_log;

/* The node's metrics. The counters are sums since its start. */
struct node_figures {
    uint64_t syncs, sync_ns, long_syncs, quick_syncs;
    uint64_t durable;    /* the number of the journal's last durable record */
    bool waits_for_disk; /* A vote or a promise waits for the disk. */
    bool write_fails;    /* The reason for that is an error, and not the disk's speed. */
    uint64_t decided;    /* the last slot that is decided */
    bool has_proposals;  /* commands of this member wait for their decision */
    uint64_t leader_changes;
    struct link_figures {
        uint64_t received_bytes, round_trips, round_trip_ns;
        bool is_connected; /* This member's own connection to the peer is open. */
    } links[ROSTER_SEATS];
};

enum certificate_side { CERTIFICATE_FOR_CLIENTS = 0, CERTIFICATE_FOR_PEERS, CERTIFICATE_SIDES };
enum certificate_file {
    CERTIFICATE_OWN = 0,
    CERTIFICATE_INTERMEDIATE,
    CERTIFICATE_OF_CA,
    CERTIFICATE_REVOCATIONS,
    CERTIFICATE_FILES
};

/* The state of the member's disk and certificates, which the server measures. */
struct machine_figures {
    /* The size and the free space of the data folder's file system. Both are 0 if they are unknown. */
    uint64_t disk_bytes, disk_free_bytes;
    bool lacks_inodes;
    struct tls_figures {
        /* For each kind of TLS file, this describes the certificate or revocation list that expires
         * first. */
        struct certificate_figures {
            /*
             * `end` is the time of its expiry, and `due` the time from which it should be renewed.
             * Both are seconds since 1970, and 0 if there is none.
             */
            int64_t end, due;
            const char *name, *path; /* borrowed until the task ends */
        } files[CERTIFICATE_FILES];
        /* The files have changed, but the member cannot use them and keeps the previous ones. */
        bool has_unusable_files;
        struct ca_rotation rotation;
    } tls[CERTIFICATE_SIDES];
};

/* The service needs a struct insight_port, which the server passes in etcd_options.feature_ports.
 * Without it, the member lacks the service. */
extern const struct service_feature insight_services;

struct insight_port {
    /* Reads the node's metrics. Returns false if the member has no node now. */
    bool (*read_node)(struct backend *backend, struct node_figures *ret_figures);
    /* Measures the disk and the certificates. `figures` is all zero before the call. It never waits
     * for a disk. May be NULL. */
    void (*read_machine)(void *machine, struct machine_figures *figures);
    void *machine;
    /* Returns how long the loop has waited for a processor in all, or 0. May be NULL. */
    uint64_t (*cpu_waited_ms)(void);
    /* The times between readings vary. Even ones would fall into step with regular pauses of a real
     * process, such as those of a CPU quota, and then never come late. */
    bool varies_ticks;
    /* lock() returns the member's history of events (event_log.h). The service may use it until
     * unlock(). The lock is needed because other threads add events too. Neither function waits
     * for a disk. If they are NULL, the service keeps its own history in memory. */
    struct event_log *(*lock)(void *context);
    void (*unlock)(void *context);
    void *context;
};

#endif
