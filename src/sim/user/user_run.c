/* SPDX-License-Identifier: MIT */
/* user_run.c -- runs a user's simulation (decree/sim.h) for one seed after another. */
#include "user_run.h"

#include <inttypes.h>

#include "checksum.h"
#include "engine_machine.h"
#include "sentence.h"

struct on_disk {
    struct decree_disk_machine machine;
    decree_sim_make *make;
    char mistake[SENTENCE_BYTES]; /* what is wrong with the user's machine; may be empty */
};

uint64_t decree_sim_random(struct decree_sim *sim, uint64_t bound)
{
    return bound == 0 ? prng_next(&sim->user_prng) : prng_below(&sim->user_prng, bound);
}

static void user_run_on_event(void *context, unsigned node, const char *text)
{
    user_trace(context, node, "%s", text);
}

static void user_run_count(struct decree_sim_result *result, const struct sim_result *run)
{
    result->transfers += run->transfers;
    result->refusals += run->unfit_programs;
    result->crashes += run->crashes;
    result->partitions += run->partitions;
    result->leaders += run->leaders;
    result->member_changes += run->members.changes;
    result->disk_faults += run->disk_errors + run->members.repairs + run->members.wipes;
}

static const char *user_run_blame(const struct decree_sim *sim, const struct verdict *verdict)
{
    for (unsigned id = 1; id <= SIM_NODES_MAX; id++)
        if (sim->nodes[id].refuses && strcmp(verdict->checker, "liveness") == 0)
            return "the machine refuses to save for too long, while a member waits for its state";
    return USER_CAUSE_DECREE;
}

static void user_run_cluster(struct decree_sim *sim, struct sim_options knobs)
{
    struct sim_guest guest = {.context = sim,
                              .start = user_node_start,
                              .started = user_node_started,
                              .stop = user_node_stop,
                              .machine = user_node_machine,
                              .request = user_client_request,
                              .outcome = user_client_outcome};
    struct sim_trace trace;
    struct sim_result run;

    if (sim->disk != NULL)
        user_disk_nodes_init(&guest);
    knobs.guest = &guest;
    sim_trace_init(&trace, NULL, SIM_TRACE_NOTHING, (unsigned)knobs.nodes);
    if (user_traces(sim))
        trace.listener = (struct sim_trace_listener){
            sim, user_run_on_event, sim->options->trace >= DECREE_SIM_TRACE_PROTOCOL};
    sim_run(&knobs, NULL, &trace, &run);
    sim->cluster = NULL;
    sim->place = (struct user_place){0};
    user_run_count(sim->result, &run);
    if (run.verdict.failed)
        user_fail(sim, user_run_blame(sim, &run.verdict), "the cluster fails its check of %s: %s",
                  run.verdict.checker, run.verdict.text);
}

static void user_run_end(struct decree_sim *sim)
{
    const struct decree_sim_options *options = sim->options;

    user_machine_enter(&sim->reference);
    if (user_machine_can_save(&sim->reference))
        user_try_at_end(sim);
    if (sim->disk != NULL)
        user_try_busy_save(sim);
    if (options->end != NULL)
        options->end(options->context, sim, sim->failed ? NULL : sim->reference.state);
}

static void user_run_announce(const struct decree_sim_options *options,
                              const struct sim_options *knobs)
{
    char line[USER_TEXT_BYTES];

    snprintf(line, sizeof(line), "seed %" PRIu64 ": nodes %" PRIu64 ", clients %" PRIu64,
             knobs->seed, knobs->nodes, knobs->clients);
    user_log(options, line);
}

/* Runs the simulation for result->seed. Returns true if it passes. */
static bool user_run_seed(const struct decree_sim_options *options,
                          const struct user_programs *programs, const struct on_disk *disk,
                          struct decree_sim_result *result)
{
    struct decree_sim sim = {.options = options,
                             .programs = programs,
                             .result = result,
                             .portion = calloc(1, USER_PORTION_BYTES),
                             .disk = disk != NULL ? &disk->machine : NULL,
                             .make = disk != NULL ? disk->make : NULL};
    struct sim_options knobs;

    assert(sim.portion != NULL);
    prng_init(&sim.user_prng, checksum("user", 4, result->seed));
    prng_init(&sim.prng, checksum("trials", 6, result->seed));
    user_options_draw(options, result->seed, &knobs);
    sim.sets_back = disk != NULL && user_options_for_disk(options, &knobs);
    if (options->trace >= DECREE_SIM_TRACE_SEEDS)
        user_run_announce(options, &knobs);
    if (options->begin != NULL)
        options->begin(options->context, &sim, result->seed);
    user_reference_open(&sim);
    if (!sim.failed)
        user_run_cluster(&sim, knobs);
    user_run_end(&sim);
    user_reference_close(&sim);
    user_disk_nodes_release(&sim);
    for (unsigned client = 0; client < SIM_CLIENTS_MAX; client++)
        byte_buffer_release(&sim.requests[client].bytes);
    free(sim.portion);
    return !sim.failed;
}

/* Copies between two versions of a struct; fields that the source lacks become zero. */
static void user_run_copy(void *to, size_t to_size, const void *from, size_t from_size)
{
    if (to == NULL)
        return;
    memset(to, 0, to_size);
    memcpy(to, from, to_size < from_size ? to_size : from_size);
}

static const char *user_run_take_options(struct decree_sim_options *options, const void *given,
                                         size_t size, const struct on_disk *disk)
{
    if (given == NULL)
        return "options is NULL";
    user_run_copy(options, sizeof(*options), given, size);
    for (size_t at = sizeof(*options); at < size; at++)
        if (((const uint8_t *)given)[at] != 0)
            return "an option is set that this libdecree does not know; install a newer one";
    if (disk != NULL && disk->mistake[0] != '\0')
        return disk->mistake;
    return user_options_complete(options, disk != NULL);
}

static int user_run_seeds(const struct decree_sim_options *options, size_t options_size,
                          const struct on_disk *disk, struct decree_sim_result *ret_result,
                          size_t result_size)
{
    struct decree_sim_options complete = {0};
    struct decree_sim_result result = {0};
    const char *mistake = user_run_take_options(&complete, options, options_size, disk);
    struct user_programs programs;
    char sentence[SENTENCE_BYTES];
    int error;

    if (mistake == NULL && user_programs_read(&programs, &complete, disk != NULL, sentence) != 0)
        mistake = sentence;
    error = mistake != NULL ? DECREE_INVALID : 0;
    if (mistake != NULL)
        snprintf(result.text, sizeof(result.text), "decree_sim_run: %.1000s", mistake);
    while (error == 0 && result.seeds < complete.seeds) {
        result.seed = complete.seed + result.seeds;
        user_run_copy(ret_result, result_size, &result, sizeof(result));
        if (user_run_seed(&complete, &programs, disk, &result))
            result.seeds++;
        else
            error = DECREE_CONFLICT;
    }
    if (error == 0)
        user_summarize(&result);
    user_run_copy(ret_result, result_size, &result, sizeof(result));
    for (char *rest = result.text; ret_result == NULL && rest != NULL;)
        user_log(&complete, strsep(&rest, "\n"));
    return error;
}

int decree_sim_run_sized(const struct decree_sim_options *options, size_t options_size,
                         struct decree_sim_result *ret_result, size_t result_size)
{
    return user_run_seeds(options, options_size, NULL, ret_result, result_size);
}

int decree_sim_run_disk_sized(const struct decree_sim_options *options, size_t options_size,
                              const struct decree_disk_machine *machine, decree_sim_make *make,
                              struct decree_sim_result *ret_result, size_t result_size)
{
    struct on_disk disk = {.make = make};

    if (engine_copy_machine(&disk.machine, machine, disk.mistake) == 0 && make == NULL)
        (void)sentence_fail(disk.mistake, DECREE_INVALID, "make is NULL");
    return user_run_seeds(options, options_size, &disk, ret_result, result_size);
}
