/* SPDX-License-Identifier: MIT */
/* sim_witness.c -- reports what a node's engine does to the checkers and to the trace. */
#include "sim_witness.h"

#include <errno.h>
#include <inttypes.h>

#include "sim_describe.h"

static void judge(struct sim_cluster *cluster)
{
    if (cluster->verdict->failed)
        world_stop(cluster->world);
}

/* Returns the number of the operation or the message in a command, or 0 if it is neither. */
static uint64_t number_of(const struct decree_value *value)
{
    struct sim_machine_command command = {.operation = 0};

    if (value == NULL)
        return 0;
    if (broadcasts_owns(value->data, value->size))
        return broadcasts_number(value->data, value->size);
    (void)sim_machine_decode(&command, value->data, value->size);
    return command.operation;
}

bool sim_witness_is_wake_up(const struct sim_node *node, const struct decree_command *command)
{
    return node->cluster->options->app != NULL && command->origin != 0 &&
           (command->incarnation & DECREE_CONFIGURES) == 0 && command->value->size == 0;
}

void sim_witness_decision(void *context, decree_slot slot, const struct decree_command *command)
{
    struct sim_node *node = context;
    struct sim_cluster *cluster = node->cluster;
    uint64_t now_ns = cluster->world->now_ns;
    /* Neither a change of the members nor a wake-up is a client's command. */
    bool is_own = (command->incarnation & DECREE_CONFIGURES) != 0 ||
                  sim_witness_is_wake_up(node, command);
    uint64_t operation = 0;

    sim_state_add(&node->history, command);
    apply_order_on_decision(&cluster->apply_order, now_ns, node->id, slot,
                            is_own ? &(struct decree_command){0} : command);
    if (node->member.folder == SIM_FOLDER_FOREIGN)
        return;
    agreement_on_decision(&cluster->agreement, now_ns, node->id, slot, command);
    if (configurations_on_decision(&cluster->configurations, now_ns, slot, command) &&
        cluster->options->roster != 0)
        sim_member_on_roster(cluster, command->value);
    if (command->origin != 0 && !is_own) {
        operation = number_of(command->value);
        if (operation == 0)
            verdict_fail(cluster->verdict, "integrity", now_ns,
                         "node %u: slot %" PRIu64
                         " holds bytes that no node proposed; expected a command",
                         node->id, slot);
        exactly_once_on_decision(&cluster->exactly_once, now_ns, node->id, slot, command,
                                 operation);
    }
    durability_on_decision(&cluster->durability, node->id, slot, operation);
    world_note(cluster->world, slot * 31 + operation);
    judge(cluster);
}

void *sim_witness_apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct sim_node *node = context;
    struct sim_machine_command command;

    apply_order_on_apply(&node->cluster->apply_order, node->cluster->world->now_ns, node->id, slot);
    if (broadcasts_owns(data, size))
        broadcasts_apply(&node->cluster->broadcasts, node->id, data, size);
    judge(node->cluster);
    if (!sim_machine_decode(&command, data, size))
        return NULL;
    sim_tally_apply(node, slot, command.operation);
    return sim_machine_apply(&node->machine, &command);
}

void sim_witness_command(struct sim_node *node, decree_slot slot,
                         const struct decree_command *command)
{
    sim_witness_decision(node, slot, command);
    if (command->origin != 0 && (command->incarnation & DECREE_CONFIGURES) == 0 &&
        !sim_witness_is_wake_up(node, command))
        (void)sim_witness_apply(node, slot, command->value->data, command->value->size);
}

void sim_witness_load(struct sim_node *node)
{
    struct sim_cluster *cluster = node->cluster;

    sim_machine_release(&node->machine);
    apply_order_on_boot(&cluster->apply_order, node->id);
    durability_on_boot(&cluster->durability, node->id);
    broadcasts_on_load(&cluster->broadcasts, node->id);
}

void sim_witness_state(struct sim_node *node)
{
    const struct sim_watch *watch = &node->cluster->watch;

    if (watch->on_checkpoint != NULL)
        watch->on_checkpoint(watch->context, node);
}

void sim_witness_checkpoint(void *context, decree_slot slot, uint64_t bytes, uint64_t duration_ns)
{
    struct sim_node *node = context;
    struct sim_cluster *cluster = node->cluster;

    cluster->checkpoints++;
    sim_witness_state(node);
    sim_trace_put(cluster->trace, cluster->world->now_ns, node->id,
                  "CHECKPOINT ..%" PRIu64 ", %" PRIu64 " bytes, %" PRIu64 " ms", slot, bytes,
                  duration_ns / SIM_MILLISECOND);
}

static bool refusal_is_explained(struct sim_node *node, int error)
{
    const struct sim_app *app = node->cluster->options->app;

    return app != NULL && app->explains_refusal != NULL &&
           app->explains_refusal(app->context, node, error);
}

void sim_witness_transfer(void *context, decree_node_id from, decree_slot slot, uint64_t bytes,
                          int error)
{
    struct sim_node *node = context;
    struct sim_cluster *cluster = node->cluster;

    cluster->transfers += error == 0;
    if (error == 0)
        sim_tally_on_taken(node, slot);
    sim_tally_on_loaded(node);
    if (error == 0 && cluster->watch.on_transfer != NULL)
        cluster->watch.on_transfer(cluster->watch.context, node);
    sim_trace_put(cluster->trace, cluster->world->now_ns, node->id,
                  "%s ..%" PRIu64 " from n%u, %" PRIu64 " bytes", error == 0 ? "LOADED" : "REFUSED",
                  slot, from, bytes);
    if (error != 0 && !refusal_is_explained(node, error))
        verdict_fail(cluster->verdict, "transfer", cluster->world->now_ns,
                     "node %u: a checkpoint of node %u cannot be loaded: %s", node->id, from,
                     decree_error_name(error));
    judge(cluster);
}

void sim_witness_trouble(void *context, int system_errno, const char *)
{
    struct sim_node *node = context;
    struct sim_cluster *cluster = node->cluster;

    cluster->disk_errors += system_errno != 0;
    sim_trace_put(cluster->trace, cluster->world->now_ns, node->id, "%s",
                  system_errno == 0        ? "disk works"
                  : system_errno == ENOSPC ? "DISK FULL"
                                           : "WRITE FAILS");
}

void sim_witness_record(void *context, const struct decree_record *record)
{
    struct sim_node *node = context;
    const struct sim_observer *observer = &node->cluster->observer;

    if (observer->on_record != NULL)
        observer->on_record(observer->context, node, record);
}

void sim_witness_trace(void *context, const struct decree_trace *trace)
{
    struct sim_node *node = context;
    struct sim_cluster *cluster = node->cluster;
    char text[SIM_TRACE_CELL_MAX];

    if (trace->type == DECREE_TRACE_ADOPTED) {
        ballots_on_adopted(&cluster->ballots, cluster->world->now_ns, node->id, trace->ballot);
        judge(cluster);
    }
    for (uint64_t i = 0; trace->type == DECREE_TRACE_ACCEPTED && i < trace->count; i++)
        configurations_on_vote(&cluster->configurations, node->member.id, trace->ballot,
                               trace->slot + i);
    if (cluster->observer.on_trace != NULL)
        cluster->observer.on_trace(cluster->observer.context, node, trace);
    if (cluster->watch.on_trace != NULL)
        cluster->watch.on_trace(cluster->watch.context, node, trace);
    if (!sim_trace_wants_protocol(cluster->trace))
        return;
    sim_describe_trace(text, sizeof(text), trace);
    sim_trace_mark(cluster->trace, cluster->world->now_ns, node->id,
                   trace->type == DECREE_TRACE_ADOPTED   ? SIM_MARK_LEADS
                   : trace->type == DECREE_TRACE_DECIDED ? SIM_MARK_DECIDED
                                                         : SIM_MARK_NOTE,
                   "%s", text);
}
