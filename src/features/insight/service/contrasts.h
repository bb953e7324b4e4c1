/* SPDX-License-Identifier: MIT */
/* contrasts.h -- finds the troubles that show only when the members' diagnoses lie side by side:
 * clusters, clocks and settings that differ, and a backup that follows no member any more. As in
 * judgement.h, no field of a diagnosis is trusted.
 */
#ifndef DECREE_FEATURES_CONTRASTS_H
#define DECREE_FEATURES_CONTRASTS_H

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

/* Returns true if `other` comes from another cluster than `best`. */
bool diagnosis_is_foreign(const Decree__V1__Diagnosis *other, const Decree__V1__Diagnosis *best);

/* Adds the finding about such a diagnosis, if there is room. */
void contrasts_add_foreign(struct contrasts *contrasts, const Decree__V1__Diagnosis *other,
                           const Decree__V1__Diagnosis *best);

/* Returns what the diagnosis says about the member `id`, or NULL. */
const Decree__V1__MemberView *diagnosis_view(const Decree__V1__Diagnosis *diagnosis, uint64_t id);

/* Returns the name of the member that has given the diagnosis. */
const char *diagnosis_own_name(const Decree__V1__Diagnosis *diagnosis);

/* Returns true if the value that a member tells for this flag is the name of the newest CA in that file. */
bool setting_names_ca(const char *flag);

#endif
