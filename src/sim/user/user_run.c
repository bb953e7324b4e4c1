/* SPDX-License-Identifier: MIT */
/* user_run.c -- runs a user's simulation (decree/sim.h) for one seed after another. */
#include "user_run.h"

#include <inttypes.h>

#include "checksum.h"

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
    struct sim_app app = {.context = sim,
                          .start = user_node_start,
                          .started = user_upgrade_started,
                          .stop = user_node_stop,
                          .machine = user_node_machine,
                          .configure = user_clock_configure,
                          .request = user_client_request,
                          .outcome = user_client_outcome,
                          .answer = user_result_arrives};
    struct sim_trace trace;
    struct sim_result run;

    if (sim->is_on_disk)
        user_disk_nodes_init(&app);
    if (user_machine_takes_requests(&sim->reference)) /* In every other run, sessions expire. */
        app.sessions_max = knobs.seed % 2 == 0 ? 2 * (uint32_t)knobs.clients + 2
                                               : DECREE_SESSIONS_MAX;
    knobs.app = &app;
    user_clock_adapt(sim, &knobs);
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
    if (sim->is_on_disk)
        user_try_busy_save(sim);
    if (sim->result->seeds == 0 &&
        (user_machine_uses_time(&sim->reference) || user_options_are_thorough(options)))
        user_try_later(sim);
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
                          struct decree_sim_result *result)
{
    struct decree_sim sim = {
        .options = options, .result = result, .portion = calloc(1, USER_PORTION_BYTES)};
    struct sim_options knobs;

    assert(sim.portion != NULL);
    prng_init(&sim.user_prng, checksum("user", 4, result->seed));
    prng_init(&sim.prng, checksum("trials", 6, result->seed));
    user_options_draw(options, result->seed, &knobs);
    if (options->trace >= DECREE_SIM_TRACE_SEEDS)
        user_run_announce(options, &knobs);
    if (options->begin != NULL)
        options->begin(options->context, &sim, result->seed);
    user_reference_open(&sim);
    sim.sets_back = sim.is_on_disk && user_options_for_disk(options, &knobs);
    if (!sim.failed)
        user_run_cluster(&sim, knobs);
    user_run_end(&sim);
    user_reference_close(&sim);
    user_disk_nodes_release(&sim);
    for (unsigned client = 0; client < SIM_CLIENTS_MAX; client++)
        byte_buffer_release(&sim.requests[client].bytes);
    byte_buffer_release(&sim.answer_bytes);
    free(sim.portion);
    return !sim.failed;
}

int decree_sim_run(const struct decree_sim_options *options, struct decree_sim_result *ret_result)
{
    struct decree_sim_options complete = options != NULL ? *options : (struct decree_sim_options){};
    struct decree_sim_result own, *result = ret_result != NULL ? ret_result : &own;
    const char *mistake = options != NULL ? user_options_complete(&complete) : "options is NULL";
    int error = mistake != NULL ? DECREE_INVALID : 0;

    *result = (struct decree_sim_result){};
    if (mistake != NULL)
        snprintf(result->text, sizeof(result->text), "decree_sim_run: %.1000s", mistake);
    while (error == 0 && result->seeds < complete.seeds) {
        result->seed = complete.seed + result->seeds;
        if (user_run_seed(&complete, result))
            result->seeds++;
        else
            error = DECREE_CONFLICT;
    }
    if (error == 0)
        user_summarize(result);
    for (char *rest = result->text; ret_result == NULL && rest != NULL;)
        user_log(&complete, strsep(&rest, "\n"));
    return error;
}
