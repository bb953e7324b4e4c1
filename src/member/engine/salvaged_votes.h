/* SPDX-License-Identifier: MIT */
/* salvaged_votes.h -- what the whole records of a damaged journal show of the log. */
#ifndef DECREE_NODE_SALVAGED_VOTES_H
#define DECREE_NODE_SALVAGED_VOTES_H

#include <decree/paxos.h>

struct salvaged_votes { /* all zero: none */
    struct decree_pvalue *votes;
    size_t count, room;
    struct decree_ballot promised;
    decree_slot decided; /* all slots up to it are; the deciding votes may be among the lost ones */
    decree_slot last;
};

/* Errors: NOMEM. */
int salvaged_votes_add(struct salvaged_votes *salvaged, const struct decree_record *record);

/* After the last record. */
void salvaged_votes_sort(struct salvaged_votes *salvaged);

/* The vote in the highest ballot of the first slot from this one on that has any; NULL: none. */
const struct decree_pvalue *salvaged_votes_from(const struct salvaged_votes *salvaged,
                                                decree_slot slot);

void salvaged_votes_release(struct salvaged_votes *salvaged);

#endif
