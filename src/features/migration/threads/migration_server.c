/* SPDX-License-Identifier: MIT */
/* migration_server.c -- connects the I/O of a migration (migration_host.h) with the server's hooks. */
#include "migration_host.h"
#include "server_feature.h"

struct migration_front {
    struct migration_host host;
    struct relay_port port;
};

static void init_host(void *state, void *process, const struct front_parts *parts,
                      struct etcd_options *etcd)
{
    struct migration_front *front = state;

    (void)process;
    front->port = migration_host_init(&front->host, parts->loop, etcd->backend, parts->data_dir,
                                      etcd->logger);
    etcd->feature_ports[service_feature_place(&migration_services)] = &front->port;
}

static void start_host(void *front)
{
    migration_host_start(&((struct migration_front *)front)->host);
}

static void close_host(void *front, void (*closed)(void *context), void *context)
{
    migration_host_close(&((struct migration_front *)front)->host, closed, context);
}

static void release_host(void *front)
{
    migration_host_release(&((struct migration_front *)front)->host);
}

const struct server_feature migration_server = {.front_bytes = sizeof(struct migration_front),
                                                .front_init = init_host,
                                                .front_start = start_host,
                                                .front_close = close_host,
                                                .front_release = release_host};
