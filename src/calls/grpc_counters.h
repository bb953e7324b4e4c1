/* SPDX-License-Identifier: MIT */
/* grpc_counters.h -- the counters that a gRPC server keeps for each method, for its metrics.
 *
 * A call counts as started when its headers are read and its method is known. It counts as handled,
 * with its status, when it is answered. If its client goes away first, the status is CANCELLED.
 * Durations come from the tasks' coarse clock, in milliseconds. So a short call takes 0 or 1 ms,
 * which is right on average.
 */
#ifndef DECREE_CALLS_GRPC_COUNTERS_H
#define DECREE_CALLS_GRPC_COUNTERS_H

#include <stddef.h>

#include "grpc_status.h"
#include "histogram.h"

#define GRPC_STATUSES 17u
#define GRPC_VERSIONS_MAX 16u
#define GRPC_VERSION_BYTES 24u

struct grpc_call;
struct grpc_server;

struct grpc_method_counters {
    const char *path; /* "/package.Service/Method" */
    bool is_stream;
    uint64_t started, received, sent; /* started calls, received messages, and sent messages */
    uint64_t handled[GRPC_STATUSES];  /* the finished calls, by status */
    uint64_t refused[GRPC_STATUSES];  /* the part of `handled` that counts as refused */
    struct histogram handling_ms;
    struct histogram failed_ms; /* the durations of the calls whose status is not OK */
};

/* Counts the calls whose header client-api-version names one version of the API. */
struct grpc_version_counters {
    /* This is "unknown" for clients that name no version, and "other" for the versions that do not
     * fit into the table. */
    char version[GRPC_VERSION_BYTES];
    uint64_t unary, stream; /* the numbers of unary calls and of streams */
};

/* Works like grpc_fail(), and also counts the call as refused. Use it if the request is wrong or
 * lacks a right, but clients expect a status that otherwise means a failure of the server. */
void grpc_refuse(struct grpc_call *call, enum grpc_status status, const char *text);

/* Counts a call as refused. The caller must end the call with this status at once. */
void grpc_count_refused(struct grpc_call *call, enum grpc_status status);

/* Returns the counters of the method with this index, from 0, or NULL past the last one. They are
 * borrowed until grpc_server_free(). */
const struct grpc_method_counters *grpc_method_counters(const struct grpc_server *server,
                                                        size_t index);

/* Works like grpc_method_counters(), for the API versions that clients name. */
const struct grpc_version_counters *grpc_version_counters(const struct grpc_server *server,
                                                          size_t index);

/* Returns the total size of the received and sent messages, without their prefixes and headers. */
void grpc_message_bytes(const struct grpc_server *server, uint64_t *ret_received,
                        uint64_t *ret_sent);

#endif
