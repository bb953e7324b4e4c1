/* SPDX-License-Identifier: MIT */
/* books.h -- checks a core's bookkeeping: its sums, its timers, and what it must have forgotten.
 *
 * invariants.h has the rules on which safety depends. A mistake in the books costs memory or time instead, and
 * a retry often hides it from a test that looks only at the outcome.
 */
#ifndef DECREE_TESTS_BOOKS_H
#define DECREE_TESTS_BOOKS_H

#include "core.h"

/* Returns a sentence that names a mistake, or NULL. Call it right after the take that has returned these effects. */
const char *books_check(const struct decree_paxos *paxos, const struct decree_effects *effects);

#endif
