/* SPDX-License-Identifier: MIT */
/* cluster_requests.c -- submits the player's proposals and reads, and reports their answers. */
#include <assert.h>

#include "lab_cluster.h"
#include "repair.h"

/* The player's commands write this key, which no client of the simulator uses. */
#define MACHINE_KEY WORKLOAD_KEYS_MAX
/* A node of a calm cluster takes at most this many open requests from the player. */
#define OPEN_REQUESTS_MAX 32u

static const struct decree_register_key register_key = {(const uint8_t *)CLUSTER_KEY,
                                                        sizeof(CLUSTER_KEY) - 1};

struct cluster_request *cluster_request_add(struct lab_cluster *cluster,
                                            const struct lab_action *action)
{
    assert(cluster->request_count < LAB_ACTIONS_MAX);
    cluster->requests[cluster->request_count] = (struct cluster_request){.cluster = cluster,
                                                                         .action = *action};
    return &cluster->requests[cluster->request_count++];
}

void cluster_request_answer(const struct cluster_request *request, struct lab_answer *answer)
{
    enum lab_verb verb = request->action.verb;

    answer->node = request->action.node;
    answer->request = verb == LAB_PROPOSE ? "propose" : verb == LAB_READ ? "read" : "members";
    answer->asked_ns = request->action.at_ns;
    if (!request->cluster->is_closing)
        lab_report_answer(request->cluster->lab, answer);
}

static uint64_t request_number(const struct cluster_request *request)
{
    return CLUSTER_FIRST_REQUEST + (uint64_t)(request - request->cluster->requests);
}

static void request_on_log_answer(void *argument, int error, decree_slot slot, void *)
{
    const struct cluster_request *request = argument;
    const struct sim_node *node = &request->cluster->run.cluster.nodes[request->action.node];
    struct lab_answer answer = {.slot = slot};

    if (error != 0)
        answer = (struct lab_answer){.error = "lost"};
    else if (request->action.verb == LAB_PROPOSE)
        answer.value = request->action.value;
    else
        answer.value = cluster_text(request->cluster,
                                    sim_machine_read(&node->machine, MACHINE_KEY));
    cluster_request_answer(request, &answer);
}

static int request_ask_log(struct cluster_request *request, struct sim_node *node)
{
    uint64_t number = request_number(request);
    struct sim_machine_command command = {
        .operation = number, .kind = OPERATION_PUT, .key = MACHINE_KEY, .value = number};
    struct decree_value *value;
    int error;

    if (request->action.verb == LAB_READ)
        return sim_node_read(node, request_on_log_answer, request);
    value = sim_machine_encode(&command, 0);
    error = sim_node_propose(node, value, request_on_log_answer, request);
    decree_value_unref(value);
    return error;
}

static void request_on_register_answer(void *argument, const struct decree_register_answer *given)
{
    const struct cluster_request *request = argument;
    struct lab_cluster *cluster = request->cluster;
    struct lab_answer answer = {.rounds = given->rounds};
    struct lab_vote vote;

    if (given->error != 0) {
        answer.error = given->error == DECREE_NOT_FOUND ? NULL : "lost";
        cluster_request_answer(request, &answer);
        return;
    }
    assert(given->version_count == 1);
    vote = cluster_register_vote(cluster, register_key, given->versions[0].version,
                                 (struct decree_ballot){0, 0}, given->versions[0].value);
    answer.slot = vote.slot;
    answer.value = vote.value;
    cluster_request_answer(request, &answer);
    cluster_chosen_on_decision(cluster, &cluster->run.cluster.nodes[request->action.node], &vote);
}

static int request_ask_register(struct cluster_request *request, struct sim_node *node)
{
    struct decree_register_request asked = {.operation = DECREE_REGISTER_GET, .key = register_key};
    uint64_t number = request_number(request);
    int error;

    if (request->action.verb == LAB_PROPOSE) {
        asked.operation = DECREE_REGISTER_SET;
        asked.value = decree_value_copy(&number, SIM_REGISTER_BYTES);
        assert(asked.value != NULL);
    }
    error = sim_node_register(node, &asked, request_on_register_answer, request);
    decree_value_unref(asked.value);
    return error;
}

const char *cluster_request(struct lab_cluster *cluster, struct sim_node *node,
                            const struct lab_action *action)
{
    struct cluster_request *request = cluster_request_add(cluster, action);
    int error;

    if (sim_member_is_lost(&node->member))
        return "member-emptied";
    if (!cluster->is_seeded &&
        engine_open_count(node->engine) + cluster->nodes[node->id].waiting >= OPEN_REQUESTS_MAX)
        return "too-many-requests";
    if (!cluster->shows_registers && !paxos_has_booted(engine_log_core(node->engine))) {
        request->waits = true;
        cluster->nodes[node->id].waiting++;
        return NULL;
    }
    error = cluster->shows_registers ? request_ask_register(request, node)
                                     : request_ask_log(request, node);
    if (error == 0)
        return NULL;
    return error == DECREE_FULL ? "too-many-requests" : "not-a-member";
}

void cluster_requests_observe(struct lab_cluster *cluster, struct sim_node *node)
{
    unsigned *waiting = &cluster->nodes[node->id].waiting;

    if (*waiting == 0 || (node->engine != NULL && !paxos_has_booted(engine_log_core(node->engine))))
        return;
    for (unsigned i = 0; i < cluster->request_count; i++) {
        struct cluster_request *request = &cluster->requests[i];

        if (!request->waits || request->action.node != node->id)
            continue;
        request->waits = false;
        if (request_ask_log(request, node) != 0)
            cluster_request_answer(request, &(struct lab_answer){.error = "lost"});
    }
    *waiting = 0;
}
