/* SPDX-License-Identifier: MIT */
/* ballot.c -- the public name of ballot_compare(). */
#include "ballot.h"

int decree_ballot_compare(struct decree_ballot a, struct decree_ballot b)
{
    return ballot_compare(a, b);
}
