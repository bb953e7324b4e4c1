/* SPDX-License-Identifier: MIT */
/* workload.c -- runs the simulated clients; see workload.h.
 *
 * A key is retired after a limited number of operations, so that its history stays short enough to
 * check. Operations with an unknown outcome have a lower limit, because they make the check harder.
 */
#include "workload.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "random_range.h"

#define WORKLOAD_KEY_UNKNOWN_MAX 12u
#define WORKLOAD_RETRY_NS (4 * SIM_MILLISECOND)

struct workload_operation {
    struct sim_operation operation; /* must be first */
    struct workload *workload;
    uint32_t key;
    uint64_t deadline_ns;
    /* The request for the run's second state machine, the application of sim_app.h, while the
     * client waits for it. NULL in a run without an application. */
    const struct byte_buffer *app;
    bool taken; /* A node has accepted the operation, so it may take effect. */
};

static uint64_t now_of(const struct workload *workload)
{
    return workload->cluster->world->now_ns;
}

void workload_init(struct workload *workload, struct sim_cluster *cluster)
{
    const struct sim_options *options = cluster->options;

    memset(workload, 0, sizeof(*workload));
    workload->cluster = cluster;
    workload->stopped = true;
    workload->operations_limit = WORKLOAD_OPERATIONS_MAX;
    prng_init(&workload->prng, world_seed(cluster->world, "workload", 0));
    sim_requests_init(&workload->requests, cluster, &workload->nodes);
    workload->client_count = (unsigned)options->clients;
    for (unsigned id = 1; id <= workload->client_count; id++)
        workload->clients[id] = (struct workload_client){.workload = workload, .id = id};
    workload->key_counts = calloc(WORKLOAD_KEYS_MAX, sizeof(uint32_t));
    workload->key_unknown = calloc(WORKLOAD_KEYS_MAX, sizeof(uint32_t));
    workload->key_count = (uint32_t)options->keys;
    workload->keys = calloc(workload->key_count, sizeof(uint32_t));
    assert(workload->key_counts != NULL && workload->key_unknown != NULL && workload->keys != NULL);
    for (uint32_t i = 0; i < workload->key_count; i++)
        workload->keys[i] = i;
}

void workload_release(struct workload *workload)
{
    for (size_t i = 0; i < workload->count; i++)
        free(workload->operations[i]);
    sim_requests_release(&workload->requests);
    free(workload->operations);
    free(workload->key_counts);
    free(workload->key_unknown);
    free(workload->keys);
    memset(workload, 0, sizeof(*workload));
}

static bool key_is_used_up(const struct workload *workload, uint32_t key)
{
    return workload->key_counts[key] >= LINEARIZABILITY_OPERATIONS_MAX ||
           workload->key_unknown[key] >= WORKLOAD_KEY_UNKNOWN_MAX;
}

static uint32_t workload_pick_key(struct workload *workload)
{
    uint32_t *key = &workload->keys[prng_below(&workload->prng, workload->key_count)];

    while (key_is_used_up(workload, *key)) {
        *key += workload->key_count; /* this step keeps the keys in use distinct */
        assert(*key < WORKLOAD_KEYS_MAX);
    }
    return *key;
}

static struct workload_operation *workload_add(struct workload *workload)
{
    struct workload_operation *operation = calloc(1, sizeof(*operation));

    ARRAY_EXTEND(workload->operations, workload->capacity, workload->count + 1);
    assert(operation != NULL);
    workload->operations[workload->count++] = operation;
    operation->workload = workload;
    operation->operation.number = workload->count;
    return operation;
}

static void client_next(void *context, uint64_t turn, void *memory);

static void client_think(struct workload_client *client)
{
    struct workload *workload = client->workload;
    uint64_t think_ns = workload->cluster->options->think;

    client->waiting = NULL;
    client->rests = false;
    client->turn++;
    world_at(workload->cluster->world,
             now_of(workload) + random_between(&workload->prng, 0, 2 * think_ns), client_next,
             client, client->turn, NULL);
}

/* The client stops waiting for its operation. */
static void client_finish(struct workload_client *client, int error, decree_slot slot)
{
    const struct sim_app *app = client->workload->cluster->options->app;

    if (app != NULL)
        app->outcome(app->context, client->id, client->waiting->operation.node, error, slot);
    client_think(client);
}

static void client_completed(struct workload_client *client, const struct sim_operation *operation)
{
    uint64_t begun_ns = client->last_completed_ns != 0 ? client->last_completed_ns
                                                       : operation->called_ns;
    uint64_t wait_ns = operation->returned_ns - begun_ns;

    if (wait_ns > client->longest_wait_ns)
        client->longest_wait_ns = wait_ns;
    client->last_completed_ns = operation->returned_ns;
    client->completed++;
}

/* Is called when a proposal or a read has completed, by the node that accepted it. */
static void operation_done(void *argument, int error, decree_slot slot, void *result)
{
    struct workload_operation *one = argument;
    struct sim_operation *operation = &one->operation;
    struct workload *workload = one->workload;
    struct sim_cluster *cluster = workload->cluster;
    struct workload_client *client = &workload->clients[operation->client];

    assert(operation->outcome == OUTCOME_UNKNOWN);
    if (error != 0) {
        if (client->waiting == one)
            client_finish(client, DECREE_LOST, 0);
        return;
    }
    operation->outcome = OUTCOME_DONE;
    operation->returned = ++workload->moments;
    operation->returned_ns = now_of(workload);
    workload->acknowledged++;
    if (operation->kind == OPERATION_SWAP)
        operation->seen = *(const uint64_t *)result;
    if (operation->kind == OPERATION_READ)
        operation->seen = sim_machine_read(&sim_cluster_node(cluster, operation->node)->machine,
                                           one->key);
    else
        durability_on_acknowledged(&cluster->durability, now_of(workload), operation->number, slot);
    if (client->waiting != one)
        return;
    client_completed(client, operation);
    client_finish(client, 0, slot);
}

static int operation_offer(struct workload_operation *one)
{
    const struct sim_operation *operation = &one->operation;
    struct workload *workload = one->workload;
    struct sim_node *node = sim_cluster_node(workload->cluster, operation->node);
    struct sim_machine_command command = {.operation = operation->number,
                                          .kind = operation->kind,
                                          .key = one->key,
                                          .value = operation->written};
    struct decree_value *value;
    uint64_t padding;
    int error = 0;

    if (operation->kind == OPERATION_READ)
        return sim_node_read(node, operation_done, one);
    if (one->app != NULL) {
        command.app = one->app->data;
        padding = one->app->size;
    } else {
        padding = random_between(&workload->prng, 0, workload->cluster->options->value_bytes);
    }
    value = sim_machine_encode(&command, (uint32_t)padding);
    if (one->app != NULL && workload->cluster->options->app->sessions_max != 0)
        sim_requests_send(&workload->requests, &one->operation, value, one->deadline_ns,
                          operation_done);
    else
        error = sim_node_propose(node, value, operation_done, one);
    decree_value_unref(value);
    return error;
}

static unsigned client_pick_node(struct workload_client *client)
{
    struct workload *workload = client->workload;

    if (client->pinned != 0)
        return client->pinned;
    if (client->node != 0 && (workload->nodes >> client->node & 1) != 0 &&
        prng_below(&workload->prng, 8) != 0)
        return client->node;
    return sim_cluster_draw_used(workload->cluster, workload->nodes, &workload->prng);
}

static void client_offer(struct workload_client *client)
{
    struct workload_operation *one = client->waiting;

    one->operation.node = client->node = client_pick_node(client);
    if (operation_offer(one) == 0) {
        one->taken = true;
        return;
    }
    client->node = 0;
}

/* Runs repeatedly while a client waits for an operation. It offers the operation again if no node
 * has accepted it, and gives it up at its deadline. */
static void client_poll(void *context, uint64_t turn, void *memory)
{
    struct workload_client *client = context;
    struct workload *workload = client->workload;
    struct workload_operation *one = client->waiting;
    struct world *world = workload->cluster->world;

    (void)memory;
    if (turn != client->turn || one == NULL)
        return;
    if (world->now_ns >= one->deadline_ns) {
        if (one->taken)
            workload->key_unknown[one->key]++;
        else
            one->operation.outcome = OUTCOME_NOTHING;
        client->node = 0;
        client_finish(client, one->taken ? DECREE_LOST : DECREE_CLOSED, 0);
        return;
    }
    if (!one->taken)
        client_offer(client);
    world_at(world, one->taken ? one->deadline_ns : world->now_ns + WORKLOAD_RETRY_NS, client_poll,
             client, turn, NULL);
}

static void client_next(void *context, uint64_t turn, void *memory)
{
    struct workload_client *client = context;
    struct workload *workload = client->workload;
    const struct sim_options *options = workload->cluster->options;
    struct workload_operation *one;

    (void)memory;
    if (turn != client->turn || workload->stopped)
        return;
    client->rests = workload->count >= workload->operations_limit;
    if (client->rests)
        return;
    one = workload_add(workload);
    one->key = workload_pick_key(workload);
    workload->key_counts[one->key]++;
    one->deadline_ns = now_of(workload) + options->timeout;
    one->operation.client = client->id;
    one->operation.called = ++workload->moments;
    one->operation.called_ns = now_of(workload);
    one->operation.kind = prng_chance(&workload->prng, (uint32_t)options->reads) ? OPERATION_READ
                          : prng_below(&workload->prng, 2) == 0                  ? OPERATION_PUT
                                                                                 : OPERATION_SWAP;
    one->operation.written = one->operation.kind != OPERATION_READ ? one->operation.number : 0;
    if (options->app != NULL)
        one->app = options->app->request(options->app->context, client->id,
                                         one->operation.kind == OPERATION_READ);
    client->waiting = one;
    client_poll(client, turn, NULL);
}

void workload_start(struct workload *workload, unsigned nodes)
{
    assert((nodes & sim_cluster_everyone(workload->cluster)) == nodes);
    assert(nodes != 0);
    workload->nodes = nodes;
    workload->stopped = false;
    broadcasts_start(&workload->cluster->broadcasts, nodes);
    for (unsigned id = 1; id <= workload->client_count; id++)
        if (workload->clients[id].waiting == NULL)
            client_think(&workload->clients[id]);
}

void workload_pin(struct workload *workload, unsigned client, unsigned node)
{
    assert(client >= 1 && client <= workload->client_count);
    assert(node <= workload->cluster->node_count);
    workload->clients[client].pinned = node;
}

void workload_allow(struct workload *workload, uint64_t each)
{
    workload->operations_limit = workload->count + each * workload->client_count;
    for (unsigned id = 1; id <= workload->client_count; id++)
        if (workload->clients[id].rests)
            client_think(&workload->clients[id]);
}

void workload_stop(struct workload *workload)
{
    workload->stopped = true;
    broadcasts_stop(&workload->cluster->broadcasts);
}

unsigned workload_waiting(const struct workload *workload)
{
    unsigned waiting = 0;

    for (unsigned id = 1; id <= workload->client_count; id++)
        waiting += workload->clients[id].waiting != NULL;
    return waiting;
}

static void workload_check_key(struct workload *workload, uint32_t key,
                               const struct sim_operation **operations)
{
    size_t count = 0;

    for (size_t i = 0; i < workload->count; i++)
        if (workload->operations[i]->key == key)
            operations[count++] = &workload->operations[i]->operation;
    assert(count == workload->key_counts[key]);
    linearizability_check(workload->cluster->verdict, now_of(workload), key, operations, count);
}

void workload_check(struct workload *workload)
{
    const struct sim_operation *operations[LINEARIZABILITY_OPERATIONS_MAX];

    for (uint32_t key = 0; key < WORKLOAD_KEYS_MAX; key++)
        if (workload->key_counts[key] > 0)
            workload_check_key(workload, key, operations);
}
