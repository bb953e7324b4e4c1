/* SPDX-License-Identifier: MIT */
/* sim_feature.h -- how a feature adds a kind of run to `decree sim`.
 *
 * src/features/feature_list.h names the features. Such a run has a world of its own, and its seed decides everything. */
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
};

extern const struct sim_feature *const sim_features[]; /* The array ends with NULL. */

#endif
