/* SPDX-License-Identifier: MIT */
/* sim_damage_scenario.c -- a scenario that damages records in the nodes' journals, in another
 * combination for each seed.
 *
 * Each bit of the seed stands for one record at one node: the bit's number is record * nodes +
 * (node - 1). So the seeds below 2 ^ (records * nodes) cover all combinations.
 *
 * Record 0 is the vote for a register. The other records are votes in the log, from the last
 * slot downwards. All nodes stop at once, so no copy of a record survives in memory.
 */
#include <assert.h>
#include <string.h>

#include "bytes.h"
#include "folder_damage.h"
#include "sim_scenario_inside.h"

#define RECORDS 6u
/* Each test record has this value plus its own number. */
#define TOKEN UINT64_C(0x7265636f72640000)
#define DAMAGE_LIMIT_ELECTIONS 10u

struct trial {
    struct sim_run *run;
    unsigned open; /* the number of open requests */
    /* Bit i is set if the scenario's journal record i, of RECORDS, is damaged at all nodes. */
    unsigned lost;
    uint64_t damaged_nodes;
};

void scenario_prepare_damaged_records(struct sim_options *options)
{
    options->roster = 1;
    options->segment_bytes = UINT64_C(16) * 1024;
    options->log_slots_max = 64;
}

static void trial_token(unsigned record, uint8_t bytes[8])
{
    struct writer writer;

    writer_init(&writer, bytes, 8);
    write_u64(&writer, TOKEN + record);
}

/* Runs until all requests are answered and all damaged nodes repaired. Returns false if that takes too long. */
static bool trial_wait(const struct trial *trial)
{
    struct sim_run *run = trial->run;
    uint64_t until_ns = run->world.now_ns + DAMAGE_LIMIT_ELECTIONS * run->options.election;

    while (trial->open > 0 || run->cluster.counts.repairs < trial->damaged_nodes) {
        if (run->world.stopped || run->world.now_ns >= until_ns)
            return false;
        sim_run_for(run, run->options.heartbeat);
    }
    return true;
}

static void trial_on_done(void *argument, int error, decree_slot, void *)
{
    ((struct trial *)argument)->open -= error == 0;
}

static void trial_on_register(void *argument, const struct decree_register_answer *answer)
{
    struct trial *trial = argument;
    uint8_t token[8];

    if (answer->error == DECREE_LOST)
        return;
    trial->open--;
    trial_token(0, token);
    if ((trial->lost & 1) != 0) {
        sim_run_expect(trial->run, answer->error == DECREE_CORRUPT,
                       "that the loss of the register is reported, not the answer %s",
                       decree_error_name(answer->error));
        return;
    }
    sim_run_expect(trial->run,
                   answer->error == 0 && answer->version_count == 1 &&
                       answer->versions[0].value->size == sizeof(token) &&
                       memcmp(answer->versions[0].value->data, token, sizeof(token)) == 0,
                   "the value of the register, not the answer %s",
                   decree_error_name(answer->error));
}

/* Sets the register to `value`, or reads the register if `value` is NULL. */
static void trial_ask_register(struct trial *trial, struct sim_node *node,
                               struct decree_value *value)
{
    struct decree_register_request request = {.operation = value != NULL ? DECREE_REGISTER_SET
                                                                         : DECREE_REGISTER_GET,
                                              .key = {(const uint8_t *)"r", 1},
                                              .value = value};

    trial->open++;
    (void)sim_node_register(node, &request, trial_on_register, trial);
}

static void trial_write(struct trial *trial, unsigned record)
{
    struct sim_machine_command command = {record, OPERATION_PUT, record, TOKEN + record, NULL};
    struct sim_node *node = &trial->run->cluster.nodes[1];
    struct decree_value *value;
    uint8_t token[8];

    trial_token(record, token);
    value = record == 0 ? decree_value_copy(token, sizeof(token)) : sim_machine_encode(&command, 0);
    assert(value != NULL);
    if (record == 0) {
        trial_ask_register(trial, node, value);
    } else {
        trial->open++;
        (void)sim_node_propose(node, value, trial_on_done, trial);
    }
    decree_value_unref(value);
}

static void trial_damage(struct trial *trial, struct sim_node *node)
{
    const struct sim_options *options = &trial->run->options;
    uint8_t token[8];

    sim_node_crash(node, false);
    for (unsigned record = 0; record < RECORDS; record++) {
        if ((options->seed >> (record * options->nodes + node->id - 1) & 1) == 0) {
            trial->lost &= ~(1u << record);
            continue;
        }
        trial_token(record, token);
        sim_run_expect(trial->run, folder_damage_value(node->disk, token) > 0,
                       "record %u at node %u", record, node->id);
        node->member.folder = SIM_FOLDER_DAMAGED;
    }
    trial->damaged_nodes += node->member.folder == SIM_FOLDER_DAMAGED;
}

static void trial_read(struct trial *trial)
{
    struct sim_run *run = trial->run;
    struct sim_cluster *cluster = &run->cluster;

    for (unsigned id = 1; id <= cluster->node_count; id++) {
        sim_node_restart(&cluster->nodes[id]);
        trial_ask_register(trial, &cluster->nodes[id], NULL);
        trial->open++;
        (void)sim_node_read(&cluster->nodes[id], trial_on_done, trial);
    }
    if (trial->lost > 1) {
        (void)trial_wait(trial);
        sim_run_expect(run, cluster->counts.repairs == 0 && trial->open == 2 * cluster->node_count,
                       "no repair and no answer, because a decided slot is lost");
        return;
    }
    sim_run_expect(run, trial_wait(trial), "that all nodes are repaired and answer");
    for (unsigned id = 1; id <= cluster->node_count; id++)
        for (unsigned record = 1; record < RECORDS; record++)
            sim_run_expect(run,
                           sim_machine_read(&cluster->nodes[id].machine, record) == TOKEN + record,
                           "that node %u serves record %u", id, record);
}

void scenario_script_damaged_records(struct sim_run *run)
{
    struct sim_cluster *cluster = &run->cluster;
    struct trial trial = {.run = run};

    sim_run_restore_roster(run);
    for (unsigned record = RECORDS; record-- > 0;)
        trial_write(&trial, record);
    sim_run_expect(run, trial_wait(&trial), "that all records are written");
    trial.lost = (1u << RECORDS) - 1;
    for (unsigned id = 1; id <= cluster->node_count; id++)
        trial_damage(&trial, &cluster->nodes[id]);
    trial_read(&trial);
    for (unsigned id = 1; id <= cluster->node_count; id++)
        /* The crash ends open requests, which point to `trial`. */
        sim_node_crash(&cluster->nodes[id], false);
    world_stop(&run->world);
}
