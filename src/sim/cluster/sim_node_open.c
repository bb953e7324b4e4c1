/* SPDX-License-Identifier: MIT */
/* sim_node_open.c -- opens a node's engine, with the log and the registers, over its journal. */
#include "sim_node_inside.h"

#include <assert.h>
#include <stdio.h>

#include "random_range.h"
#include "salvage.h"
#include "sim_settings.h"
#include "sim_witness.h"

#define REGISTER_REQUESTS_MAX 512u
#define NEAR_THE_END 64u
#define REQUESTS_END (UINT64_C(1) << 40)
#define SET_ASIDE_CHANGES 12u      /* of names, about, while a journal is set aside */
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

static void node_open_engine(struct sim_node *node, const struct engine_members_config *roster)
{
    decree_node_id members[SIM_NODES_MAX] = {0};
    struct decree_registers_config registers = registers_config(node, members);
    struct engine_config config = {.core = core_config(node, members),
                                   .registers = &registers,
                                   .members = roster,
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
    sim_settings_of_cores(node, &config.core, &registers);
    error = engine_open(&node->engine, &config);
    assert(error == 0);
    (void)error;
    sim_node_set_now(node);
}

static int node_restore(void *context, const struct decree_record *record)
{
    struct sim_node *node = context;

    sim_witness_record(node, record);
    return engine_restore(node->engine, record);
}

static int node_load(void *context, const uint8_t *data, size_t size, uint64_t bytes)
{
    struct sim_node *node = context;

    assert(size <= bytes);
    return sim_tally_load_piece(node, data, size);
}

static int node_load_end(void *context)
{
    int error = engine_load_end(((struct sim_node *)context)->engine);

    sim_tally_on_loaded(context);
    return error;
}

static int node_open_journal(struct sim_node *node, struct store_error *ret_error)
{
    char name[8];
    struct disk_journal_options options = {
        .fs = disk_fs(node->disk),
        .directory = SIM_FOLDER,
        .member_name = name,
        .member_id = node->member.id,
        .segment_bytes = node->cluster->options->segment_bytes,
        .value_bytes_max = (uint32_t)node->cluster->options->value_bytes + RECORD_OVERHEAD_BYTES,
    };

    snprintf(name, sizeof(name), "n%u", node->id);
    sim_settings_of_journal(node, &options);
    return sim_journal_open(&node->journal, &options, ret_error);
}

static int node_replay(struct sim_node *node, struct store_error *ret_error)
{
    struct sim_journal_replay replay = {node, node_load, node_load_end, node_restore};

    return sim_journal_replay(&node->journal, engine_journal_sink(node->engine), &replay,
                              ret_error);
}

static void node_close(struct sim_node *node)
{
    sim_journal_kill(&node->journal);
    engine_close(node->engine);
    node->engine = NULL;
}

static int node_open_fixed(struct sim_node *node, struct store_error *ret_error)
{
    int error = node_open_journal(node, ret_error);

    if (error != 0)
        return error;
    node_open_engine(node, NULL);
    return node_replay(node, ret_error);
}

/* ---- with a roster: the steps of engine_members.h ---- */

static int node_salvage(void *context, const struct decree_record *record)
{
    return engine_salvage(((struct sim_node *)context)->engine, record);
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

static int node_read_folder(struct sim_node *node, const struct standing *standing,
                            decree_slot machine_slot, struct store_error *ret_error)
{
    struct roster_contact contact = sim_member_contact(node->id);
    struct engine_members_config config = {
        .standing = standing,
        .contact = &contact,
        .numbers = node_numbers(node, standing),
        .machine_slot = machine_slot,
        .without_catch_up = node->cluster->options->without_catch_up,
        .compares = node->cluster->options->compare != 0,
        .on_event = sim_member_on_event,
        .context = node};
    struct engine_checks checks = sim_tally_checks(node);
    struct salvage_summary summary;
    int error = node_open_journal(node, ret_error);

    if (error != 0)
        return error;
    config.folder = disk_journal_folder_id(node->journal.journal);
    node_open_engine(node, &config);
    engine_set_checks(node->engine, &checks);
    if (standing->doubt != 0) {
        error = salvage_read(node->journal.journal, node_salvage, node, &summary, ret_error);
        if (error != 0)
            return error;
        engine_salvage_end(node->engine, summary.last_slot);
    }
    return node_replay(node, ret_error);
}

/* The power may fail after any step. */
static int node_set_aside(struct sim_node *node, struct standing *standing,
                          struct store_error *ret_error)
{
    struct journal_members members = {.binding = true};
    int error;

    standing_doubt(standing);
    members.contents = standing_encode(standing);
    assert(members.contents != NULL);
    node->power_lost = prng_chance(&node->prng, (uint32_t)node->cluster->options->change_crash / 2);
    if (node->power_lost)
        disk_stop_after(node->disk, (unsigned)random_between(&node->prng, 1, SET_ASIDE_CHANGES));
    error = sim_journal_write_members(&node->journal, &members, ret_error);
    decree_value_unref(members.contents);
    if (error == 0)
        error = salvage_set_aside(node->journal.journal, ret_error);
    if (error == 0 && node->power_lost)
        return store_error_set(ret_error, DECREE_IO, 0, "the power has failed");
    return error;
}

static int node_begin_repair(struct sim_node *node, struct standing *standing,
                             struct store_error *ret_error)
{
    decree_slot machine_slot = engine_applied(node->engine);
    int error = node_set_aside(node, standing, ret_error);

    sim_trace_put(node->cluster->trace, node->cluster->world->now_ns, node->id, "IN DOUBT");
    if (error != 0)
        return error;
    node_close(node);
    disk_restart(node->disk);
    return node_read_folder(node, standing, machine_slot, ret_error);
}

/* The power may fail after any step. */
static int node_set_divergence_aside(struct sim_node *node, struct standing *standing,
                                     struct store_error *ret_error)
{
    struct journal_members members = {.binding = true};
    int error = node_open_journal(node, ret_error);

    if (error != 0)
        return error;
    node->power_lost = prng_chance(&node->prng, (uint32_t)node->cluster->options->change_crash / 2);
    if (node->power_lost)
        disk_stop_after(node->disk, (unsigned)random_between(&node->prng, 1, SET_ASIDE_CHANGES));
    standing->diverged = STANDING_FILES_ASIDE;
    members.contents = standing_encode(standing);
    assert(members.contents != NULL);
    error = salvage_set_all_aside(node->journal.journal, ret_error);
    if (error == 0)
        error = sim_journal_write_members(&node->journal, &members, ret_error);
    decree_value_unref(members.contents);
    if (error == 0 && node->power_lost)
        return store_error_set(ret_error, DECREE_IO, 0, "the power has failed");
    if (error != 0)
        return error;
    node_close(node);
    disk_restart(node->disk);
    return 0;
}

static int node_prepare(struct sim_node *node, struct store_error *ret_error)
{
    struct journal_members members;
    int error = engine_prepare(node->engine, &members);

    if (error != 0)
        return store_error_set(ret_error, error, 0, "the engine cannot start");
    if (members.contents != NULL)
        error = sim_journal_write_members(&node->journal, &members, ret_error);
    decree_value_unref(members.contents);
    return error;
}

/* Only a folder that a fault has damaged is repaired, so that a repair hides no mistake of the journal. */
static int node_open_member(struct sim_node *node, struct store_error *ret_error)
{
    struct sim_member *member = &node->member;
    struct standing standing;
    int error = sim_member_standing(node, &standing, ret_error);

    if (error == 0 && standing.diverged == STANDING_FILES_WRONG && !standing.recovering)
        error = node_set_divergence_aside(node, &standing, ret_error);
    if (error != 0)
        return error;
    error = node_read_folder(node, &standing, 0, ret_error);
    if (error == DECREE_CORRUPT && node->engine != NULL && member->folder == SIM_FOLDER_DAMAGED &&
        (standing_can_repair(&standing) || standing.recovering))
        error = node_begin_repair(node, &standing, ret_error);
    if (error != 0 || (error = node_prepare(node, ret_error)) != 0)
        return error;
    member->in_doubt = standing.doubt != 0;
    if (member->folder == SIM_FOLDER_DAMAGED ||
        (member->folder == SIM_FOLDER_OUTDATED && standing.doubt > member->copy_incarnation))
        member->folder = SIM_FOLDER_WHOLE;
    return 0;
}

int sim_node_open(struct sim_node *node, struct store_error *ret_error)
{
    int error;

    assert(node->engine == NULL);
    error = node->cluster->options->roster != 0 ? node_open_member(node, ret_error)
                                                : node_open_fixed(node, ret_error);
    if (error != 0)
        node_close(node);
    return error;
}
