/* SPDX-License-Identifier: MIT */
/* merged_findings.h -- the findings of several members as one list, and how it is printed. */
#ifndef DECREE_CMD_MERGED_FINDINGS_H
#define DECREE_CMD_MERGED_FINDINGS_H

#include "survey.h"

#define MERGED_FINDINGS_MAX 128u

struct merged_finding {
    const Decree__V1__Finding *finding;
    uint64_t since_at_ms, age_ms; /* the earliest of all members; 0: unknown */
    char seen_by[SHOWN_BYTES];
};

struct merged_findings {               /* all zero at first; borrows from the diagnoses */
    const Decree__V1__Diagnosis *best; /* of the leader, or else of the member that reaches most */
    size_t full_count;
    uint64_t full_ids[SURVEY_MEMBERS_MAX]; /* of the members whose disks are full */
    size_t count;
    struct merged_finding list[MERGED_FINDINGS_MAX]; /* the gravest first */
};

/* diagnosis has a quorum field. */
void merged_findings_add(struct merged_findings *merged, const Decree__V1__Diagnosis *diagnosis);
void merged_findings_of(struct merged_findings *ret_merged, const struct survey *survey);

/* Whether there is more than notices. */
bool merged_findings_are_grave(const struct merged_findings *merged);

struct findings_style {
    size_t width; /* at which lines are broken; 0: they are not */
    size_t limit; /* of findings; 0: all */
    bool has_advice, has_notices;
};

void merged_findings_print_quorum(const struct merged_findings *merged, FILE *stream);
void merged_findings_print(const struct merged_findings *merged, FILE *stream,
                           struct findings_style style);

/* Prints the members "quorum" and "findings" of an object. */
void merged_findings_print_json(const struct merged_findings *merged);

/* The name of a member in a diagnosis; empty if it is not listed. */
const char *diagnosis_name(const Decree__V1__Diagnosis *diagnosis, uint64_t id);

/* "2026-03-01 17:02:11", in UTC as in the log. */
struct shown shown_date(uint64_t at_ms);

/* Appends a name to a list with commas, as far as it fits. */
void names_append(char names[SHOWN_BYTES], const char *name);

#endif
