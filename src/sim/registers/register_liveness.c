/* SPDX-License-Identifier: MIT */
/* register_liveness.c -- checks a condition once in each retransmission interval. */
#include "register_liveness.h"

#define RETRIES_MAX 100u
#define SERVED 3u /* operations of each client */

typedef bool condition(struct register_clients *clients);

static void fail(struct register_clients *clients, const char *expected)
{
    struct sim_cluster *cluster = clients->cluster;

    verdict_fail(cluster->verdict, "register-liveness", cluster->world->now_ns,
                 "expected within %u retransmission intervals that %s; %u clients wait",
                 RETRIES_MAX, expected, register_clients_waiting(clients));
    world_stop(cluster->world);
}

static void run_until(struct register_clients *clients, condition *holds, const char *expected)
{
    struct world *world = clients->cluster->world;

    for (unsigned i = 0; i < RETRIES_MAX && !world->stopped; i++) {
        if (holds(clients))
            return;
        world_run_until(world, world->now_ns + sim_cluster_retry_ns(clients->cluster));
    }
    if (!world->stopped && !holds(clients))
        fail(clients, expected);
}

static bool all_served(struct register_clients *clients)
{
    for (unsigned id = 1; id <= clients->client_count; id++)
        if (clients->client[id].completed < clients->client[id].served_from + SERVED)
            return false;
    return true;
}

void register_liveness_settle(struct register_clients *clients, unsigned set)
{
    for (unsigned id = 1; id <= clients->client_count; id++)
        clients->client[id].served_from = clients->client[id].completed;
    clients->calls_limit = UINT64_MAX;
    register_clients_start(clients, set);
    run_until(clients, all_served, "every client is served");
}

static bool none_waits(struct register_clients *clients)
{
    return register_clients_waiting(clients) == 0;
}

void register_liveness_drain(struct register_clients *clients)
{
    register_clients_stop(clients);
    run_until(clients, none_waits, "no client waits");
}

void register_liveness_sweep(struct register_clients *clients, unsigned node)
{
    if (clients->count == 0 || clients->cluster->world->stopped)
        return;
    register_clients_sweep(clients, node);
    run_until(clients, register_clients_swept, "every register can be read");
}
