/* SPDX-License-Identifier: MIT */
/* run.c -- consecutive versions of a key that are proposed together; see run.h. */
#include "run.h"

#include <assert.h>
#include <stdlib.h>

#include "ballot.h"
#include "mark.h"

struct run *run_new(uint64_t first, uint32_t count)
{
    struct run *run = calloc(1, sizeof(*run) + count * sizeof(run->versions[0]));

    assert(first > 0);
    assert(count > 0 && count <= RUN_VERSIONS_MAX + 1);
    if (run == NULL)
        return NULL;
    run->first = first;
    run->count = run->end = count;
    return run;
}

struct run *run_new_below(const struct round_vote *vote)
{
    uint64_t below = mark_place(vote->mark) + 1;
    uint64_t first = vote->version > below ? vote->version - below : 1;

    return run_new(first, (uint32_t)(vote->version - first + 1));
}

void run_free(struct run *run)
{
    if (run == NULL)
        return;
    for (uint32_t i = 0; i < run->count; i++)
        round_vote_clear(&run->versions[i].vote);
    free(run);
}

struct run_version *run_find(struct run *run, uint64_t version)
{
    if (run == NULL || version < run->first || version - run->first >= run->count)
        return NULL;
    return &run->versions[version - run->first];
}

void run_merge_vote(struct run_version *version, const struct round_vote *vote)
{
    if (vote->value == NULL || version->vote.decided)
        return;
    if (vote->decided || ballot_compare(vote->ballot, version->vote.ballot) > 0)
        round_vote_set(&version->vote, vote);
}

/* Returns true if the vote at this index can be chosen only after the version below. */
static bool run_depends_on_below(const struct run *run, uint32_t index)
{
    const struct round_vote *vote = &run->versions[index].vote;

    return index > 0 && !vote->decided && mark_follows(vote->mark) &&
           !run->versions[index - 1].vote.decided && !run->versions[index - 1].compacted;
}

void run_drop_orphans(struct run *run)
{
    for (uint32_t i = 1; i < run->count; i++)
        if (run_depends_on_below(run, i) && !round_vote_is_filled(&run->versions[i - 1].vote))
            round_vote_clear(&run->versions[i].vote);
}

uint64_t run_empty_from(const struct run *run)
{
    uint32_t i = run->count - 1;

    assert(run->versions[i].vote.value == NULL);
    while (i > 1 && run->versions[i - 1].vote.value == NULL && !run->versions[i - 1].compacted)
        i--;
    return run->first + i;
}

void run_select(struct run *run, uint32_t last, struct decree_ballot ballot)
{
    struct round_vote *first;

    assert(last < run->count);
    assert(!run->versions[last].vote.decided);
    assert(!ballot_is_bottom(ballot));
    run->begin = last;
    run->end = last + 1;
    while (run_depends_on_below(run, run->begin))
        run->begin--;
    for (uint32_t i = run->begin; i < run->end; i++) {
        assert(run->versions[i].vote.value != NULL);
        run->versions[i].vote.ballot = ballot;
    }
    first = &run->versions[run->begin].vote;
    first->mark = mark_at_place(first->mark, 0);
}
