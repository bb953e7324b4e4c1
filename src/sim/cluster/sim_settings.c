/* SPDX-License-Identifier: MIT */
/* sim_settings.c -- see sim_settings.h. */
#include "sim_settings.h"

#include <assert.h>

#include "random_range.h"
#include "sim_node_inside.h"
#include "sim_witness.h"

#define REGISTER_REQUESTS_MAX 512u
#define NEAR_THE_END 64u
#define REQUESTS_END (UINT64_C(1) << 40)

/* Returns false if the node keeps the settings of the run in this life. */
static bool settings_begin(const struct sim_node *node, struct prng *ret_prng)
{
    prng_init(ret_prng,
              world_seed(node->cluster->world, "settings", node->id * 100000 + node->life));
    return prng_chance(ret_prng, (uint32_t)node->cluster->options->unequal);
}

/* From a quarter to the fourfold. */
static uint64_t settings_around(struct prng *prng, uint64_t number)
{
    return number == 0 ? 0 : random_magnitude(prng, (number + 3) / 4, 4 * number);
}

/* Each node still takes half of the clients' commands. Times only grow, because the run's delays are short beside
 * its heartbeat. A node keeps versions longer, but never shorter than the checker expects. */
static void settings_vary_cores(const struct sim_node *node, struct decree_config *core,
                                struct decree_registers_config *registers)
{
    uint64_t value_bytes = node->cluster->options->value_bytes;
    uint64_t message_bytes;
    struct prng prng;

    if (node->slowness > 0) {
        core->heartbeat_every_ns *= node->slowness;
        core->suspect_after_ns *= node->slowness;
    }
    if (!settings_begin(node, &prng))
        return;
    core->value_bytes_max -= (uint32_t)random_between(&prng, 0, value_bytes / 2);
    registers->value_bytes_max -= (uint32_t)random_between(&prng, 0, value_bytes / 2);
    message_bytes = settings_around(&prng, core->message_bytes_max);
    core->message_bytes_max = (uint32_t)(message_bytes < UINT32_MAX ? message_bytes : UINT32_MAX);
    core->proposal_bytes_max = settings_around(&prng, core->proposal_bytes_max);
    core->log_bytes_max = settings_around(&prng, core->log_bytes_max);
    if (core->reads_max > 1 && prng_below(&prng, 2) == 0)
        core->reads_max /= 2;
    core->heartbeat_every_ns += random_between(&prng, 0, core->heartbeat_every_ns / 2);
    core->suspect_after_ns += random_between(&prng, 0, core->suspect_after_ns / 2);
    if (core->suspect_after_ns <= core->heartbeat_every_ns)
        core->suspect_after_ns = core->heartbeat_every_ns + 1;
    registers->keep_versions *= random_between(&prng, 0, 3);
}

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
        .requests_max = options->roster != 0 ? REGISTER_REQUESTS_MAX : 0,
        .keep_versions = options->keep_versions,
        .retry_after_ns = sim_cluster_retry_ns(node->cluster),
        .seed = world_seed(node->cluster->world, "registers", node->id * 100000 + node->life)};
}

static struct decree_machine node_machine(struct sim_node *node)
{
    const struct sim_guest *guest = node->cluster->options->guest;

    return guest != NULL ? guest->machine(guest->context, node) : sim_state_machine(node);
}

/* The nodes have unequal limits, and every third has none. */
static uint64_t node_vote_bytes_max(const struct sim_node *node)
{
    return node->cluster->options->vote_bytes_max * (node->id % 3);
}

/* Small numbers are easier to read in a trace, so they are random only where copies can occur. */
static struct engine_numbers node_numbers(const struct sim_node *node,
                                          const struct standing *standing)
{
    const struct sim_options *options = node->cluster->options;
    struct engine_numbers drawn = engine_numbers_draw(
        world_seed(node->cluster->world, "numbers", node->id * 100000 + node->life));
    struct engine_numbers numbers = {.sequences = 0};

    if (options->old_copy != 0)
        numbers = drawn;
    if (options->counters != 0 && standing->roster.identity != 0 &&
        node->member.folder == SIM_FOLDER_WHOLE && drawn.ballots % 2 == 0) {
        numbers.rounds = UINT32_MAX - drawn.rounds % NEAR_THE_END;
        numbers.requests = REQUESTS_END - 1 - drawn.requests % NEAR_THE_END;
    }
    return numbers;
}

void sim_settings_open_engine(struct sim_node *node, const struct start *start)
{
    decree_node_id members[SIM_NODES_MAX] = {0};
    struct decree_registers_config registers = registers_config(node, members);
    struct roster_contact contact = sim_member_contact(node->id);
    struct engine_members_config roster = {
        .standing = &start->plan.standing,
        .contact = &contact,
        .folder = disk_journal_folder_id(*start->disk),
        .numbers = node_numbers(node, &start->plan.standing),
        .machine_slot = start->machine_slot,
        .without_catch_up = node->cluster->options->without_catch_up,
        .compares = node->cluster->options->compare != 0,
        .on_event = sim_member_on_event,
        .context = node};
    struct engine_checks checks = sim_tally_checks(node);
    struct engine_config config = {.core = core_config(node, members),
                                   .registers = &registers,
                                   .members = start->settings.can_change ? &roster : NULL,
                                   .vote_bytes_max = node_vote_bytes_max(node),
                                   .machine = node_machine(node),
                                   .hooks = {.context = node,
                                             .on_decision = sim_witness_decision,
                                             .on_trouble = sim_witness_trouble,
                                             .on_checkpoint = sim_witness_checkpoint,
                                             .on_transfer = sim_witness_transfer}};
    int error;

    for (unsigned i = 0; i < node->cluster->node_count; i++)
        members[i] = i + 1;
    settings_vary_cores(node, &config.core, &registers);
    error = engine_open(&node->engine, &config);
    assert(error == 0);
    (void)error;
    if (start->settings.can_change)
        engine_set_checks(node->engine, &checks);
    sim_node_set_now(node);
}

void sim_settings_of_journal(struct sim_node *node, struct disk_journal_options *disk)
{
    const struct sim_options *options = node->cluster->options;
    struct sim_journal *journal = &node->journal;
    struct prng prng;

    journal->checkpoint_bytes = options->checkpoint_bytes;
    journal->tail_bytes = options->tail_bytes;
    if (!settings_begin(node, &prng))
        return;
    prng_init(&prng, prng_next(&prng));
    disk->segment_bytes += random_between(&prng, 0, disk->segment_bytes);
    journal->checkpoint_bytes += random_between(&prng, 0, 2 * options->checkpoint_bytes);
    journal->tail_bytes = settings_around(&prng, options->tail_bytes);
}
