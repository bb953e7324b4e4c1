/* SPDX-License-Identifier: MIT */
/* host_carrier.c -- see host_carrier.h. */
#include "host_carrier.h"

#include "host_inside.h"

struct host_carrier *host_carrier(const struct host *host)
{
    return host->common.carrier;
}

bool host_carried_turn(struct host *host)
{
    host->thread = uv_thread_self();
    host_turn(host);
    host_notify(host);
    return loop_part_is_awake(&host->common.part);
}

bool host_carried_is_busy(struct host *host)
{
    return request_queue_first(&host->requests) != NULL;
}

bool host_carried_has_ended(const struct host *host)
{
    return host->has_ended;
}

static void on_closed(void *)
{
    /* There is nothing to do. A host without a loop is already closed when host_close() returns,
     * so nobody waits for this callback. */
}

bool host_carried_close(struct host *host)
{
    bool erases = host->erases_folder;

    host->erases_folder = false;
    host_close(host, on_closed, NULL);
    return erases;
}
