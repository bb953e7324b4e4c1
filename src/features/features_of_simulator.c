/* SPDX-License-Identifier: MIT */
/* features_of_simulator.c -- gives the simulator the features that are built. */
#include <stddef.h>

#include "built_parts.h"
#include "left_out.h"
#include "sim_feature.h"

#if WITH_MIGRATION
extern const struct sim_feature migration_sim;
#else
static const struct sim_feature migration_sim = {.option = "migration",
                                                 .left_out = "--migration: " LEFT_OUT("migration")};
#endif
const struct sim_feature *const sim_features[] = {&migration_sim, NULL};

#if WITH_BACKUP
extern const struct etcd_role etcd_follower;
const struct etcd_role *const sim_follower = &etcd_follower;
#else
const struct etcd_role *const sim_follower = NULL;
#endif

#if WITH_INSIGHT
extern const struct sim_diagnosis insight_sim;
const struct sim_diagnosis *const sim_diagnosis = &insight_sim;
#else
const struct sim_diagnosis *const sim_diagnosis = NULL;
#endif

const char *sim_knobs_left_out(const struct sim_overrides *given)
{
    if (given->values.backup != 0 && sim_follower == NULL)
        return "--backup: " LEFT_OUT("backup");
    if (given->values.outage != 0 && sim_diagnosis == NULL)
        return "--outage: " LEFT_OUT("insight");
    return NULL;
}
