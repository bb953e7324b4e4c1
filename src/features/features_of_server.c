/* SPDX-License-Identifier: MIT */
/* features_of_server.c -- gives the server its features, from feature_list.h. */
#include "feature_list.h"
#include "server_feature.h"

#define DECLARE(name) extern const struct server_feature name;
SERVER_FEATURES(DECLARE)

#define ADDRESS(name) &(name),
const struct server_feature *const server_features[SERVER_FEATURES_MAX + 1] = {
    SERVER_FEATURES(ADDRESS) NULL};
