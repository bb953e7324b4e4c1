/* SPDX-License-Identifier: MIT */
/* metrics_inside.h -- what the files of the metrics share.
 *
 *     metrics.c           the page, and the table of its plain numbers
 *     metrics_auth.c      logins, tokens and the audit log
 *     metrics_grpc.c      calls of clients, by method
 *     metrics_memory.c    the limit of memory, and the size of the state
 *     metrics_node.c      what the node below counts: roles, disk, peers, loop
 *     metrics_process.c   what the system knows of the process
 *     metrics_space.c     free space on the disk
 *     metrics_tls.c       certificates and handshakes
 *     metrics_text.c      how all of it is written
 */
#ifndef DECREE_SERVER_METRICS_INSIDE_H
#define DECREE_SERVER_METRICS_INSIDE_H

#include "backend.h"
#include "grpc_counters.h"
#include "method_table.h"
#include "metrics.h"
#include "metrics_text.h"

struct auth_state;
struct system_ports;

void metrics_auth_put(const struct auth_state *auth, const struct system_ports *system,
                      struct byte_buffer *out);

/* Writes the families of gRPC; if is_brief, only the durations. */
void metrics_grpc_put(const struct metrics_grpc *metrics, const struct grpc_server *grpc,
                      bool is_brief, struct byte_buffer *out);

/* The counters of the methods with this metric in one; the times are those of the last. */
void metrics_grpc_sum(const struct grpc_server *grpc, enum method_metric metric,
                      struct grpc_method_counters *ret_sum);

void metrics_node_put(struct backend *backend, struct byte_buffer *out);
void metrics_memory_put(const struct member_memory *memory, struct byte_buffer *out);
void metrics_process_put(struct byte_buffer *out);

void metrics_members_put(struct backend *backend, struct byte_buffer *out);

/* A side without TLS is NULL, and has no numbers. */
void metrics_tls_put(const struct tls_context *clients, const struct tls_context *peers,
                     struct byte_buffer *out);

#endif
