/* SPDX-License-Identifier: MIT */
/* register_liveness.c -- see register_liveness.h. Each condition is checked once in a
 * retransmission interval. */
#include "register_liveness.h"

#include <inttypes.h>
#include <stdio.h>

#include "engine_members.h"
#include "engine_registers.h"

#define RETRIES_MAX 100u
/* Each client must complete this many operations. */
#define SERVED 3u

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

/* ---- convergence ---- */

#define CONVERGENCE_RETRIES_MAX 400u

static bool nobody_is_behind(struct sim_cluster *cluster)
{
    for (unsigned id = 1; id <= cluster->node_count; id++) {
        const struct sim_node *node = sim_cluster_node(cluster, id);
        const struct roster *roster;

        if (node->state != SIM_NODE_UP)
            return false;
        roster = engine_roster(node->engine);
        for (uint32_t i = 0; i < roster->count; i++) {
            struct engine_progress progress = engine_progress(node->engine, roster->members[i].id);

            if (!progress.heard || progress.side.behind != 0)
                return false;
        }
    }
    return true;
}

/* Returns true if the engine has a version above `highest`, the highest one that clients have
 * seen. Such a version can exist, because a set may take effect without any client learning of
 * it. */
static bool keeps_unseen_version(const struct register_clients *clients,
                                 const struct engine *engine, struct decree_register_key key,
                                 uint64_t highest)
{
    for (uint64_t version = highest + 1; version <= highest + clients->count; version++)
        if (engine_register_keeps(engine, key, version))
            return true;
    return false;
}

static void check_key(const struct register_clients *clients, unsigned id,
                      const struct register_history *history)
{
    struct sim_cluster *cluster = clients->cluster;
    char name[16];
    struct decree_register_key key = {
        (const uint8_t *)name, (uint32_t)snprintf(name, sizeof(name), "k%" PRIu64, history->key)};
    const struct engine *engine = sim_cluster_node(cluster, id)->engine;
    uint64_t first = engine_register_first(engine, key);

    for (uint64_t version = first; version <= history->highest; version++) {
        bool may_be_gone = (version < history->may_forget || history->deletes_open > 0) &&
                           (version < history->highest ||
                            keeps_unseen_version(clients, engine, key, version));

        if (history->versions[version].token != 0 && !may_be_gone &&
            !engine_register_keeps(engine, key, version))
            verdict_fail(cluster->verdict, "register-convergence", cluster->world->now_ns,
                         "node %u is not shown as behind, but lacks version %" PRIu64
                         " of key %" PRIu64,
                         id, version, history->key);
    }
    if (first + 1 < history->forgotten)
        verdict_fail(cluster->verdict, "register-convergence", cluster->world->now_ns,
                     "node %u keeps version %" PRIu64 " of key %" PRIu64
                     ", which is deleted or forgotten",
                     id, first, history->key);
}

void register_convergence_await(struct register_clients *clients)
{
    struct sim_cluster *cluster = clients->cluster;
    struct world *world = cluster->world;

    if (cluster->options->roster == 0 || clients->count == 0)
        return;
    for (unsigned i = 0; !world->stopped && !nobody_is_behind(cluster); i++) {
        if (i == CONVERGENCE_RETRIES_MAX) {
            verdict_fail(cluster->verdict, "register-convergence", world->now_ns,
                         "expected within %u retransmission intervals that no member is behind",
                         CONVERGENCE_RETRIES_MAX);
            world_stop(world);
            return;
        }
        world_run_until(world, world->now_ns + sim_cluster_retry_ns(cluster));
    }
    for (unsigned id = 1; id <= cluster->node_count && !world->stopped; id++)
        for (uint64_t key = 0; key < clients->key_count; key++)
            check_key(clients, id, &clients->histories[key]);
    if (cluster->verdict->failed)
        world_stop(world);
}
