/* SPDX-License-Identifier: MIT */
/* features_of_commands.c -- gives the program its features, from feature_list.h. */
#include <stddef.h>

#include "command_feature.h"
#include "feature_list.h"

#define DECLARE(name) extern const struct command_feature name;
COMMAND_FEATURES(DECLARE)

#define ADDRESS(name) &(name),
const struct command_feature *const command_features[] = {COMMAND_FEATURES(ADDRESS) NULL};
