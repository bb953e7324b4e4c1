/* SPDX-License-Identifier: MIT */
/* margin.h -- computes how many more voters may fail, whichever they are, given the links that work.
 *
 * A cluster decides while one voter reaches a quorum in both directions (election.h). The others need not reach each
 * other. So a cut link may cost nothing, or it may make the cluster depend on a single member.
 */
#ifndef DECREE_INSIGHT_MARGIN_H
#define DECREE_INSIGHT_MARGIN_H

#include <stdint.h>

#define MARGIN_MEMBERS_MAX 32u

/* The input of margin_of(): who runs, and who hears whom. In a set, member i has the bit 1 << i. */
struct margin_links {
    uint32_t needed;                    /* the size of a quorum; not 0 */
    uint32_t voters;                    /* the set of the members that run and can vote */
    uint32_t hears[MARGIN_MEMBERS_MAX]; /* for each member, the set of the members that it hears */
};

struct margin {
    bool works; /* some voter reaches a quorum */
    /* This counts the voters that a possible leader reaches. A possible leader is a voter that
     * reaches a quorum. If there is none, this is the largest number of voters that any one voter
     * reaches. */
    uint32_t running;
    uint32_t survives; /* the number of further failures that the cluster survives */
    uint32_t critical; /* the set of the voters whose loss alone stops a working cluster */
};

/* Computes how many more failures the cluster survives. If more than 14 voters have cut links, survives may be too low. It
 * is never too high. */
struct margin margin_of(const struct margin_links *links);

static inline uint32_t margin_count(uint32_t set)
{
    uint32_t count = 0;

    for (; set != 0; set &= set - 1)
        count++;
    return count;
}

#endif
