/* SPDX-License-Identifier: MIT */
/* log_service.h -- serves the ordered log line by line over TCP; docs/reference/log-protocol.md
 * has the protocol.
 *
 *     lines --> session: a queue of requests --> proposals to the engine, at once
 *     lines <-- answers, in the order of the requests <-- what was decided
 *
 * A session is one connection. Many of its proposals and reads may be under way at the same time,
 * but its answers are written in the order of its requests.
 *
 * All memory is bounded. A session has a limit for its unanswered requests, and one for the bytes
 * that its client has not read. The engine limits the proposals. When the engine is full, the
 * sessions wait, and are served in turn.
 */
#ifndef DECREE_SERVER_LOG_SERVICE_H
#define DECREE_SERVER_LOG_SERVICE_H

#include "log_backend.h"
#include "logger.h"
#include "tls_context.h"

struct auth_state;
struct log_service;

/* Creates the service. All arguments are borrowed. `auth` is NULL if the backend has no store;
 * `logger` may be NULL. Errors: NOMEM. */
[[nodiscard]] int log_service_open(struct log_service **ret_service, uv_loop_t *loop,
                                   struct log_backend *backend, struct auth_state *auth,
                                   const struct logger *logger);

/* Starts to listen for clients. See line_server_listen() for the arguments and errors. */
[[nodiscard]] int log_service_listen(struct log_service *service, const char *host, uint16_t port,
                                     const struct tls_policy *tls, uint16_t *ret_port);

/* Answers the requests that are decided, and retries those for which the engine had no room. Call
 * it after each turn of the node. */
void log_service_flush(struct log_service *service);

/* Stops taking requests. drained(context) is called once, when all requests under way have been
 * answered. That happens in log_service_flush(), or in this call. */
void log_service_drain(struct log_service *service, void (*drained)(void *context), void *context);

/* Closes all connections. closed(context) is called later, when the service is freed. Call this
 * only when the node has completed all requests, because it is closed or was never opened. */
void log_service_close(struct log_service *service, void (*closed)(void *context), void *context);

#endif
