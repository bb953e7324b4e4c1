/* SPDX-License-Identifier: MIT */
/* judgement.h -- combines the diagnoses of several members. The result is one list of findings, and
 * the margin: how many more failures the cluster survives.
 *
 * A member cannot tell a peer that is down from a link that is cut, and does not know the links between its peers. All
 * views together show both. The commands call this code themselves, and the console has a member run it (Insight.Judge).
 * Anybody may make that call, so no field of a diagnosis is trusted.
 */
#ifndef DECREE_ETCD_JUDGEMENT_H
#define DECREE_ETCD_JUDGEMENT_H

#include "insight.pb-c.h"
#include "margin.h"
#include "shown.h"

#define JUDGEMENT_FINDINGS_MAX 128u
#define JUDGEMENT_TEXT_BYTES 768u

struct judgement_finding {
    const char *kind, *key, *severity, *text, *advice;
    /* These say when the finding began, by the clock of the first member that found it. Both are 0 if unknown. */
    uint64_t since_at_ms, age_ms;
    char seen_by[SHOWN_BYTES];
};

/* The combined diagnoses of several members. The struct points into them and into itself, so it
 * cannot be copied. */
struct judgement {
    /*
     * This is the diagnosis of the member that reaches the most voters, and among equals the
     * leader's. If it is NULL, all other fields are empty.
     */
    const Decree__V1__Diagnosis *best;
    /* These sets have a bit for each of best->members. A member is alive if it has answered, or if another one hears it. A living member
     * with a cut link is cut off if that keeps it from serving, and indirect otherwise. */
    uint32_t answered, alive, indirect, cut_off, failed_disks;
    struct margin margin;
    /* This says why the cluster takes no writes, as Verdict.stop in insight.proto does. It may be
     * empty. */
    const char *stop;
    /* This sentence says how many more failures the cluster survives. */
    char text[JUDGEMENT_TEXT_BYTES];
    /* This says what `margin` assumes without proof. It may be empty. */
    char assumption[2 * SHOWN_BYTES];
    size_t count;
    struct judgement_finding list[JUDGEMENT_FINDINGS_MAX]; /* the gravest first */
    size_t cut_count;
    struct {
        char key[48], text[JUDGEMENT_TEXT_BYTES];
    } cuts[MARGIN_MEMBERS_MAX]; /* the texts of the findings about cut links */
    struct {
        char key[48], text[2 * SHOWN_BYTES];
        /* the texts about members that gave no answer, indexed like best->members */
    } silences[MARGIN_MEMBERS_MAX];
};

/* Joins the diagnoses into a judgement. Those that are NULL, or lack the field `quorum`, are left out. */
void judgement_of(struct judgement *ret_judgement, Decree__V1__Diagnosis *const *diagnoses,
                  size_t count);

/*
 * Records that the member did not answer a client's call. That becomes a finding if its peers hear
 * it.
 */
void judgement_add_silence(struct judgement *judgement, uint64_t member_id);

/* Returns the state of the member at this index of best->members, as a value of MemberVerdict.state
 * in insight.proto. */
const char *judgement_state(const struct judgement *judgement, uint32_t place);

/* Returns 0 for a notice, 1 for a warning, and 2 for a critical finding. */
int judgement_gravity(const struct judgement_finding *finding);

/* Returns true if any finding is a warning or critical. */
bool judgement_is_grave(const struct judgement *judgement);

/* Appends a name to a list with commas, as far as it fits. */
void names_append(char names[SHOWN_BYTES], const char *name);

#endif
