/* SPDX-License-Identifier: MIT */
/* soak_arguments.c -- parses the options for `decree sim --forever`; see soak_arguments.h. */
#include "soak_arguments.h"

#include <inttypes.h>
#include <sys/random.h>
#include <unistd.h>

#include <uv.h>

#include "go_values.h"
#include "number.h"
#include "sim_arguments.h"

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

const struct argp soak_argp = {soak_options, soak_parse_option, NULL, NULL, NULL, NULL, NULL};
