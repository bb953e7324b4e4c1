/* SPDX-License-Identifier: MIT */
/* sim_requests.c -- opens sessions and repeats requests; see sim_requests.h. */
#include "sim_requests.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "array.h"
#include "engine_annex.h"
#include "random_range.h"
#include "sim_node_inside.h"

#define REQUEST_RETRY_NS (4 * SIM_MILLISECOND)
/* One in this many answers is lost, requests follow an old one, and requests begin a new session. */
#define LOSES_ANSWER 4u
#define REPEATS_OLD 4u
#define ABANDONS_SESSION 12u

struct sim_request {
    struct sim_requests *requests;
    struct sim_operation *operation;
    struct decree_request_id id; /* all zero until the client has a session */
    struct decree_value *command;
    uint64_t deadline_ns;
    uint64_t turn;            /* Only the latest event counts. */
    decree_done *done;        /* NULL once it has been called */
    struct sim_answer answer; /* the first one; its slot is 0 before that */
};

struct sim_attempt {
    struct sim_request *request;
    unsigned node;
};

void sim_requests_init(struct sim_requests *requests, struct sim_cluster *cluster,
                       const unsigned *nodes)
{
    *requests = (struct sim_requests){.cluster = cluster, .nodes = nodes};
    prng_init(&requests->prng, world_seed(cluster->world, "requests", 0));
}

void sim_requests_release(struct sim_requests *requests)
{
    for (size_t i = 0; i < requests->count; i++) {
        decree_value_unref(requests->all[i]->command);
        free(requests->all[i]);
    }
    free(requests->all);
}

static void request_on_time(void *context, uint64_t turn, void *);

static void request_repeat_after(struct sim_request *request, uint64_t pause_ns)
{
    struct world *world = request->requests->cluster->world;

    if (request->done != nullptr && world->now_ns + pause_ns < request->deadline_ns)
        world_at(world, world->now_ns + pause_ns, request_on_time, request, ++request->turn,
                 nullptr);
}

/* ---- outcomes ---- */

static bool request_may_expire(const struct sim_request *request)
{
    const struct sim_requests *requests = request->requests;

    for (size_t i = 0; i < requests->count; i++)
        if (requests->all[i]->id.session == request->id.session &&
            requests->all[i]->id.number >= request->id.number + DECREE_SESSION_WINDOW)
            return true;
    return requests->opens > requests->cluster->options->app->sessions_max;
}

static void request_finish(struct sim_request *request, unsigned node, int error, void *result)
{
    decree_done *done = request->done;

    if (done == nullptr)
        return;
    request->done = nullptr;
    request->operation->node = node;
    done(request->operation, error, error == 0 ? request->answer.slot : 0, result);
}

static void request_on_refused(struct sim_request *request, unsigned node, int error)
{
    struct sim_cluster *cluster = request->requests->cluster;
    struct sim_session *session = &request->requests->sessions[request->operation->client];

    if (error != DECREE_EXPIRED || !request_may_expire(request))
        verdict_fail(cluster->verdict, "requests", cluster->world->now_ns,
                     "node %u answers operation %" PRIu64 " with %s; expected its result", node,
                     request->operation->number, decree_error_name(error));
    if (session->last.session == request->id.session && session->last.number == request->id.number)
        session->last.session = 0;
    request_finish(request, node, DECREE_LOST, nullptr);
}

static void request_on_answer(struct sim_request *request, unsigned node, void *result)
{
    struct sim_cluster *cluster = request->requests->cluster;
    const struct sim_app *app = cluster->options->app;
    const struct sim_answer *answer = result;

    if (request->answer.slot == 0)
        request->answer = *answer;
    if (answer->slot != request->answer.slot || answer->previous != request->answer.previous)
        verdict_fail(cluster->verdict, "requests", cluster->world->now_ns,
                     "node %u answers operation %" PRIu64 " with a result of slot %" PRIu64
                     "; expected the first answer, of slot %" PRIu64,
                     node, request->operation->number, answer->slot, request->answer.slot);
    app->answer(app->context, node, answer);
    if (prng_below(&request->requests->prng, LOSES_ANSWER) == 0)
        request_repeat_after(request, 0);
    else
        request_finish(request, node, 0, result);
}

static void attempt_done(void *argument, int error, decree_slot, void *result)
{
    struct sim_attempt attempt = *(struct sim_attempt *)argument;

    free(argument);
    if (error == 0)
        request_on_answer(attempt.request, attempt.node, result);
    else if (error == DECREE_LOST)
        request_repeat_after(attempt.request, 0);
    else
        request_on_refused(attempt.request, attempt.node, error);
}

static void session_on_opened(void *argument, int error, decree_slot, void *result)
{
    struct sim_session *session = argument;

    session->asks_ns = 0;
    if (error == 0 && session->last.session == 0)
        session->last = (struct decree_request_id){.session = *(const uint64_t *)result};
}

/* ---- attempts ---- */

/* Draws a node, and prepares it for a call. Returns NULL if it does not run. */
static struct sim_node *requests_call_node(struct sim_requests *requests)
{
    struct sim_node *node = sim_cluster_node(
        requests->cluster,
        sim_cluster_draw_used(requests->cluster, *requests->nodes, &requests->prng));

    if (node->state != SIM_NODE_UP)
        return nullptr;
    sim_node_set_now(node);
    sim_node_turn_soon(node);
    return node;
}

static void requests_open_session(struct sim_requests *requests, struct sim_session *session)
{
    uint64_t now_ns = requests->cluster->world->now_ns;
    struct sim_node *node = now_ns >= session->asks_ns ? requests_call_node(requests) : nullptr;

    if (node == nullptr || engine_open_session(node->engine, session_on_opened, session) != 0)
        return;
    session->asks_ns = now_ns + requests->cluster->options->election;
    requests->opens++;
}

/* Returns true if a node has taken the request. */
static bool request_offer(struct sim_request *request)
{
    struct sim_node *node = requests_call_node(request->requests);
    struct sim_attempt *attempt;

    if (node == nullptr)
        return false;
    attempt = malloc(sizeof(*attempt));
    assert(attempt != nullptr);
    *attempt = (struct sim_attempt){request, node->id};
    if (engine_propose_once(node->engine, request->id, request->command, attempt_done, attempt) ==
        0)
        return true;
    free(attempt);
    return false;
}

static void request_on_time(void *context, uint64_t turn, void *)
{
    struct sim_request *request = context;
    struct sim_requests *requests = request->requests;
    struct sim_session *session = &requests->sessions[request->operation->client];
    const struct sim_options *options = requests->cluster->options;

    if (turn != request->turn || request->done == nullptr)
        return;
    if (request->id.session == 0 && session->last.session == 0) {
        requests_open_session(requests, session);
    } else if (request->id.session == 0) {
        session->last.number++;
        request->id = session->last;
    }
    request_repeat_after(
        request, request->id.session != 0 && request_offer(request)
                     ? random_between(&requests->prng, options->heartbeat, 2 * options->election)
                     : REQUEST_RETRY_NS);
}

/* Prefers recent requests, whose sessions still know them. */
static void requests_repeat_old(struct sim_requests *requests)
{
    struct sim_request *old =
        requests->all[requests->count - random_magnitude(&requests->prng, 1, requests->count)];

    if (old->id.session != 0)
        (void)request_offer(old);
}

void sim_requests_send(struct sim_requests *requests, struct sim_operation *operation,
                       struct decree_value *command, uint64_t deadline_ns, decree_done *done)
{
    struct sim_request *request = malloc(sizeof(*request));

    assert(request != nullptr);
    if (requests->count > 0 && prng_below(&requests->prng, REPEATS_OLD) == 0)
        requests_repeat_old(requests);
    if (prng_below(&requests->prng, ABANDONS_SESSION) == 0)
        requests->sessions[operation->client].last.session = 0;
    *request = (struct sim_request){.requests = requests,
                                    .operation = operation,
                                    .command = decree_value_ref(command),
                                    .deadline_ns = deadline_ns,
                                    .done = done};
    ARRAY_EXTEND(requests->all, requests->capacity, requests->count + 1);
    requests->all[requests->count++] = request;
    request_on_time(request, 0, nullptr);
}
