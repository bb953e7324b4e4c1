/* SPDX-License-Identifier: MIT */
/* migration_host.h -- the I/O of a migration in a member: the connection over which calls pass to etcd (relay_port.h), and the
 * threads of the three movers. All of it exists only while the cluster has a migration. */
#ifndef DECREE_SERVER_MIGRATION_HOST_H
#define DECREE_SERVER_MIGRATION_HOST_H

#include "grpc_client.h"
#include "mover_thread.h"
#include "relay_port.h"
#include "source_tls.h"

struct migration_host { /* all zero at first; the fields are for migration_host.c alone */
    struct mover_thread_options options;
    struct loop_part part;
    bool is_started;
    uint64_t phase;                  /* as last logged */
    struct mover_thread *threads[3]; /* NULL: not running */
    struct relay_users users;

    Decree__V1__MigrationSource *source; /* NULL: none */
    uint64_t source_sum;
    struct source_tls tls;
    struct grpc_client *connection; /* NULL: none */
    bool is_ready, is_opened_for_source;
    size_t at, call_count;
    uint64_t dialled_ms, pinged_ms, failing_since_ms;
    char trouble[2 * LINK_TEXT_BYTES];
};

/* All arguments are borrowed. The port may be used once the host has started. */
struct relay_port migration_host_init(struct migration_host *host, uv_loop_t *loop,
                                      struct backend *backend, const char *folder,
                                      const struct logger *logger);
void migration_host_start(struct migration_host *host);

/* After the services have stopped, while the backend still exists. */
void migration_host_close(struct migration_host *host, void (*closed)(void *context),
                          void *context);

/* After the loop has ended. */
void migration_host_release(struct migration_host *host);

#endif
