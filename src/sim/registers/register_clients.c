/* SPDX-License-Identifier: MIT */
/* register_clients.c -- makes the clients' calls on registers, and records their answers; see
 * register_clients.h. */
#include "register_clients.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "byte_order.h"
#include "random_range.h"

#define RETRY_NS (4 * SIM_MILLISECOND)
#define NUMBERED_VERSIONS 6u
#define BURST_SETS_MAX 12u

static uint64_t now_of(const struct register_clients *clients)
{
    return clients->cluster->world->now_ns;
}

static bool key_has_jumps(const struct sim_options *options, uint64_t key)
{
    return options->register_mix != 0 && (key + options->seed) % 2 == 0;
}

static bool is_append(const struct decree_register_request *request)
{
    return request->operation == DECREE_REGISTER_CAS ||
           request->operation == DECREE_REGISTER_DELETE ||
           (request->operation == DECREE_REGISTER_SET && request->version == 0);
}

void register_clients_init(struct register_clients *clients, struct sim_cluster *cluster)
{
    const struct sim_options *options = cluster->options;

    memset(clients, 0, sizeof(*clients));
    clients->cluster = cluster;
    clients->stopped = true;
    prng_init(&clients->prng, world_seed(cluster->world, "register clients", 0));
    prng_init(&clients->mix_prng, world_seed(cluster->world, "register mix", 0));
    clients->client_count = (unsigned)options->register_clients;
    for (unsigned id = 1; id <= clients->client_count; id++)
        clients->client[id] = (struct register_client){.clients = clients, .id = id};
    clients->key_count = options->keys < REGISTER_KEYS_MAX ? options->keys : REGISTER_KEYS_MAX;
    for (uint64_t key = 0; key < clients->key_count; key++) {
        register_history_init(&clients->histories[key], cluster->verdict, key,
                              key % 3 == 2 || key_has_jumps(options, key));
        if (options->keep_versions > 0)
            clients->histories[key].may_forget = UINT64_MAX;
    }
}

void register_clients_release(struct register_clients *clients)
{
    for (uint64_t key = 0; key < clients->key_count; key++)
        register_history_release(&clients->histories[key]);
    for (uint64_t name = 1; name <= clients->count; name++)
        free(clients->calls[name]);
    free(clients->calls);
}

/* --- what came back --- */

static uint64_t token_of(const struct decree_value *value)
{
    uint64_t token = 0;

    if (value->size >= sizeof(token))
        memcpy(&token, value->data, sizeof(token));
    return little_endian(token);
}

/* Returns true if the answer to a HISTORY request is certainly complete, because it had room for a
 * further version. */
static bool history_is_whole(const struct register_call *call,
                             const struct decree_register_answer *answer)
{
    uint64_t bytes = call->clients->cluster->options->value_bytes + SIM_REGISTER_BYTES;

    for (uint32_t i = 0; i < answer->version_count; i++)
        bytes += answer->versions[i].value->size;
    return call->request.limit == 0 && answer->version_count < DECREE_REGISTER_HISTORY_MAX &&
           bytes <= DECREE_REGISTER_HISTORY_BYTES_MAX;
}

/* Returns the version that the answer shows as the latest at some moment during the call, or 0 if
 * it shows none. */
static uint64_t latest_shown(const struct register_call *call,
                             const struct decree_register_answer *answer)
{
    const struct decree_register_request *request = &call->request;
    bool tells = (request->operation == DECREE_REGISTER_GET && request->version == 0) ||
                 (request->operation == DECREE_REGISTER_CAS && answer->error == DECREE_CONFLICT) ||
                 (request->operation == DECREE_REGISTER_HISTORY && history_is_whole(call, answer));

    return tells && answer->version_count > 0 ? answer->versions[answer->version_count - 1].version
                                              : 0;
}

static void note_versions(struct register_clients *clients, const struct register_call *call,
                          const struct decree_register_answer *answer)
{
    for (uint32_t i = 0; i < answer->version_count; i++) {
        uint64_t version = answer->versions[i].version;
        bool deletes = call->request.operation == DECREE_REGISTER_DELETE;

        register_history_saw(&clients->histories[call->key], now_of(clients), call->called,
                             call->returned, version,
                             deletes ? call->token : token_of(answer->versions[i].value),
                             version == latest_shown(call, answer));
    }
}

static void expect(struct register_clients *clients, const struct register_call *call, bool holds,
                   const char *what)
{
    if (!holds)
        verdict_fail(clients->cluster->verdict, "register-answer", now_of(clients),
                     "node %u, key %" PRIu64 ", operation %u: expected %s", call->node, call->key,
                     (unsigned)call->request.operation, what);
}

/* Checks that the answer has the right form for its request, whatever other clients do. */
static void judge_answer(struct register_clients *clients, const struct register_call *call,
                         const struct decree_register_answer *answer)
{
    const struct decree_register_request *request = &call->request;
    bool writes = request->operation == DECREE_REGISTER_SET ||
                  request->operation == DECREE_REGISTER_CAS;
    bool one = answer->version_count == 1;

    expect(clients, call, answer->error != DECREE_CORRUPT,
           "no loss of a version that has a whole copy");
    for (uint32_t i = 0; i < answer->version_count && request->operation != DECREE_REGISTER_DELETE;
         i++)
        expect(clients, call, token_of(answer->versions[i].value) != 0,
               "only values that somebody has set");
    if (writes && answer->error == 0)
        expect(clients, call, one && token_of(answer->versions[0].value) == call->token,
               "a set to answer with what it has set");
    if (writes && request->version != 0 && one)
        expect(clients, call, answer->versions[0].version == request->version,
               "a set of a version to answer for that version");
    if (request->operation == DECREE_REGISTER_CAS && answer->error == 0)
        expect(clients, call,
               one &&
                   (answer->versions[0].version == request->expected + 1 ||
                    (request->expected == 0 && clients->histories[call->key].deletion_count > 0)),
               "a compare-and-set to land behind what it expected");
    if (request->operation == DECREE_REGISTER_CAS && answer->error == DECREE_CONFLICT)
        expect(clients, call, (one ? answer->versions[0].version : 0) != request->expected,
               "a conflict to show another version than the expected one");
    if (request->operation == DECREE_REGISTER_GET && answer->error == 0)
        expect(clients, call,
               one && (request->version == 0 || answer->versions[0].version == request->version),
               "a get to answer with the version that was asked for");
    for (uint32_t i = 1; i < answer->version_count; i++)
        expect(clients, call, answer->versions[i].version > answer->versions[i - 1].version,
               "a history in order");
}

static bool shows_absence(const struct decree_register_request *request,
                          const struct decree_register_answer *answer)
{
    if (request->operation == DECREE_REGISTER_CAS)
        return answer->error == 0 ? request->expected == 0 : answer->version_count == 0;
    return answer->error == DECREE_NOT_FOUND &&
           (request->operation != DECREE_REGISTER_GET || request->version == 0);
}

static void note_answer(struct register_clients *clients, struct register_call *call,
                        const struct decree_register_answer *answer)
{
    struct register_history *history = &clients->histories[call->key];
    enum decree_register_operation operation = call->request.operation;

    judge_answer(clients, call, answer);
    if (clients->cluster->verdict->failed)
        return;
    note_versions(clients, call, answer);
    call->refused = call->token != 0 && answer->error == DECREE_CONFLICT;
    call->done = answer->error == 0;
    call->absent = shows_absence(&call->request, answer);
    if (call->done && is_append(&call->request))
        register_history_latest(history, now_of(clients), call->highest,
                                answer->versions[0].version);
    if (latest_shown(call, answer) != 0)
        register_history_latest(history, now_of(clients), call->highest,
                                latest_shown(call, answer));
    if (operation == DECREE_REGISTER_DELETE)
        register_history_deleted(history, call->called, call->returned,
                                 call->done ? answer->versions[0].version : 0);
    if (call->absent)
        register_history_absent(history, call->called, call->returned, call->highest);
    else if (answer->error == DECREE_NOT_FOUND)
        register_history_missed(history, call->called, call->request.version);
    if (answer->error == DECREE_COMPACTED)
        register_history_compacted(history, now_of(clients), call->request.version);
    if (call->done && operation == DECREE_REGISTER_FORGET)
        register_history_forgot(history, call->returned, call->gone);
}

/* --- clients --- */

static void client_next(void *context, uint64_t turn, void *memory);

static void client_think(struct register_client *client)
{
    struct register_clients *clients = client->clients;
    uint64_t think_ns = clients->cluster->options->think;

    client->call = 0;
    client->rests = false;
    client->turn++;
    world_at(clients->cluster->world,
             now_of(clients) + random_between(&clients->prng, 0, 2 * think_ns), client_next, client,
             client->turn, NULL);
}

/* Updates the longest wait and the longest gap, when a client gets the answer that it waits for. A
 * call is not measured if it ends as LOST, or if its client has given up before the answer. */
static void measure(struct register_clients *clients, const struct register_call *call)
{
    uint64_t wait_ns = now_of(clients) - call->called_ns;
    uint64_t gap_ns = now_of(clients) - clients->last_return_ns;

    if (clients->stopped)
        return;
    if (wait_ns > clients->longest_wait_ns && call->request.operation != DECREE_REGISTER_HISTORY)
        clients->longest_wait_ns = wait_ns;
    if (gap_ns > clients->longest_gap_ns)
        clients->longest_gap_ns = gap_ns;
    clients->last_return_ns = now_of(clients);
}

/* Handles the answer to a call. The error LOST means that the node has crashed, or that the
 * deadline has passed. */
static void on_answer(void *argument, const struct decree_register_answer *answer)
{
    struct register_call *call = argument;
    struct register_clients *clients = call->clients;
    struct register_client *client = &clients->client[call->client];
    bool waits = call->client != 0 && client->call == call->request.name;

    expect(clients, call, !call->answered, "one answer");
    call->answered = true;
    if (answer->error != DECREE_LOST) {
        call->returned = ++clients->moments;
        clients->acknowledged++;
        note_answer(clients, call, answer);
        if (waits) {
            client->completed++;
            measure(clients, call);
        }
    }
    if (clients->cluster->verdict->failed)
        world_stop(clients->cluster->world);
    if (waits)
        client_think(client);
}

void register_clients_leave(struct register_clients *clients, unsigned node)
{
    for (unsigned id = 1; id <= clients->client_count; id++) {
        struct register_client *client = &clients->client[id];

        if (client->call == 0 || clients->calls[client->call]->node != node)
            continue;
        client->node = 0;
        client_think(client);
    }
}

static void on_timeout(void *context, uint64_t turn, void *memory)
{
    struct register_client *client = context;

    (void)memory;
    if (turn != client->turn || client->call == 0)
        return;
    client->node = 0;
    client_think(client);
}

static struct register_call *add_call(struct register_clients *clients)
{
    struct register_call *call = calloc(1, sizeof(*call));

    ARRAY_EXTEND(clients->calls, clients->room, (size_t)clients->count + 2);
    assert(call != NULL);
    clients->calls[++clients->count] = call;
    call->clients = clients;
    call->request.name = clients->count;
    return call;
}

static void draw_numbered(struct register_clients *clients, struct register_call *call)
{
    struct decree_register_request *request = &call->request;

    request->operation = prng_below(&clients->prng, 2) == 0 ? DECREE_REGISTER_SET
                                                            : DECREE_REGISTER_GET;
    request->version = random_between(&clients->prng, 1, NUMBERED_VERSIONS);
}

static void draw_version(struct register_clients *clients, struct register_call *call)
{
    uint64_t highest = clients->histories[call->key].highest;

    call->request.version = random_between(&clients->prng, 1, highest + 2);
}

static void draw_appending(struct register_clients *clients, struct register_call *call)
{
    struct decree_register_request *request = &call->request;
    uint64_t highest = clients->histories[call->key].highest;

    switch (prng_below(&clients->prng, 12)) {
    case 0:
    case 1:
        request->operation = DECREE_REGISTER_CAS;
        request->expected = random_between(&clients->prng, highest > 0 ? highest - 1 : 0,
                                           highest + 1);
        return;
    case 2:
        request->operation = DECREE_REGISTER_HISTORY;
        request->limit = (uint32_t)prng_below(&clients->prng, 4);
        return;
    case 3:
        request->operation = DECREE_REGISTER_GET;
        draw_version(clients, call);
        return;
    case 4:
        if (prng_below(&clients->prng, 4) == 0) {
            request->operation = DECREE_REGISTER_FORGET;
            draw_version(clients, call);
            return;
        }
        request->operation = DECREE_REGISTER_GET;
        return;
    case 5:
    case 6:
    case 7:
        request->operation = DECREE_REGISTER_GET;
        return;
    default:
        request->operation = DECREE_REGISTER_SET;
        return;
    }
}

/* With the chance of the option register_mix, replaces a write of the key's next version (an
 * "append") by a delete, a compare-and-set that expects no version, or a set of a chosen version.
 * Its random numbers come from mix_prng, so that it takes none from the clients' main generator. */
static void draw_mix(struct register_clients *clients, struct register_call *call)
{
    const struct sim_options *options = clients->cluster->options;
    struct decree_register_request *request = &call->request;
    uint64_t highest = clients->histories[call->key].highest;

    if (!is_append(request) ||
        prng_below(&clients->mix_prng, RANDOM_MILLION) >= options->register_mix)
        return;
    if (key_has_jumps(options, call->key) && prng_below(&clients->mix_prng, 8) != 0) {
        request->operation = DECREE_REGISTER_SET;
        request->version = random_between(&clients->mix_prng, highest > 2 ? highest - 2 : 1,
                                          highest + 4);
    } else if (prng_below(&clients->mix_prng, 2) == 0) {
        request->operation = DECREE_REGISTER_DELETE;
    } else {
        request->operation = DECREE_REGISTER_CAS;
        request->expected = 0;
    }
}

static struct decree_value *value_of(struct register_clients *clients, uint64_t token)
{
    uint64_t padding = random_between(&clients->prng, 0, clients->cluster->options->value_bytes);
    uint8_t *bytes = calloc(1, sizeof(token) + (size_t)padding);
    struct decree_value *value;

    assert(bytes != NULL);
    token = little_endian(token);
    memcpy(bytes, &token, sizeof(token));
    value = decree_value_copy(bytes, (uint32_t)(sizeof(token) + padding));
    free(bytes);
    assert(value != NULL);
    return value;
}

static int offer(struct register_clients *clients, struct register_call *call)
{
    struct decree_register_request request = call->request;
    char name[16];
    int error;

    snprintf(name, sizeof(name), "k%" PRIu64, call->key);
    request.key = (struct decree_register_key){.data = (const uint8_t *)name,
                                               .size = (uint32_t)strlen(name)};
    call->highest = clients->histories[call->key].highest;
    if (call->token != 0 && request.operation != DECREE_REGISTER_DELETE)
        request.value = value_of(clients, call->token);
    error = sim_node_register(sim_cluster_node(clients->cluster, call->node), &request, on_answer,
                              call);
    decree_value_unref(request.value);
    if (error == 0 && request.operation == DECREE_REGISTER_DELETE)
        register_history_deletes(&clients->histories[call->key], call->called);
    return error;
}

static unsigned pick_node(struct register_client *client)
{
    struct register_clients *clients = client->clients;

    if (client->node != 0 && (clients->nodes >> client->node & 1) != 0 &&
        prng_below(&clients->prng, 8) != 0)
        return client->node;
    return sim_cluster_draw_used(clients->cluster, clients->nodes, &clients->prng);
}

/* If `first` is a set of the key's next version, this sometimes sends a burst of further such sets
 * to the same node, which proposes them as one batch. Their deadlines differ, so that some sets of
 * that batch are given up while others still wait. */
static void call_burst(struct register_clients *clients, const struct register_call *first)
{
    const struct sim_options *options = clients->cluster->options;

    if (options->register_burst == 0 || first->request.operation != DECREE_REGISTER_SET ||
        first->request.version != 0 || clients->calls_limit == UINT64_MAX ||
        prng_below(&clients->prng, RANDOM_MILLION) >= options->register_burst)
        return;
    for (uint64_t left = random_magnitude(&clients->prng, 2, BURST_SETS_MAX); left > 0; left--) {
        struct register_call *call = add_call(clients);

        call->key = first->key;
        call->node = first->node;
        call->token = call->request.name;
        call->request.operation = DECREE_REGISTER_SET;
        call->called = ++clients->moments;
        call->called_ns = now_of(clients);
        call->request.deadline_ns = call->called_ns + random_magnitude(&clients->prng,
                                                                       options->timeout / 32 + 1,
                                                                       options->timeout);
        call->refused = offer(clients, call) != 0;
    }
}

static void call_out(struct register_client *client)
{
    struct register_clients *clients = client->clients;
    struct register_call *call = add_call(clients);
    uint64_t timeout_ns = clients->cluster->options->timeout;

    call->key = prng_below(&clients->prng, clients->key_count);
    if (call->key % 3 == 2)
        draw_numbered(clients, call);
    else
        draw_appending(clients, call);
    draw_mix(clients, call);
    if (call->request.operation == DECREE_REGISTER_SET || is_append(&call->request))
        call->token = call->request.name;
    if (call->request.operation == DECREE_REGISTER_FORGET)
        call->gone = register_history_forgets(&clients->histories[call->key],
                                              call->request.version);
    if (prng_below(&clients->prng, 2) == 0)
        call->request.deadline_ns = now_of(clients) + timeout_ns / 2;
    call->called = ++clients->moments;
    call->called_ns = now_of(clients);
    call->client = client->id;
    call->node = client->node = pick_node(client);
    client->call = call->request.name;
    if (offer(clients, call) == 0) {
        world_at(clients->cluster->world, now_of(clients) + timeout_ns, on_timeout, client,
                 client->turn, NULL);
        call_burst(clients, call);
        return;
    }
    call->refused = call->token != 0;
    client->call = 0;
    client->node = 0;
    client->turn++;
    world_at(clients->cluster->world, now_of(clients) + RETRY_NS, client_next, client, client->turn,
             NULL);
}

static void client_next(void *context, uint64_t turn, void *memory)
{
    struct register_client *client = context;
    struct register_clients *clients = client->clients;

    (void)memory;
    if (turn != client->turn || clients->stopped)
        return;
    client->rests = clients->count >= clients->calls_limit;
    if (client->rests)
        return;
    call_out(client);
}

void register_clients_start(struct register_clients *clients, unsigned nodes)
{
    assert(nodes != 0);
    clients->nodes = nodes;
    clients->stopped = false;
    clients->last_return_ns = now_of(clients);
    for (unsigned id = 1; id <= clients->client_count; id++)
        if (clients->client[id].call == 0)
            client_think(&clients->client[id]);
}

void register_clients_allow(struct register_clients *clients, uint64_t each)
{
    clients->calls_limit = clients->count + each * clients->client_count;
    for (unsigned id = 1; id <= clients->client_count; id++)
        if (clients->client[id].rests)
            client_think(&clients->client[id]);
}

void register_clients_stop(struct register_clients *clients)
{
    clients->stopped = true;
}

unsigned register_clients_waiting(const struct register_clients *clients)
{
    unsigned waiting = 0;

    for (unsigned id = 1; id <= clients->client_count; id++)
        waiting += clients->client[id].call != 0;
    return waiting;
}

/* --- the end --- */

void register_clients_sweep(struct register_clients *clients, unsigned node)
{
    clients->sweep = (struct register_sweep){.node = node, .first = clients->count + 1};
    for (uint64_t key = 0; key < clients->key_count; key++)
        clients->sweep.known[key] = clients->histories[key].highest;
}

/* Returns false if the node takes no more requests now. */
static bool sweep_one(struct register_clients *clients, uint64_t key)
{
    struct register_call *call = add_call(clients);

    call->key = key;
    call->request.operation = DECREE_REGISTER_GET;
    call->request.version = clients->sweep.versions[key];
    call->node = clients->sweep.node;
    call->called = ++clients->moments;
    call->called_ns = now_of(clients);
    if (offer(clients, call) == 0)
        return true;
    clients->count--;
    free(call);
    return false;
}

/* Reads the versions that have become known since register_clients_sweep() began. A proposer may
 * have left a batch of versions accepted, but not decided. One of the sweep's gets may finish that
 * batch, and so reveal versions that were not read yet, or did not exist yet when they were read.
 * Returns false if the node has no room for all these reads now. */
static bool sweep_revealed(struct register_clients *clients, uint64_t key)
{
    struct register_sweep *sweep = &clients->sweep;

    while (sweep->known[key] < clients->histories[key].highest) {
        sweep->versions[key] = sweep->known[key] + 1;
        if (!sweep_one(clients, key))
            return false;
        sweep->known[key]++;
    }
    return true;
}

bool register_clients_swept(struct register_clients *clients)
{
    struct register_sweep *sweep = &clients->sweep;

    while (sweep->key < clients->key_count) {
        if (!sweep_one(clients, sweep->key))
            return false;
        if (sweep->versions[sweep->key]++ > clients->histories[sweep->key].highest)
            sweep->key++;
    }
    for (uint64_t key = 0; key < clients->key_count; key++)
        if (!sweep_revealed(clients, key))
            return false;
    for (uint64_t name = sweep->first; name <= clients->count; name++)
        if (clients->calls[name]->returned == 0)
            return false;
    return true;
}

uint64_t register_clients_versions(const struct register_clients *clients)
{
    uint64_t versions = 0;

    for (uint64_t key = 0; key < clients->key_count; key++)
        versions += clients->histories[key].highest;
    return versions;
}

void register_clients_check(struct register_clients *clients)
{
    for (uint64_t name = 1; name <= clients->count; name++) {
        const struct register_call *call = clients->calls[name];

        if (call->token != 0)
            register_history_set(&clients->histories[call->key], now_of(clients), call->called,
                                 call->done ? call->returned : 0, call->token, call->refused);
        if (call->absent)
            register_history_check_absent(&clients->histories[call->key], now_of(clients),
                                          call->returned, call->highest);
    }
    for (uint64_t key = 0; key < clients->key_count; key++)
        register_history_check(&clients->histories[key], now_of(clients));
}
