/* SPDX-License-Identifier: MIT */
/* health_service.h -- tells the streams of grpc.health.v1 of a change. */
#ifndef DECREE_ETCD_HEALTH_SERVICE_H
#define DECREE_ETCD_HEALTH_SERVICE_H

struct grpc_server;
struct services;

/* Sends the present status to each stream of Health/Watch that has got another one. */
void health_watches_renew(struct services *services, struct grpc_server *calls);

#endif
