/* SPDX-License-Identifier: MIT */
/* web.h -- routes the plain HTTP requests that the client port serves beside gRPC.
 *
 *     POST /v3/...   /v3beta/...   the API as JSON            gateway.h
 *     GET  /                       leads to the console, or lists these
 *     GET  /console/...            a page for operators       console.h
 *     GET  /version                the versions of server and cluster
 *     GET  /health /livez /readyz  whether this member can do its work     health.h
 *     GET  /metrics                its metrics, for Prometheus             metrics.h
 *
 * Health and metrics can also be served on a port of their own.
 */
#ifndef DECREE_SERVER_WEB_H
#define DECREE_SERVER_WEB_H

#include "etcd_front_options.h"
#include "gateway.h"
#include "health.h"
#include "http1.h"
#include "metrics.h"
#include "space_meter.h"
#include "web_access.h"

struct auth_state;
struct etcd;
struct grpc_port;
struct services;
struct system_ports;
struct watch_hub;

struct web {
    struct backend *backend; /* borrowed */
    const struct auth_state *auth;
    const struct page *console; /* NULL if the console is off */
    const struct system_ports *system;
    struct grpc_server *grpc;
    struct grpc_port *port;
    struct http1_server *http1;
    struct http1_server *metrics; /* the server of the ports for metrics, or NULL */
    struct http1_limits limits;
    const struct tls_context *client_tls, *peer_tls; /* borrowed; may be NULL */
    uv_loop_t *loop;
    const struct logger *logger;
    struct gateway gateway;
    struct watch_hub *watch_hub;     /* borrowed */
    const struct services *services; /* borrowed */
    struct metrics_grpc calls;
    struct space_meter *space;
    struct web_access access;
    uint64_t health_successes, health_failures;
    struct health_tallies health_checks;
};

/* Opens the HTTP/1.1 server, which the caller passes on as grpc_port_options.http1. Errors: NOMEM;
 * INVALID, if a CORS origin is malformed. */
[[nodiscard]] int web_open(struct web *web, uv_loop_t *loop,
                           const struct etcd_front_options *options);

/* Listens on a separate port for metrics and health; see http1_listen(). The caller closes
 * web->metrics together with the gRPC server, and web_release() then frees it. */
[[nodiscard]] int web_listen_metrics(struct web *web, const char *host, uint16_t port,
                                     const struct tls_policy *tls, uint16_t *ret_port);

/* Connects the routes with the services that they call and count. Call it before any client
 * connects. */
void web_serve(struct web *web, struct etcd *etcd, struct grpc_port *port,
               const struct system_ports *system);

/* Frees the routes. web->http1 must be closed first, either directly or together with the gRPC
 * server. */
void web_release(struct web *web);

#endif
