/* SPDX-License-Identifier: MIT */
/* metrics_requests.c -- writes the durations of requests, under the names of etcd's histograms.
 *
 * All histograms are derived from the durations that are recorded for each gRPC method anyway.
 * The store does not time its commands: it has no clock, and reading a clock for each command
 * would slow every write down. So the reported time to apply a request includes the time to
 * decide it.
 */
#include <stdio.h>

#include "metrics_inside.h"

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
