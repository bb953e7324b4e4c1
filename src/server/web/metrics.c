/* SPDX-License-Identifier: MIT */
/* metrics.c -- writes the page /metrics; see metrics.h. METRICS_TABLE lists most of the metrics
 * that have no labels. metrics_inside.h names the files that write the other metrics.
 *
 * A metric that has etcd's name has etcd's type too. So some counters are declared as gauges, as
 * etcd declares them, because they may decrease when a member restarts.
 */
#include "metrics.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "auth_state.h"
#include "etcd_version.h"
#include "grpc_port.h"
#include "kv_files.h"
#include "member_memory.h"
#include "metrics_inside.h"
#include "metrics_node.h"
#include "services.h"
#include "system_ports.h"
#include "watch_hub.h"
#include "web.h"

/* ---- logins, tokens and the audit log ---- */

static void metrics_auth_put(const struct auth_state *auth, const struct system_ports *system,
                             struct byte_buffer *out)
{
    const struct kv *kv = auth->backend->ops->kv(auth->backend);
    const struct {
        const char *name, *type, *help;
        uint64_t number;
    } rows[] = {
        {"etcd_debugging_auth_revision", "gauge", "Revision of the users and roles.",
         kv_auth_revision(kv)},
        {"decree_auth_enabled", "gauge", "Whether authentication is on.", kv_auth_is_enabled(kv)},
        {"decree_auth_logins_total", "counter", "Logins that got a token from this member.",
         auth->logins},
        {"decree_auth_logins_refused_total", "counter",
         "Logins that this member refused while authentication was on.", auth->logins_refused},
        {"decree_auth_logins_hashed_total", "counter", "Logins whose password was hashed.",
         auth->logins_hashed},
        {"decree_auth_passwords_waiting", "gauge", "Passwords that wait to be hashed.",
         system->hashers.queued},
        {"decree_auth_tokens", "gauge", "Tokens in this member's memory.",
         auth->tokens.table.count},
        {"decree_auth_requests_over_limit_total", "counter",
         "Requests refused because of --max-user-requests.", auth->requests_over_limit},
        {"decree_audit_lines_dropped_total", "counter", "Audit lines that were not written.",
         system->audit.dropped},
    };

    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
        metrics_single(out, rows[i].name, rows[i].type, rows[i].help, rows[i].number);
}

/* ---- the members of the cluster, as this one sees them ---- */

static void metrics_members_put(struct backend *backend, struct byte_buffer *out)
{
    const struct roster *roster = backend->ops->roster(backend);
    uint32_t emptied = 0;

    if (roster == NULL)
        return;
    for (uint32_t i = 0; i < roster->count; i++)
        emptied += backend->ops->progress(backend, roster->members[i].id).emptied;
    metrics_roster_put(roster, backend->member_id, emptied, out);
}

static void put_node(const struct services *services, struct byte_buffer *out)
{
    struct backend *backend = services->backend;
    struct host_metrics *node = malloc(sizeof(*node));
    uint64_t breaks[DECREE_MEMBERS_MAX] = {};

    out->failed |= node == nullptr;
    if (node != nullptr && backend->metrics != nullptr && backend->metrics(backend, node)) {
        for (uint32_t i = 0; i < node->member_count && services->hooks.link_breaks != nullptr; i++)
            breaks[i] = services->hooks.link_breaks(services, node->public_ids[i]);
        metrics_node_put(node, backend->member_id, breaks, out);
    }
    free(node);
}

static void metrics_alarms_put(struct backend *backend, struct byte_buffer *out)
{
    static const char NAME[] = "etcd_debugging_server_alarms";
    char labels[METRICS_LABELS_BYTES];
    size_t count;
    const struct kv_alarm *alarms = kv_alarms(backend->ops->kv(backend), &count);

    metrics_family(out, NAME, "gauge", "1 for each active alarm of the cluster.");
    for (size_t i = 0; i < count; i++) {
        (void)snprintf(labels, sizeof(labels), "alarm_type=\"%s\",server_id=\"%" PRIx64 "\"",
                       alarms[i].type == ALARM_NOSPACE ? "NOSPACE" : "CORRUPT", alarms[i].member);
        metrics_number(out, NAME, labels, 1);
    }
}

/* ---- the member's memory limit, and how much of its share the state takes ---- */

static void metrics_memory_put(const struct member_memory *memory, struct byte_buffer *out)
{
    char label[METRICS_LABELS_BYTES];

    if (memory == NULL)
        return;
    (void)snprintf(label, sizeof(label), "source=\"%s\"", memory->limit.source);
    metrics_family(out, "decree_memory_limit_bytes", "gauge",
                   "The memory that this member may use. The label source says what sets it.");
    metrics_number(out, "decree_memory_limit_bytes", label, memory->limit.bytes);
    metrics_single(out, "decree_memory_state_bytes", "gauge",
                   "Size of the index, leases, users, registers and the ordered log.",
                   memory->state_bytes);
    metrics_single(out, "decree_memory_state_limit_bytes", "gauge",
                   "The part of the memory limit for the state. Above it, writes are refused.",
                   memory->budget.state);
    metrics_single(out, "decree_memory_full", "gauge",
                   "1 while this member refuses writes for lack of memory.", memory->is_full);
    metrics_single(out, "decree_memory_spilled_bytes", "gauge",
                   "Parts of the index and of waiting answers that are in files.",
                   spill_heap_file_bytes(memory->stores) + spill_heap_file_bytes(memory->spools));
}

/* ---- certificates and handshakes, for the sides "client" and "peer" ---- */

/* X(name, type, field of tls_status, whether the metric is written even when it is 0, help) */
/* clang-format off */
#define TLS_METRICS(X) \
    X(certificate_expiry_timestamp_seconds, gauge, certificate_expiry, false, \
      "Time at which this member's certificate expires, in seconds since 1970.") \
    X(ca_expiry_timestamp_seconds, gauge, ca_expiry, false, \
      "Time at which the first trusted CA expires, in seconds since 1970.") \
    X(crl_expiry_timestamp_seconds, gauge, crl_expiry, false, \
      "Time at which the next CRL is due, in seconds since 1970.") \
    X(reloads_total, counter, reloads, true, "Total number of new sets of files that were taken.") \
    X(reloads_refused_total, counter, reloads_refused, true, "Total number of new sets of files that were unusable.") \
    X(handshakes_total, counter, handshakes, true, "Total number of incoming handshakes that succeeded.") \
    X(handshakes_resumed_total, counter, resumed, true, "Total number of incoming handshakes that resumed a session.") \
    X(handshakes_refused_total, counter, handshakes_refused, true, "Total number of incoming handshakes that failed.") \
    X(handshakes_open, gauge, handshakes_open, true, "Current number of incoming handshakes.") \
    X(plaintext_connections, gauge, plain_connections, true, \
      "Current number of incoming connections without TLS on ports that also have TLS.")
/* clang-format on */

struct tls_family {
    const char *name, *type, *help;
    bool has_zero;
    uint64_t numbers[2];
};

static void put_tls_family(const struct tls_family *family, const struct tls_context *const *sides,
                           struct byte_buffer *out)
{
    static const char *const labels[] = {"side=\"client\"", "side=\"peer\""};
    bool has_head = false;

    for (size_t i = 0; i < 2; i++) {
        if (sides[i] == NULL || (family->numbers[i] == 0 && !family->has_zero))
            continue;
        if (!has_head)
            metrics_family(out, family->name, family->type, family->help);
        has_head = true;
        metrics_number(out, family->name, labels[i], family->numbers[i]);
    }
}

static struct tls_status side_status(const struct tls_context *context)
{
    struct tls_status status = {0};

    if (context != NULL)
        tls_context_status(context, &status);
    return status;
}

/* Writes the TLS metrics of both sides. A side without TLS is NULL, and is left out. */
static void metrics_tls_put(const struct tls_context *clients, const struct tls_context *peers,
                            struct byte_buffer *out)
{
    const struct tls_context *const sides[] = {clients, peers};
    const struct tls_status client = side_status(clients), peer = side_status(peers);
#define TLS_FAMILY(name, type, field, has_zero, help) \
    {"decree_tls_" #name, #type, help, has_zero, {(uint64_t)client.field, (uint64_t)peer.field}},
    const struct tls_family families[] = {TLS_METRICS(TLS_FAMILY)};
#undef TLS_FAMILY

    for (size_t i = 0; i < sizeof(families) / sizeof(families[0]); i++)
        put_tls_family(&families[i], sides, out);
}

/* ---- the page ---- */

#define METRICS_TYPE "text/plain; version=0.0.4; charset=utf-8"
#define SLOW_READ_MS 1000u

/* The values behind the metrics, which are read once for each response. */
struct sample {
    struct backend_status status;
    struct kv_stats store;
    struct kv_counters changes;
    struct watch_stats watches;
    struct http2_counters http2;
    struct grpc_method_counters writes, reads, renewals;
    uint64_t bytes_received, bytes_sent, slab_files_bytes;
    uint32_t http1_connections;
    int64_t revision, compacted;
};

/* X(name, type, expression of sample, help) */
#define METRICS_TABLE(X)                                                                          \
    X(etcd_server_is_learner, gauge, backend_role_is_learner(backend->role),                      \
      "1 if this member is a learner, otherwise 0.")                                              \
    X(etcd_server_learner_promote_successes, counter, backend->promotions,                        \
      "Total number of successful MemberPromote calls at this member.")                           \
    X(etcd_server_learner_promote_failures, counter, backend->promotions_failed,                  \
      "Total number of failed MemberPromote calls at this member.")                               \
    X(decree_repairing, gauge, backend->role == BACKEND_IN_DOUBT,                                 \
      "1 if this member has lost records and does not vote yet, otherwise 0.")                    \
    X(decree_repairs_total, counter, backend->repairs,                                            \
      "Total number of completed repairs of this member's data.")                                 \
    X(etcd_server_proposals_committed_total, gauge, sample->status.decided,                       \
      "Total number of committed proposals: slots of the log that are decided.")                  \
    X(etcd_server_proposals_applied_total, gauge, sample->status.applied,                         \
      "Total number of applied proposals: slots of the log that are in the store.")               \
    X(etcd_server_proposals_failed_total, counter, failures_of(&sample->writes),                  \
      "Total number of failed proposals: writes that were not answered, or not in time.")         \
    X(etcd_server_read_indexes_failed_total, counter, failures_of(&sample->reads),                \
      "Total number of reads that were not answered, or not in time.")                            \
    X(etcd_server_slow_read_indexes_total, counter,                                               \
      histogram_above(&sample->reads.handling_ms, SLOW_READ_MS),                                  \
      "Total number of reads that took longer than a second.")                                    \
    X(etcd_server_quota_backend_bytes, gauge,                                                     \
      sample->status.storage_quota_bytes > 0 ? sample->status.storage_quota_bytes : 0,            \
      "Current quota of the store in bytes; 0 means no limit.")                                   \
    X(etcd_server_health_success, counter, web->health_successes,                                 \
      "Total number of successful health checks.")                                                \
    X(etcd_server_health_failures, counter, web->health_failures,                                 \
      "Total number of failed health checks.")                                                    \
    X(etcd_mvcc_db_total_size_in_bytes, gauge, sample->status.storage_bytes,                      \
      "Total size of the store in bytes, with free space.")                                       \
    X(etcd_mvcc_db_total_size_in_use_in_bytes, gauge, sample->status.storage_in_use_bytes,        \
      "Total size of the store in bytes, without free space.")                                    \
    X(decree_slab_files_bytes, gauge, sample->slab_files_bytes,                                   \
      "Space that the store's slab files take on the disk.")                                      \
    X(etcd_mvcc_put_total, counter, sample->changes.puts,                                         \
      "Total number of puts applied by this member.")                                             \
    X(etcd_mvcc_delete_total, counter, sample->changes.deletes,                                   \
      "Total number of deletions applied by this member; a range counts once.")                   \
    X(etcd_mvcc_txn_total, counter, sample->changes.txns,                                         \
      "Total number of txns applied or answered by this member.")                                 \
    X(etcd_mvcc_range_total, counter, sample->changes.ranges + sample->reads.handled[GRPC_OK],    \
      "Total number of ranges read by this member, also in txns.")                                \
    X(etcd_debugging_mvcc_db_total_size_in_bytes, gauge, sample->status.storage_bytes,            \
      "The older name of etcd_mvcc_db_total_size_in_bytes.")                                      \
    X(etcd_debugging_mvcc_put_total, counter, sample->changes.puts,                               \
      "The older name of etcd_mvcc_put_total.")                                                   \
    X(etcd_debugging_mvcc_delete_total, counter, sample->changes.deletes,                         \
      "The older name of etcd_mvcc_delete_total.")                                                \
    X(etcd_debugging_mvcc_txn_total, counter, sample->changes.txns,                               \
      "The older name of etcd_mvcc_txn_total.")                                                   \
    X(etcd_debugging_mvcc_keys_total, gauge, sample->store.keys, "Total number of keys.")         \
    X(etcd_debugging_mvcc_current_revision, gauge, (uint64_t)sample->revision,                    \
      "Current revision of the store.")                                                           \
    X(etcd_debugging_mvcc_compact_revision, gauge, (uint64_t)sample->compacted,                   \
      "Revision of the last compaction of the store.")                                            \
    X(etcd_debugging_mvcc_total_put_size_in_bytes, gauge, sample->changes.put_bytes,              \
      "Total size of the keys and values put, in bytes.")                                         \
    X(etcd_debugging_mvcc_watch_stream_total, gauge, sample->watches.streams,                     \
      "Current number of watch streams.")                                                         \
    X(etcd_debugging_mvcc_watcher_total, gauge, sample->watches.watchers,                         \
      "Current number of watches.")                                                               \
    X(etcd_debugging_mvcc_slow_watcher_total, gauge, sample->watches.behind,                      \
      "Current number of watches that are behind and read the history.")                          \
    X(etcd_debugging_mvcc_events_total, counter, sample->watches.events,                          \
      "Total number of events sent to watches by this member.")                                   \
    X(etcd_debugging_mvcc_pending_events_total, gauge, 0,                                         \
      "Current number of events that wait to be sent. Always 0: a slow watch reads the history.") \
    X(etcd_debugging_lease_granted_total, counter, backend->leases_granted,                       \
      "Total number of granted leases.")                                                          \
    X(etcd_debugging_lease_revoked_total, counter, backend->leases_revoked,                       \
      "Total number of leases revoked, by clients or because they had expired.")                  \
    X(etcd_debugging_lease_renewed_total, counter, sample->renewals.sent,                         \
      "Total number of lease renewals answered by this member.")                                  \
    X(etcd_debugging_server_lease_expired_total, counter, backend->leases_expired,                \
      "Total number of expired leases.")                                                          \
    X(etcd_disk_defrag_inflight, gauge, 0,                                                        \
      "1 while the store is defragmented, otherwise 0. decree never needs that.")                 \
    X(etcd_network_client_grpc_received_bytes_total, counter, sample->bytes_received,             \
      "Total number of bytes received from gRPC clients.")                                        \
    X(etcd_network_client_grpc_sent_bytes_total, counter, sample->bytes_sent,                     \
      "Total number of bytes sent to gRPC clients.")                                              \
    X(decree_slow_requests_total, counter, count_slow_requests(web->services),                    \
      "Total number of slow requests, whether they were logged or not.")                          \
    X(decree_round, gauge, sample->status.term, "Round of the leader's ballot.")                  \
    X(decree_store_changes, gauge, sample->store.changes,                                         \
      "Current number of records in the store, with their history.")                              \
    X(decree_store_leases, gauge, sample->store.leases, "Current number of leases.")              \
    X(decree_client_connections, gauge,                                                           \
      (uint64_t)sample->http2.connections + sample->http1_connections,                            \
      "Current number of client connections.")                                                    \
    X(decree_client_http1_connections, gauge, sample->http1_connections,                          \
      "Current number of client connections that use HTTP/1.")                                    \
    X(decree_client_streams, gauge, sample->http2.streams,                                        \
      "Current number of HTTP/2 streams of clients.")                                             \
    X(decree_client_connections_accepted_total, counter, sample->http2.accepted,                  \
      "Total number of accepted client connections.")                                             \
    X(decree_client_connections_refused_total, counter, sample->http2.refused,                    \
      "Total number of client connections refused because there were too many.")                  \
    X(decree_client_connections_broken_total, counter,                                            \
      sample->http2.broken + http1_broken(web->http1),                                            \
      "Total number of client connections closed because of invalid data.")                       \
    X(decree_client_request_bytes, gauge, sample->http2.request_bytes,                            \
      "Current size of client requests in memory, in bytes.")                                     \
    X(decree_client_answer_bytes, gauge, sample->http2.answer_bytes,                              \
      "Current size of answers that clients have not read yet, in bytes.")

static uint64_t failures_of(const struct grpc_method_counters *counters)
{
    return counters->handled[GRPC_CANCELLED] + counters->handled[GRPC_DEADLINE_EXCEEDED] +
           counters->handled[GRPC_UNAVAILABLE];
}

static void take_sample(struct web *web, struct sample *sample)
{
    struct backend *backend = web->backend;
    const struct kv *kv = backend->ops->kv(backend);

    backend->ops->status(backend, &sample->status);
    if (sample->status.trouble == NULL)
        sample->status.trouble = services_trouble(web->services);
    kv_stats(kv, &sample->store);
    sample->slab_files_bytes = kv_files_disk_bytes(kv);
    sample->changes = *kv_counters(kv);
    watch_hub_stats(web->watch_hub, &sample->watches);
    grpc_counters(web->port, &sample->http2);
    grpc_message_bytes(web->grpc, &sample->bytes_received, &sample->bytes_sent);
    metrics_grpc_sum(web->grpc, METHOD_WRITES, &sample->writes);
    metrics_grpc_sum(web->grpc, METHOD_READS, &sample->reads);
    metrics_grpc_sum(web->grpc, METHOD_RENEWALS, &sample->renewals);
    sample->http1_connections = http1_connections(web->http1);
    sample->revision = kv_revision(kv);
    sample->compacted = kv_compacted(kv) < 0 ? 0 : kv_compacted(kv); /* -1: none so far */
}

static void put_space(const struct web *web, struct byte_buffer *out)
{
    uint64_t bytes, free_bytes;

    if (!space_meter_read(web->space, &bytes, &free_bytes))
        return;
    metrics_single(out, "decree_disk_size_bytes", "gauge",
                   "Size of the file system that holds the data directory.", bytes);
    metrics_single(out, "decree_disk_available_bytes", "gauge",
                   "Free space on that file system, without the part reserved for root.",
                   free_bytes);
}

static uint64_t count_slow_requests(const struct services *services)
{
    return services->hooks.slow_requests != NULL ? services->hooks.slow_requests(services) : 0;
}

static void put_numbers(struct web *web, struct byte_buffer *out)
{
    const struct backend *backend = web->backend;
    struct sample values, *sample = &values;

    take_sample(web, sample);
    metrics_condition_put(
        (struct metrics_condition){.has_leader = sample->status.leader_id != 0,
                                   .leads = sample->status.leader_id == backend->member_id,
                                   .has_trouble = sample->status.trouble != nullptr},
        out);
#define METRICS_PUT(name, type, number, help) \
    metrics_single(out, #name, #type, help, (uint64_t)(number));
    METRICS_TABLE(METRICS_PUT)
#undef METRICS_PUT
}

static void put_version_metrics(struct byte_buffer *out, uint64_t member_id)
{
    char label[METRICS_LABELS_BYTES];

    metrics_family(out, "etcd_server_version", "gauge",
                   "Version of the etcd API that this member has: the label server_version.");
    metrics_number(out, "etcd_server_version", "server_version=\"" ETCD_VERSION "\"", 1);
    metrics_family(out, "etcd_cluster_version", "gauge",
                   "Version of the etcd API that the cluster has: the label cluster_version.");
    metrics_number(out, "etcd_cluster_version", "cluster_version=\"" ETCD_MINOR_VERSION "\"", 1);
    metrics_family(out, "etcd_server_id", "gauge",
                   "Id of this member in hexadecimal: the label server_id.");
    (void)snprintf(label, sizeof(label), "server_id=\"%" PRIx64 "\"", member_id);
    metrics_number(out, "etcd_server_id", label, 1);
}

void metrics(struct http_call *call)
{
    struct web *web = http_call_context(call);
    bool is_brief = strcmp(http_call_request(call)->query, "brief") == 0;
    struct byte_buffer out = {0};

    if (web->calls.labels == NULL && !metrics_grpc_init(&web->calls, web->grpc)) {
        http_call_fail(call, 503, "out of memory");
        return;
    }
    put_numbers(web, &out);
    put_version_metrics(&out, web->backend->member_id);
    metrics_auth_put(web->auth, web->system, &out);
    metrics_members_put(web->backend, &out);
    put_node(web->services, &out);
    metrics_memory_put(web->backend->memory, &out);
    put_space(web, &out);
    metrics_grpc_put(&web->calls, web->grpc, is_brief, &out);
    if (!is_brief) {
        metrics_requests_put(web->grpc, &out);
        health_put_metrics(&web->health_checks, &out);
    }
    metrics_alarms_put(web->backend, &out);
    metrics_tls_put(web->client_tls, web->peer_tls, &out);
    metrics_process_put(&out);
    if (out.failed)
        http_call_fail(call, 503, "out of memory");
    else
        http_call_answer(call, 200, METRICS_TYPE, out.data, out.size);
    byte_buffer_release(&out);
}
