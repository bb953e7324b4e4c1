/* SPDX-License-Identifier: MIT */
/* soak_plan.h -- the runs of `decree sim --forever` (a "soak"). Each seed of a range runs once
 * in each selected kind of simulation.
 *
 * The kinds for the log, the registers and etcd are fast. Scenarios, and runs with other message
 * encodings (--wire), are several times slower. If a fast kind is selected too, the slow kinds
 * run only for seeds that are multiples of SOAK_RARE_STEP.
 *
 * The runs of a seed depend only on the seed and the options. So splitting a range of seeds over
 * several soaks does not change the runs.
 */
#ifndef DECREE_CMD_SOAK_PLAN_H
#define DECREE_CMD_SOAK_PLAN_H

#include "sim_choice.h"

/* Slow kinds run only for seeds that are multiples of this. The number is odd so that every bit
 * of those seeds varies, which the scenario damaged_records needs. */
#define SOAK_RARE_STEP 17u
/* This is the highest seed. The one after it still fits into a signed 64-bit number in JSON. */
#define SOAK_SEED_MAX ((uint64_t)INT64_MAX - 1)
/* The limit for worker processes. Each needs two file descriptors, and their total must stay
 * below the usual limit of 1,024. */
#define SOAK_JOBS_MAX 480u

enum soak_kind { SOAK_LOG = 1, SOAK_REGISTERS, SOAK_ETCD, SOAK_WIRES, SOAK_SCENARIOS };

#define SOAK_KINDS_END (SOAK_SCENARIOS + 1u)

struct soak_plan {
    /* This has the simulator's options from the command line. Its seed is not used. */
    struct sim_choice choice;
    unsigned kinds; /* has the bit 1 << kind for each selected kind */
    /* The range of seeds. `last` is SOAK_SEED_MAX if the user has set no end. */
    uint64_t first, last;
    uint64_t duration_ns;  /* 0: no limit */
    uint64_t cpu_limit_ns; /* the limit for one run */
    unsigned jobs;
    const char *folder; /* where the findings are kept */
};

const char *soak_kind_name(unsigned kind);

/* Parses the names of kinds, separated by commas. Returns their bits, or 0 for any other text. */
unsigned soak_kinds_parse(const char *text);

/* Returns true if the command line has set any option of the simulation ("knob"), or --calm. */
bool soak_has_knobs(const struct sim_choice *choice);

/* Returns the kinds that run unless --kind selects others. */
unsigned soak_kinds_default(const struct sim_choice *choice);

/* Returns how far apart the seeds are that run with this kind of simulation, or 0 if the kind is
 * not selected. */
unsigned soak_plan_step(const struct soak_plan *plan, unsigned kind);

/* Returns the next kind of simulation that runs with this seed. Pass 0 as `kind` for the first.
 * Returns 0 after the last. */
unsigned soak_plan_next_kind(const struct soak_plan *plan, uint64_t seed, unsigned kind);

struct sim_choice soak_plan_choice(const struct soak_plan *plan, uint64_t seed, unsigned kind);

/* Checks that the plan can run: the user's options may contradict the random settings of a seed.
 * It checks the first few seeds. Returns NULL if at least one of them can run, and otherwise the
 * reason why the last of them cannot. */
const char *soak_plan_check(const struct soak_plan *plan);

#endif
