/* SPDX-License-Identifier: MIT */
/* health_service.h -- tells the streams of grpc.health.v1 of a change. */
#ifndef DECREE_ETCD_HEALTH_SERVICE_H
#define DECREE_ETCD_HEALTH_SERVICE_H

struct grpc_call;

/* Sends the present status to a stream of Health/Watch, if it has asked about the whole server. */
void health_watch_renew(struct grpc_call *call);

#endif
