/* SPDX-License-Identifier: MIT */
/* migration_host.h -- the I/O of a migration in a member: the connections over which calls pass to
 * etcd (relay_link.h), and the three threads that carry the migration out (mover.h). All of it
 * exists only while the cluster has a migration. */
#ifndef DECREE_SERVER_MIGRATION_HOST_H
#define DECREE_SERVER_MIGRATION_HOST_H

#include "mover_thread.h"
#include "relay_link.h"

struct migration_host { /* all zero at first; the fields are for migration_host.c alone */
    struct mover_thread_options options;
    struct loop_part part;
    bool is_started;
    uint64_t phase;                  /* the phase that was logged last */
    struct mover_thread *threads[3]; /* NULL: not running */
    struct relay_users users;

    /* Since this time, reading etcd's users has failed. It is 0 if the last read succeeded. */
    uint64_t users_failing_since_ms;
    uint64_t users_asked_ms;
    struct relay_link link;
};

/* Prepares the host, and returns the functions through which the relay reaches etcd. These may be
 * used after migration_host_start(). All arguments are borrowed. */
struct relay_port migration_host_init(struct migration_host *host, uv_loop_t *loop,
                                      struct backend *backend, const char *folder,
                                      const struct logger *logger);
void migration_host_start(struct migration_host *host);

/* Call this after the services have stopped, while the backend still exists. */
void migration_host_close(struct migration_host *host, void (*closed)(void *context),
                          void *context);

/* Call this after the loop has ended. */
void migration_host_release(struct migration_host *host);

#endif
