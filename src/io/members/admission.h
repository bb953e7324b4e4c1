/* SPDX-License-Identifier: MIT */
/* admission.h -- compares the settings of a node with the roster of a running cluster. No I/O. */
#ifndef DECREE_NODE_ADMISSION_H
#define DECREE_NODE_ADMISSION_H

#include "cluster_spec.h"
#include "roster.h"

struct applicant { /* a node without data */
    const struct cluster_spec *cluster;
    decree_node_id self;     /* its place in cluster */
    uint64_t wire_id;        /* of the cluster that its settings would found */
    bool join, join_exactly; /* see host_members.h */
};

/* Returns false if the roster is of a cluster that the applicant ignores. */
bool admission_concerns(const struct applicant *applicant, const struct roster *roster);

/* Finds the member that the applicant becomes; 0: it is a founder as its settings describe. Errors, with a text of
 * SENTENCE_BYTES: IDENTITY: its member has run before, or was removed; INVALID: the settings do not fit. */
int admission_decide(const struct applicant *applicant, const struct roster *roster,
                     decree_node_id *ret_id, char *error_text);

/* Writes why a member without its data is refused, and what to do. Returns IDENTITY. */
int admission_refuse_emptied(const char *name, char *error_text);

/* The entry of the settings whose address replaces the member's; NULL: the roster's address counts. */
const struct cluster_member *admission_override(const struct cluster_spec *cluster,
                                                const struct roster *roster,
                                                const struct roster_member *member);

#endif
