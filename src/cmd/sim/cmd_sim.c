/* SPDX-License-Identifier: MIT */
/* cmd_sim.c -- decree sim: simulates whole clusters, from seeds or scenarios. */
#include <argp.h>
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sysexits.h>
#include <unistd.h>

#include <uv.h>

#include <decree/error.h>
#include <decree/version.h>

#include "arithmetic.h"
#include "command_feature.h"
#include "commands.h"
#include "go_values.h"
#include "message_json.h"
#include "number.h"
#include "sentence.h"
#include "sim_choice.h"
#include "sim_etcd.h"
#include "sim_feature.h"
#include "sim_proto_wire.h"
#include "soak.h"
#include "soak_plan.h"
#include "soak_worker.h"
#include "thread_util.h"

/* ---- the command line, with an option for each setting ("knob") of sim_options.h ---- */

struct sim_arguments {
    uint64_t first, last;
    struct sim_choice choice;          /* its scenario may be "all"; its seed is not used */
    const struct sim_feature *feature; /* the feature that makes the runs, or NULL */
    enum sim_trace_detail detail;
    const char *svg; /* the file for the diagram, or NULL */
    struct sim_svg_window window;
    bool list, json;
    /* has_seed is set by --seed and by --seeds, and has_range only by --seeds. */
    bool has_seed, has_range;
    bool is_soak;
    struct soak_plan soak; /* The plan of --forever. A replay uses its limit of CPU time too. */
    uint64_t count;        /* the number of seeds for --forever; 0: not given */
    const char *replay;    /* the file of a failed run to replay, or NULL */
};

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

/* The argp parser for the options of --forever. It is a child of the main parser below,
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
    uint64_t seed = 0;
    const char *end = text + number_take(text, SIZE_MAX, UINT64_MAX, &seed);

    if (end == text && text[0] >= '0' && text[0] <= '9')
        argp_error(state, "'%s' is too large; a seed has 64 bits", text);
    if (end == text || *end != end_wanted)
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

/* Parses the command line, and sets argv[0] to the command's name. It ends the process after
 * --help, and if the line is invalid. */
static void sim_arguments_parse(struct sim_arguments *ret_arguments, int argc, char **argv)
{
    struct argp_option options[FIXED_COUNT + SIM_FEATURES_MAX + SIM_KNOBS_MAX + 2];
    char names[SIM_KNOBS_MAX][32];
    const struct argp_child children[] = {{&soak_argp, 0, NULL, 0}, {0}};
    struct argp argp = {options, sim_parse_option, NULL, doc, children, NULL, NULL};

    *ret_arguments = (struct sim_arguments){.first = 1, .last = 1};
    build_options(options, names);
    argv[0] = (char *)(uintptr_t)"decree sim"; /* argp takes the program's name from here */
    argp_parse(&argp, argc, argv, 0, NULL, ret_arguments);
}

/* ---- the runs ---- */

#define PROGRESS_EVERY_S 0.2
#define SIM_COMMAND "decree sim "

struct sim_totals {
    uint64_t runs, failures, events, operations, acknowledged, slots, crashes, leaders, virtual_ns,
        digest;
    /* These figures are counted in runs with registers. */
    uint64_t versions, ballots, longest_wait_ns, longest_gap_ns, retry_ns;
    struct sim_member_counts members;
    struct verdict verdict; /* the verdict of the last run */
    double begun_s, shown_s;
};

/* This command replays the current run. The signal handler reads it too. */
static char replay[sizeof(SIM_COMMAND) + SIM_CHOICE_TEXT_BYTES] = SIM_COMMAND;
static char *const replay_options = replay + sizeof(SIM_COMMAND) - 1;
static bool opens_in_lab;
/* With --json, this is the beginning of the JSON object that the signal handler prints after a
 * crash. The checker's name follows it. It is empty without --json. */
static char fatal_json[160];
static const struct sim_arguments *running_arguments;
static const struct sim_svg *running_svg; /* NULL between runs, and without --svg */

static double now_s(void)
{
    return (double)thread_now_ns() / 1e9;
}

static int sim_list(void)
{
    for (const struct sim_scenario *scenario = sim_scenarios(); scenario->name != NULL; scenario++)
        printf("%-22s %s\n", scenario->name, scenario->text);
    printf("%-22s %s\n", sim_register_scenario()->name, sim_register_scenario()->text);
    return EXIT_OK;
}

static void write_unbuffered(const char *text)
{
    ssize_t ignored = write(STDOUT_FILENO, text, strlen(text));

    (void)ignored;
}

/* Prints the commands that show the run again. */
static void write_commands(void)
{
    write_unbuffered("  replay:   ");
    write_unbuffered(replay);
    write_unbuffered(" --trace\n");
    if (!opens_in_lab)
        return;
    write_unbuffered("  watch:    decree lab ");
    write_unbuffered(replay_options);
    write_unbuffered("\n");
}

static void print_failure(const struct sim_scenario *scenario, uint64_t seed,
                          const struct verdict *verdict)
{
    printf("FAILED seed %" PRIu64 "%s%s\n", seed, scenario != NULL ? ", scenario " : "",
           scenario != NULL ? scenario->name : "");
    printf("  checker:  %s\n", verdict->checker);
    printf("  time:     %.3f ms\n", (double)verdict->at_ns / 1e6);
    printf("  because:  %s\n", verdict->text);
    (void)fflush(stdout);
    write_commands();
}

static void print_failure_json(const struct sim_scenario *scenario, uint64_t seed,
                               const struct verdict *verdict)
{
    struct json_writer json = json_line_begin_object();

    json_put_bool(&json, "ok", false);
    json_put_unsigned(&json, "seed", seed);
    if (scenario != NULL)
        json_put_text(&json, "scenario", scenario->name);
    json_put_text(&json, "checker", verdict->checker);
    json_put_real(&json, "at_ms", (double)verdict->at_ns / 1e6, 6);
    json_put_text(&json, "text", verdict->text);
    json_line_end_object(&json);
}

static void totals_add(struct sim_totals *totals, const struct sim_result *result)
{
    totals->runs++;
    totals->verdict = result->verdict;
    totals->failures += result->verdict.failed;
    totals->events += result->events;
    totals->operations += result->operations;
    totals->acknowledged += result->acknowledged;
    totals->slots += result->slots;
    totals->crashes += result->crashes;
    totals->members.changes += result->members.changes;
    totals->members.wipes += result->members.wipes;
    totals->members.old_copies += result->members.old_copies;
    totals->members.repairs += result->members.repairs;
    totals->members.renewals += result->members.renewals;
    totals->members.spoiled += result->members.spoiled;
    totals->members.noticed += result->members.noticed;
    totals->members.conceded += result->members.conceded;
    totals->leaders += result->leaders;
    totals->versions += result->versions;
    totals->ballots += result->ballots;
    totals->longest_wait_ns = max_u64(totals->longest_wait_ns, result->longest_wait_ns);
    totals->longest_gap_ns = max_u64(totals->longest_gap_ns, result->longest_gap_ns);
    totals->retry_ns = result->retry_ns;
    totals->virtual_ns += result->virtual_ns;
    totals->digest = totals->digest * 31 + result->digest;
}

static void show_progress(struct sim_totals *totals, uint64_t all)
{
    double now = now_s(), passed = now - totals->begun_s, rate = (double)totals->runs / passed;

    if (!isatty(STDERR_FILENO) || all < 2 || now - totals->shown_s < PROGRESS_EVERY_S)
        return;
    totals->shown_s = now;
    fprintf(stderr, "\r%" PRIu64 " of %" PRIu64 " seeds, %.1f per second, %.0f s left   ",
            totals->runs, all, rate, (double)(all - totals->runs) / rate);
}

/* Computes the options of the run, and ends the program if they contradict each other. */
static void choose_options(const struct sim_arguments *arguments,
                           const struct sim_scenario *scenario, uint64_t seed,
                           struct sim_options *ret_options)
{
    struct sim_choice choice = arguments->choice;
    const char *refusal;

    choice.seed = seed;
    choice.scenario = scenario != NULL ? scenario->name : NULL;
    refusal = sim_choice_options(&choice, ret_options);
    if (refusal != NULL) {
        fprintf(stderr, "decree sim: %s (seed %" PRIu64 ")\n", refusal, seed);
        exit(EXIT_USAGE);
    }
    ret_options->wire_ops = &sim_proto_wire;
    sim_choice_print(&choice, replay_options);
    opens_in_lab = ret_options->wire == 0 && !choice.etcd;
}

static void write_drawing(const struct sim_arguments *arguments, const struct sim_svg *svg)
{
    FILE *out = fopen(arguments->svg, "w");

    if (out != NULL)
        sim_svg_draw(svg, out, replay);
    if (out == NULL || fclose(out) != 0) {
        fprintf(stderr, "decree sim: cannot write %s: %s\n", arguments->svg, strerror(errno));
        exit(EXIT_FAILED);
    }
}

/* Handles the signal that arrives when the code under test fails an assertion, crashes, or uses
 * up the CPU time of a replay. It first prints which run has failed, using only
 * async-signal-safe calls. Writing the diagram of --svg is not signal-safe, so that comes last.
 * If it raises another signal, the process ends at once. */
static void on_fatal_signal(int number)
{
    bool is_json = fatal_json[0] != '\0';

    write_unbuffered(is_json ? fatal_json : "FAILED in the code under test\n  checker:  ");
    write_unbuffered(number == SIGABRT   ? FINDING_ASSERTION
                     : number == SIGPROF ? FINDING_HANG
                                         : FINDING_CRASH);
    write_unbuffered(is_json ? "\"}\n" : "\n");
    if (!is_json)
        write_commands();
    if (running_svg != NULL)
        write_drawing(running_arguments, running_svg);
    if (number == SIGPROF)
        _exit(EXIT_FAILED);
    (void)raise(number);
}

static void catch_fatal_signal(int number)
{
    struct sigaction action = {.sa_handler = on_fatal_signal,
                               .sa_flags = (int)(SA_RESETHAND | SA_NODEFER)};

    (void)sigaction(number, &action, NULL);
}

static void run_cluster(const struct sim_arguments *arguments, const struct sim_scenario *scenario,
                        uint64_t seed, struct sim_result *ret_result)
{
    struct sim_options options;
    struct sim_trace trace;
    struct sim_svg svg;

    choose_options(arguments, scenario, seed, &options);
    sim_trace_init(&trace, stdout, arguments->detail, (unsigned)options.nodes);
    sim_svg_init(&svg, &arguments->window, (unsigned)options.nodes);
    if (arguments->svg != NULL)
        trace.svg = &svg;
    running_arguments = arguments;
    running_svg = trace.svg;
    if (options.etcd)
        sim_etcd_run(&options, &trace, ret_result);
    else
        sim_run(&options, scenario, &trace, ret_result);
    running_svg = NULL;
    running_arguments = NULL;
    if (arguments->svg != NULL)
        write_drawing(arguments, &svg);
    sim_svg_release(&svg);
}

static void run_feature(const struct sim_arguments *arguments, uint64_t seed,
                        struct sim_result *ret_result)
{
    (void)snprintf(replay_options, SIM_CHOICE_TEXT_BYTES, "--%s --seed %" PRIu64,
                   arguments->feature->option, seed);
    arguments->feature->run(seed, stdout, arguments->detail, ret_result);
}

/* Runs one simulation, and adds it to the totals. Returns false if it has failed. */
static bool run_one(const struct sim_arguments *arguments, const struct sim_scenario *scenario,
                    uint64_t seed, struct sim_totals *totals)
{
    struct sim_result result;

    if (arguments->json)
        (void)snprintf(fatal_json, sizeof(fatal_json),
                       "{\"ok\":false,\"seed\":%" PRIu64 "%s%.64s%s,\"checker\":\"", seed,
                       scenario != NULL ? ",\"scenario\":\"" : "",
                       scenario != NULL ? scenario->name : "", scenario != NULL ? "\"" : "");
    if (arguments->feature != NULL)
        run_feature(arguments, seed, &result);
    else
        run_cluster(arguments, scenario, seed, &result);
    totals_add(totals, &result);
    if (!result.verdict.failed)
        return true;
    if (arguments->json)
        print_failure_json(scenario, seed, &result.verdict);
    else
        print_failure(scenario, seed, &result.verdict);
    return false;
}

/* Prints the end of the summary line. */
static void print_members_and_digest(const struct sim_totals *totals)
{
    const struct sim_member_counts *counts = &totals->members;

    if (counts->changes + counts->wipes + counts->repairs > 0)
        printf(", %" PRIu64 " changes, %" PRIu64 " wipes, %" PRIu64 " repairs (%" PRIu64
               " by renewal)",
               counts->changes, counts->wipes, counts->repairs, counts->renewals);
    if (counts->old_copies > 0)
        printf(", %" PRIu64 " old copies", counts->old_copies);
    if (counts->spoiled > 0)
        printf(", %" PRIu64 " wrong states (%" PRIu64 " ends for that, %" PRIu64 " by an operator)",
               counts->spoiled, counts->noticed, counts->conceded);
    printf("; digest %016" PRIx64 "\n", totals->digest);
}

static void print_register_totals(const struct sim_arguments *arguments,
                                  const struct sim_totals *totals, double passed)
{
    if (arguments->choice.scenario != NULL)
        printf(
            "longest wait of an operation %.3f ms, longest gap between two answers %.3f ms; the retransmission "
            "interval is %.3f ms\n",
            (double)totals->longest_wait_ns / 1e6, (double)totals->longest_gap_ns / 1e6,
            (double)totals->retry_ns / 1e6);
    printf("%s: %" PRIu64 " runs in %.1f s: %.0f virtual seconds, %" PRIu64 " events, %" PRIu64
           " operations (%" PRIu64 " acknowledged), %" PRIu64 " versions, %" PRIu64
           " crashes, %" PRIu64 " ballots",
           totals->failures == 0 ? "ok" : "FAILED", totals->runs, passed,
           (double)totals->virtual_ns / 1e9, totals->events, totals->operations,
           totals->acknowledged, totals->versions, totals->crashes, totals->ballots);
    print_members_and_digest(totals);
}

/* Prints the totals of all runs as JSON. With --registers, the figure for slots counts versions,
 * and that for leaders counts ballots. */
static void print_totals_json(const struct sim_arguments *arguments,
                              const struct sim_totals *totals, double passed)
{
    uint64_t slots = arguments->choice.registers ? totals->versions : totals->slots;
    uint64_t leaders = arguments->choice.registers ? totals->ballots : totals->leaders;
    struct json_writer json = json_line_begin_object();

    json_put_bool(&json, "ok", totals->failures == 0);
    json_put_unsigned(&json, "runs", totals->runs);
    json_put_unsigned(&json, "failures", totals->failures);
    json_put_real(&json, "seconds", passed, 6);
    json_put_real(&json, "virtual_seconds", (double)totals->virtual_ns / 1e9, 9);
    json_put_unsigned(&json, "events", totals->events);
    json_put_unsigned(&json, "operations", totals->operations);
    json_put_unsigned(&json, "acknowledged", totals->acknowledged);
    json_put_unsigned(&json, "slots", slots);
    json_put_unsigned(&json, "crashes", totals->crashes);
    json_put_unsigned(&json, "leaders", leaders);
    json_put_unsigned(&json, "changes", totals->members.changes);
    json_put_unsigned(&json, "wipes", totals->members.wipes);
    json_put_unsigned(&json, "repairs", totals->members.repairs);
    json_line_end_object(&json);
}

static void print_totals(const struct sim_arguments *arguments, const struct sim_totals *totals)
{
    double passed = now_s() - totals->begun_s;

    if (arguments->json) {
        print_totals_json(arguments, totals, passed);
    } else if (arguments->feature != NULL) {
        printf("%s: %" PRIu64 " runs in %.1f s: %.0f virtual seconds, %" PRIu64 " events, %" PRIu64
               " operations (%" PRIu64 " acknowledged), %" PRIu64 " faults",
               totals->failures == 0 ? "ok" : "FAILED", totals->runs, passed,
               (double)totals->virtual_ns / 1e9, totals->events, totals->operations,
               totals->acknowledged, totals->crashes);
        print_members_and_digest(totals);
    } else if (arguments->choice.registers) {
        print_register_totals(arguments, totals, passed);
    } else {
        printf("%s: %" PRIu64 " runs in %.1f s: %.0f virtual seconds, %" PRIu64 " events, %" PRIu64
               " operations (%" PRIu64 " acknowledged), %" PRIu64 " slots, %" PRIu64
               " crashes, %" PRIu64 " leaders",
               totals->failures == 0 ? "ok" : "FAILED", totals->runs, passed,
               (double)totals->virtual_ns / 1e9, totals->events, totals->operations,
               totals->acknowledged, totals->slots, totals->crashes, totals->leaders);
        print_members_and_digest(totals);
    }
}

static void run_seeds(const struct sim_arguments *arguments, const struct sim_scenario *scenario,
                      struct sim_totals *totals)
{
    for (uint64_t seed = arguments->first; run_one(arguments, scenario, seed, totals); seed++) {
        show_progress(totals, arguments->last - arguments->first + 1);
        if (seed == arguments->last)
            return;
    }
}

static int sim(const struct sim_arguments *arguments, struct verdict *ret_verdict)
{
    struct sim_totals totals = {.begun_s = now_s()};

    if (arguments->detail != SIM_TRACE_NOTHING)
        setvbuf(stdout, NULL, _IOLBF, 0); /* no output is lost if the code under test aborts */
    catch_fatal_signal(SIGABRT);
    catch_fatal_signal(SIGSEGV);
    if (arguments->choice.scenario == NULL) {
        run_seeds(arguments, NULL, &totals);
    } else if (strcmp(arguments->choice.scenario, "all") != 0) {
        run_seeds(arguments, sim_choice_scenario(&arguments->choice), &totals);
    } else if (arguments->choice.registers) {
        run_seeds(arguments, sim_register_scenario(), &totals);
    } else {
        for (const struct sim_scenario *scenario = sim_scenarios(); scenario->name != NULL;
             scenario++)
            run_seeds(arguments, scenario, &totals);
    }
    if (totals.shown_s > 0)
        fprintf(stderr, "\n");
    print_totals(arguments, &totals);
    *ret_verdict = totals.verdict;
    return fflush(stdout) == 0 && totals.failures == 0 ? EXIT_OK : EXIT_FAILED;
}

static const char *replay_comparison(const struct finding *kept, const struct sim_choice *choice,
                                     const struct verdict *verdict)
{
    struct finding now;

    if (!verdict->failed && strcmp(kept->checker, FINDING_HANG) == 0)
        return "The run passes now. If the soak had a lower --cpu-limit, the run may only be slow.";
    if (!verdict->failed)
        return "The run passes now. Either the bug is fixed, or a change has given the seed another course.";
    finding_init(&now, choice, verdict->checker, verdict->text);
    if (strcmp(now.checker, kept->checker) == 0 && strcmp(now.because, kept->because) == 0)
        return "This is the failure that the file describes.";
    return "This failure differs from the one that the file describes.";
}

static int sim_replay(struct sim_arguments *arguments)
{
    char error_text[SENTENCE_BYTES];
    struct finding finding;
    struct verdict verdict;
    int status, error = finding_read(arguments->replay, error_text, &finding, &arguments->choice);

    if (error != 0) {
        command_error("decree sim: %s\n", error_text);
        return error == DECREE_INVALID ? EX_DATAERR : EX_NOINPUT;
    }
    (void)fprintf(stderr, "Replaying %s\nThe file describes: %s: %s\n", finding.options,
                  finding.checker, finding.because);
    if (strcmp(finding.version, DECREE_VERSION_STRING) != 0)
        (void)fprintf(stderr,
                      "The file is from decree %s, and this is " DECREE_VERSION_STRING
                      ". The seed may give another run here.\n",
                      finding.version);
    arguments->first = arguments->last = finding.seed;
    catch_fatal_signal(SIGPROF);
    soak_limit_cpu(arguments->soak.cpu_limit_ns);
    status = sim(arguments, &verdict);
    soak_limit_cpu(0);
    (void)fprintf(stderr, "%s\n", replay_comparison(&finding, &arguments->choice, &verdict));
    return status;
}

int cmd_sim(int argc, char **argv)
{
    struct sim_arguments arguments;
    struct verdict verdict;

    sim_arguments_parse(&arguments, argc, argv);
    if (arguments.list)
        return sim_list();
    if (arguments.is_soak)
        return soak_run(&arguments.soak, arguments.json);
    return arguments.replay != NULL ? sim_replay(&arguments) : sim(&arguments, &verdict);
}

static const struct subcommand simulator_rows[] = {
    SIMULATOR_COMMANDS(COMMAND_ROW){NULL, NULL, NULL, 0}};

const struct command_feature simulator_program = {.commands = simulator_rows, .after = "demo"};
