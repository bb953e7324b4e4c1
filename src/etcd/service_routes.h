/* SPDX-License-Identifier: MIT */
/* service_routes.h -- the methods of all services, for the front: one table, or two, for each file
 * that implements them. */
#ifndef DECREE_ETCD_SERVICE_ROUTES_H
#define DECREE_ETCD_SERVICE_ROUTES_H

#include "grpc.h"

extern const struct grpc_route kv_routes[];
extern const struct grpc_route txn_routes[];
extern const struct grpc_route lease_routes[];
extern const struct grpc_route maintenance_routes[];
extern const struct grpc_route cluster_routes[];
extern const struct grpc_route members_routes[];
extern const struct grpc_route register_routes[];
extern const struct grpc_route paxoskv_routes[];
extern const struct grpc_route health_routes[];
extern const struct grpc_route auth_routes[];
extern const struct grpc_route lock_routes[];
extern const struct grpc_route election_routes[];

extern const struct grpc_stream_route lease_stream_routes[];
extern const struct grpc_stream_route watch_routes[];
extern const struct grpc_stream_route snapshot_routes[];
extern const struct grpc_stream_route health_stream_routes[];
extern const struct grpc_stream_route reflection_routes[];
extern const struct grpc_stream_route lock_stream_routes[];
extern const struct grpc_stream_route election_stream_routes[];
extern const struct grpc_stream_route observe_routes[];
extern const struct grpc_stream_route members_stream_routes[];

#endif
