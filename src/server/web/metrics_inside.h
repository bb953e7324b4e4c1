/* SPDX-License-Identifier: MIT */
/* metrics_inside.h -- what the files of the metrics share.
 *
 *     metrics.c           the page: its plain numbers, logins, members, memory and TLS
 *     metrics_grpc.c      calls of clients and their durations, by method
 *     metrics_node.c      what the node below counts: roles, disk, peers, loop; in the library
 *     metrics_process.c   what the system knows of the process
 *     metrics_text.c      how all of it is written; in the library
 */
#ifndef DECREE_SERVER_METRICS_INSIDE_H
#define DECREE_SERVER_METRICS_INSIDE_H

#include "backend.h"
#include "grpc_counters.h"
#include "metrics.h"
#include "metrics_text.h"
#include "services.h"

/* Writes the metrics of the gRPC methods. With is_brief, it writes only their durations. */
void metrics_grpc_put(const struct metrics_grpc *metrics, const struct grpc_server *grpc,
                      bool is_brief, struct byte_buffer *out);

/* Adds up the counters of all methods that have this metric. */
void metrics_grpc_sum(const struct grpc_server *grpc, enum method_metric metric,
                      struct grpc_method_counters *ret_sum);

void metrics_requests_put(const struct grpc_server *grpc, struct byte_buffer *out);
void metrics_process_put(struct byte_buffer *out);

#endif
