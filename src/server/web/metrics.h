/* SPDX-License-Identifier: MIT */
/* metrics.h -- answers GET /metrics with this member's metrics, in Prometheus' text format.
 *
 *     # HELP etcd_server_has_leader Whether ...
 *     # TYPE etcd_server_has_leader gauge
 *     etcd_server_has_leader 1
 *
 * Names are etcd's where the meaning is the same, so that its dashboards work. Metrics that only
 * decree has begin with decree_.
 */
#ifndef DECREE_SERVER_METRICS_H
#define DECREE_SERVER_METRICS_H

#include "http_call.h"

struct grpc_server;

/* The Prometheus labels of each gRPC method. They are formatted when they are first needed. */
struct metrics_grpc {
    char (*labels)[256];
};

/* Returns false when out of memory. */
bool metrics_grpc_init(struct metrics_grpc *metrics, const struct grpc_server *grpc);
void metrics_grpc_release(struct metrics_grpc *metrics); /* accepts a zeroed struct */

/* The HTTP handler for /metrics. Its context is a struct web. */
void metrics(struct http_call *call);

#endif
