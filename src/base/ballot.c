/* SPDX-License-Identifier: MIT */
/* ballot.c -- exports ballot_compare() under its public name. */
#include "ballot.h"

int decree_ballot_compare(struct decree_ballot a, struct decree_ballot b)
{
    return ballot_compare(a, b);
}
