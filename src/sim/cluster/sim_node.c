/* SPDX-License-Identifier: MIT */
/* sim_node.c -- a node's life: start, freeze, crash. */
#include "sim_node_inside.h"

#include <assert.h>
#include <inttypes.h>

#include "sim_transport.h"
#include "sim_witness.h"

#define NODE_RESTART_RETRY_NS (50 * SIM_MILLISECOND)

/* --- reports of the journal --- */

static void node_notify(void *context)
{
    sim_node_turn_soon(context);
}

static void node_on_synced(void *context)
{
    const struct sim_node *node = context;
    const struct sim_cluster *cluster = node->cluster;

    if (cluster->trace->svg != NULL)
        sim_svg_mark(cluster->trace->svg, cluster->world->now_ns, node->id, SIM_MARK_SYNCED, "");
}

static void node_on_fatal_later(void *context, uint64_t life, void *memory)
{
    struct sim_node *node = context;

    (void)memory;
    if (life != node->life)
        return;
    sim_node_crash(node, prng_below(&node->prng, 2) == 0);
    sim_node_restart(node);
}

/* A failed sync ends the process; somebody starts it again. */
static void node_on_fatal(void *context, const char *text)
{
    struct sim_node *node = context;
    struct sim_cluster *cluster = node->cluster;

    (void)text;
    cluster->disk_errors++;
    sim_trace_put(cluster->trace, cluster->world->now_ns, node->id, "SYNC FAILS");
    world_at(cluster->world, cluster->world->now_ns, node_on_fatal_later, node, node->life, NULL);
}

/* --- life and death --- */

static void node_release_machines(struct sim_node *node)
{
    const struct sim_guest *guest = node->cluster->options->guest;

    sim_machine_release(&node->machine);
    sim_state_release(&node->history);
    node->tally = (struct sim_tally){.sum = 0};
    node->member.edited_bits = 0;
    if (guest != NULL)
        guest->stop(guest->context, node);
}

static void node_on_restart(void *context, uint64_t life, void *memory)
{
    struct sim_node *node = context;

    (void)memory;
    if (life == node->life)
        sim_node_restart(node);
}

void sim_node_restart(struct sim_node *node)
{
    struct sim_cluster *cluster = node->cluster;
    const struct sim_guest *guest = cluster->options->guest;
    int error;

    if (node->state != SIM_NODE_DOWN || node->member.id == 0)
        return;
    if (node->power_lost)
        disk_crash(node->disk);
    else
        disk_restart(node->disk);
    node->power_lost = false;
    node->life++;
    node->turn_at_ns = UINT64_MAX;
    node->turn_event_count = 0;
    node->member.fate = ENGINE_FATE_NONE;
    node->member.has_spoken = false;
    sim_node_set_clock(node);
    apply_order_on_boot(&cluster->apply_order, node->id);
    durability_on_boot(&cluster->durability, node->id);
    broadcasts_on_boot(&cluster->broadcasts, node->id);
    if (guest != NULL)
        guest->start(guest->context, node);
    error = sim_node_open(node);
    if (error != 0) {
        node_release_machines(node);
        if (error == DECREE_IO)
            world_at(cluster->world, cluster->world->now_ns + NODE_RESTART_RETRY_NS,
                     node_on_restart, node, node->life, NULL);
        return;
    }
    sim_trace_mark(cluster->trace, cluster->world->now_ns, node->id, SIM_MARK_UP,
                   "start, log %" PRIu64, engine_applied(node->engine));
    node->state = SIM_NODE_UP;
    node->transport.ops = &sim_transport_ops;
    engine_start(node->engine, node->journal.port, &node->transport);
    sim_node_turn_soon(node);
}

void sim_node_crash(struct sim_node *node, bool power_lost)
{
    struct sim_cluster *cluster = node->cluster;

    node->power_lost = node->power_lost || power_lost;
    node->life++;
    if (node->state == SIM_NODE_DOWN)
        return;
    sim_trace_mark(cluster->trace, cluster->world->now_ns, node->id, SIM_MARK_DOWN, "%s",
                   power_lost ? "POWER LOST" : "CRASH");
    cluster->crashes++;
    node->state = SIM_NODE_DOWN;
    sim_journal_kill(&node->journal);
    engine_close(node->engine);
    node->engine = NULL;
    node_release_machines(node);
    sim_node_drop_packets(node);
    node->sending_count = 0;
}

void sim_node_freeze(struct sim_node *node)
{
    if (node->state != SIM_NODE_UP)
        return;
    sim_trace_mark(node->cluster->trace, node->cluster->world->now_ns, node->id, SIM_MARK_FROZEN,
                   "FREEZE");
    node->state = SIM_NODE_FROZEN;
    node->turn_at_ns = UINT64_MAX;
    sim_journal_freeze(&node->journal);
}

void sim_node_thaw(struct sim_node *node)
{
    if (node->state != SIM_NODE_FROZEN)
        return;
    sim_trace_mark(node->cluster->trace, node->cluster->world->now_ns, node->id, SIM_MARK_UP,
                   "thaw");
    node->state = SIM_NODE_UP;
    sim_journal_thaw(&node->journal);
    sim_node_take_packets(node);
    sim_node_turn_soon(node);
}

void sim_node_init(struct sim_node *node, struct sim_cluster *cluster, unsigned id)
{
    struct sim_journal_owner owner = {.context = node,
                                      .notify = node_notify,
                                      .synced = node_on_synced,
                                      .fatal = node_on_fatal,
                                      .kept = sim_member_on_kept,
                                      .appended = sim_witness_record};
    int error;

    *node = (struct sim_node){.cluster = cluster, .id = id, .state = SIM_NODE_DOWN};
    node->member = (struct sim_member){.id = id <= cluster->roster.founders ? id : 0,
                                       .folder = SIM_FOLDER_WHOLE};
    node->waiting_end = &node->waiting;
    prng_init(&node->prng, world_seed(cluster->world, "node", id));
    error = disk_new(&node->disk, world_seed(cluster->world, "disk", id));
    assert(error == 0);
    error = disk_new(&node->copy, 0);
    assert(error == 0);
    (void)error;
    sim_journal_init(&node->journal, cluster->world, node->disk,
                     world_seed(cluster->world, "journal", id), cluster->options, &owner);
}

void sim_node_release(struct sim_node *node)
{
    sim_node_crash(node, false);
    sim_journal_release(&node->journal);
    disk_free(node->disk);
    disk_free(node->copy);
}
