/* SPDX-License-Identifier: MIT */
/* user_options.c -- checks the options of decree/sim.h, and chooses the faults of a seed. */
#include "number.h"
#include "user_run.h"

#include "checksum.h"
#include "random_range.h"

#define SEEDS_DEFAULT 100u
#define REQUESTS_DEFAULT 200u
#define REQUESTS_MAX 2000u
#define COMMAND_BYTES_DEFAULT 4096u
#define COMMAND_BYTES_MAX (64u << 10)
#define FAULTS_ALL                                                                     \
    (DECREE_SIM_CRASHES | DECREE_SIM_NETWORK | DECREE_SIM_DISKS | DECREE_SIM_MEMBERS | \
     DECREE_SIM_CLOCKS)

_Static_assert(DECREE_SIM_NODES_MAX == SIM_NODES_MAX, "sim.h names the limit");
_Static_assert(DECREE_SIM_CLIENTS_MAX == SIM_CLIENTS_MAX, "sim.h names the limit");

/* Parses a seed, and moves *text past it. Returns 0 if there is none. */
static uint64_t options_read_seed(const char **text)
{
    uint64_t seed = 0;

    *text += number_take(*text, SIZE_MAX, UINT64_MAX, &seed);
    return seed;
}

static bool options_read_seeds(struct decree_sim_options *options, const char *text)
{
    uint64_t first = options_read_seed(&text), last = first;

    if (strncmp(text, "..", 2) == 0) {
        text += 2;
        last = options_read_seed(&text);
    }
    options->seed = first;
    options->seeds = last - first + 1;
    return *text == '\0' && first != 0 && last >= first;
}

static bool options_read_trace(struct decree_sim_options *options, const char *text)
{
    options->trace = strcmp(text, "seeds") == 0      ? DECREE_SIM_TRACE_SEEDS
                     : strcmp(text, "machine") == 0  ? DECREE_SIM_TRACE_MACHINE
                     : strcmp(text, "protocol") == 0 ? DECREE_SIM_TRACE_PROTOCOL
                                                     : 0;
    return options->trace != 0;
}

static const char *options_find_mistake(const struct decree_sim_options *options)
{
    if (options->open == NULL || options->command == NULL)
        return "the options open and command are required";
    if (options->seeds - 1 > UINT64_MAX - options->seed)
        return "seed + seeds must be at most 2^64";
    if (options->nodes > SIM_NODES_MAX)
        return "nodes must be at most 9";
    if (options->clients > SIM_CLIENTS_MAX)
        return "clients must be at most 16";
    if (options->requests > REQUESTS_MAX)
        return "requests must be at most 2000";
    if (options->command_bytes_max > COMMAND_BYTES_MAX)
        return "command_bytes_max must be at most 65536";
    if (options->without > FAULTS_ALL)
        return "without must be a sum of enum decree_sim_faults";
    if (options->trace > DECREE_SIM_TRACE_PROTOCOL)
        return "trace must be 0 or an enum decree_sim_trace";
    return NULL;
}

const char *user_options_complete(struct decree_sim_options *options)
{
    const char *seeds = getenv("DECREE_SIM_SEED"), *trace = getenv("DECREE_SIM_TRACE");

    if (seeds != NULL && *seeds != '\0' && !options_read_seeds(options, seeds))
        return "DECREE_SIM_SEED must be a number from 1, or a range such as 1..5000";
    if (trace != NULL && *trace != '\0' && !options_read_trace(options, trace))
        return "DECREE_SIM_TRACE must be seeds, machine or protocol";
    if (options->seeds == 0)
        options->seeds = options->seed == 0 ? SEEDS_DEFAULT : 1;
    if (options->seed == 0)
        options->seed = 1;
    if (options->requests == 0)
        options->requests = REQUESTS_DEFAULT;
    if (options->command_bytes_max == 0)
        options->command_bytes_max = COMMAND_BYTES_DEFAULT;
    return options_find_mistake(options);
}

bool user_options_are_thorough(const struct decree_sim_options *options)
{
    return options->seeds >= SEEDS_DEFAULT || getenv("DECREE_SIM_SEED") != NULL;
}

/* ---- the knobs of a seed ---- */

static void knobs_raise(uint64_t *knob, uint64_t least)
{
    if (*knob < least)
        *knob = least;
}

static void knobs_set_load(struct sim_options *knobs, const struct decree_sim_options *options)
{
    if (options->clients != 0)
        knobs->clients = options->clients;
    knobs->register_clients = knobs->broadcast = 0;
    /* These options do not affect a user's machine. */
    knobs->unequal = knobs->late_founder = knobs->by_quorum = 0;
    knobs->operations = options->requests;
    knobs->think = knobs->heartbeat / 4;
    knobs->reads = options->query != NULL ? knobs->reads / 2 : 0;
    knobs->value_bytes = options->command_bytes_max;
    knobs_raise(&knobs->seconds, knobs->operations * knobs->heartbeat / knobs->clients);
    knobs_raise(&knobs->segment_bytes, 2 * knobs->value_bytes);
    knobs_raise(&knobs->proposal_bytes_max, 2 * knobs->value_bytes);
}

/* Sets the options so that nodes save several times in each run, and keep little of the log. A
 * node that lags can then catch up only by loading a peer's saved state. */
static void knobs_set_saves(struct sim_options *knobs, uint64_t requests)
{
    struct prng prng;

    prng_init(&prng, checksum("saves", 5, knobs->seed));
    knobs->checkpoint_bytes = (350 + requests / 4) * random_magnitude(&prng, 8, 128);
    knobs->tail_bytes = 0;
    knobs->segment_bytes = 16u << 10;
}

static void knobs_leave_out(struct sim_options *knobs, uint32_t without)
{
    if ((without & DECREE_SIM_CRASHES) != 0)
        knobs->crash = knobs->power = knobs->promise_crash = knobs->pause = 0;
    if ((without & DECREE_SIM_NETWORK) != 0) {
        knobs->loss = knobs->duplicate = knobs->reorder = knobs->spike = 0;
        knobs->partition = knobs->clog = 0;
    }
    if ((without & DECREE_SIM_DISKS) != 0)
        knobs->stall = knobs->disk_full = knobs->write_fails = knobs->write_short = 0;
    if ((without & DECREE_SIM_MEMBERS) != 0)
        knobs->change = knobs->founders = knobs->hand_over = knobs->wipe = 0;
    /* These faults belong to two kinds at once, so leaving out either kind switches them off. */
    if ((without & (DECREE_SIM_CRASHES | DECREE_SIM_NETWORK)) != 0)
        knobs->leader_loss = knobs->change_crash = 0;
    if ((without & (DECREE_SIM_CRASHES | DECREE_SIM_DISKS)) != 0)
        knobs->checkpoint_crash = knobs->sync_fails = knobs->medium_fails = knobs->wipe =
            knobs->damage = knobs->old_copy = 0;
}

void user_options_draw(const struct decree_sim_options *options, uint64_t seed,
                       struct sim_options *ret_knobs)
{
    sim_options_draw(ret_knobs, seed);
    ret_knobs->roster = 1; /* A real node (node.h) always has a roster. */
    if (options->nodes != 0) {
        ret_knobs->nodes = options->nodes;
        ret_knobs->prepare_quorum = ret_knobs->vote_quorum = 0;
    }
    knobs_set_saves(ret_knobs, options->requests);
    knobs_set_load(ret_knobs, options);
    knobs_leave_out(ret_knobs, options->without);
    assert(sim_options_check(ret_knobs) == NULL);
}

/* The option `diverge` is switched off. Its faults hit the state machine that the simulator runs
 * beside the user's, and the checkpoints of a machine on disk do not include that one.
 *
 * In some runs, a crash may delete the files of the user's machine. For those runs this function
 * also switches off damage to data directories and changes of members. That ensures that some node
 * always keeps a state. */
bool user_options_for_disk(const struct decree_sim_options *options, struct sim_options *knobs)
{
    knobs->diverge = 0;
    if ((options->without & (DECREE_SIM_CRASHES | DECREE_SIM_DISKS)) != 0 || knobs->nodes == 1 ||
        checksum("sets back", 9, knobs->seed) % 3 != 0)
        return false;
    knobs->change = knobs->founders = knobs->wipe = knobs->damage = knobs->old_copy = 0;
    return true;
}
