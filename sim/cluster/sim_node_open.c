/* SPDX-License-Identifier: MIT */
/* sim_node_open.c -- opens a node's engine, with the log and the registers, over its journal. */
#include "sim_node_inside.h"

#include <assert.h>
#include <stdio.h>

#include "sim_witness.h"

#define RECORD_OVERHEAD_BYTES 128u /* the most that a record has beside the padding of its value */

static struct decree_config core_config(struct sim_node *node, const decree_node_id *members)
{
    const struct sim_options *options = node->cluster->options;

    return (struct decree_config){
        .self = node->id,
        .members = members,
        .member_count = node->cluster->node_count,
        .prepare_quorum = (uint32_t)options->prepare_quorum,
        .vote_quorum = (uint32_t)options->vote_quorum,
        .proposals_max = (uint32_t)options->proposals_max,
        .log_slots_max = (uint32_t)options->log_slots_max,
        .reads_max = (uint32_t)options->reads_max,
        .message_bytes_max = (uint32_t)options->message_bytes_max,
        .value_bytes_max = (uint32_t)options->value_bytes + SIM_COMMAND_BYTES,
        .proposal_bytes_max = options->proposal_bytes_max,
        .log_bytes_max = options->log_bytes_max,
        .heartbeat_every_ns = options->heartbeat,
        .suspect_after_ns = options->election,
        .seed = world_seed(node->cluster->world, "core", node->id * 100000 + node->life),
        .trace = sim_witness_trace,
        .context = node};
}

static struct decree_registers_config registers_config(const struct sim_node *node,
                                                       const decree_node_id *members)
{
    const struct sim_options *options = node->cluster->options;

    return (struct decree_registers_config){
        .self = node->id,
        .members = members,
        .member_count = node->cluster->node_count,
        .prepare_quorum = (uint32_t)options->prepare_quorum,
        .vote_quorum = (uint32_t)options->vote_quorum,
        .value_bytes_max = (uint32_t)options->value_bytes + SIM_REGISTER_BYTES,
        .keep_versions = options->keep_versions,
        .retry_after_ns = sim_cluster_retry_ns(node->cluster),
        .seed = world_seed(node->cluster->world, "registers", node->id * 100000 + node->life)};
}

static void node_open_engine(struct sim_node *node)
{
    decree_node_id members[SIM_NODES_MAX] = {0};
    struct decree_registers_config registers = registers_config(node, members);
    struct engine_config config = {.core = core_config(node, members),
                                   .registers = &registers,
                                   .machine = sim_state_machine(node),
                                   .hooks = {.context = node,
                                             .on_decision = sim_witness_decision,
                                             .on_trouble = sim_witness_trouble,
                                             .on_checkpoint = sim_witness_checkpoint,
                                             .on_transfer = sim_witness_transfer}};
    int error;

    for (unsigned i = 0; i < node->cluster->node_count; i++)
        members[i] = i + 1;
    error = engine_open(&node->engine, &config);
    assert(error == 0);
    (void)error;
}

static int node_restore(void *context, const struct decree_record *record)
{
    struct sim_node *node = context;

    return engine_restore(node->engine, record);
}

static int node_load(void *context, const uint8_t *data, size_t size, uint64_t bytes)
{
    struct sim_node *node = context;

    assert(size <= bytes);
    return engine_load(node->engine, data, size);
}

static int node_load_end(void *context)
{
    return engine_load_end(((struct sim_node *)context)->engine);
}

static int node_open_journal(struct sim_node *node, struct store_error *ret_error)
{
    char name[8];
    struct disk_journal_options options = {
        .fs = disk_fs(node->disk),
        .directory = "/data",
        .member_name = name,
        .member_id = node->id,
        .segment_bytes = node->cluster->options->segment_bytes,
        .value_bytes_max = (uint32_t)node->cluster->options->value_bytes + RECORD_OVERHEAD_BYTES,
    };

    struct sim_journal_replay replay = {node, node_load, node_load_end, node_restore};

    snprintf(name, sizeof(name), "n%u", node->id);
    return sim_journal_open(&node->journal, &options, engine_journal_sink(node->engine), &replay,
                            ret_error);
}

int sim_node_open(struct sim_node *node, struct store_error *ret_error)
{
    int error;

    assert(node->engine == NULL);
    node_open_engine(node);
    sim_node_set_now(node);
    error = node_open_journal(node, ret_error);
    if (error == 0)
        return 0;
    engine_close(node->engine);
    node->engine = NULL;
    return error;
}
