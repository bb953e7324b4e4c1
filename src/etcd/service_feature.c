/* SPDX-License-Identifier: MIT */
/* service_feature.c -- finds a feature in the list of features; see service_feature.h. */
#include "service_feature.h"

#include <assert.h>

size_t service_feature_place(const struct service_feature *feature)
{
    size_t place = 0;

    while (service_features[place] != NULL && service_features[place] != feature)
        place++;
    assert(service_features[place] != NULL);
    return place;
}
