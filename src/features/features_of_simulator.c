/* SPDX-License-Identifier: MIT */
/* features_of_simulator.c -- gives the simulator its features, from feature_list.h. */
#include <stddef.h>

#include "feature_list.h"
#include "sim_feature.h"

#define DECLARE(name) extern const struct sim_feature name;
SIM_FEATURES(DECLARE)

#define ADDRESS(name) &(name),
const struct sim_feature *const sim_features[] = {SIM_FEATURES(ADDRESS) NULL};
