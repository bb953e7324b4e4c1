/* SPDX-License-Identifier: MIT */
/* metrics_grpc.c -- the metrics of gRPC calls. They have the names and labels of
 * go-grpc-prometheus, which etcd uses: grpc_type, grpc_service, grpc_method and grpc_code.
 *
 * As in etcd, every method has its lines from the start, with zeros, so that a graph of a rate
 * includes the first call. Only the durations of methods that were never called are left out.
 */
#include <stdio.h>
#include <stdlib.h>

#include "grpc_counters.h"
#include "metrics_inside.h"
#include "metrics_text.h"
#include "proto_files.h"

static const char *type_name(enum proto_method method)
{
    switch (method) {
    case PROTO_UNARY:
        return "unary";
    case PROTO_CLIENT_STREAM:
        return "client_stream";
    case PROTO_SERVER_STREAM:
        return "server_stream";
    case PROTO_BIDI_STREAM:
        return "bidi_stream";
    }
    return "unary";
}

/* Writes the labels for a method with the path "/package.Service/Method". */
static void write_labels(const char *path, enum proto_method method, char *ret_labels)
{
    const char *slash = strchr(path + 1, '/');

    assert(slash != NULL);
    (void)snprintf(ret_labels, METRICS_LABELS_BYTES,
                   "grpc_method=\"%s\",grpc_service=\"%.*s\",grpc_type=\"%s\"", slash + 1,
                   (int)(slash - path - 1), path + 1, type_name(method));
}

bool metrics_grpc_init(struct metrics_grpc *metrics, const struct grpc_server *grpc)
{
    size_t count = 0;

    while (grpc_method_counters(grpc, count) != NULL)
        count++;
    metrics->labels = calloc(count > 0 ? count : 1, sizeof(*metrics->labels));
    if (metrics->labels == NULL)
        return false;
    for (size_t i = 0; i < count; i++) {
        const char *path = grpc_method_counters(grpc, i)->path;

        write_labels(path, proto_method_of(path), metrics->labels[i]);
    }
    return true;
}

void metrics_grpc_release(struct metrics_grpc *metrics)
{
    free(metrics->labels);
    metrics->labels = NULL;
}

/* A function of this type writes one method's lines of a metric family. */
typedef void put_method(struct byte_buffer *out, const char *name, const char *labels,
                        const struct grpc_method_counters *counters);

static void put_started(struct byte_buffer *out, const char *name, const char *labels,
                        const struct grpc_method_counters *counters)
{
    metrics_number(out, name, labels, counters->started);
}

static void put_handled(struct byte_buffer *out, const char *name, const char *labels,
                        const struct grpc_method_counters *counters)
{
    char with_code[METRICS_LABELS_BYTES + 40];

    for (unsigned code = 0; code < GRPC_STATUSES; code++) {
        (void)snprintf(with_code, sizeof(with_code), "grpc_code=\"%s\",%s",
                       grpc_status_name((enum grpc_status)code), labels);
        metrics_number(out, name, with_code, counters->handled[code]);
    }
}

static void put_received(struct byte_buffer *out, const char *name, const char *labels,
                         const struct grpc_method_counters *counters)
{
    metrics_number(out, name, labels, counters->received);
}

static void put_sent(struct byte_buffer *out, const char *name, const char *labels,
                     const struct grpc_method_counters *counters)
{
    metrics_number(out, name, labels, counters->sent);
}

static void put_times(struct byte_buffer *out, const char *name, const char *labels,
                      const struct grpc_method_counters *counters)
{
    if (histogram_count(&counters->handling_ms) > 0)
        metrics_histogram(out, name, labels, &counters->handling_ms, 1e3);
}

static const struct {
    const char *name, *type, *help;
    put_method *put;
} FAMILIES[] = {
    {"grpc_server_started_total", "counter", "Total number of calls started.", put_started},
    {"grpc_server_handled_total", "counter", "Total number of calls completed, by status code.",
     put_handled},
    {"grpc_server_msg_received_total", "counter", "Total number of messages received from clients.",
     put_received},
    {"grpc_server_msg_sent_total", "counter", "Total number of messages sent to clients.",
     put_sent},
    {"grpc_server_handling_seconds", "histogram", "Durations of calls on the server.", put_times},
};

static void put_versions(struct byte_buffer *out, const struct grpc_server *grpc)
{
    static const char NAME[] = "etcd_server_client_requests_total";
    const struct grpc_version_counters *row;
    char escaped[2 * GRPC_VERSION_BYTES + 1], labels[METRICS_LABELS_BYTES];

    metrics_family(out, NAME, "counter",
                   "Total number of client calls, by the API version that the client names.");
    for (size_t i = 0; (row = grpc_version_counters(grpc, i)) != NULL; i++) {
        metrics_escape(row->version, escaped, sizeof(escaped));
        (void)snprintf(labels, sizeof(labels), "client_api_version=\"%s\",type=\"unary\"", escaped);
        if (row->unary > 0)
            metrics_number(out, NAME, labels, row->unary);
        (void)snprintf(labels, sizeof(labels), "client_api_version=\"%s\",type=\"stream\"",
                       escaped);
        if (row->stream > 0)
            metrics_number(out, NAME, labels, row->stream);
    }
}

void metrics_grpc_put(const struct metrics_grpc *metrics, const struct grpc_server *grpc,
                      bool is_brief, struct byte_buffer *out)
{
    const struct grpc_method_counters *counters;

    for (size_t i = 0; i < sizeof(FAMILIES) / sizeof(FAMILIES[0]); i++) {
        if (is_brief && FAMILIES[i].put != put_times)
            continue;
        metrics_family(out, FAMILIES[i].name, FAMILIES[i].type, FAMILIES[i].help);
        for (size_t j = 0; (counters = grpc_method_counters(grpc, j)) != NULL; j++)
            FAMILIES[i].put(out, FAMILIES[i].name, metrics->labels[j], counters);
    }
    put_versions(out, grpc);
}

/* ---- metrics that are derived from the counters of certain methods ---- */

static struct histogram add_times(struct histogram times, const struct histogram *more)
{
    for (uint32_t i = 0; i <= times.bound_count; i++)
        times.counts[i] += more->counts[i];
    times.sum += more->sum;
    return times;
}

void metrics_grpc_sum(const struct grpc_server *grpc, enum method_metric metric,
                      struct grpc_method_counters *ret_sum)
{
    const struct grpc_method_counters *counters;

    *ret_sum = (struct grpc_method_counters){0};
    for (size_t i = 0; (counters = grpc_method_counters(grpc, i)) != NULL; i++) {
        if (method_table[i].metric != metric)
            continue;
        ret_sum->started += counters->started;
        ret_sum->received += counters->received;
        ret_sum->sent += counters->sent;
        for (unsigned code = 0; code < GRPC_STATUSES; code++)
            ret_sum->handled[code] += counters->handled[code];
        ret_sum->handling_ms = add_times(counters->handling_ms, &ret_sum->handling_ms);
    }
}

/* ---- durations of requests, under the names of etcd's histograms ---- */

/* All histograms are derived from the durations that are recorded for each gRPC method anyway.
 * The store does not time its commands: it has no clock, and reading a clock for each command
 * would slow every write down. So the reported time to apply a request includes the time to
 * decide it.
 */

#define MS_PER_SECOND 1e3
#define NAME_BYTES 48u

/* Each of these metric families has the durations of one maintenance method, and no labels. */
static const struct {
    enum method_timed timed;
    const char *name, *help;
} MAINTENANCE[] = {
    {TIMED_HASH, "etcd_mvcc_hash_duration_seconds", "Durations of Hash calls."},
    {TIMED_HASH_KV, "etcd_mvcc_hash_rev_duration_seconds", "Durations of HashKV calls."},
    {TIMED_SNAPSHOT, "etcd_disk_backend_snapshot_duration_seconds",
     "Durations of snapshots that clients have saved."},
    {TIMED_DEFRAGMENT, "etcd_disk_backend_defrag_duration_seconds",
     "Durations of Defragment calls."},
};

static struct histogram times_of_successes(const struct grpc_method_counters *counters)
{
    struct histogram times = counters->handling_ms;

    for (uint32_t i = 0; i <= times.bound_count; i++)
        times.counts[i] -= counters->failed_ms.counts[i];
    times.sum -= counters->failed_ms.sum;
    return times;
}

/* Writes one histogram for failed requests and one for successful ones. `labels` is empty or ends
 * with a comma. As in etcd, a series appears with its first request. */
static void put_by_success(struct byte_buffer *out, const char *name, const char *labels,
                           const struct grpc_method_counters *counters)
{
    const struct histogram times[] = {counters->failed_ms, times_of_successes(counters)};
    char all[METRICS_LABELS_BYTES];

    for (size_t is_success = 0; is_success < 2; is_success++) {
        (void)snprintf(all, sizeof(all), "%ssuccess=\"%s\"", labels, is_success ? "true" : "false");
        if (histogram_count(&times[is_success]) > 0)
            metrics_histogram(out, name, all, &times[is_success], MS_PER_SECOND);
    }
}

static void put_requests(const struct grpc_server *grpc, struct byte_buffer *out)
{
    static const char NAME[] = "etcd_server_request_duration_seconds";
    const struct grpc_method_counters *counters;
    char labels[2 * NAME_BYTES];

    metrics_family(out, NAME, "histogram",
                   "Durations of the requests of this member's clients, by type.");
    for (size_t i = 0; (counters = grpc_method_counters(grpc, i)) != NULL; i++) {
        if (method_table[i].request_type == NULL)
            continue;
        (void)snprintf(labels, sizeof(labels), "type=\"%s\",", method_table[i].request_type);
        put_by_success(out, NAME, labels, counters);
    }
}

/* Writes the histograms of how long writes take. Range requests are left out, because they have
 * a metric of their own. */
static void put_applies(const struct grpc_server *grpc, struct byte_buffer *out)
{
    static const char NAME[] = "etcd_server_apply_duration_seconds";
    const struct grpc_method_counters *counters;
    char labels[2 * NAME_BYTES];

    metrics_family(
        out, NAME, "histogram",
        "Durations of the writes of this member's clients, from their arrival until they are applied.");
    for (size_t i = 0; (counters = grpc_method_counters(grpc, i)) != NULL; i++) {
        if (method_table[i].request_type == NULL || method_table[i].timed == TIMED_RANGE)
            continue;
        (void)snprintf(labels, sizeof(labels), "op=\"%s\",version=\"v3\",",
                       method_table[i].request_type);
        put_by_success(out, NAME, labels, counters);
    }
}

static const struct grpc_method_counters *counters_of(const struct grpc_server *grpc,
                                                      enum method_timed timed)
{
    size_t i = 0;

    while (method_table[i].path != NULL && method_table[i].timed != timed)
        i++;
    assert(method_table[i].path != NULL);
    return grpc_method_counters(grpc, i);
}

void metrics_requests_put(const struct grpc_server *grpc, struct byte_buffer *out)
{
    static const char RANGES[] = "etcd_server_range_duration_seconds";

    put_requests(grpc, out);
    put_applies(grpc, out);
    metrics_family(out, RANGES, "histogram", "Durations of Range calls.");
    put_by_success(out, RANGES, "", counters_of(grpc, TIMED_RANGE));
    for (size_t i = 0; i < sizeof(MAINTENANCE) / sizeof(MAINTENANCE[0]); i++) {
        struct histogram times = times_of_successes(counters_of(grpc, MAINTENANCE[i].timed));

        metrics_family(out, MAINTENANCE[i].name, "histogram", MAINTENANCE[i].help);
        metrics_histogram(out, MAINTENANCE[i].name, NULL, &times, MS_PER_SECOND);
    }
}
