/* SPDX-License-Identifier: MIT */
/* lab_run.c -- drives the world of a cluster one event at a time, and performs the actions in between. */
#include "lab_state.h"

/* A run ends after STEPS_MAX events of the simulated world. It ends earlier if its events exceed
 * an allowance that grows with the simulated time. That stops options such as "--crash 1ns",
 * which would flood the run with events. */
#define STEPS_MAX UINT64_C(4000000)
#define STEPS_AT_START_MAX UINT64_C(50000)
#define STEPS_PER_MICROSECOND_MAX 4u

static const struct lab_protocol *protocol_of(enum lab_protocol_name name)
{
    if (name == LAB_SYNOD)
        return &lab_synod_protocol;
    return name == LAB_SIM ? &lab_sim_protocol : &lab_cluster_protocol;
}

/* --- one pass --- */

/* Reports what has changed. A violation is reported after the states that show it. */
static void pass_observe(struct lab *lab)
{
    if (lab->pass.is_over)
        return;
    lab->protocol->observe(lab->pass.cluster);
    lab_network_observe(lab);
    lab_report_conflict(lab);
}

static bool pass_is_running(const struct lab_pass *pass)
{
    return !pass->is_over && !pass->network->world->stopped;
}

static bool world_is_too_busy(const struct world *world)
{
    uint64_t earned = world->now_ns / SIM_MICROSECOND * STEPS_PER_MICROSECOND_MAX;

    return world->happened >= STEPS_MAX || world->happened >= STEPS_AT_START_MAX + earned;
}

/* Runs the world's events. Returns false if the pass stops on the way. */
static bool pass_reach(struct lab *lab, uint64_t until_ns)
{
    struct lab_pass *pass = &lab->pass;
    struct world *world = pass->network->world;

    assert(until_ns >= world->now_ns);
    while (pass_is_running(pass) && world_next_ns(world) <= until_ns) {
        pass->now_ns = world_next_ns(world);
        world_step(world);
        pass_observe(lab);
        if (world_is_too_busy(world))
            lab_end_at_limit(lab, "work");
    }
    if (!pass_is_running(pass))
        return false;
    pass->now_ns = world->now_ns = until_ns;
    return true;
}

static const char *process_refusal(enum lab_process process, enum lab_verb verb)
{
    switch (verb) {
    case LAB_PROPOSE:
    case LAB_READ:
    case LAB_TIMEOUT:
    case LAB_FREEZE:
        if (process == LAB_UP)
            return NULL;
        return process == LAB_FROZEN ? "node-frozen" : "node-down";
    case LAB_CRASH:
        return process == LAB_DOWN ? "node-down" : NULL;
    case LAB_RESTART:
        return process == LAB_DOWN ? NULL : "node-not-down";
    case LAB_THAW:
        return process == LAB_FROZEN ? NULL : "node-not-frozen";
    case LAB_STALL:
    case LAB_UNSTALL:
    case LAB_WIPE:
    case LAB_ADD:
    case LAB_REMOVE:
    case LAB_REPLACE:
        break;
    }
    return NULL;
}

static const char *pass_act(struct lab *lab, const struct lab_action *action)
{
    unsigned node_count = lab->pass.network->node_count;
    const char *reason;

    if (action->node > node_count || action->to > node_count)
        return "no-such-node";
    if (action->network_verb != 0)
        return lab_network_act(lab, action);
    reason = process_refusal(lab->pass.nodes[action->node].process, action->verb);
    return reason != NULL ? reason : lab->protocol->act(lab->pass.cluster, action);
}

/* Performs the actions before this time. */
static void pass_act_before(struct lab *lab, uint64_t before_ns)
{
    for (; lab->pass.next_action < lab->action_count; lab->pass.next_action++) {
        const struct lab_action *action = &lab->actions[lab->pass.next_action];
        const char *reason;

        if (action->at_ns >= before_ns || !pass_reach(lab, action->at_ns))
            return;
        reason = pass_act(lab, action);
        if (reason != NULL)
            lab_report_refused(lab, reason, NULL);
        else
            lab->pass.has_acted = true;
        pass_observe(lab);
    }
}

static bool pass_reach_horizon(struct lab *lab)
{
    pass_act_before(lab, lab->horizon_ns + 1);
    return pass_reach(lab, lab->horizon_ns);
}

/* Replaces world_run_until() while lab_protocol.play runs. The simulation that calls it may
 * still do more at until_ns, after this function has returned. So an action at exactly that time
 * is left to the next call, and so is stopping at that time. */
static void pass_drive(void *context, uint64_t until_ns)
{
    struct lab *lab = context;

    pass_observe(lab);
    if (until_ns <= lab->horizon_ns) {
        pass_act_before(lab, until_ns);
        pass_reach(lab, until_ns);
    } else if (pass_reach_horizon(lab)) {
        lab->pass.is_over = true;
    }
    if (lab->pass.is_over)
        world_stop(lab->pass.network->world);
}

void lab_attach(struct lab *lab, struct network *network)
{
    assert(lab->pass.network == NULL);
    lab->pass.network = network;
    network->world->driver = pass_drive;
    network->world->driver_context = lab;
    lab_network_attach(lab);
}

bool lab_has_acted(const struct lab *lab)
{
    return lab->pass.has_acted;
}

bool lab_has_conflict(const struct lab *lab)
{
    return lab->pass.checker.has_conflict;
}

static void pass_open(struct lab *lab)
{
    assert(lab->pass.cluster == NULL);
    lab->earlier_event_count = lab->pass.event_count;
    memset(&lab->pass, 0, sizeof(lab->pass));
    lab->pass.cluster = lab->protocol->open(lab, &lab->setup);
}

static void pass_close(struct lab *lab)
{
    lab->pass.is_over = true;
    if (lab->pass.cluster != NULL)
        lab->protocol->close(lab->pass.cluster);
    lab->pass.cluster = NULL;
    packet_control_release(&lab->pass.packets);
    lab_checker_release(&lab->pass.checker);
}

static void pass_play(struct lab *lab)
{
    if (lab->pass.cluster == NULL)
        pass_open(lab);
    assert(lab->pass.cluster != NULL); /* lab_open() has tried this setup */
    lab->protocol->play(lab->pass.cluster);
    lab_end(lab);
    pass_close(lab);
}

static void pass_continue(struct lab *lab)
{
    pass_observe(lab);
    if (!pass_reach_horizon(lab))
        lab_end(lab);
}

/* --- lab.h --- */

static int lab_set_up(struct lab *lab, const char *setup)
{
    const char *reason = lab_setup_parse(&lab->setup, setup);

    if (reason != NULL)
        return lab_reject(lab, reason, setup);
    lab->protocol = protocol_of(lab->setup.protocol);
    pass_open(lab);
    return lab->pass.cluster != NULL ? 0 : DECREE_INVALID;
}

int lab_open(struct lab **ret_lab, const char *setup, uint64_t report_from_ns, lab_output *output,
             void *context)
{
    struct lab *lab = calloc(1, sizeof(*lab));
    int error;

    assert(lab != NULL);
    assert(output != NULL);
    lab->output = output;
    lab->context = context;
    lab->report_from_ns = report_from_ns;
    error = lab_set_up(lab, setup);
    if (error != 0) {
        lab_close(lab);
        return error;
    }
    *ret_lab = lab;
    return 0;
}

int lab_act(struct lab *lab, const char *action)
{
    struct lab_action parsed;
    const char *reason = lab_action_parse(&parsed, action);

    if (reason != NULL)
        return lab_reject(lab, reason, action);
    if (parsed.at_ns < lab_now(lab) ||
        (lab->action_count > 0 && parsed.at_ns < lab->actions[lab->action_count - 1].at_ns))
        return lab_reject(lab, "time-passed", action);
    if (lab->action_count == LAB_ACTIONS_MAX)
        return lab_reject(lab, "too-many-actions", action);
    lab->actions[lab->action_count++] = parsed;
    return 0;
}

bool lab_run(struct lab *lab, uint64_t until_ns)
{
    if (lab->has_ended || until_ns < lab_now(lab))
        return !lab->has_ended;
    lab->horizon_ns = until_ns < LAB_TIME_NS_MAX ? until_ns : LAB_TIME_NS_MAX;
    if (lab->protocol->play != NULL)
        pass_play(lab);
    else
        pass_continue(lab);
    if (lab_now(lab) == LAB_TIME_NS_MAX)
        lab->has_ended = true;
    return !lab->has_ended;
}

uint64_t lab_now(const struct lab *lab)
{
    return lab->pass.now_ns;
}

void lab_close(struct lab *lab)
{
    if (lab == NULL)
        return;
    pass_close(lab);
    byte_buffer_release(&lab->line);
    free(lab);
}
