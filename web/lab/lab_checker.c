/* SPDX-License-Identifier: MIT */
/* lab_checker.c -- watches the votes to find out which values are chosen, and reports a
 * violation if one Paxos instance chooses two.
 *
 * A value is chosen when a vote quorum has stored votes for it in one ballot. As in the proof of
 * Paxos, a vote counts for ever: a later vote or a wiped disk does not take it back, because the
 * proposer may have heard of it. The checker shares no code with the quorums that it judges.
 */
#include "ballot.h"
#include "checksum.h"
#include "lab_state.h"

struct lab_tally { /* the votes for one value in one ballot of one instance */
    struct lab_tally *next;
    struct lab_vote vote;
    unsigned voters;
    bool is_chosen, is_decided;
};

static struct lab_tally **checker_bucket(struct lab_checker *checker, const struct lab_vote *vote)
{
    return &checker
                ->buckets[checksum(vote->key, strlen(vote->key), vote->slot) % LAB_CHECKER_BUCKETS];
}

static struct lab_tally *checker_tally(struct lab_checker *checker, const struct lab_vote *vote)
{
    struct lab_tally **bucket = checker_bucket(checker, vote), *tally;

    for (tally = *bucket; tally != NULL; tally = tally->next)
        if (ballot_equal(tally->vote.ballot.exact, vote->ballot.exact) &&
            lab_same_instance(&tally->vote, vote) && lab_same_value(&tally->vote, vote))
            return tally;
    tally = malloc(sizeof(*tally));
    assert(tally != NULL);
    *tally = (struct lab_tally){.next = *bucket, .vote = *vote};
    *bucket = tally;
    return tally;
}

/* Returns the tally whose value is chosen in the vote's instance. If there is none, it returns a
 * tally whose value some node takes as decided, or else NULL. */
static const struct lab_tally *checker_outcome(struct lab_checker *checker,
                                               const struct lab_vote *vote)
{
    const struct lab_tally *decided = NULL;

    for (const struct lab_tally *tally = *checker_bucket(checker, vote); tally != NULL;
         tally = tally->next) {
        if (!lab_same_instance(&tally->vote, vote))
            continue;
        if (tally->is_chosen)
            return tally;
        if (tally->is_decided)
            decided = tally;
    }
    return decided;
}

static void checker_compare(struct lab_checker *checker, const struct lab_tally *outcome,
                            const struct lab_vote *vote)
{
    if (outcome == NULL || checker->has_conflict || lab_same_value(&outcome->vote, vote))
        return;
    checker->has_conflict = true;
    checker->conflict[0] = outcome->vote;
    checker->conflict[1] = *vote;
}

void lab_check_vote(struct lab *lab, unsigned node, const struct lab_vote *vote,
                    const struct lab_members *members)
{
    struct lab_checker *checker = &lab->pass.checker;
    struct lab_tally *tally = checker_tally(checker, vote);
    const struct lab_tally *outcome;

    assert(node >= 1 && node <= SIM_NODES_MAX);
    assert(members->vote_quorum >= 1);
    tally->voters |= 1u << node;
    if (tally->is_chosen ||
        (unsigned)__builtin_popcount(tally->voters & members->voters) < members->vote_quorum)
        return;
    outcome = checker_outcome(checker, vote);
    if (outcome != NULL && outcome->is_chosen && lab_same_value(&outcome->vote, vote))
        return;
    checker_compare(checker, outcome, vote);
    tally->is_chosen = true;
    if (!lab_event_begin(lab, "chosen"))
        return;
    lab_json_vote(&lab->line, vote);
    lab_json_nodes(&lab->line, "voters", tally->voters & members->voters);
    lab_event_finish(lab);
}

void lab_check_decision(struct lab *lab, const struct lab_vote *vote)
{
    struct lab_checker *checker = &lab->pass.checker;
    const struct lab_tally *outcome = checker_outcome(checker, vote);

    checker_compare(checker, outcome, vote);
    if (outcome == NULL)
        checker_tally(checker, vote)->is_decided = true;
}

void lab_checker_release(struct lab_checker *checker)
{
    for (size_t i = 0; i < LAB_CHECKER_BUCKETS; i++) {
        while (checker->buckets[i] != NULL) {
            struct lab_tally *tally = checker->buckets[i];

            checker->buckets[i] = tally->next;
            free(tally);
        }
    }
}
