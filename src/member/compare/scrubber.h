/* SPDX-License-Identifier: MIT */
/* scrubber.h -- sets the speed of the scrub, in which the machine checks its state for damage;
 * see engine_compare.h.
 *
 * A quiet node scrubs at full speed. Under load, the speed falls with the cube of the rate of
 * commands, but each command still allows a few bytes. If a pass has a deadline, the scrub runs
 * as fast as it must to meet it.
 */
#ifndef DECREE_MEMBER_SCRUBBER_H
#define DECREE_MEMBER_SCRUBBER_H

#include "engine_compare.h"
#include "part.h"

struct scrubber {
    const struct view *view;
    struct effects *out;
    const struct engine_checks *checks;

    uint64_t sliced_ns, decisions; /* the time and the count of decisions at the last slice */
    uint64_t rate;                 /* commands per 1000 seconds, smoothed */
    /* These are amounts of work (scrub.h). `debt` is what the last slice has done beyond its
     * allowance. `left` is the rest of this pass, and 0 between two passes. */
    uint64_t debt, left;
    uint64_t rests_until_ns;
    uint64_t due_ns; /* The deadline for this pass over the state, or 0 if it has none. */
    uint64_t passes;
    const char *rot; /* the damage that the scrub has found, or NULL */
};

/* Makes the present pass over the state, or else the next one, end within this time. */
void scrubber_hurry(struct scrubber *scrubber, uint64_t within_ns);

/* Lets the machine check the next slice of its state. Call it at least once in each heartbeat.
 * `decisions` is the number of decisions applied so far. */
void scrubber_turn(struct scrubber *scrubber, uint64_t decisions);

#endif
