/* SPDX-License-Identifier: MIT */
/* sim_node_calls.c -- what clients and operators ask of a node, and what it shows of itself. */
#include "sim_node_inside.h"

#include <assert.h>
#include <inttypes.h>

#include "engine_cores.h"

int sim_node_propose(struct sim_node *node, struct decree_value *value, decree_done *done,
                     void *argument)
{
    int error;

    if (node->state != SIM_NODE_UP)
        return DECREE_CLOSED;
    sim_node_set_now(node);
    error = engine_propose(node->engine, value, done, argument);
    sim_node_turn_soon(node);
    return error;
}

int sim_node_read(struct sim_node *node, decree_done *done, void *argument)
{
    int error;

    if (node->state != SIM_NODE_UP)
        return DECREE_CLOSED;
    sim_node_set_now(node);
    error = engine_read(node->engine, done, argument);
    sim_node_turn_soon(node);
    return error;
}

int sim_node_register(struct sim_node *node, const struct decree_register_request *request,
                      decree_register_done *done, void *argument)
{
    struct decree_register_request request_here = *request;
    int error;

    if (node->state != SIM_NODE_UP)
        return DECREE_CLOSED;
    if (request->deadline_ns != 0)
        request_here.deadline_ns = sim_node_time(node, request->deadline_ns);
    sim_node_set_now(node);
    error = engine_register(node->engine, &request_here, done, argument);
    sim_node_turn_soon(node);
    return error;
}

void sim_node_hand_over(struct sim_node *node, unsigned to)
{
    assert(to >= 1 && to <= node->cluster->node_count);
    if (node->state != SIM_NODE_UP)
        return;
    sim_trace_put(node->cluster->trace, node->cluster->world->now_ns, node->id, "asked for n%u",
                  to);
    sim_node_set_now(node);
    engine_hand_over(node->engine, node->cluster->nodes[to].member.id);
    sim_node_turn_soon(node);
}

void sim_node_campaign(struct sim_node *node)
{
    assert(node->state == SIM_NODE_UP);
    sim_node_set_now(node);
    engine_campaign(node->engine);
    sim_node_turn_soon(node);
}

void sim_node_wake(struct sim_node *node)
{
    assert(node->state == SIM_NODE_UP);
    sim_node_set_now(node);
    engine_wake_cores(node->engine);
    sim_node_turn_soon(node);
}

static void on_configured(void *argument, int error, decree_slot slot, void *result)
{
    (void)argument;
    (void)error;
    (void)slot;
    (void)result;
}

void sim_node_configure(struct sim_node *node, struct decree_members *members)
{
    struct decree_value *value;
    struct decree_members now;

    if (node->state != SIM_NODE_UP)
        return;
    engine_members(node->engine, &now);
    members->epoch = now.epoch + 1;
    value = decree_members_encode(members);
    assert(value != NULL);
    sim_trace_put(node->cluster->trace, node->cluster->world->now_ns, node->id,
                  "members #%" PRIu64 "?", members->epoch);
    sim_node_set_now(node);
    (void)engine_configure(node->engine, value, on_configured, NULL);
    decree_value_unref(value);
    sim_node_turn_soon(node);
}

int sim_node_change(struct sim_node *node, const struct roster_change *change, uint64_t timeout_ns,
                    engine_changed *done, void *argument)
{
    int error;

    if (node->state != SIM_NODE_UP)
        return DECREE_CLOSED;
    sim_node_set_now(node);
    error = engine_change(node->engine, change, timeout_ns, done, argument);
    sim_node_turn_soon(node);
    return error;
}

struct decree_status sim_node_status(const struct sim_node *node)
{
    struct decree_status status = {.leader = 0};

    if (node->state != SIM_NODE_DOWN)
        engine_status(node->engine, &status);
    return status;
}
