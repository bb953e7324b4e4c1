/* SPDX-License-Identifier: MIT */
/* sim_feature.h -- how a feature adds a kind of run to `decree sim`, or takes part in `decree sim --etcd`.
 *
 * src/features/features_of_simulator.c names the features. A kind of run has a world of its own, and its seed decides everything. */
#ifndef DECREE_SIM_FEATURE_H
#define DECREE_SIM_FEATURE_H

#include "sim_run.h"

#define SIM_FEATURES_MAX 4u

struct sim_feature {
    /* The option of `decree sim` that selects this kind of run, without its leading dashes. */
    const char *option;
    const char *help;
    /* Makes one run, and prints its events to `trace`, unless `detail` is SIM_TRACE_NOTHING. */
    void (*run)(uint64_t seed, FILE *trace, enum sim_trace_detail detail,
                struct sim_result *ret_result);
    const char *left_out; /* If the build lacks the feature, its option fails with this text. */
};

extern const struct sim_feature *const sim_features[]; /* The array ends with NULL. */

/* ---- The parts of `decree sim --etcd`. Each is NULL if the build lacks its feature. ---- */

struct etcd_options;
struct etcd_role;
struct etcd_run;

/* The client of the knob `backup`. It is added right after the archivist. */
extern const struct etcd_role *const sim_follower;

struct sim_diagnosis {
    /* Makes a member with these options measure itself. */
    void (*add_port)(struct etcd_options *options);
    /* Runs the phase of the knob `outage`. All nodes run, and have applied the same commands. */
    void (*run_outage)(struct etcd_run *etcd);
};

extern const struct sim_diagnosis *const sim_diagnosis;

/* Returns a static text if the given knobs need a feature that the build lacks, or else NULL. */
const char *sim_knobs_left_out(const struct sim_overrides *given);

#endif
