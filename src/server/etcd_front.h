/* SPDX-License-Identifier: MIT */
/* etcd_front.h -- implements a member's client port, called the front. It serves the services of
 * etcd.h over gRPC and HTTP, on a libuv loop.
 *
 *     etcd_front_open(&front, loop, &options);
 *     etcd_front_listen(front, "127.0.0.1", 2379, NULL, &port);
 *     ... the loop runs ...
 *     etcd_front_close(front, 1000, closed, context);   accepts no more, lets open calls end
 *     ... after closed(), the owner closes the node, which ends its open requests with LOST ...
 *     etcd_front_end_turns(front, ended, context);
 *     etcd_front_free(front);
 *
 * All calls are on the loop's thread. Responses are written once in each turn, before the loop waits
 * for events. If the owner completes requests later in the turn, it must call etcd_front_flush().
 * The owner must also call etcd_follow() before it calls kv_tidy().
 */
#ifndef DECREE_SERVER_ETCD_FRONT_H
#define DECREE_SERVER_ETCD_FRONT_H

#include "etcd_front_options.h"

struct etcd_front;

/* Creates the client port and its services. Errors: NOMEM; INVALID or IO if the settings for CORS
 * or for authentication are unusable. error_text explains the error. */
[[nodiscard]] int etcd_front_open(struct etcd_front **ret_front, uv_loop_t *loop,
                                  const struct etcd_front_options *options, char *error_text);

/* Listens on one more host; see listener_add(). */
[[nodiscard]] int etcd_front_listen(struct etcd_front *front, const char *host, uint16_t port,
                                    const struct tls_policy *tls, uint16_t *ret_port);

/* Works like etcd_front_listen(), for a port that serves only /metrics and the member's health. Do
 * not call it after etcd_front_close(). */
[[nodiscard]] int etcd_front_listen_metrics(struct etcd_front *front, const char *host,
                                            uint16_t port, const struct tls_policy *tls,
                                            uint16_t *ret_port);

/* Returns the services, which are valid until etcd_front_free(). The client port runs and stops
 * them itself. */
struct etcd *etcd_front_services(struct etcd_front *front);

/* Opens the audit file anew, after a rotation. */
void etcd_front_reopen_audit(struct etcd_front *front);

/* Writes all responses now. Does nothing once the front is closed. */
void etcd_front_flush(struct etcd_front *front);

void etcd_front_close(struct etcd_front *front, uint32_t grace_ms, void (*closed)(void *context),
                      void *context);

/* Stops running the services' tasks. Call this after etcd_front_close() has called closed(). Up
 * to this call, tasks with outlasts_stop keep running, even though the front is closed. */
void etcd_front_end_turns(struct etcd_front *front, void (*ended)(void *context), void *context);

void etcd_front_free(struct etcd_front *front);

/* Raises the process's limit of open descriptors as far as it may, and grows the kernel's table of
 * descriptors in advance. Call it before any thread starts. Returns the limit. */
uint64_t etcd_front_raise_descriptors(void);

#endif
