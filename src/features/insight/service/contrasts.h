/* SPDX-License-Identifier: MIT */
/* contrasts.h -- finds the troubles that show only when the members' diagnoses lie side by side:
 * clocks and settings that differ, and a backup that follows no member any more. As in judgement.h,
 * no field of a diagnosis is trusted.
 */
#ifndef DECREE_FEATURES_CONTRASTS_H
#define DECREE_FEATURES_CONTRASTS_H

#include <stdbool.h>

#include "insight.pb-c.h"

#define CONTRASTS_MAX 8u

struct contrasts {
    size_t count;
    struct contrast {
        const char *kind, *severity, *advice;
        char key[48], text[768];
    } list[CONTRASTS_MAX];
};

/* Compares the diagnoses of different members. is_complete says that no further member runs. */
void contrasts_of(const Decree__V1__Diagnosis *const *all, size_t count, bool is_complete,
                  struct contrasts *ret_contrasts);

/* Returns the name of the member that has given the diagnosis. */
const char *diagnosis_own_name(const Decree__V1__Diagnosis *diagnosis);

#endif
