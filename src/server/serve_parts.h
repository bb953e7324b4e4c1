/* SPDX-License-Identifier: MIT */
/* serve_parts.h -- defines the struct of a running member, which the files that implement serve.h
 * share.
 *
 *     serve.c          opens the parts in their order, and runs the loop
 *     serve_stop.c     closes them
 *     serve_limit.c    follows the limit of memory and the CPU quota
 *     serve_ready.c    prints the line that says where the member serves
 */
#ifndef DECREE_SERVER_SERVE_PARTS_H
#define DECREE_SERVER_SERVE_PARTS_H

#include "failpoint_port.h"
#include "host_store.h"
#include "log_service.h"
#include "machines.h"
#include "member_exchange.h"
#include "member_extras.h"
#include "replica_admit.h"
#include "serve_listen.h"
#include "server_feature.h"
#include "snapshot_file.h"
#include "spinner.h"
#include "start_report.h"
#include "store_checks.h"

struct member {
    uv_loop_t loop;
    struct spinner spinner;
    uv_signal_t signals[2], hangup;
    struct member_memory memory;
    uint64_t limit_read_at_ms;
    /* The member is stopping, so that it can start again within a lower memory limit. */
    bool outgrows_limit;
    struct host_store store;
    struct log_backend log_backend;
    struct extras_source extras;
    struct machines machines;
    struct member_exchange exchange;
    struct store_checks checks;
    struct host *host;
    struct etcd_front *front;
    struct log_service *log_service; /* NULL if this member does not serve the ordered log */
    struct failpoints *failpoints;   /* NULL if the member has no failpoints */
    struct failpoint_port *failpoint_port;
    struct serve_tls tls;
    struct replica_admitter admitter;
    struct start_report start_report;
    const struct serve_options *options;
    struct process_features *features;
    uint16_t ports[SERVE_ADDRESSES_MAX]; /* the ports for clients */
    uint16_t log_port;
    bool stopping, has_signal;
    bool has_seen_auth, has_reset_root;
    bool owes_ready; /* The start is over, but systemd has not been told. */
    uint64_t report_at_ms;
    struct listen_watch *listen_watches;
    bool front_is_closing, front_is_closed;
    enum engine_fate fate;
    char fate_text[SENTENCE_BYTES];
    bool begins_with_base; /* the data directory was restored from a snapshot */
    bool lacks_base;       /* A checkpoint has replaced the restored state. */
    /* The cluster's token. In a restored cluster, it is derived from the user's token and the
     * snapshot's checksum. */
    char token[SNAPSHOT_TOKEN_BYTES];
};

/* ---- serve_stop.c ---- */

/* Begins to close all parts that are open. The loop ends when they are closed. */
void serve_stop(struct member *member);

/* The "front" is the part that serves clients (etcd_front.h). A stopping member closes it first. */
bool serve_has_front(const struct member *member);
void serve_close_front(struct member *member);

/* Both stop the member: serve_on_signal() on a signal, and serve_on_fate() when its Paxos node has
 * ended. A second signal ends the process at once. */
void serve_on_signal(uv_signal_t *handle, int number);
void serve_on_fate(void *context, enum engine_fate fate, const char *text);

/* ---- serve_limit.c ---- */

/* Returns how long the member may poll before it sleeps, with the CPUs that it has now. */
uint64_t serve_spin_ns(const struct serve_options *options);

/* Checks whether the memory limit or the CPU quota has changed. Call this after each turn. If
 * the member needs a restart to fit a lower memory limit, this function stops it. */
void serve_follow_limit(struct member *member);

/* ---- serve_ready.c ---- */

void serve_print_ready(struct member *member);

/* Tells systemd that the member is ready, or still waits. Call this after each turn. */
void serve_tell_ready(struct member *member);

#endif
