/* SPDX-License-Identifier: MIT */
/* judgement.h -- combines the diagnoses of several members. The result is one list of findings,
 * and the margin: how many more failures the cluster survives.
 *
 * A single member cannot tell a peer that is down from a link that is cut. Nor does it know the
 * state of the links between its peers. The diagnoses of all members together show both.
 *
 * The commands of `decree` run this code themselves. The console sends the diagnoses to a member
 * instead (Insight.Judge). Anybody may make that call, so no field of a diagnosis is trusted.
 */
#ifndef DECREE_INSIGHT_JUDGEMENT_H
#define DECREE_INSIGHT_JUDGEMENT_H

#include "contrasts.h"
#include "insight.pb-c.h"
#include "margin.h"
#include "shown.h"

#define JUDGEMENT_FINDINGS_MAX 128u
#define JUDGEMENT_TEXT_BYTES 768u
/* This many recent changes of leader are a finding. */
#define LEADERS_MANY 3u

/* The advice for a mere symptom begins with this. The judgement replaces such an advice if any member
 * has found a possible cause. */
#define CAUSE_UNKNOWN "The cause is not known. "

#define STOP_NO_OTHER "Stop no other member meanwhile, unless the cluster survives that."
#define PEER_LOST_ADVICE \
    "If it has ended, its last line says why; if it runs, look at the network. " STOP_NO_OTHER

/* A member that has no room for a connection cannot say so to its client. */
#define HANG_UP_ADVICE \
    "A member closes new connections at once when it has too many, or no descriptors left. Its log then has client_refused or accept_failed."

/* The values of MemberView.connection. */
enum { CONNECTION_OPEN = 1, CONNECTION_NONE };

struct judgement_finding {
    const char *kind, *key, *severity, *text, *advice;
    /* since_at_ms is when the finding began, and age_ms how long ago that was. They come from the
     * clock of the first member that found it, and are 0 if unknown. */
    uint64_t since_at_ms, age_ms;
    char seen_by[SHOWN_BYTES];
};

/* The combined diagnoses of several members. The struct points into them and into itself, so it
 * cannot be copied. */
struct judgement {
    /* See judgement_best(). If it is NULL, all other fields are empty. */
    const Decree__V1__Diagnosis *best;
    /* These are sets of members, with one bit for each of best->members.
     *
     *     answered       its diagnosis has arrived
     *     alive          it has answered, or another member hears it
     *     indirect       it is alive and has a cut link, but still serves
     *     cut_off        it is alive, but cut links keep it from serving
     *     failed_disks   its disk counts as failed
     */
    uint32_t answered, alive, indirect, cut_off, failed_disks;
    struct margin margin;
    /* This says why the cluster takes no writes, as Verdict.stop in insight.proto does. It may be
     * empty. */
    const char *stop;
    /* This sentence says how many more failures the cluster survives. */
    char text[JUDGEMENT_TEXT_BYTES];
    /* This text names what was assumed without proof in computing `margin`, the number of further
     * failures that the cluster survives. It may be empty. */
    char assumption[2 * SHOWN_BYTES];
    size_t count;
    struct judgement_finding list[JUDGEMENT_FINDINGS_MAX]; /* the gravest first */
    struct contrasts contrasts;
    size_t cut_count;
    struct {
        char key[48], text[JUDGEMENT_TEXT_BYTES];
    } cuts[MARGIN_MEMBERS_MAX]; /* the texts of the findings about cut links */
    struct {
        char key[48], text[2 * SHOWN_BYTES];
        /* the texts about members that gave no answer, indexed like best->members */
    } silences[MARGIN_MEMBERS_MAX];
};

/* Returns the diagnosis of the member that reaches the most voters, and among equals the leader's.
 * Of several clusters, the one with the most answers counts. Returns NULL without any answer. */
const Decree__V1__Diagnosis *judgement_best(Decree__V1__Diagnosis *const *diagnoses, size_t count);

/* Returns true if diagnoses[at] comes from a second process of its member, which the peers ignore.
 * The view of that process says nothing about the member or its links. */
bool judgement_is_copy(Decree__V1__Diagnosis *const *diagnoses, size_t count, size_t at);

/* Joins the diagnoses into a judgement. Those that are NULL, lack the field `quorum`, or come from
 * a copy are left out. */
void judgement_of(struct judgement *ret_judgement, Decree__V1__Diagnosis *const *diagnoses,
                  size_t count);

/* Reports that a member has given no answer at its address for clients. This adds a finding if
 * the member's peers still hear it. hangs_up says that a connection was accepted, and then closed. */
void judgement_add_silence(struct judgement *judgement, uint64_t member_id, bool hangs_up);

/* Returns the state of the member best->members[place], as a value of MemberVerdict.state in
 * insight.proto. */
const char *judgement_state(const struct judgement *judgement, uint32_t place);

/* Returns 0 for a notice, 1 for a warning, and 2 for a critical finding. */
int judgement_gravity(const struct judgement_finding *finding);

/* Returns true if any finding is a warning or critical. */
bool judgement_is_grave(const struct judgement *judgement);

/* Appends a name to a list with commas, as far as it fits. */
void names_append(char names[SHOWN_BYTES], const char *name);

#endif
