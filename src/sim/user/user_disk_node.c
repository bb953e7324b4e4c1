/* SPDX-License-Identifier: MIT */
/* user_disk_node.c -- runs a user's state machine on disk in a simulated node (sim_app.h).
 *
 * The engine's jobs take virtual time, as they would on a thread.
 *
 * Beside the user's machine, each node runs the simulator's own (sim_machine.h), which the checkers
 * of the log need. Here it is not saved in the node's files, but rebuilt from the node's decisions.
 * A node skips slots if the state that it opens or loads already includes them. Their commands are
 * then taken from the run's copy of the log.
 */
#include "user_run.h"

#include <inttypes.h>

#include "arithmetic.h"
#include "array.h"
#include "engine_annex.h"
#include "engine_machine.h"
#include "quick_checksum.h"
#include "random_range.h"
#include "sim_node_inside.h"
#include "sim_witness.h"

/* This is the factor in the formula for the field `history` of struct decree_position; see
 * applier.h. */
#define HISTORY_FACTOR UINT64_C(0x9e3779b97f4a7c15)
#define APPLIES_PER_TRIAL 24u

static struct user_node *app_of(const struct sim_node *node)
{
    return &((struct decree_sim *)node->cluster->options->app->context)->nodes[node->id];
}

static bool app_has_faults(const struct user_node *app)
{
    const struct sim_cluster *cluster = app->disk.node->cluster;

    return cluster->world->now_ns < cluster->options->seconds;
}

/* ---- the simulator's own machine ---- */

static bool is_for_machine(const struct decree_command *command)
{
    return command->origin != 0 && (command->incarnation & DECREE_CONFIGURES) == 0;
}

static void host_decide(struct sim_node *node, const struct decree_command *command)
{
    decree_slot slot = node->history.count + 1;

    sim_witness_decision(node, slot, command);
    if (is_for_machine(command) && !sim_witness_is_wake_up(node, command))
        (void)sim_witness_apply(node, slot, command->value->data, command->value->size);
}

static void host_follow(struct sim_node *node, decree_slot slot)
{
    const struct sim_state *log = &app_of(node)->machine.sim->log;

    assert(slot <= log->count);
    while (node->history.count < slot)
        host_decide(node, &log->decisions[node->history.count]);
}

static void app_on_decision(void *context, decree_slot slot, const struct decree_command *command)
{
    struct sim_node *node = context;
    struct decree_sim *sim = app_of(node)->machine.sim;
    const struct decree_value *value = command->value;
    uint64_t history = sim->steps[sim->step_count - 1].history;
    uint32_t head = value != NULL && value->size > 0 ? SIM_MACHINE_COMMAND_BYTES : 0, version;

    host_follow(node, slot - 1);
    if (node->history.count < slot)
        host_decide(node, command);
    if (slot <= sim->log.count)
        return;
    sim_state_add(&sim->log, command);
    version = roster_version(&node->cluster->roster);
    if (user_failed(sim) ||
        (!is_for_machine(command) && version <= max_u64(1, sim->version_in_log)))
        return;
    sim->place = (struct user_place){.step = sim->step_count};
    if (!is_for_machine(command)) {
        sim->version_in_log = version;
        sim->next_history = (history + slot) * HISTORY_FACTOR + version;
        user_reference_switch(sim, slot, version);
        user_upgrade_on_switch(sim, node, version);
        return;
    }
    assert(value != NULL);
    sim->next_history = (history + slot) * HISTORY_FACTOR +
                        quick_checksum(value->data, value->size);
    user_clock_on_decision(sim, node, value->size == 0);
    user_reference_apply(sim, slot, value->data + head, value->size - head,
                         engine_decided_place(node->engine));
    sim->steps[sim->step_count - 1].previous = node->machine.previous;
}

/* ---- crashes within and after a call ---- */

static void app_watch(struct user_node *app, bool tries)
{
    struct user_folder *folder = &app->disk.folder;

    user_machine_enter(&app->machine);
    folder->moments = 0;
    folder->prng = tries || app->disk.is_halting ? &app->machine.sim->prng : NULL;
}

/* Tests a crash during or right after a call of the user's machine. A temporary second instance of
 * the machine must recover from the files that the crash would leave. These are the files either
 * just before one of the call's fsyncs, or at the end of the call. durable_step is the index in
 * sim->steps of the last state that must survive a crash at the end of the call. */
static void app_try_call(struct user_node *app, const char *call, size_t durable_step)
{
    struct user_disk_node *disk = &app->disk;
    struct decree_sim *sim = app->machine.sim;
    bool is_within = disk->folder.moments > 0 && prng_below(&sim->prng, 2) == 0;
    bool loses_power = prng_below(&sim->prng, 4) != 0, tries = disk->folder.prng != NULL;
    char when[USER_COMMAND_TEXT_BYTES];

    disk->folder.prng = NULL;
    disk->ends_within = disk->is_halting && is_within;
    if (!disk->ends_within && !is_within)
        disk->durable_step = durable_step;
    if (tries && !disk->is_halting && !user_failed(sim)) {
        if (!is_within)
            user_folder_copy(&disk->folder, &disk->folder.moment);
        if (loses_power)
            folder_model_lose_power(&disk->folder.moment, &sim->prng);
        (void)snprintf(when, sizeof(when), "after %s %s %s",
                       loses_power ? "a power cut" : "a crash",
                       is_within ? "within" : "at the end of", call);
        user_try_crash(&app->machine, &disk->folder.moment, disk->durable_step, when);
    }
    if (!disk->ends_within)
        disk->durable_step = durable_step;
}

/* ---- the machine for the engine; the context is a struct user_node ---- */

/* Opens the user's machine. If the node has a new data directory, the machine's files are deleted
 * first, as an operator would do. */
static int app_open(void *context, struct decree_position *ret_position)
{
    struct user_node *app = context;
    struct user_disk_node *disk = &app->disk;
    uint64_t owner = disk_journal_folder_id(disk->node->journal.journal);

    if (owner != disk->owner) {
        user_folder_restore(&disk->folder, &(struct folder_model){.files = NULL});
        folder_model_release(&disk->backup);
        disk->durable_step = 0;
    }
    app->machine.owner = disk->owner = owner;
    app_watch(app, true);
    if (user_disk_reopen(&app->machine, disk->durable_step, "after a restart", ret_position) != 0)
        return DECREE_CLOSED;
    user_trace(app->machine.sim, app->machine.node, "open finds slot %" PRIu64, ret_position->slot);
    app_try_call(app, "open", disk->durable_step);
    return 0;
}

static void app_close(void *context)
{
    user_disk_close(&((struct user_node *)context)->machine);
}

static void app_expect_position(struct user_machine *machine, size_t step,
                                const struct decree_position *given)
{
    struct decree_position known = {.slot = 0};

    if (step < machine->sim->step_count)
        known = user_disk_position(machine, step);
    if (memcmp(given, &known, sizeof(known)) != 0)
        user_fail(machine->sim, USER_CAUSE_DECREE, "the machine gets slot %" PRIu64 " out of turn",
                  given->slot);
}

static int disk_app_apply(void *context, struct decree_entry *entries, uint32_t count)
{
    struct user_node *app = context;
    struct user_machine *machine = &app->machine;
    struct user_disk_node *disk = &app->disk;
    struct decree_sim *sim = machine->sim;
    char text[USER_COMMAND_TEXT_BYTES];

    app_watch(app, prng_below(&sim->prng, APPLIES_PER_TRIAL) == 0);
    user_expect_version(app);
    ARRAY_EXTEND(disk->entries, disk->entry_capacity, count);
    ARRAY_EXTEND(disk->answers, disk->answer_capacity, count);
    for (uint32_t i = 0; i < count && !user_failed(sim); i++) {
        app_expect_position(machine, machine->step + 1 + i, &entries[i].position);
        user_clock_expect(machine, machine->step + 1 + i, entries[i].now_ms, entries[i].is_wake_up);
        if (user_traces(sim))
            user_trace(sim, machine->node, "apply slot %" PRIu64 ", %u of %u: %s",
                       entries[i].position.slot, i + 1, count,
                       entries[i].is_wake_up
                           ? "a wake-up"
                           : user_describe(sim, entries[i].data + SIM_MACHINE_COMMAND_BYTES,
                                           entries[i].size - SIM_MACHINE_COMMAND_BYTES, text));
        disk->entries[i] = (struct decree_entry){.is_awaited = entries[i].is_awaited};
    }
    if (user_disk_apply(machine, disk->entries, count) != 0)
        return DECREE_CLOSED;
    disk->entry_count = count;
    for (uint32_t i = 0; i < count; i++) {
        if (entries[i].is_awaited)
            disk->answers[i] = user_answer_of(machine, machine->step + 1 + i - count,
                                              disk->entries[i].result);
        entries[i].result = &disk->answers[i];
    }
    sim->result->applies += count;
    sim->result->applies_during_saves += machine->save != NULL ? count : 0;
    user_machine_enter(machine);
    user_compare(
        machine, "after apply",
        "apply works differently in a batch, or uses a field that open or load_end has not set");
    user_machine_check(machine);
    app_try_call(app, "apply", disk->durable_step);
    return 0;
}

static int disk_app_convert(void *context, uint32_t from, uint32_t to,
                            const struct decree_position *position)
{
    struct user_node *app = context;
    struct user_machine *machine = &app->machine;
    struct decree_sim *sim = machine->sim;

    app_watch(app, true);
    user_trace(sim, machine->node, "convert at slot %" PRIu64 " from version %u to %u",
               position->slot, from, to);
    user_expect_version(app);
    app_expect_position(machine, machine->step + 1, position);
    if (machine->save != NULL || from != sim->steps[machine->step].version)
        user_fail(sim, USER_CAUSE_DECREE,
                  "convert is called during a save, or from a wrong version");
    (void)user_machine_apply(machine);
    user_machine_enter(machine);
    user_compare(machine, "after convert",
                 "convert uses a field that open or load_end has not set");
    user_machine_check(machine);
    app_try_call(app, "convert", app->disk.durable_step);
    return user_failed(sim) ? DECREE_CLOSED : 0;
}

static int app_sync(void *context)
{
    struct user_node *app = context;
    struct user_disk_node *disk = &app->disk;
    struct decree_sim *sim = app->machine.sim;

    app_watch(app, prng_below(&sim->prng, 2) == 0);
    user_trace(sim, app->machine.node, "sync");
    if (user_disk_sync(&app->machine) != 0)
        return DECREE_CLOSED;
    app_try_call(app, "sync", app->machine.step);
    if (disk->is_halting)
        return 0;
    disk->is_set_back = false;
    if (disk->backup.file_count == 0 && prng_below(&sim->prng, 4) == 0)
        user_folder_copy(&disk->folder, &disk->backup);
    sim_witness_state(disk->node);
    return 0;
}

static int disk_app_save_begin(void *context, uint64_t *ret_bytes)
{
    struct user_node *app = context;
    struct user_machine *machine = &app->machine;

    user_machine_enter(machine);
    user_expect_version(app);
    user_try_state(machine);
    user_trace(machine->sim, machine->node, "save_begin");
    app->refuses = !user_machine_save_begin(machine);
    *ret_bytes = machine->save_bytes;
    return app->refuses ? DECREE_FULL : 0;
}

/* Returns the next portion of a save. One portion in four is empty. An empty portion ends the
 * engine's current job, which lets commands be applied in the middle of the save. */
static int disk_app_save_next(void *context, uint8_t *data, size_t size, size_t *ret_size)
{
    struct user_machine *machine = &((struct user_node *)context)->machine;
    struct byte_buffer bytes = {0};
    int more = 1;

    user_machine_enter(machine);
    if (prng_below(&machine->sim->prng, 4) != 0)
        more = user_machine_save_next(machine, &bytes);
    assert(bytes.size <= size);
    if (bytes.size > 0)
        memcpy(data, bytes.data, bytes.size);
    *ret_size = bytes.size;
    machine->sim->result->saves += more == 0;
    byte_buffer_release(&bytes);
    return more;
}

static void disk_app_save_end(void *context)
{
    struct user_machine *machine = &((struct user_node *)context)->machine;

    user_trace(machine->sim, machine->node, "save_end");
    user_machine_save_end(machine);
}

static int disk_app_load_begin(void *context)
{
    struct user_machine *machine = &((struct user_node *)context)->machine;

    user_machine_enter(machine);
    user_trace(machine->sim, machine->node, "load_begin");
    user_machine_load_begin(machine);
    return machine->load != NULL ? 0 : DECREE_CLOSED;
}

static int app_judge_load(struct user_node *app, const char *call, int error)
{
    if (error != 0)
        user_fail(app->machine.sim, "the load depends on the present files",
                  "%s returns %d (%s) for bytes that save_next wrote", call, error,
                  decree_error_name(error));
    app_try_call(app, call, app->disk.durable_step);
    return error;
}

static int disk_app_load_next(void *context, const uint8_t *data, size_t size)
{
    struct user_node *app = context;

    app_watch(app, true);
    return app_judge_load(app, "load_next",
                          user_machine_load_next(&app->machine, data, size, true));
}

static int disk_app_load_end(void *context, const struct decree_position *position)
{
    struct user_node *app = context;
    struct user_machine *machine = &app->machine;
    struct decree_sim *sim = machine->sim;
    size_t step = sim->step_count - 1;

    if (position == NULL) {
        user_trace(sim, machine->node, "load_end, dropped");
        (void)user_machine_load_end(machine, false, 0);
        return 0;
    }
    while (step > 0 && sim->steps[step].slot != position->slot)
        step--;
    app_watch(app, true);
    app_expect_position(machine, step, position);
    user_trace(sim, machine->node, "load_end with the state of slot %" PRIu64, position->slot);
    if (step < app->disk.durable_step)
        app->disk.durable_step = step;
    host_follow(app->disk.node, position->slot);
    if (app_judge_load(app, "load_end", user_machine_load_end(machine, true, step)) != 0)
        return DECREE_CLOSED;
    sim->result->loads++;
    user_compare(machine, "after a load", "the load keeps a part of the present state");
    user_machine_check(machine);
    if (!app->disk.is_halting)
        sim_witness_state(app->disk.node);
    return 0;
}

static uint64_t app_digest(void *context)
{
    return ((struct user_node *)context)->machine.step + 1;
}

static uint64_t app_clock_ns(void *context)
{
    return ((struct user_node *)context)->disk.node->cluster->world->now_ns;
}

/* ---- the runner ---- */

static void runner_on_time(void *context, uint64_t life, void *)
{
    struct sim_node *node = context;
    struct user_disk_node *disk = &app_of(node)->disk;
    struct sim_cluster *cluster = node->cluster;

    if (life != node->life)
        return;
    if (node->state == SIM_NODE_FROZEN) {
        world_at(cluster->world, cluster->world->now_ns + cluster->options->heartbeat,
                 runner_on_time, node, life, NULL);
        return;
    }
    disk->job->run(disk->job);
    disk->job = NULL;
    sim_node_turn_soon(node);
}

static void runner_start(void *context, struct runner_job *job)
{
    struct user_node *app = context;
    struct sim_node *node = app->disk.node;
    const struct sim_options *options = node->cluster->options;
    struct prng *prng = &app->machine.sim->prng;
    bool stalls = app_has_faults(app) && prng_below(prng, 8) == 0;
    uint64_t ns = stalls ? random_magnitude(prng, options->heartbeat, 4 * options->election)
                         : random_magnitude(prng, 1, options->heartbeat / 4 + 1);

    app->disk.job = job;
    world_at(node->cluster->world, node->cluster->world->now_ns + ns, runner_on_time, node,
             node->life, NULL);
}

static bool runner_is_done(void *context)
{
    return ((struct user_node *)context)->disk.job == NULL;
}

static void runner_wait(void *context)
{
    ((struct user_node *)context)->disk.job = NULL;
}

/* ---- the functions of struct sim_app ---- */

/* Gives the engine the user's machine. It also empties node->history, the list of the decided
 * commands that the node has seen. A start that finds damage opens a second engine, which begins
 * with the first slot again. */
static void app_configure(void *context, struct sim_node *node, struct engine_config *config,
                          struct engine_checks *checks)
{
    struct decree_sim *sim = context;
    struct user_node *app = app_of(node);

    sim_state_release(&node->history);
    sim_witness_load(node);
    app->disk.calls = (struct decree_disk_machine){.open = app_open,
                                                   .close = app_close,
                                                   .apply = disk_app_apply,
                                                   .sync = app_sync,
                                                   .save_begin = disk_app_save_begin,
                                                   .save_next = disk_app_save_next,
                                                   .save_end = disk_app_save_end,
                                                   .load_begin = disk_app_load_begin,
                                                   .load_next = disk_app_load_next,
                                                   .load_end = disk_app_load_end};
    if (user_machine_takes_requests(&sim->reference))
        app->disk.calls.recall = user_result_recall;
    config->hooks.on_decision = app_on_decision;
    config->disk.machine = &app->disk.calls;
    config->disk.context = app;
    config->disk.wake_at = user_machine_uses_time(&app->machine) ? user_clock_wake_at : NULL;
    user_clock_configure(sim, node, config, checks);
    config->disk.queue_max = (uint32_t)random_magnitude(&sim->prng, 4, 256);
    config->disk.batch_max = (uint32_t)random_magnitude(&sim->prng, 1, 32);
    if (prng_below(&sim->prng, 4) != 0)
        config->disk.runner = (struct machine_runner){app, runner_start, runner_is_done,
                                                      runner_wait};
    *checks = (struct engine_checks){
        .context = app, .digest = app_digest, .clock_ns = app_clock_ns};
}

static void app_start(void *context, struct sim_node *node)
{
    struct decree_sim *sim = context;
    struct user_node *app = &sim->nodes[node->id];

    sim->cluster = node->cluster;
    sim->place = (struct user_place){.node = node->id};
    if (app->disk.node == NULL)
        user_folder_open(&app->disk.folder);
    app->disk.node = node;
    app->disk.folder.is_modelled = true;
    app->disk.entry_count = 0;
    app->refuses = false;
    app->entered = 0;
    app->machine = (struct user_machine){
        .sim = sim, .node = node->id, .is_old = user_upgrade_start(sim, node, disk_app_convert)};
    user_disk_make(&app->machine, &app->disk.folder);
}

static void app_follow(void *context, struct sim_node *node)
{
    struct decree_sim *sim = context;

    host_follow(node, engine_applied(node->engine));
    if (engine_lacks_state(node->engine) && !app_of(node)->disk.is_set_back) {
        user_machine_enter(&app_of(node)->machine);
        user_fail(sim, USER_CAUSE_DECREE, "the journal is cut beyond the machine's state");
    }
}

static void app_started(void *context, struct sim_node *node)
{
    app_follow(context, node);
    user_upgrade_started(context, node);
}

static uint64_t app_turn(void *context, struct sim_node *node)
{
    app_follow(context, node);
    return UINT64_MAX;
}

/* Returns true if this crash may delete the machine's files, or bring back old ones. Only one node
 * at a time may lose them, so that another member has a state that is recent enough. */
static bool app_may_set_back(struct decree_sim *sim, const struct user_node *app)
{
    for (unsigned id = 1; id <= SIM_NODES_MAX; id++)
        if (sim->nodes[id].disk.is_set_back)
            return false;
    return sim->sets_back && app_has_faults(app) && prng_below(&sim->prng, 3) == 0;
}

/* Notes which files the node's crash leaves. The machine's close still runs later to free its
 * memory, but what it writes then does not count. */
static void app_halt(void *context, struct sim_node *node)
{
    struct decree_sim *sim = context;
    struct user_node *app = app_of(node);
    struct user_disk_node *disk = &app->disk;

    disk->is_halting = true;
    disk->ends_within = false;
    if (disk->job != NULL && prng_below(&sim->prng, 2) == 0)
        disk->job->run(disk->job);
    if (!disk->ends_within)
        user_folder_copy(&disk->folder, &disk->folder.moment);
    disk->folder.prng = NULL;
    if (node->power_lost)
        folder_model_lose_power(&disk->folder.moment, &sim->prng);
    if (!app_may_set_back(sim, app))
        return;
    user_trace(sim, node->id, "the machine's files are %s",
               disk->backup.file_count > 0 ? "replaced with an old copy" : "deleted");
    folder_model_release(&disk->folder.moment);
    disk->folder.moment = disk->backup;
    disk->backup = (struct folder_model){.files = NULL};
    disk->durable_step = 0;
    disk->is_set_back = true;
    sim->result->disk_faults++;
}

static void app_stop(void *context, struct sim_node *node)
{
    struct user_disk_node *disk = &app_of(node)->disk;

    user_node_stop(context, node);
    if (disk->is_halting)
        user_folder_restore(&disk->folder, &disk->folder.moment);
    disk->is_halting = false;
}

static struct decree_machine app_no_machine(void *context, struct sim_node *node)
{
    (void)context, (void)node;
    return (struct decree_machine){.context = NULL};
}

void user_disk_nodes_init(struct sim_app *app)
{
    app->start = app_start;
    app->started = app_started;
    app->stop = app_stop;
    app->halt = app_halt;
    app->turn = app_turn;
    app->machine = app_no_machine;
    app->configure = app_configure;
}

void user_disk_nodes_release(struct decree_sim *sim)
{
    for (unsigned id = 1; id <= SIM_NODES_MAX; id++) {
        struct user_disk_node *disk = &sim->nodes[id].disk;

        if (disk->node != NULL)
            user_folder_close(&disk->folder);
        folder_model_release(&disk->backup);
        free(disk->entries);
        free(disk->answers);
    }
    sim_state_release(&sim->log);
}
