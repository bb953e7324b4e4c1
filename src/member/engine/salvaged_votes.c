/* SPDX-License-Identifier: MIT */
/* salvaged_votes.c -- see salvaged_votes.h. */
#include "salvaged_votes.h"

#include <stdlib.h>

#include "ballot.h"

static bool salvaged_votes_reserve(struct salvaged_votes *salvaged)
{
    size_t room = salvaged->room == 0 ? 64 : 2 * salvaged->room;
    struct decree_pvalue *votes;

    if (salvaged->count < salvaged->room)
        return true;
    votes = realloc(salvaged->votes, room * sizeof(*votes));
    if (votes == NULL)
        return false;
    salvaged->votes = votes;
    salvaged->room = room;
    return true;
}

int salvaged_votes_add(struct salvaged_votes *salvaged, const struct decree_record *record)
{
    const struct decree_pvalue *pvalue = &record->pvalue;

    if (ballot_compare(pvalue->ballot, salvaged->promised) > 0)
        salvaged->promised = pvalue->ballot;
    if (pvalue->slot > salvaged->last)
        salvaged->last = pvalue->slot;
    if (record->type == DECREE_RECORD_DECIDE && pvalue->slot > salvaged->decided)
        salvaged->decided = pvalue->slot;
    if (record->type != DECREE_RECORD_ACCEPT)
        return 0;
    if (!salvaged_votes_reserve(salvaged))
        return DECREE_NOMEM;
    decree_value_ref(pvalue->command.value);
    salvaged->votes[salvaged->count++] = *pvalue;
    return 0;
}

static int salvaged_votes_compare(const void *left, const void *right)
{
    const struct decree_pvalue *a = left, *b = right;

    if (a->slot != b->slot)
        return a->slot < b->slot ? -1 : 1;
    return ballot_compare(b->ballot, a->ballot);
}

void salvaged_votes_sort(struct salvaged_votes *salvaged)
{
    if (salvaged->count > 1)
        qsort(salvaged->votes, salvaged->count, sizeof(*salvaged->votes), salvaged_votes_compare);
}

const struct decree_pvalue *salvaged_votes_from(const struct salvaged_votes *salvaged,
                                                decree_slot slot)
{
    size_t low = 0, high = salvaged->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (salvaged->votes[middle].slot < slot)
            low = middle + 1;
        else
            high = middle;
    }
    return low == salvaged->count ? NULL : &salvaged->votes[low];
}

void salvaged_votes_release(struct salvaged_votes *salvaged)
{
    for (size_t i = 0; i < salvaged->count; i++)
        decree_value_unref(salvaged->votes[i].command.value);
    free(salvaged->votes);
}
