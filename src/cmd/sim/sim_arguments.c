/* SPDX-License-Identifier: MIT */
/* sim_arguments.c -- parses the options of `decree sim`, including one for each setting ("knob") of
 * sim_options.h. */
#include "sim_arguments.h"

#include <argp.h>
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include <uv.h>

#include "go_values.h"
#include "number.h"

#define FEATURE_KEY 0x800
#define KNOB_KEY 0x1000
#define SVG_EVENTS_MAX 100000u

/* ---- the options for --forever, and for replaying its failed runs ---- */

#define CPU_LIMIT_DEFAULT_NS (60 * SIM_SECOND)
/*
 * Random seeds lie above those that people type, and are small enough to be exact in any JSON
 * reader.
 */
#define RANDOM_SEED_MIN UINT64_C(1000000000000)
#define RANDOM_SEEDS UINT64_C(999000000000000)

enum {
    OPTION_FOREVER = 0x500,
    OPTION_FOR,
    OPTION_COUNT,
    OPTION_KIND,
    OPTION_JOBS,
    OPTION_FINDINGS,
    OPTION_CPU_LIMIT,
    OPTION_REPLAY
};

static const struct argp_option soak_options[] = {
    {0, 0, 0, 0, "Soaking:", 3},
    {"forever", OPTION_FOREVER, 0, 0,
     "Run new seeds on all cores until Ctrl-C, and keep each failure in a file. It starts at a random "
     "seed, or at --seed; --seeds gives it an end",
     0},
    {"for", OPTION_FOR, "TIME", 0, "Soak for this time, such as 8h or 1h30m", 0},
    {"count", OPTION_COUNT, "N", 0, "Soak this number of seeds", 0},
    {"kind", OPTION_KIND, "LIST", 0,
     "Kinds of runs in a soak, with commas: log, registers, etcd, wires, scenarios (default all; with knobs, no "
     "scenarios)",
     0},
    {"jobs", OPTION_JOBS, "N", 0, "Processes of a soak (default: one for each core)", 0},
    {"findings", OPTION_FINDINGS, "DIR", 0, "Folder for the failures of a soak (default findings)",
     0},
    {"cpu-limit", OPTION_CPU_LIMIT, "TIME", 0,
     "CPU time after which a run of a soak or a replay counts as a hang (default 60s)", 0},
    {"replay", OPTION_REPLAY, "FILE", 0, "Repeat the run of a file that a soak has kept", 0},
    {0}};

static uint64_t soak_parse_time(const char *text, struct argp_state *state)
{
    int64_t ns = 0;

    if (!go_duration_parse(text, &ns) || ns <= 0)
        argp_error(state, "'%s' is not a time such as 30s, 8h or 1h30m", text);
    return (uint64_t)ns;
}

static uint64_t soak_parse_number(const char *text, const char *what, uint64_t most,
                                  struct argp_state *state)
{
    uint64_t number = 0;

    if (!number_parse(text, 1, most, &number))
        argp_error(state, "'%s' is not a number of %s from 1 to %" PRIu64, text, what, most);
    return number;
}

static uint64_t soak_random_seed(void)
{
    uint64_t bits;

    if (getrandom(&bits, sizeof(bits), 0) != (ssize_t)sizeof(bits))
        bits = uv_hrtime() * (uint64_t)getpid();
    return RANDOM_SEED_MIN + bits % RANDOM_SEEDS;
}

static void soak_choose_range(struct sim_arguments *arguments, struct argp_state *state)
{
    struct soak_plan *plan = &arguments->soak;

    if (arguments->has_range && arguments->count != 0)
        argp_error(state, "--seeds and --count both set the end; give one of them");
    plan->first = arguments->has_seed ? arguments->first : soak_random_seed();
    plan->last = arguments->has_range ? arguments->last : SOAK_SEED_MAX;
    if (arguments->count != 0)
        plan->last = plan->first + (arguments->count - 1);
    if (plan->first > SOAK_SEED_MAX || plan->last > SOAK_SEED_MAX)
        argp_error(state, "the seeds of a soak must be at most %" PRIu64, SOAK_SEED_MAX);
}

static void soak_complete_plan(struct sim_arguments *arguments, struct argp_state *state)
{
    struct soak_plan *plan = &arguments->soak;
    unsigned cores = uv_available_parallelism();
    const char *refusal;

    if (arguments->detail != SIM_TRACE_NOTHING || arguments->svg != NULL ||
        arguments->replay != NULL)
        argp_error(state, "--trace, --svg and --replay show one run, and do not fit a soak");
    if (plan->kinds != 0 && (arguments->choice.registers || arguments->choice.etcd ||
                             arguments->choice.scenario != NULL))
        argp_error(state, "--registers, --etcd and --scenario select the kind; leave out --kind");
    soak_choose_range(arguments, state);
    plan->choice = arguments->choice;
    if (plan->kinds == 0)
        plan->kinds = soak_kinds_default(&plan->choice);
    if (plan->jobs == 0)
        plan->jobs = cores < SOAK_JOBS_MAX ? cores : SOAK_JOBS_MAX;
    if (plan->folder == NULL)
        plan->folder = "findings";
    refusal = soak_plan_check(plan);
    if (refusal != NULL)
        argp_error(state, "%s", refusal);
}

static bool soak_chooses_run(const struct sim_arguments *arguments)
{
    const struct sim_choice *choice = &arguments->choice;

    return arguments->has_seed || choice->registers || choice->etcd || choice->scenario != NULL ||
           soak_has_knobs(choice);
}

static void soak_check_arguments(struct sim_arguments *arguments, struct argp_state *state)
{
    struct soak_plan *plan = &arguments->soak;

    if (arguments->is_soak)
        soak_complete_plan(arguments, state);
    else if (plan->kinds != 0 || plan->jobs != 0 || plan->folder != NULL ||
             (plan->cpu_limit_ns != 0 && arguments->replay == NULL))
        argp_error(state,
                   "--kind, --jobs, --findings and --cpu-limit need --forever, --for or --count");
    if (arguments->replay != NULL && soak_chooses_run(arguments))
        argp_error(state, "--replay takes the seed and the knobs from its file; edit them there");
    if (plan->cpu_limit_ns == 0)
        plan->cpu_limit_ns = CPU_LIMIT_DEFAULT_NS;
}

static error_t soak_parse_option(int key, char *argument, struct argp_state *state)
{
    struct sim_arguments *arguments = state->input;
    struct soak_plan *plan = &arguments->soak;

    switch (key) {
    case OPTION_FOREVER:
        arguments->is_soak = true;
        return 0;
    case OPTION_FOR:
        arguments->is_soak = true;
        plan->duration_ns = soak_parse_time(argument, state);
        return 0;
    case OPTION_COUNT:
        arguments->is_soak = true;
        arguments->count = soak_parse_number(argument, "seeds", SOAK_SEED_MAX, state);
        return 0;
    case OPTION_KIND:
        plan->kinds = soak_kinds_parse(argument);
        if (plan->kinds == 0)
            argp_error(state, "'%s' is not a list of log, registers, etcd, wires and scenarios",
                       argument);
        return 0;
    case OPTION_JOBS:
        plan->jobs = (unsigned)soak_parse_number(argument, "jobs", SOAK_JOBS_MAX, state);
        return 0;
    case OPTION_FINDINGS:
        plan->folder = argument;
        return 0;
    case OPTION_CPU_LIMIT:
        plan->cpu_limit_ns = soak_parse_time(argument, state);
        return 0;
    case OPTION_REPLAY:
        arguments->replay = argument;
        return 0;
    case ARGP_KEY_SUCCESS: /* this comes after the parent parser's checks */
        soak_check_arguments(arguments, state);
        return 0;
    default: /* argp also passes special keys, such as ARGP_KEY_INIT */
        return ARGP_ERR_UNKNOWN;
    }
}

/* The argp parser for the options of --forever. It is a child of the parser in sim_arguments.c,
 * and gets the same `input` pointer. With --forever, it completes the struct soak_plan. */
static const struct argp soak_argp = {soak_options, soak_parse_option, NULL, NULL, NULL, NULL,
                                      NULL};

/* ---- the other options ---- */

enum {
    OPTION_SEED = 0x400,
    OPTION_SEEDS,
    OPTION_SCENARIO,
    OPTION_CALM,
    OPTION_REGISTERS,
    OPTION_ETCD,
    OPTION_LIST,
    OPTION_TRACE,
    OPTION_SVG,
    OPTION_FROM,
    OPTION_TO,
    OPTION_EVENTS,
    OPTION_JSON
};

static const struct argp_option fixed_options[] = {
    {"seed", OPTION_SEED, "N", 0, "Run this seed (default 1)", 1},
    {"seeds", OPTION_SEEDS, "A..B", 0, "Run seeds A to B, until one fails", 1},
    {"scenario", OPTION_SCENARIO, "NAME", 0,
     "Run this scenario instead of random faults; all runs every scenario", 1},
    {"calm", OPTION_CALM, 0, 0,
     "Ignore the seed's settings: three nodes, a fast network, and only the faults that options ask for",
     1},
    {"registers", OPTION_REGISTERS, 0, 0,
     "Put the load on the leaderless registers: all clients use them, and the log is idle. Their scenario is "
     "killed_in_turn",
     1},
    {"etcd", OPTION_ETCD, 0, 0,
     "Run the store and etcd's services on the nodes, with clients of keys, watches, leases, locks and users",
     1},
    {"list", OPTION_LIST, 0, 0, "List the scenarios", 1},
    {"trace", OPTION_TRACE, "all", OPTION_ARG_OPTIONAL,
     "Print the events, with a column for each node; all includes heartbeats", 2},
    {"svg", OPTION_SVG, "FILE", 0, "Draw a message diagram of the run into FILE", 2},
    {"from", OPTION_FROM, "TIME", 0, "Start of the diagram, such as 1s or 250ms", 2},
    {"to", OPTION_TO, "TIME", 0, "End of the diagram", 2},
    {"events", OPTION_EVENTS, "N", 0, "Limit of messages and marks in the diagram (default 120)",
     2},
    {"json", OPTION_JSON, 0, 0, "Print the summary as JSON", 2},
};

#define FIXED_COUNT (sizeof(fixed_options) / sizeof(fixed_options[0]))

static const char doc[] =
    "Runs whole clusters under faults in one process, and checks the results. The core, the engine and the journal "
    "are the shipped code; the clock, the network and the disks are simulated. A seed always gives the same run. "
    "First everything may fail; then a quorum is healed and must make progress. The first failure ends the run with "
    "exit status 1, and prints the command that repeats it.\v"
    "The seed determines all settings that are not given. A chance is written as 10% or 0.1, a time as 20ms or 3s, "
    "and a size as 64k.\n"
    "\n"
    "A soak continues after a failure. Its exit status is 0 without findings, even after Ctrl-C, and 1 with findings. "
    "A replay exits with 0 if the run now passes.\n"
    "\n"
    "Examples:\n"
    "  decree sim --seeds 1..1000\n"
    "  decree sim --for 8h\n"
    "  decree sim --forever --seed 5000000 --kind log --jobs 2 --nodes 5\n"
    "  decree sim --replay findings/agreement-4711-93c2f0.txt --trace | less -S\n"
    "  decree sim --seed 7 --nodes 5 --loss 10% --trace | less -S\n"
    "  decree sim --scenario chained --trace | less -S\n"
    "  decree sim --seed 7 --svg run.svg --from 1s --events 60\n"
    "  decree sim --calm --leader-loss 100% --clients 1 --svg run.svg --to 300ms\n"
    "  decree sim --etcd --seeds 1..1000\n"
    "  decree sim --registers --seeds 1..500\n"
    "  decree sim --registers --scenario killed_in_turn";

static uint64_t parse_seed(const char *text, char end_wanted, const char **ret_end,
                           struct argp_state *state)
{
    char *end;
    uint64_t seed;

    errno = 0;
    seed = strtoull(text, &end, 10);
    if (errno == ERANGE)
        argp_error(state, "'%s' is too large; a seed has 64 bits", text);
    if (text[0] < '0' || text[0] > '9' || *end != end_wanted)
        argp_error(state, "'%s' is not a seed such as 7, or a range such as 1..1000", text);
    *ret_end = end;
    return seed;
}

static void parse_seeds(struct sim_arguments *arguments, const char *text, struct argp_state *state)
{
    const char *end;

    arguments->first = parse_seed(text, '.', &end, state);
    if (strncmp(end, "..", 2) != 0)
        argp_error(state, "'%s' is not a range of seeds such as 1..1000", text);
    arguments->last = parse_seed(end + 2, '\0', &end, state);
    if (arguments->last < arguments->first)
        argp_error(state, "'%s' is an empty range", text);
    arguments->has_seed = arguments->has_range = true;
}

static void parse_knob(struct sim_arguments *arguments, int knob, const char *text,
                       struct argp_state *state)
{
    size_t count;
    const struct sim_knob *knobs = sim_knobs(&count);

    assert(knob >= 0 && (size_t)knob < count);
    if (!sim_override(&arguments->choice.overrides, knob, text))
        argp_error(state, "'%s' is not a valid value for %s", text, knobs[knob].name);
}

static uint64_t sim_arguments_parse_time(const char *text, struct argp_state *state)
{
    struct sim_overrides overrides = {.values = {.seed = 0}};

    if (!sim_override(&overrides, sim_knob_index("seconds"), text))
        argp_error(state, "'%s' is not a time such as 1s or 250ms", text);
    return overrides.values.seconds;
}

static void parse_events(struct sim_arguments *arguments, const char *text,
                         struct argp_state *state)
{
    uint64_t events = 0;

    if (!number_parse(text, 1, SVG_EVENTS_MAX, &events))
        argp_error(state, "'%s' is not a number of events from 1 to %u", text, SVG_EVENTS_MAX);
    arguments->window.events_max = (uint32_t)events;
}

static void check_drawing(const struct sim_arguments *arguments, struct argp_state *state)
{
    const struct sim_svg_window *window = &arguments->window;
    bool all = arguments->choice.scenario != NULL && strcmp(arguments->choice.scenario, "all") == 0;

    if (arguments->svg != NULL && (arguments->first != arguments->last || all))
        argp_error(state, "--svg draws one run: give one --seed, and at most one scenario");
    if (arguments->svg == NULL &&
        (window->from_ns != 0 || window->to_ns != 0 || window->events_max != 0))
        argp_error(state, "--from, --to and --events need --svg FILE");
    if (window->to_ns != 0 && window->to_ns <= window->from_ns)
        argp_error(state, "--to must be later than --from");
}

static void check_scenario(const struct sim_arguments *arguments, struct argp_state *state)
{
    struct sim_choice other = arguments->choice;
    const char *name = arguments->choice.scenario;

    if (name == NULL || strcmp(name, "all") == 0 || sim_choice_scenario(&arguments->choice) != NULL)
        return;
    other.registers = !other.registers;
    if (sim_choice_scenario(&other) != NULL)
        argp_error(state, "the scenario '%s' runs only %s --registers", name,
                   other.registers ? "with" : "without");
    argp_error(state, "there is no scenario '%s'; `decree sim --list` lists them", name);
}

static void check_feature(const struct sim_arguments *arguments, struct argp_state *state)
{
    const struct sim_choice *choice = &arguments->choice;
    const char *left_out = arguments->feature != NULL ? arguments->feature->left_out
                                                      : sim_knobs_left_out(&choice->overrides);

    if (left_out != NULL)
        argp_error(state, "%s", left_out);
    if (arguments->feature != NULL &&
        (choice->etcd || choice->registers || choice->scenario != NULL || soak_has_knobs(choice) ||
         arguments->svg != NULL || arguments->is_soak || arguments->replay != NULL))
        argp_error(state, "--%s combines only with --seed, --seeds, --trace and --json",
                   arguments->feature->option);
}

static error_t sim_parse_option(int key, char *argument, struct argp_state *state)
{
    struct sim_arguments *arguments = state->input;
    const char *end;

    if (key >= KNOB_KEY && key < KNOB_KEY + (int)SIM_KNOBS_MAX) {
        parse_knob(arguments, key - KNOB_KEY, argument, state);
        return 0;
    }
    if (key >= FEATURE_KEY && key < FEATURE_KEY + (int)SIM_FEATURES_MAX) {
        arguments->feature = sim_features[key - FEATURE_KEY];
        return 0;
    }
    switch (key) {
    case OPTION_SEED:
        arguments->first = arguments->last = parse_seed(argument, '\0', &end, state);
        arguments->has_seed = true;
        arguments->has_range = false;
        return 0;
    case OPTION_SEEDS:
        parse_seeds(arguments, argument, state);
        return 0;
    case OPTION_SCENARIO:
        arguments->choice.scenario = argument;
        return 0;
    case OPTION_CALM:
        arguments->choice.calm = true;
        return 0;
    case OPTION_REGISTERS:
    case OPTION_ETCD:
        *(key == OPTION_ETCD ? &arguments->choice.etcd : &arguments->choice.registers) = true;
        return 0;
    case ARGP_KEY_INIT:
        state->child_inputs[0] = arguments;
        return 0;
    case ARGP_KEY_END:
        check_feature(arguments, state);
        check_scenario(arguments, state);
        check_drawing(arguments, state);
        return 0;
    case OPTION_LIST:
        arguments->list = true;
        return 0;
    case OPTION_TRACE:
        if (argument != NULL && strcmp(argument, "all") != 0)
            argp_error(state, "--trace takes no value or 'all', not '%s'", argument);
        arguments->detail = argument != NULL ? SIM_TRACE_EVERYTHING : SIM_TRACE_EVENTS;
        return 0;
    case OPTION_SVG:
        arguments->svg = argument;
        return 0;
    case OPTION_FROM:
        arguments->window.from_ns = sim_arguments_parse_time(argument, state);
        return 0;
    case OPTION_TO:
        arguments->window.to_ns = sim_arguments_parse_time(argument, state);
        return 0;
    case OPTION_EVENTS:
        parse_events(arguments, argument, state);
        return 0;
    case OPTION_JSON:
        arguments->json = true;
        return 0;
    case ARGP_KEY_ARG:
        if (arguments->replay != NULL)
            argp_error(state, "--replay takes one file; replay '%s' with another command",
                       argument);
        argp_error(state, "sim takes no arguments besides options: '%s'", argument);
        return 0;
    default: /* argp also passes special keys, such as ARGP_KEY_INIT */
        return ARGP_ERR_UNKNOWN;
    }
}

/* Fills `options` with the fixed options, one for each feature, and one for each setting of the
 * simulation ("knob"). `names` stores the option names of the knobs, which have dashes in place
 * of underscores. */
static void build_options(struct argp_option *options, char (*names)[32])
{
    size_t count, next = FIXED_COUNT;
    const struct sim_knob *knobs = sim_knobs(&count);

    assert(count <= SIM_KNOBS_MAX);
    memcpy(options, fixed_options, sizeof(fixed_options));
    for (size_t i = 0; sim_features[i] != NULL; i++) {
        assert(i < SIM_FEATURES_MAX);
        options[next++] = (struct argp_option){
            .name = sim_features[i]->option,
            .key = FEATURE_KEY + (int)i,
            .flags = sim_features[i]->left_out != NULL ? OPTION_HIDDEN : 0,
            .doc = sim_features[i]->help,
            .group = 1};
    }
    options[next++] = (struct argp_option){.doc = "Knobs:", .group = 4};
    for (size_t i = 0; i < count; i++) {
        static const char *const units[] = {"", "N", "CHANCE", "TIME", "BYTES"};

        snprintf(names[i], sizeof(names[i]), "%s", knobs[i].name);
        for (char *at = names[i]; *at != '\0'; at++)
            *at = *at == '_' ? '-' : *at;
        options[next++] = (struct argp_option){.name = names[i],
                                               .key = KNOB_KEY + (int)i,
                                               .arg = units[knobs[i].unit],
                                               .doc = knobs[i].text,
                                               .group = 4};
    }
    options[next] = (struct argp_option){0};
}

void sim_arguments_parse(struct sim_arguments *ret_arguments, int argc, char **argv)
{
    struct argp_option options[FIXED_COUNT + SIM_FEATURES_MAX + SIM_KNOBS_MAX + 2];
    char names[SIM_KNOBS_MAX][32];
    const struct argp_child children[] = {{&soak_argp, 0, NULL, 0}, {0}};
    struct argp argp = {options, sim_parse_option, NULL, doc, children, NULL, NULL};

    *ret_arguments = (struct sim_arguments){.first = 1, .last = 1};
    build_options(options, names);
    argv[0] = (char *)(uintptr_t) "decree sim"; /* argp takes the program's name from here */
    argp_parse(&argp, argc, argv, 0, NULL, ret_arguments);
}
